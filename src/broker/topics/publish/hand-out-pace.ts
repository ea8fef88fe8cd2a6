import { assert } from '../../../base/assert.js';
import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, PartitionLog } from '../../../journal/ports.js';
import { stepInTurns } from '../../core/turn-budget.js';
import type { ShardContext } from '../context.js';
import { HandOutRanges } from './hand-out-ranges.js';

/*
  Handing a record to subscribers costs a hundred times more than storing it, and one batch can hold 250,000 records. So the records that one turn
  hands out are limited:

    ordinary batch    handed out with its commit. While many records wait for their commit, further batches for subscribers wait to be appended
    dense batch       handed out piece by piece once it is durable, as the records of a transaction are (hand-out-ranges.ts). Later batches
                      for subscribers wait, so that the partition's records keep their order
*/

/** A batch with more records is dense. This is the most that librdkafka puts into a batch by default. */
export const BATCH_RECORDS_MAX = 10_000;
/** Records that may wait for their commit to be delivered, before the next batch waits. */
const PENDING_RECORDS_MAX = 4096;
/** Ranges that a partition may have left to hand out, before the batches of further transactions wait. */
const RANGES_MAX = 16;

/** When the records of a batch are handed out: never, with their own commit, or with that of their transaction. */
export type HandOutTime = 'never' | 'now' | 'later';

interface Waiting {
  readonly time: HandOutTime;
  readonly append: () => void;
}

const gates = new WeakMap<ShardContext, HandOutGate>();

export function gateOf(context: ShardContext): HandOutGate {
  const gate = gates.get(context);
  assert(gate !== undefined, 'the engine has opened the gate');
  return gate;
}

/** Gives the groups of the shard their ranges. Once, before the shard starts. */
export function openGate(context: ShardContext): void {
  gates.set(context, new HandOutGate(context));
}

/** Makes batches wait on the shard that owns their partition, in their order within each partition. */
export class HandOutGate {
  readonly #context: ShardContext;
  readonly #ranges: ReadonlyMap<GroupId, HandOutRanges>;
  readonly #waiting = new Map<PartitionLog, Waiting[]>();
  #pendingRecords = 0;
  #isWaking = false;

  constructor(context: ShardContext) {
    this.#context = context;
    this.#ranges = context.leadership.add((log) => new HandOutRanges(context, log, () => this.#wake()), 'on-disk');
  }

  rangesOf({ group }: PartitionLog): HandOutRanges {
    const ranges = this.#ranges.get(durableSiblingOf(group.id));
    assert(ranges !== undefined, 'the partition is led by this shard');
    return ranges;
  }

  mustWait(partition: PartitionLog, time: HandOutTime): boolean {
    if (this.#waiting.has(partition) || this.#isBehind(partition, time)) return true;
    return time === 'now' && (this.#pendingRecords >= PENDING_RECORDS_MAX || this.#isWaking);
  }

  wait(partition: PartitionLog, time: HandOutTime, append: () => void): void {
    const line = this.#waiting.get(partition);
    if (line === undefined) this.#waiting.set(partition, [{ time, append }]);
    else line.push({ time, append });
  }

  /** An ordinary batch for subscribers was appended. */
  enter(recordCount: number): void {
    this.#pendingRecords += recordCount;
  }

  /** It was handed out, or lost. */
  leave(recordCount: number): void {
    this.#pendingRecords -= recordCount;
    this.#wake();
  }

  onTick(): void {
    for (const ranges of this.#ranges.values()) ranges.onTick();
    this.#wake(); // An outbox may have room again.
  }

  #isBehind(partition: PartitionLog, time: HandOutTime): boolean {
    if (time === 'never') return false;
    const ranges = this.rangesOf(partition).countOf(partition.key);
    if (time === 'later') return ranges > RANGES_MAX;
    return ranges > 0 || !this.#context.outbox.hasRoom(partition.group.onDisk);
  }

  #wake(): void {
    if (this.#isWaking || this.#waiting.size === 0) return;
    this.#isWaking = true;
    this.#context.later(() =>
      stepInTurns(this.#context, () => {
        this.#isWaking = this.#appendNext();
        return this.#isWaking;
      }),
    );
  }

  /** Partitions take turns. @returns false if no batch can be appended now. */
  #appendNext(): boolean {
    if (this.#pendingRecords >= PENDING_RECORDS_MAX) return false;
    for (const [partition, line] of this.#waiting) {
      if (this.#isBehind(partition, line[0].time)) continue;
      const first = line.shift();
      this.#waiting.delete(partition);
      if (line.length > 0) this.#waiting.set(partition, line);
      first?.append();
      return true;
    }
    return false;
  }
}
