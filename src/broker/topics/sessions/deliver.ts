import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength, isPlainFrame } from '../../../wire/frame/frame.js';
import type { Receiver } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isOfDowngraded } from '../cursors/downgraded.js';
import { keepArrival, PUSH, passesOver, takePush } from '../cursors/pull.js';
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
export function deliveryOf({ run, nowMs }: ShardContext, qos: 0 | 1 | 2, { retainAsPublished, identifiers }: Way): Delivery {
  return { run: run.stored(nowMs), qos, retain: retainAsPublished === 1 ? run.retain : 0, identifiers, log: run.places };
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
export function takesBatch(context: ShardContext, session: Session, { runs, size, whole }: RunBatchView): boolean {
  const { durable } = session;
  if (!session.isReady || durable?.isLive === false || session.openOutbound(context.limits).room(whole.count) < whole.count) return false;
  if (durable === null) return true;
  for (let at = 0; at < size; at += 1) {
    const cursor = durable.cursors.get(runs[at].logGroup);
    if (cursor === undefined || !cursor.isLive || runs[at].sequence < cursor.next) return false;
  }
  return true;
}

/** Copies a batch for sessions that may have to send it again. @returns a delivery for each run; runs without properties share one. */
export function keptDeliveriesOf({ nowMs }: ShardContext, { runs, size, whole }: RunBatchView, qos: 1 | 2, way: Way): Delivery[] {
  const retain = way.retainAsPublished === 1 ? whole.retain : 0;
  const all: Delivery = { run: whole.stored(nowMs), qos, retain, identifiers: way.identifiers, log: null };
  const deliveries = new Array<Delivery>(size).fill(all);
  for (let at = 0; at < size && whole.version === 5; at += 1) {
    // The properties may have an expiry interval, which counts down for each message by itself.
    if (!isPlainFrame(whole.bytes, runs[at].offset))
      deliveries[at] = { run: runs[at].stored(nowMs), qos, retain, identifiers: way.identifiers, log: null };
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
  const { runs, size, whole } = batch;
  let packetId = firstId;
  for (let at = 0; at < size; at += 1) {
    const { logGroup, sequence, count, offset } = runs[at];
    const delivery = deliveries[at];
    const cursor = durable?.cursors.get(logGroup);
    let position = delivery.run.count === whole.count ? offset - whole.offset : 0;
    for (let i = 0; i < count; i += 1) {
      outbound.keep(packetId, delivery, position);
      if (cursor !== undefined) {
        cursor.take(sequence + i);
        outbound.place(packetId, logGroup, sequence + i);
      }
      position += frameLength(delivery.run.bytes, position);
      packetId = nextPacketIdAfter(packetId);
    }
  }
}
