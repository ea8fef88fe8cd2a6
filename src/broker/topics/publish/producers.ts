import { pack, unpack } from 'msgpackr';
import type { Offset, OpenBatch, PartitionLog, RecordBatch, StateTable } from '../../../journal/ports.js';
import { unlessNotLoaded } from '../../../storage/ports.js';
import type { ShardLimits } from '../limits.js';
import type { KnownProducer } from './ports.js';

/*
  Producers that number their records are heard once, however often they send (KIP-98). For each partition that one writes to there is a row, in the commit of
  its batch: after a crash both are there, or neither.

    producer    partition key . producer id -> epoch, milliseconds since the epoch, the last batches: first and last sequence, base offset
*/
const TABLE = 'producer';
/** So many batches can be under way, and come again. */
const BATCHES_MAX = 5;
const SEQUENCES = 2 ** 31;
/** Producers that are silent are looked for when there are twice as many as after the last look, or more than these. */
const ROWS_MIN = 1024;

type Batch = readonly [first: number, last: number, baseOffset: Offset];
type Row = readonly [epoch: number, usedMs: number, batches: readonly Batch[]];

/** next: it is new. again: it was stored, from this offset on. Else why it is refused. */
export type ProducerVerdict =
  | { readonly kind: 'next' }
  | { readonly kind: 'again'; readonly baseOffset: Offset }
  | { readonly kind: 'out-of-order' }
  | { readonly kind: 'fenced' };

/** Stands before the first batch of an epoch that is known before it has one: sequence 0 is next. Without it any is. */
const BEGINNING: Batch = [-1, -1, -1];
const NEXT: ProducerVerdict = { kind: 'next' };
const OUT_OF_ORDER: ProducerVerdict = { kind: 'out-of-order' };
const rowsAfterLook = new WeakMap<StateTable, number>();

/** The present time, and how long an idle producer is remembered. */
export interface ProducerTime {
  readonly nowMs: number;
  readonly limits: Pick<ShardLimits, 'producerIdleMsMax'>;
}

/** The head of a batch as its producer sent it. */
export type SentBatch = Pick<RecordBatch, 'producerId' | 'producerEpoch' | 'baseSequence' | 'lastOffsetDelta'>;

/** Of a batch whose producer has an id, before it is appended to the partition. */
export function judgeProducer(log: PartitionLog, batch: SentBatch, nowMs: number): ProducerVerdict {
  const table = log.group.table(TABLE);
  const key = keyOf(log, batch.producerId);
  const stored = table.get(key);
  if (stored === undefined) return NEXT; // Whoever it is: its sequence may have begun where we have forgotten it.
  const [epoch, , batches] = unpack(stored) as Row;
  const { producerEpoch, baseSequence } = batch;
  if (producerEpoch < epoch) return { kind: 'fenced' };
  if (producerEpoch > epoch) return baseSequence === 0 ? NEXT : OUT_OF_ORDER;
  const last = lastSequenceOf(batch);
  const same = batches.find(([first, end]) => first === baseSequence && end === last);
  if (same === undefined) return baseSequence === ((batches.at(-1)?.[1] ?? baseSequence - 1) + 1) % SEQUENCES ? NEXT : OUT_OF_ORDER;
  table.put(key, pack([epoch, nowMs, batches] satisfies Row)); // So there is a commit to wait for: the batch may not be durable yet.
  return { kind: 'again', baseOffset: same[2] };
}

/**
 * The batch is judged later, and may fail before that. If the partition would accept any sequence of its producer, it accepts only this one
 * from now on. Otherwise a later batch could be the first to be stored, and this one would be refused for good.
 */
export function expectSequence(log: PartitionLog, { producerId, producerEpoch, baseSequence }: RecordBatch, time: ProducerTime): void {
  const { nowMs } = time;
  const table = log.group.table(TABLE);
  const key = keyOf(log, producerId);
  const stored = table.get(key);
  const [epoch, , batches]: Row = stored === undefined ? [producerEpoch, nowMs, []] : (unpack(stored) as Row);
  if (epoch !== producerEpoch || batches.length > 0) return;
  table.put(key, pack([epoch, nowMs, [[-1, baseSequence - 1, -1]]] satisfies Row));
  if (stored === undefined) forgetSilent(table, time);
}

/** The batch was appended, in the commit that is open. */
export function noteProducer(log: PartitionLog, batch: SentBatch, { baseOffset }: Pick<OpenBatch, 'baseOffset'>, time: ProducerTime): void {
  const { nowMs } = time;
  const table = log.group.table(TABLE);
  const key = keyOf(log, batch.producerId);
  const stored = table.get(key);
  const [epoch, , batches]: Row = stored === undefined ? [batch.producerEpoch, nowMs, []] : (unpack(stored) as Row);
  const own = epoch === batch.producerEpoch ? batches : [];
  const now: Batch = [batch.baseSequence, lastSequenceOf(batch), baseOffset];
  table.put(key, pack([batch.producerEpoch, nowMs, [...own.slice(1 - BATCHES_MAX), now]] satisfies Row));
  if (stored === undefined) forgetSilent(table, time);
}

/** Those that the partition remembers. */
export function producersOf(log: PartitionLog): KnownProducer[] {
  const found: KnownProducer[] = [];
  const prefix = keyOf(log, '');
  for (const [key, stored] of log.group.table(TABLE).entries()) {
    if (!key.startsWith(prefix)) continue;
    const [epoch, usedMs, batches] = unpack(stored) as Row;
    found.push({ producerId: Number(key.slice(prefix.length)), epoch, usedMs, lastSequence: batches.at(-1)?.[1] ?? -1 });
  }
  return found;
}

/** The latest epoch of a producer in the partition; -1: it is not known. */
export function epochOf(log: PartitionLog, producerId: number): number {
  const stored = log.group.table(TABLE).get(keyOf(log, producerId));
  return stored === undefined ? -1 : (unpack(stored) as Row)[0];
}

/** Earlier epochs of the producer are over. With a new one its sequence begins anew. */
export function noteEpoch(log: PartitionLog, producerId: number, epoch: number, time: ProducerTime): void {
  const { nowMs } = time;
  const table = log.group.table(TABLE);
  const key = keyOf(log, producerId);
  const stored = table.get(key);
  const [known, , batches]: Row = stored === undefined ? [epoch, nowMs, []] : (unpack(stored) as Row);
  table.put(key, pack([Math.max(known, epoch), nowMs, epoch > known ? [BEGINNING] : batches] satisfies Row));
  if (stored === undefined) forgetSilent(table, time);
}

/**
 * Whether the log has a batch that its producer's row tells of, once all that was appended is durable or lost. The row may have reached the disk with a
 * commit that followed a lost one, and the process may have ended before it was corrected. What was deleted, compacted or evicted since is believed.
 * @throws StoreError busy.
 */
export function isInLog(log: PartitionLog, producerId: number, baseOffset: Offset): boolean {
  if (baseOffset < log.logStart) return true;
  let isThere = false;
  const look = (batch: RecordBatch): boolean => {
    isThere = batch.baseOffset === baseOffset && batch.producerId === producerId;
    return false;
  };
  const isRemote = unlessNotLoaded(() => log.read(baseOffset, 1, look), null) === null;
  return isThere || isRemote || (log.settings.isCompacted && baseOffset < log.sealedEnd);
}

/** Its commit was lost, and so are those of the batches behind it: it is the next that is heard. */
export function forgetBatch(log: PartitionLog, producerId: number, baseOffset: Offset): void {
  const table = log.group.table(TABLE);
  const key = keyOf(log, producerId);
  const stored = table.get(key);
  if (stored === undefined) return;
  const [epoch, usedMs, batches] = unpack(stored) as Row;
  const at = batches.findIndex((batch) => batch[2] === baseOffset);
  if (at < 0) return;
  const before: readonly Batch[] = at > 0 ? batches.slice(0, at) : [[-1, batches[0][0] - 1, -1]];
  table.put(key, pack([epoch, usedMs, before] satisfies Row));
}

function forgetSilent(table: StateTable, { nowMs, limits }: ProducerTime): void {
  if (table.size < Math.max(ROWS_MIN, 2 * (rowsAfterLook.get(table) ?? 0))) return;
  for (const [key, stored] of [...table.entries()]) if ((unpack(stored) as Row)[1] < nowMs - limits.producerIdleMsMax) table.delete(key);
  rowsAfterLook.set(table, table.size);
}

function keyOf({ key }: PartitionLog, producerId: number | ''): string {
  return `${key}.${producerId}`;
}

function lastSequenceOf({ baseSequence, lastOffsetDelta }: SentBatch): number {
  return (baseSequence + lastOffsetDelta) % SEQUENCES;
}
