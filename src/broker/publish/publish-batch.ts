import { BatchView } from '../../journal/batch/batch-view.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import type { QueueMessage } from '../ports.js';
import { PacedQueue } from '../turn-budget.js';
import { APPENDED } from './appended.js';
import { handOutAppended, mayBeHeard, mayConcern } from './hand-out.js';
import type { BatchRequest, StoredBatch } from './ports.js';
import { forgetBatch, judgeProducer, noteProducer } from './producers.js';
import { answerRepeated, noteFirstTry } from './repeated-batch.js';
import { drop, settle } from './settle.js';

/* Whole batches, as producers of other protocols send them: stored untouched but for their offsets, then indexed and delivered like any publish (hand-out.ts). */

type StoreBatch = Extract<QueueMessage, { kind: 'store-batch' }>;

const view = new BatchView();
/** Batches from other shards. One turn may bring hundreds, and each may have to be inflated and delivered. */
const arrivals = new WeakMap<ShardContext, PacedQueue<readonly [from: ShardId, message: StoreBatch]>>();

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
  let queue = arrivals.get(context);
  if (queue === undefined) {
    queue = new PacedQueue(context, ([to, { ticket, request }]) =>
      storeBatch(context, request, (stored) => context.broker.sendQueueMessage(to, { kind: 'batch-stored', ticket, stored })),
    );
    arrivals.set(context, queue);
  }
  queue.add([from, message]);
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
    const { baseOffset } = verdict;
    answerRepeated(context, request, partition, baseOffset, (isStored) =>
      done(isStored ? { outcome: APPENDED.durable, baseOffset, logStart: partition.logStart } : NOT_STORED),
    );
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
  // Such a batch would advance the sequence of the transaction's producer, whose next batch would then count as a repetition.
  if (isNumbered && !isTransactional && partition.transactions.open.has(producerId)) {
    done({ ...NOT_STORED, refusal: 'outside-transaction' });
    return;
  }
  if (context.tenantOf(request.tenant).isStorageFull) {
    done({ ...NOT_STORED, refusal: 'storage-quota' });
    return;
  }
  const { mayRetain } = request;
  const concerns = mayRetain === undefined ? mayConcern(context, request, view) : mayRetain || mayBeHeard(context, request);
  if (concerns && context.refusedCopies.length > 0) {
    done({ ...NOT_STORED, outcome: APPENDED.full });
    return;
  }
  const batch = partition.appendBatch(bytes, 0, bytes.length, recordCount, maxTimestampMs);
  if (isNumbered) noteProducer(partition, view, batch, context.nowMs);
  const endFirstTry = isNumbered && context.shards.length > 1 ? noteFirstTry(partition, batch.baseOffset) : null;
  if (isTransactional) partition.transactions.wrote(producerId, batch.baseOffset, concerns);
  context.commitTimes.note(batch.commit);
  const receipt = context.pending.take();
  receipt.commit = batch.commit;
  receipt.waits = 1;
  receipt.users = 2; // The line of the commit, and this call.
  receipt.onOutcome = (outcome) => {
    if (isNumbered && outcome !== APPENDED.durable) forgetBatch(partition, producerId, batch.baseOffset);
    done(
      outcome === APPENDED.durable ? { outcome, baseOffset: batch.baseOffset, logStart: partition.logStart } : { ...NOT_STORED, outcome },
    );
    endFirstTry?.();
  };
  // Records of a transaction are handed out when it is committed.
  if (!isTransactional && concerns) {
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
  context.pending.push(receipt); // Behind its messages: they are delivered before it is acknowledged.
  drop(context, receipt);
}
