import { BatchView } from '../../journal/batch/batch-view.js';
import { eachRecord } from '../../journal/batch/each-record.js';
import type { PartitionLog } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { isTurnSpent, stepInTurns } from '../turn-budget.js';
import { awaitAll } from './await-all.js';
import { handOutStored, type RecordSource } from './hand-out.js';

/*
  Handing a record to subscribers costs a hundred times more than storing it, and one batch can hold 250,000 records. So the records that one turn
  hands out are limited:

    ordinary batch    handed out with its commit. While many records wait for their commit, further batches for subscribers wait to be appended
    dense batch       handed out piece by piece once it is durable, as the records of a transaction are. Its partition takes no batch meanwhile
*/

/** A batch with more records is dense. This is the most that librdkafka puts into a batch by default. */
export const BATCH_RECORDS_MAX = 10_000;
/** Records that may wait for their commit to be delivered, before the next batch waits. */
const PENDING_RECORDS_MAX = 4096;
const PIECE_RECORDS = 2048;

/** Hands out the records of durable batches, a piece in each turn. `done` is called when all copies are durable too. @param batches must not change. */
export function handOutInPieces(context: ShardContext, source: RecordSource, batches: readonly Uint8Array[], done: () => void): void {
  const view = new BatchView();
  let at = 0;
  let isOpen = false;
  const handOutPiece = (): void => {
    const { awaitMore, end } = awaitAll(() => (at < batches.length ? context.later(handOutPiece) : done()));
    let left = PIECE_RECORDS;
    while (at < batches.length && left > 0) {
      if (!isOpen) view.reset(batches[at], 0, batches[at].length);
      eachRecord(view, () => {
        handOutStored(context, source, view, awaitMore);
        left -= 1;
        return left > 0;
      });
      isOpen = left === 0;
      if (!isOpen) at += 1;
      if (isTurnSpent(context)) break;
    }
    end();
  };
  handOutPiece();
}

/** Makes batches wait on the shard that owns their partition, in their order within each partition. */
export class HandOutGate {
  readonly #context: ShardContext;
  /** Partitions whose dense batch is being handed out. */
  readonly #busy = new Set<PartitionLog>();
  readonly #waiting = new Map<PartitionLog, (() => void)[]>();
  #pendingRecords = 0;
  #isWaking = false;

  constructor(context: ShardContext) {
    this.#context = context;
  }

  /** @param isHandedOut the batch's records would be handed out with its commit. */
  mustWait(partition: PartitionLog, isHandedOut: boolean): boolean {
    if (this.#waiting.has(partition) || this.#busy.has(partition)) return true;
    return isHandedOut && (this.#pendingRecords >= PENDING_RECORDS_MAX || this.#isWaking);
  }

  wait(partition: PartitionLog, append: () => void): void {
    const line = this.#waiting.get(partition);
    if (line === undefined) this.#waiting.set(partition, [append]);
    else line.push(append);
  }

  /** A batch for subscribers was appended. */
  enter(partition: PartitionLog, recordCount: number): void {
    if (recordCount > BATCH_RECORDS_MAX) this.#busy.add(partition);
    else this.#pendingRecords += recordCount;
  }

  /** It was handed out, or lost. */
  leave(partition: PartitionLog, recordCount: number): void {
    if (recordCount > BATCH_RECORDS_MAX) this.#busy.delete(partition);
    else this.#pendingRecords -= recordCount;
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
      if (this.#busy.has(partition)) continue;
      const append = line.shift();
      this.#waiting.delete(partition);
      if (line.length > 0) this.#waiting.set(partition, line);
      append?.();
      return true;
    }
    return false;
  }
}
