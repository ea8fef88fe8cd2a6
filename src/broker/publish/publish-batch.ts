import { BatchView } from '../../journal/batch/batch-view.js';
import type { PartitionLog } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import { PacedQueue } from '../turn-budget.js';
import { APPENDED, type Appended } from './appended.js';
import { handOutAppended, mayBeHeard, mayConcern } from './hand-out.js';
import { BATCH_RECORDS_MAX, HandOutGate, handOutInPieces } from './hand-out-pace.js';
import type { BatchRequest, StoredBatch } from './ports.js';
import { judgeProducer, noteProducer } from './producers.js';
import { answerRepeated, noteFirstTry } from './repeated-batch.js';
import { drop, settle } from './settle.js';

/* Whole batches, as producers of other protocols send them: stored untouched but for their offsets, then indexed and delivered like any publish (hand-out.ts). */

type StoreBatch = Extract<QueueMessage, { kind: 'store-batch' }>;

const view = new BatchView();

/** The queues that pace the batches of one shard. */
interface Pacing {
  /** Batches from other shards. One turn may bring hundreds, and each may have to be inflated and delivered. */
  readonly arrivals: PacedQueue<readonly [from: ShardId, message: StoreBatch]>;
  readonly gate: HandOutGate;
}
const pacings = new WeakMap<ShardContext, Pacing>();

function pacingOf(context: ShardContext): Pacing {
  let pacing = pacings.get(context);
  if (pacing === undefined) {
    const arrivals: Pacing['arrivals'] = new PacedQueue(context, ([from, { ticket, request }]) =>
      storeBatch(context, request, (stored) => context.broker.sendQueueMessage(from, { kind: 'batch-stored', ticket, stored })),
    );
    pacing = { arrivals, gate: new HandOutGate(context) };
    pacings.set(context, pacing);
  }
  return pacing;
}

/** `done` when the batch is durable, wherever its partition is, or was not stored. Who hears that it failed may send it again. */
export function publishBatch(context: ShardContext, request: BatchRequest, done: (stored: StoredBatch) => void): void {
  const { owner } = request.target;
  if (owner === context.broker.shard) {
    storeBatch(context, request, done);
    return;
  }
  const ticket = context.takeTicket();
  context.sentBatches.set(ticket, { owner, done });
  context.broker.sendQueueMessage(owner, { kind: 'store-batch', ticket, request });
}

export function onStoreBatch(context: ShardContext, from: ShardId, message: StoreBatch): void {
  pacingOf(context).arrivals.add([from, message]);
}

export function onBatchStored(context: ShardContext, ticket: number, stored: StoredBatch): void {
  const sent = context.sentBatches.get(ticket);
  context.sentBatches.delete(ticket);
  sent?.done(stored);
}

/** Nobody knows whether the shard that died had stored them. */
export function onBatchOwnerReplaced(context: ShardContext, owner: ShardId): void {
  for (const [ticket, sent] of [...context.sentBatches]) if (sent.owner === owner) onBatchStored(context, ticket, NOT_STORED);
}

const NOT_STORED: StoredBatch = { outcome: APPENDED.failed, baseOffset: -1 };

/** @param hasWaited the batch has passed the gate. */
function storeBatch(context: ShardContext, request: BatchRequest, done: (stored: StoredBatch) => void, hasWaited = false): void {
  const { journal } = context;
  const { target, bytes, mayRetain } = request;
  if (journal.state !== 'writable') {
    done(journal.state === 'full' ? { ...NOT_STORED, outcome: APPENDED.full } : NOT_STORED);
    return;
  }
  const partition = journal.partition(target.stream, target.partition, target.settings);
  view.reset(bytes, 0, bytes.length);
  const concerns = mayRetain === undefined ? mayConcern(context, request, view) : mayRetain || mayBeHeard(context, request);
  const { gate } = pacingOf(context);
  if (!hasWaited && gate.mustWait(partition, concerns && !view.isTransactional)) {
    const kept = { ...request, bytes: new Uint8Array(bytes) };
    // The gate does not open while copies are refused, which may last.
    if (concerns && context.refusedCopies.length > 0) done({ ...NOT_STORED, outcome: APPENDED.full });
    else gate.wait(partition, () => storeBatch(context, kept, done, true));
    return;
  }
  const verdict = view.producerId >= 0 ? judgeProducer(partition, view, context.nowMs) : null;
  if (verdict?.kind === 'again') {
    const { baseOffset } = verdict;
    answerRepeated(context, request, partition, baseOffset, concerns, (isStored) =>
      done(isStored ? { outcome: APPENDED.durable, baseOffset, logStart: partition.logStart } : NOT_STORED),
    );
    return;
  }
  const refusal = verdict !== null && verdict.kind !== 'next' ? verdict.kind : refusalOf(context, request, partition);
  if (refusal !== null) done({ ...NOT_STORED, refusal });
  else if (concerns && context.refusedCopies.length > 0) done({ ...NOT_STORED, outcome: APPENDED.full });
  else append(context, request, partition, concerns, gate, done);
}

/** Why the batch in `view` is not taken, though its sequence is right. */
function refusalOf(context: ShardContext, { tenant }: BatchRequest, partition: PartitionLog): NonNullable<StoredBatch['refusal']> | null {
  const { producerId, isTransactional } = view;
  const open = producerId >= 0 ? partition.transactions.open.get(producerId) : undefined;
  if (isTransactional && open?.epoch !== view.producerEpoch) return 'no-transaction';
  // Such a batch would advance the sequence of the transaction's producer, whose next batch would then count as a repetition.
  if (!isTransactional && open !== undefined) return 'outside-transaction';
  return context.tenantOf(tenant).isStorageFull ? 'storage-quota' : null;
}

/** Appends the batch in `view`. @param concerns its records may be for subscribers, or to be retained. */
function append(
  context: ShardContext,
  request: BatchRequest,
  partition: PartitionLog,
  concerns: boolean,
  gate: HandOutGate,
  done: (stored: StoredBatch) => void,
): void {
  const { bytes, recordCount, maxTimestampMs } = request;
  const { producerId, isTransactional } = view;
  const isNumbered = producerId >= 0;
  const batch = partition.appendBatch(bytes, 0, bytes.length, recordCount, maxTimestampMs);
  const { baseOffset } = batch;
  if (isNumbered) noteProducer(partition, view, batch, context.nowMs);
  const endFirstTry = isNumbered ? noteFirstTry(context, partition, baseOffset) : null;
  if (isTransactional) partition.transactions.wrote(producerId, baseOffset, concerns);
  const isHandedOut = concerns && !isTransactional; // Records of a transaction are handed out when it is committed.
  const isDense = isHandedOut && recordCount > BATCH_RECORDS_MAX;
  if (isHandedOut) gate.enter(partition, recordCount);
  context.commitTimes.note(batch.commit);
  const receipt = context.pending.take();
  receipt.waits = 1;
  receipt.users = 2; // The line of the commit, and this call.
  const finish = (outcome: Appended): void => {
    if (isHandedOut) gate.leave(partition, recordCount);
    done(outcome === APPENDED.durable ? { outcome, baseOffset, logStart: partition.logStart } : { ...NOT_STORED, outcome });
    endFirstTry?.();
  };
  receipt.onOutcome = isDense ? handOutWhenDurable(context, request, finish) : finish;
  if (isHandedOut && !isDense) {
    view.reset(bytes, 0, bytes.length);
    const awaitMore = (): (() => void) => {
      receipt.waits += 1;
      receipt.users += 1;
      return () => {
        settle(context, receipt);
        drop(context, receipt);
      };
    };
    handOutAppended(context, request, batch, view, awaitMore);
  }
  context.pending.push(receipt, batch); // Behind its messages: they are delivered before it is acknowledged.
  drop(context, receipt);
}

/** @returns what takes the outcome of a dense batch's commit, and passes it on when the records are handed out. */
function handOutWhenDurable(
  context: ShardContext,
  request: BatchRequest,
  finish: (outcome: Appended) => void,
): (outcome: Appended) => void {
  const batches = [new Uint8Array(request.bytes)];
  return (outcome) => {
    if (outcome === APPENDED.durable) context.later(() => handOutInPieces(context, request, batches, () => finish(outcome)));
    else finish(outcome);
  };
}
