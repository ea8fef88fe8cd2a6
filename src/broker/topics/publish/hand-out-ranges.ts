import { pack, unpack } from 'msgpackr';
import { BatchView } from '../../../journal/batch/batch-view.js';
import { eachRecord } from '../../../journal/batch/each-record.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { GroupLog, Offset, PartitionKey, PartitionLog, RecordBatch, StateTable } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { GroupRole } from '../../core/leadership/ports.js';
import { takeUp } from '../../core/set-aside.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import type { ShardContext } from '../context.js';
import { awaitAll } from './await-all.js';
import { HandOut } from './hand-out.js';
import type { RecordSource } from './ports.js';

/*
  A committed transaction or a dense batch may have more records than one turn can hand out, or one outbox can hold. It leaves a row in the
  entry of its marker or batch instead. Each piece is one entry, with its copies and the new start of the range, so none is made twice:

    hand-out    number -> tenant, stream, partition, the stream's own topic, whether it has others, producer id, next offset, end offset
*/
const TABLE = 'hand-out';
/** The limits of one piece: its records, their frames, and what is read of the log for it. */
const PIECE_RECORDS = 2048;
const PIECE_BYTES = 1024 * 1024;
const READ_BYTES = 256 * 1024;

type Row = readonly [
  tenant: string,
  stream: number,
  partition: number,
  own: string | null,
  hasOthers: boolean,
  producerId: number,
  from: Offset,
  to: Offset,
];

/** The records that one producer wrote from `from` to before `to`. */
export interface RecordRange {
  readonly source: RecordSource;
  readonly producerId: number;
  readonly from: Offset;
  readonly to: Offset;
}

interface OpenRange extends RecordRange {
  readonly key: string;
  from: Offset;
  /** Batches that were read and are not handed out yet, and where the reading goes on. `view` is in the first if it is not null. */
  readonly batches: Uint8Array[];
  readFrom: Offset;
  view: BatchView | null;
  done: (() => void) | null;
}

/** The ranges of one partition, which are handed out in order. */
interface Line {
  readonly ranges: OpenRange[];
  /** The ranges whose last piece is not committed and delivered yet, including those above. */
  unfinished: number;
  /** A piece of the first range is on its way. */
  isWaiting: boolean;
}

/** The ranges of records that one log group, and its sibling in memory, still have to hand out. */
export class HandOutRanges implements GroupRole {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #table: StateTable;
  readonly #onFinished: () => void;
  readonly #lines = new Map<PartitionKey, Line>();
  #numberLast = 0;
  #hasEnded = false;

  /** The first tick goes on with the ranges in the table. @param onFinished is called when `countOf` has fallen. */
  constructor(context: ShardContext, log: GroupLog, onFinished: () => void) {
    this.#context = context;
    this.#log = log;
    this.#table = log.table(TABLE);
    this.#onFinished = onFinished;
    for (const [key, stored] of [...this.#table.entries()].sort(([a], [b]) => Number(a) - Number(b))) {
      this.#numberLast = Number(key);
      takeUp(context, 'range of records', key, () => this.#restore(key, unpack(stored) as Row));
    }
  }

  end(): void {
    this.#hasEnded = true;
    this.#context.later(() => {
      for (const { ranges } of this.#lines.values()) for (const range of ranges) answer(range);
      this.#onFinished();
    });
  }

  countOf(partition: PartitionKey): number {
    return this.#lines.get(partition)?.unfinished ?? 0;
  }

  /**
   * Adds a range with the open entry, which also takes its first piece if that can be read.
   * @param done is called when all is handed out. It is called earlier if the rest has to wait for room on a disk, or for the next lead.
   */
  add(range: RecordRange, done: (() => void) | null): void {
    this.#numberLast += 1;
    const open = this.#open(String(this.#numberLast), range, done);
    this.#store(open);
    this.#advance(keyOf(range.source));
  }

  onTick(): void {
    for (const partition of this.#lines.keys()) this.#advance(partition);
  }

  #restore(key: string, [tenant, stream, partition, own, hasOthers, producerId, from, to]: Row): void {
    const { journal } = this.#context;
    const source: RecordSource = { tenant, target: { stream, partition }, topics: { own, hasOthers } };
    // The offsets of a stream in memory may have begun again.
    if (journal.isVolatile(journal.groupOf(stream, partition))) this.#table.delete(key);
    else this.#open(key, { source, producerId, from, to }, null);
  }

  #open(key: string, range: RecordRange, done: (() => void) | null): OpenRange {
    const open: OpenRange = { ...range, key, batches: [], readFrom: range.from, view: null, done };
    const line = this.#lines.get(keyOf(range.source)) ?? { ranges: [], unfinished: 0, isWaiting: false };
    this.#lines.set(keyOf(range.source), line);
    line.ranges.push(open);
    line.unfinished += 1;
    return open;
  }

  #store({ key, source: { tenant, target, topics }, producerId, from, to }: OpenRange): void {
    const row: Row = [tenant, target.stream, target.partition, topics.own, topics.hasOthers, producerId, from, to];
    this.#table.put(key, pack(row));
  }

  /** Hands out the next pieces of a partition. What cannot go on now is tried again by the tick. */
  #advance(partition: PartitionKey): void {
    const { journal, outbox, broker } = this.#context;
    const line = this.#lines.get(partition);
    if (this.#hasEnded || line === undefined || !broker.knowsLiveInterest) return;
    while (!line.isWaiting && line.ranges.length > 0) {
      if (journal.state !== 'writable' || outbox.isStalled(this.#log)) {
        for (const range of line.ranges) answer(range);
        return;
      }
      if (!outbox.hasRoom(this.#log) || !this.#handOutPiece(partition, line)) return;
    }
  }

  /** @returns false if the log cannot be read now. */
  #handOutPiece(partition: PartitionKey, line: Line): boolean {
    const context = this.#context;
    const [range] = line.ranges;
    const holder = this.#log.holderOf(range.source.target.stream);
    if (range.batches.length === 0 && !unlessBusy(() => read(holder.find(partition), range), false)) return false;
    const { awaitMore, end } = awaitAll(() => this.#onPieceDone(partition, line, isLast ? range : null));
    const handOut = new HandOut(context, this.#log, range.source, awaitMore);
    takePiece(context, range, handOut);
    handOut.end();
    const isLast = range.from >= range.to;
    if (isLast) {
      this.#table.delete(range.key);
      line.ranges.shift();
    } else this.#store(range);
    line.isWaiting = !isLast;
    context.leadership.whenCommitted(this.#log, end, end);
    return true;
  }

  /** @param finished the range, if that was its last piece. */
  #onPieceDone(partition: PartitionKey, line: Line, finished: OpenRange | null): void {
    if (finished === null) {
      line.isWaiting = false;
      this.#context.later(() => this.#advance(partition));
      return;
    }
    line.unfinished -= 1;
    if (line.unfinished === 0) this.#lines.delete(partition);
    answer(finished);
    this.#onFinished();
  }
}

function keyOf({ target }: RecordSource): PartitionKey {
  return partitionKeyOf(target.stream, target.partition);
}

function answer(range: OpenRange): void {
  const { done } = range;
  range.done = null;
  done?.();
}

/** Reads the next committed batches of the range. What is deleted or damaged is passed over. @throws StoreError busy. */
function read(log: PartitionLog | undefined, range: OpenRange): true {
  const from = Math.max(range.readFrom, log?.logStart ?? range.to);
  if (log === undefined || from >= range.to) {
    range.readFrom = range.to;
    return true;
  }
  if (from >= log.highWatermark) {
    // The rest is not committed yet. If nothing is under way, it was lost.
    if (log.group.writtenCommit <= log.group.durableCommit) range.readFrom = range.to;
    return true;
  }
  const batches: Uint8Array[] = [];
  let next = log.highWatermark;
  let bytes = 0;
  const collect = (batch: RecordBatch): boolean => {
    if (batch.baseOffset >= range.to) return false;
    if (batch.producerId === range.producerId && !batch.isControl) batches.push(new Uint8Array(batch.stored));
    bytes += batch.byteLength;
    if (bytes < READ_BYTES) return true;
    next = batch.lastOffset + 1;
    return false;
  };
  const status = log.read(from, Number.POSITIVE_INFINITY, collect);
  range.batches.push(...batches);
  range.readFrom = status === 'ok' ? next : range.to;
  return true;
}

/** Takes records from the batches that were read, and moves the start of the range behind them. */
function takePiece(context: ShardContext, range: OpenRange, handOut: HandOut): void {
  let records = 0;
  let bytes = 0;
  const hasRoom = (): boolean => records < PIECE_RECORDS && bytes < PIECE_BYTES;
  while (range.batches.length > 0) {
    const view = range.view ?? new BatchView();
    if (range.view === null) view.reset(range.batches[0], 0, range.batches[0].length);
    range.view = view;
    eachRecord(view, () => {
      if (view.offset < range.from) return true; // An earlier lead has handed it out.
      bytes += handOut.addStored(view);
      records += 1;
      range.from = view.offset + 1;
      return hasRoom();
    });
    if (!hasRoom() && range.from <= view.lastOffset) return;
    range.view = null;
    range.batches.shift();
    if (range.batches.length > 0 && (!hasRoom() || isTurnSpent(context))) return;
  }
  range.from = Math.max(range.from, range.readFrom);
}
