import { BatchView } from '../../../journal/batch/batch-view.js';
import { normalizeHead } from '../../../journal/batch/seal.js';
import type { UploadedBatch } from '../../../journal/direct/ports.js';
import type { GroupLog, Offset, PartitionLog } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import type { Connection } from '../clients/connection.js';
import type { ShardContext } from '../context.js';
import { isDirect } from '../direct/ports.js';
import { intakeOn } from '../intake/ports.js';
import type { Sifted } from '../intake/verdicts.js';
import { APPENDED } from './appended.js';
import { IncomingBundles } from './bundles/incoming-bundles.js';
import { HandOut, mayBeHeard, mayConcern } from './hand-out.js';
import { BATCH_RECORDS_MAX, gateOf, type HandOutTime, openGate } from './hand-out-pace.js';
import type { BatchRequest, StoredBatch } from './ports.js';
import { expectSequence, forgetBatch, isInLog, judgeProducer, noteProducer, type SentBatch } from './producers.js';
import { RemoteBatches } from './remote-batches.js';
import { settle } from './settle.js';
import { withoutForgedMark } from './trusted-batch.js';

/* Whole batches, as producers of other protocols send them: stored untouched but for their offsets, then indexed and delivered like any publish (hand-out.ts). */

type Done = (stored: StoredBatch) => void;

export interface ArrivedBatch extends BatchRequest {
  /** A batch of a direct stream is in the remote store when it is judged. */
  readonly uploaded?: UploadedBatch;
  /** It is called just before the append. With false the batch is not stored. */
  readonly mayAppend?: () => boolean;
}

const STORE_BATCH: RequestKind<BatchRequest, StoredBatch> = {
  name: 'store-batch',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
  isBulk: true,
};
const NOT_STORED: StoredBatch = { outcome: APPENDED.failed, baseOffset: -1 };
const NO_ROOM: StoredBatch = { outcome: APPENDED.full, baseOffset: -1 };

export function serveBatches(context: ShardContext): RemoteBatches {
  openGate(context);
  const batches = new RemoteBatches(context, (request, { log }, done) => storeBatch(context, log, request, done));
  const take = (request: BatchRequest, call: Call<StoredBatch>): void => {
    // The target outlives this call, and its key is a view of the request's memory.
    const target = { ...request.target, key: new Uint8Array(request.target.key) };
    batches.take(request.sifted === undefined ? { ...request, target } : { ...request, target, sifted: copyOf(request.sifted) }, call);
    context.buffers.release(request.bytes);
  };
  context.peers.serve(STORE_BATCH, (request, call) => batches.inOrder(() => take(request, call)));
  context.extensions.push(new IncomingBundles(context, batches));
  return batches;
}

/**
 * `done` when the batch is durable, wherever its partition is, or was not stored. Who hears that it failed may send it again.
 * @param producer in a cluster, the next leader gets the unanswered batches of an idempotent producer in their order, while it is connected.
 * Otherwise its later batch could be the first that the partition sees, and the earlier one would be refused for good. Other
 * producers' batches are sent again only if they never left.
 */
export function publishBatch(
  context: ShardContext,
  given: BatchRequest,
  done: Done,
  producer: Pick<Connection, 'isOpen' | 'phase'> | null = null,
): void {
  const request = withoutForgedMark(given);
  const { group } = request.target;
  // The bytes are the caller's after this call, so a batch for a group of this shard must not wait among the arrivals.
  const led = context.led.get(group);
  if (led !== undefined) led.storeBatch(request, done);
  else if (!context.peers.isAvailable(group)) done(NOT_STORED);
  else if (producer !== null && context.peers.isClustered && (isIdempotent(request) || !context.peers.isReachable(group))) {
    const bytes = context.buffers.join([request.bytes]);
    const onStored = (stored: StoredBatch | null): void => {
      context.buffers.release(bytes);
      done(stored ?? NOT_STORED);
    };
    let repeatsLeft = isIdempotent(request) ? Number.POSITIVE_INFINITY : 1;
    const mayRepeat = (): boolean => {
      repeatsLeft -= 1;
      return repeatsLeft >= 0 && producer.isOpen && producer.phase !== 'closing';
    };
    context.peers.ask(STORE_BATCH, group, { ...request, bytes }, onStored, mayRepeat);
  } else context.peers.ask(STORE_BATCH, group, request, (stored) => done(stored ?? NOT_STORED));
}

function copyOf({ diverted, sentCount }: Sifted): Sifted {
  return { diverted: { stream: diverted.stream, batches: diverted.batches.map((batch) => new Uint8Array(batch)) }, sentCount };
}

/** The batch in `view`, with the length that it had before any record was diverted. */
function asSent({ sifted }: BatchRequest, view: BatchView): SentBatch {
  if (sifted === undefined) return view;
  const { producerId, producerEpoch, baseSequence } = view;
  return { producerId, producerEpoch, baseSequence, lastOffsetDelta: sifted.sentCount - 1 };
}

function isIdempotent({ bytes }: BatchRequest): boolean {
  return BatchView.of(bytes).producerId >= 0;
}

/** At the leader of the batch's group. */
export function storeBatch(context: ShardContext, log: GroupLog, request: ArrivedBatch, done: Done): void {
  if (context.publishes.direct.concerns(request.target) && context.journal.state === 'writable') hold(context, log, request, done);
  else judge(context, log, request, done, false);
}

/** Appends a batch of relayed messages to the open entry, past the gate and the line of a direct stream. The journal must be writable. */
export function appendMadeBatch(context: ShardContext, log: GroupLog, request: BatchRequest): void {
  const { target, bytes } = request;
  const time = mayBeHeard(context, request) ? 'now' : 'never';
  append(context, request, BatchView.of(bytes), log.partition(target.stream, target.partition, target.settings), time, () => {});
}

/** The batch waits in the line of a direct stream. It is judged after its upload, so a batch that is refused then is never referred to. */
function hold(context: ShardContext, log: GroupLog, request: ArrivedBatch, done: Done): void {
  const { direct } = context.publishes;
  const { target } = request;
  const view = BatchView.of(request.bytes);
  if (view.producerId >= 0) expectSequence(log.partition(target.stream, target.partition, target.settings), view, context);
  if (!direct.hasRoom) {
    done(NO_ROOM);
    return;
  }
  const bytes = new Uint8Array(request.bytes);
  if (!isDirect(target) || request.recordCount === 0) {
    direct.follow(target, bytes.length, () => judge(context, log, { ...request, bytes }, done, false));
    return;
  }
  normalizeHead(bytes, bytes.length, request.maxTimestampMs);
  const append = (uploaded: UploadedBatch | null): void => {
    if (uploaded === null) done(NOT_STORED);
    else judge(context, log, { ...request, bytes, uploaded }, done, false);
  };
  direct.add(log, target, { close: () => bytes, append });
  direct.grow(log, target, bytes.length);
}

/** Appends the batch, refuses it, or has it wait at the gate. @param hasWaited the batch has passed the gate. */
function judge(context: ShardContext, log: GroupLog, request: ArrivedBatch, done: Done, hasWaited: boolean): void {
  const { journal } = context;
  const { target, bytes, mayRetain } = request;
  if (journal.state !== 'writable') {
    done(journal.state === 'full' ? NO_ROOM : NOT_STORED);
    return;
  }
  const partition = log.partition(target.stream, target.partition, target.settings);
  const view = BatchView.of(bytes);
  const concerns = mayRetain === undefined ? mayConcern(context, request, view) : mayRetain || mayBeHeard(context, request);
  const time: HandOutTime = !concerns ? 'never' : view.isTransactional ? 'later' : 'now';
  const gate = gateOf(context);
  const isHeldUp = concerns && context.outbox.isStalled(log.onDisk);
  if (!hasWaited && gate.mustWait(partition, time)) {
    const kept = { ...request, bytes: new Uint8Array(bytes) };
    // The gate may stay closed until another disk has room.
    if (isHeldUp) done(NO_ROOM);
    else gate.wait(partition, time, () => judge(context, log, kept, done, true));
    return;
  }
  const verdict = view.producerId >= 0 ? judgeProducer(partition, asSent(request, view), context.nowMs) : null;
  if (verdict?.kind === 'again') {
    answerRepeated(context, partition, view.producerId, verdict.baseOffset, done);
    return;
  }
  const refusal = verdict !== null && verdict.kind !== 'next' ? verdict.kind : refusalOf(context, request, view, partition);
  if (refusal !== null) done({ ...NOT_STORED, refusal });
  else if (isHeldUp) done(NO_ROOM);
  else if (request.uploaded !== undefined && !log.directUploads.isKept(request.uploaded)) done(NOT_STORED);
  else if (request.mayAppend?.() === false) done(NOT_STORED);
  else if (request.sifted !== undefined) appendSifted(context, request, view, request.sifted, partition, time, done);
  else append(context, request, view, partition, time, done);
}

/** The valid records, the producer's sequence and the outbox messages with the diverted records are one entry. */
function appendSifted(
  context: ShardContext,
  request: ArrivedBatch,
  view: BatchView,
  { diverted }: Sifted,
  partition: PartitionLog,
  time: HandOutTime,
  done: Done,
): void {
  const intake = intakeOn(context);
  const log = partition.group;
  if (!intake.mayDivertFrom(log, request.tenant, diverted.stream)) {
    if (view.producerId >= 0) expectSequence(partition, view, context);
    done(NO_ROOM);
    return;
  }
  let stored = NOT_STORED;
  let open = 2;
  const settleOne = (outcome = stored): void => {
    stored = outcome;
    open -= 1;
    if (open === 0) done(stored);
  };
  if (request.recordCount > 0) append(context, request, view, partition, time, settleOne);
  else if (view.producerId >= 0) noteProducer(partition, asSent(request, view), { baseOffset: -1 }, context);
  intake.divertFrom(log, request.tenant, diverted, () => settleOne());
  if (request.recordCount > 0) return;
  const onCommitted = (): void => settleOne({ outcome: APPENDED.durable, baseOffset: -1, logStart: partition.logStart });
  context.leadership.whenCommitted(log.onDisk, onCommitted, () => settleOne());
}

/** The copies and retained messages of the batch were committed with it, so a repetition causes nothing. */
function answerRepeated(context: ShardContext, partition: PartitionLog, producerId: number, baseOffset: Offset, done: Done): void {
  const answer = (): void => {
    // Up to format 8 a producer's row could outlive a lost batch.
    const isStored = unlessBusy(() => isInLog(partition, producerId, baseOffset), null);
    if (isStored === false) forgetBatch(partition, producerId, baseOffset);
    done(isStored === true ? { outcome: APPENDED.durable, baseOffset, logStart: partition.logStart } : NOT_STORED);
  };
  context.leadership.whenCommitted(partition.group, answer, () => done(NOT_STORED));
}

/** Why the batch in `view` is not taken, though its sequence is right. */
function refusalOf(
  context: ShardContext,
  { tenant }: BatchRequest,
  view: BatchView,
  partition: PartitionLog,
): NonNullable<StoredBatch['refusal']> | null {
  const { producerId, isTransactional } = view;
  const open = producerId >= 0 ? partition.transactions.open.get(producerId) : undefined;
  if (isTransactional && open?.epoch !== view.producerEpoch) return 'no-transaction';
  // Such a batch would advance the sequence of the transaction's producer, whose next batch would then count as a repetition.
  if (!isTransactional && open !== undefined) return 'outside-transaction';
  return context.gate.isStorageFull(tenant) ? 'storage-quota' : null;
}

/** Appends the batch in `view`. It is answered when it is durable, and the outbox knows the outcome of its copies and retained messages. */
function append(
  context: ShardContext,
  request: ArrivedBatch,
  view: BatchView,
  partition: PartitionLog,
  time: HandOutTime,
  done: Done,
): void {
  const { bytes, recordCount, maxTimestampMs, target, uploaded } = request;
  const { producerId, isTransactional } = view;
  const batch =
    uploaded === undefined
      ? partition.appendBatch(bytes, 0, bytes.length, recordCount, maxTimestampMs)
      : partition.appendReference(uploaded, true);
  const { baseOffset } = batch;
  if (producerId >= 0) noteProducer(partition, asSent(request, view), batch, context);
  if (isTransactional) partition.transactions.wrote(producerId, baseOffset, time === 'later');
  const isOrdinary = time === 'now' && recordCount <= BATCH_RECORDS_MAX;
  context.observers.commitTimes.note(batch.commit);
  const receipt = context.publishes.receipts.take();
  receipt.onOutcome = (outcome) => {
    if (isOrdinary) gateOf(context).leave(recordCount);
    if (outcome === APPENDED.durable) done({ outcome, baseOffset, baseSequence: batch.baseSequence, logStart: partition.logStart });
    else done({ ...NOT_STORED, outcome });
  };
  if (time === 'now') {
    const awaitMore = (): (() => void) => {
      receipt.waits += 1;
      return () => settle(context, receipt);
    };
    if (isOrdinary) {
      gateOf(context).enter(recordCount);
      view.rewind();
      const handOut = new HandOut(context, partition.group.onDisk, request, awaitMore);
      handOut.addAppended(target, batch, view);
      handOut.end();
    } else {
      const source = { tenant: request.tenant, target, topics: request.topics };
      gateOf(context)
        .rangesOf(partition)
        .add({ source, producerId, from: baseOffset, to: baseOffset + recordCount }, awaitMore());
    }
  }
  context.publishes.waiting.addReceipt(receipt, batch); // Behind its messages: they are delivered before it is acknowledged.
}
