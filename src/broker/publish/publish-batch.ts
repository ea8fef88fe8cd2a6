import { BatchView } from '../../journal/batch/batch-view.js';
import { eachRecord } from '../../journal/batch/each-record.js';
import type { Offset, PartitionLog } from '../../journal/ports.js';
import { unlessBusy } from '../../storage/ports.js';
import type { ShardContext } from '../context.js';
import { whenDurable } from '../cursors/turn.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import { APPENDED, type Appended } from './appended.js';
import { type AwaitMore, awaitAll, handOutAgain, handOutAppended, mayConcern } from './hand-out.js';
import type { BatchRequest, StoredBatch } from './ports.js';
import { forgetBatch, isInLog, isRemembered, judgeProducer, noteProducer } from './producers.js';
import { drop, settle } from './settle.js';

/* Whole batches, as producers of other protocols send them: stored untouched but for their offsets, then indexed and delivered like any publish (hand-out.ts). */

type StoreBatch = Extract<QueueMessage, { kind: 'store-batch' }>;

const view = new BatchView();
/** Batches from this offset on have their copies on other shards. Those before it are of before the start, or a copy was refused. */
const copiedFrom = new WeakMap<PartitionLog, Offset>();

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

export function onStoreBatch(context: ShardContext, from: ShardId, { ticket, request }: StoreBatch): void {
  storeBatch(context, request, (stored) => context.broker.sendQueueMessage(from, { kind: 'batch-stored', ticket, stored }));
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

function storeBatch(context: ShardContext, request: BatchRequest, done: (stored: StoredBatch) => void): void {
  const { journal } = context;
  const { target, bytes, recordCount, maxTimestampMs } = request;
  if (journal.state !== 'writable') {
    done(journal.state === 'full' ? { ...NOT_STORED, outcome: APPENDED.full } : NOT_STORED);
    return;
  }
  const partition = journal.partition(target.stream, target.partition, target.settings);
  view.reset(bytes, 0, bytes.length);
  const { producerId } = view;
  const isNumbered = producerId >= 0;
  const verdict = isNumbered ? judgeProducer(partition, view, context.nowMs) : null;
  if (verdict?.kind === 'again') {
    answerAgain(context, request, partition, verdict.baseOffset, done);
    return;
  }
  if (verdict !== null && verdict.kind !== 'next') {
    done({ ...NOT_STORED, refusal: verdict.kind });
    return;
  }
  const { isTransactional } = view;
  if (isTransactional && partition.transactions.open.get(producerId)?.epoch !== view.producerEpoch) {
    done({ ...NOT_STORED, refusal: 'no-transaction' });
    return;
  }
  const batch = partition.appendBatch(bytes, 0, bytes.length, recordCount, maxTimestampMs);
  if (isNumbered) noteProducer(partition, view, batch, context.nowMs);
  if (isNumbered && !copiedFrom.has(partition)) copiedFrom.set(partition, batch.baseOffset);
  const concerns = mayConcern(context, request, view);
  if (isTransactional) partition.transactions.wrote(producerId, batch.baseOffset, concerns);
  context.commitTimes.note(batch.commit);
  const receipt = context.pending.take();
  receipt.commit = batch.commit;
  receipt.waits = 1;
  receipt.users = 2; // The line of the commit, and this call.
  let ofCopies: Appended = APPENDED.durable;
  receipt.onOutcome = (outcome) => {
    if (isNumbered && outcome !== APPENDED.durable) forgetBatch(partition, producerId, batch.baseOffset);
    if (isNumbered && ofCopies !== APPENDED.durable) copiedFrom.set(partition, partition.nextOffset);
    done(storedAs(outcome === APPENDED.durable ? ofCopies : outcome, batch.baseOffset));
  };
  // Records of a transaction are handed out when it is committed.
  if (!isTransactional && concerns) {
    view.reset(bytes, 0, bytes.length);
    const awaitMore: AwaitMore = () => {
      receipt.waits += 1;
      receipt.users += 1;
      return (outcome = APPENDED.durable) => {
        if (outcome !== APPENDED.durable) ofCopies = outcome;
        settle(context, receipt);
        drop(context, receipt);
      };
    };
    eachRecord(view, () => {
      handOutAppended(context, request, batch, view, awaitMore);
      return true;
    });
  }
  context.pending.push(receipt); // Behind its messages: they are delivered before it is acknowledged.
  drop(context, receipt);
}

/** The batch in `view` was appended before, and its producer does not know what became of it. */
function answerAgain(
  context: ShardContext,
  request: BatchRequest,
  partition: PartitionLog,
  baseOffset: Offset,
  done: (stored: StoredBatch) => void,
): void {
  const { producerId, isTransactional } = view;
  const mayLackCopies = context.shards.length > 1 && !isTransactional && mayConcern(context, request, view);
  const bytes = mayLackCopies ? new Uint8Array(request.bytes) : null;
  whenDurable(context, () => {
    const isStored = isRemembered(partition, producerId, baseOffset) && unlessBusy(() => isInLog(partition, producerId, baseOffset), null);
    if (isStored === false) forgetBatch(partition, producerId, baseOffset);
    if (isStored !== true) done(NOT_STORED);
    else if (bytes === null || baseOffset >= (copiedFrom.get(partition) ?? Number.POSITIVE_INFINITY))
      done(storedAs(APPENDED.durable, baseOffset));
    else
      awaitAll(
        (awaitMore, end) => {
          view.reset(bytes, 0, bytes.length);
          eachRecord(view, () => {
            handOutAgain(context, request, view, awaitMore);
            return true;
          });
          end();
        },
        (outcome) => done(storedAs(outcome, baseOffset)),
      );
  });
}

function storedAs(outcome: Appended, baseOffset: Offset): StoredBatch {
  return outcome === APPENDED.durable ? { outcome, baseOffset } : { ...NOT_STORED, outcome };
}
