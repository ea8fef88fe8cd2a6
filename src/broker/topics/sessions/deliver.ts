import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength } from '../../../wire/frame/frame.js';
import { expiryOffsetOf } from '../../../wire/frame/frame-expiry.js';
import type { Receiver } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isOfDowngraded } from '../cursors/downgraded.js';
import { keepArrival, PUSH, passesOver, takePush } from '../cursors/pull.js';
import { longAt, PUSH_LOG_GROUP, PUSH_SEQUENCE, RUN_COUNT, RUN_OFFSET, RUN_WORDS } from '../messages/run-rows.js';
import type { RunView } from '../messages/run-view.js';
import type { Delivery } from '../messages/stored-run.js';
import { dropFor } from '../observe/drop-for.js';
import type { RunBatchView } from '../routes/ports.js';
import { type Way, wayOf } from '../routes/way.js';
import { enqueuePublished } from './enqueue.js';
import { nextPacketIdAfter, type Outbound } from './outbound.js';

/** Whether the run is one that the session published itself, and therefore does not get (MQTT-3.8.3-3). */
export function isOwn(context: ShardContext, session: Session, run: RunView): boolean {
  if (session !== run.session) return false;
  if (session.durable !== null && run.logGroup >= 0) passesOver(context, session, session.durable);
  return true;
}

/** The run in `context.run` as a class of receivers gets it. */
export function deliveryOf({ run, nowMs }: ShardContext, qos: 0 | 1 | 2, { retainAsPublished, identifiers, copies }: Way): Delivery {
  return { run: run.stored(nowMs), qos, retain: retainAsPublished === 1 ? run.retain : 0, identifiers, log: run.places, copies };
}

/** The run in `context.run` to one session, by way of its queue. What the log has and the client cannot get now, it gets from the log. */
export function deliverByQueue(context: ShardContext, session: Session, way: Way): void {
  const { run } = context;
  const qos = Math.min(run.qos, way.qos) as 0 | 1 | 2;
  if (qos === 0 && session.slot < 0) return;
  const isKept = qos > 0 || isOfDowngraded(context, session, run.bytes, run.offset);
  if (!isKept && session.isCongested) {
    dropFor(context, session, DROP.congested, run.count);
    return;
  }
  const { durable } = session;
  const push = isKept && durable !== null && run.logGroup >= 0 ? takePush(context, session, durable) : PUSH.taken;
  if (push === PUSH.left) return;
  const delivery = deliveryOf(context, qos, way);
  if (durable !== null && push === PUSH.merged) {
    keepArrival(context, durable, delivery);
    return;
  }
  enqueuePublished(context, session, delivery);
  session.drain();
}

interface QueueReceiver {
  readonly session: Session;
  readonly noLocal: boolean;
  readonly way: Way;
  /** Of its own publishes, if it gets them otherwise than those of others. */
  readonly own: Way | null;
}

/** For protocols that make nothing of several receivers at once: each gets what it gets by its queue. */
export class FanOutByQueue implements FanOut {
  readonly #context: ShardContext;
  readonly #receivers: readonly QueueReceiver[];

  constructor(context: ShardContext, receivers: readonly Receiver<Session>[]) {
    this.#context = context;
    this.#receivers = receivers.map((receiver) => {
      const { subscriber: session, noLocal, own } = receiver;
      return { session, noLocal, way: wayOf(receiver), own: own === null ? null : wayOf(own) };
    });
  }

  deliver(): void {
    const { run } = this.#context;
    for (const { session, noLocal, way, own } of this.#receivers) {
      if (noLocal && isOwn(this.#context, session, run)) continue;
      deliverByQueue(this.#context, session, own !== null && session === run.session ? own : way);
    }
  }

  release(): void {}
}

/** Whether a session can have the whole batch in flight at once. Otherwise it gets the runs one by one, and may queue or pull them. */
export function takesBatch(context: ShardContext, session: Session, { rows, from, to, whole }: RunBatchView): boolean {
  const { durable } = session;
  if (!session.isReady || durable?.isLive === false || session.openOutbound(context.limits).room(whole.count) < whole.count) return false;
  if (durable === null) return true;
  for (let at = from; at < to; at += RUN_WORDS) {
    const cursor = durable.cursors.get(rows.words[at + PUSH_LOG_GROUP]);
    if (cursor === undefined || !cursor.isLive || longAt(rows.words, at + PUSH_SEQUENCE) < cursor.next) return false;
  }
  return true;
}

/** Whether a clean session has room to queue a whole batch. Only beyond that does it need each message's place in the log. */
export function queuesBatch({ limits }: ShardContext, session: Session, { count, length }: RunView): boolean {
  const { durable, slot, overflow, isRestricted, queue } = session;
  if (durable !== null || slot < 0 || overflow !== null || isRestricted) return false;
  return (queue?.length ?? 0) + count <= limits.queueMessagesMax && (queue?.bytes ?? 0) + length <= limits.queueBytesMax;
}

/** An expiry interval counts down for each message by itself, so such a message cannot share a copy. */
export function hasExpiry({ rows, from, to, whole }: RunBatchView): boolean {
  for (let at = from; at < to && whole.version === 5; at += RUN_WORDS)
    if (expiryOffsetOf(whole.bytes, rows.words[at + RUN_OFFSET]) >= 0) return true;
  return false;
}

/** One copy of all frames of a batch, as a class of receivers gets them. */
export function wholeDeliveryOf(
  { nowMs }: ShardContext,
  whole: RunView,
  qos: 1 | 2,
  { retainAsPublished, identifiers, copies }: Way,
): Delivery {
  return { run: whole.stored(nowMs), qos, retain: retainAsPublished === 1 ? whole.retain : 0, identifiers, log: null, copies };
}

/** Copies a batch for sessions that may have to send it again. @returns a delivery for each run; runs without an expiry share one. */
export function keptDeliveriesOf(context: ShardContext, batch: RunBatchView, qos: 1 | 2, way: Way): Delivery[] {
  const { rows, from, to, whole } = batch;
  const all = wholeDeliveryOf(context, whole, qos, way);
  const deliveries = new Array<Delivery>((to - from) / RUN_WORDS).fill(all);
  for (let at = from; at < to && whole.version === 5; at += RUN_WORDS) {
    if (expiryOffsetOf(whole.bytes, rows.words[at + RUN_OFFSET]) >= 0)
      deliveries[(at - from) / RUN_WORDS] = wholeDeliveryOf(context, batch.viewOf(at), qos, way);
  }
  return deliveries;
}

/** Keeps the messages of a batch under the packet ids that were just opened, and moves the session's cursors past them. */
export function keepBatch(
  { durable }: Session,
  outbound: Outbound,
  batch: RunBatchView,
  deliveries: readonly Delivery[],
  firstId: number,
): void {
  const { from, to, whole } = batch;
  const { words } = batch.rows;
  let packetId = firstId;
  for (let at = from; at < to; at += RUN_WORDS) {
    const logGroup = words[at + PUSH_LOG_GROUP];
    const sequence = longAt(words, at + PUSH_SEQUENCE);
    const count = words[at + RUN_COUNT];
    const delivery = deliveries[(at - from) / RUN_WORDS];
    const cursor = durable?.cursors.get(logGroup);
    let position = delivery.run.count === whole.count ? words[at + RUN_OFFSET] - whole.offset : 0;
    cursor?.takePushed(sequence, count, batch.rows.overtakenAt(at));
    for (let i = 0; i < count; i += 1) {
      outbound.keep(packetId, delivery, position);
      if (cursor !== undefined) outbound.place(packetId, logGroup, sequence + i);
      position += frameLength(delivery.run.bytes, position);
      packetId = nextPacketIdAfter(packetId);
    }
  }
}
