import type { GroupLog } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { buildPublish, rewritePublish, rewrittenLength } from '../../../wire/frame/build-frame.js';
import { PUBLISH_DUPLICATE } from '../../../wire/frame/constants.js';
import { frameLength, packetIdOf, topicBytesOf } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import { WireWriter } from '../../../wire/writer.js';
import { afterHomeHasAnswered } from '../../core/peers/round-trip.js';
import { CAUSE, type Cause, LANE_DOWN } from '../cause.js';
import type { Receipt } from '../clients/receipts.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { watchRepeated } from '../cursors/repeated-ids.js';
import { originFor } from '../intake/frame-checks.js';
import { intakeOn } from '../intake/ports.js';
import { acknowledgeRepeated, lineUp } from '../publish/answer-run.js';
import { APPENDED } from '../publish/appended.js';
import { isHeld, openLine, releaseLine } from '../publish/held-runs.js';
import { groupOfTopic } from '../publish/publish-in-group.js';
import { settleRun } from '../publish/settle.js';
import { rightsOf } from '../sessions/rights.js';
import { dueMsOf, parseDelayed } from './delayed-topic.js';
import { DELAY, DELAY_ONCE, DELAY_WILL, type DelayRequest } from './serve-delay.js';

const view = new PublishView();
const NOTHING = new Uint8Array(0);

/**
 * The run in `context.run`, of a client of this shard, to a topic with DELAYED_PREFIX: acknowledged when the shard of the inner topic's log has it.
 * @returns why nothing of it was taken; CAUSE.none: it was.
 */
export function delayRun(context: ShardContext, connection: TopicConnection, session: Session, name: string): Cause {
  const { run } = context;
  const delayed = parseDelayed(name);
  if (delayed === null) return CAUSE.topicInvalid;
  const rights = rightsOf(context, session);
  if (!rights.isUnlimited && !rights.mayPublish(delayed.topic, run.qos, run.retain === 1)) return CAUSE.notAuthorized;
  const dueMs = dueMsOf(delayed.when, context.nowMs);
  if (dueMs - context.nowMs > context.limits.delayedMaxMs) return CAUSE.topicInvalid;
  const { bytes, offset, count } = run;
  let position = offset;
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(bytes, position);
    takeFrame(context, connection, session, delayed.topic, dueMs, position, length);
    position += length;
  }
  if (context.journal.pendingBytes > context.limits.journalPendingBytesMax) context.flow.throttle.holdForJournal(connection);
  return CAUSE.none;
}

function takeFrame(
  context: ShardContext,
  connection: TopicConnection,
  session: Session,
  topic: string,
  dueMs: number,
  offset: number,
  length: number,
): void {
  const { bytes, qos, version } = context.run;
  const { durable } = session;
  const packetId = qos === 2 ? packetIdOf(bytes, offset) : 0;
  // The owner of the log knows what it has of a session that outlives its connection; of others we know it ourselves (§4.3.3).
  const isKnown = qos === 2 && !session.openReceived().add(packetId);
  if (isKnown && durable === null) {
    acknowledgeRepeated(context, connection, session, offset, length);
    return;
  }
  const frame = withTopic(bytes, offset, length, version, topic);
  const group = groupOfTopic(context, session.tenant, topicBytesOf(frame, 0));
  const receipt = qos === 0 ? null : line(context, connection, session, offset, length);
  if (group === null) {
    onAnswer(context, receipt, CAUSE.notStored);
    return;
  }
  const isRepeated = isKnown || (bytes[offset] & PUBLISH_DUPLICATE) !== 0;
  if (qos === 2) durable?.noteReceived(packetId, group, isRepeated);
  const uid = qos === 2 ? (durable?.uid ?? 0) : 0;
  const origin = originFor(intakeOn(context).optionsOf(session.tenant, topic), session);
  const { tenant, clientId: publisher } = session;
  const tenantNumber = context.tenants.numberToStore(tenant);
  const request: DelayRequest = { frame, version, dueMs, tenant, tenantNumber, publisher, session: uid, origin };
  const kind = qos === 2 && uid === 0 ? DELAY_ONCE : DELAY;
  let mayHaveArrived = isRepeated;
  const ask = (): void => {
    const { peers } = context;
    mayHaveArrived ||= !peers.isDown(group);
    const isRepeatable = kind === DELAY || !peers.isReachable(group);
    const onRefusal = (refusal: Cause | null): void => {
      const isDown = refusal === null && peers.isDown(group);
      // The lane may have the packet identifier, which a refused client would use for its next message.
      if (isDown && uid !== 0 && mayHaveArrived) connection.end(CAUSE.unavailable, LANE_DOWN);
      if (refusal === null && !isDown && isRepeatable && peers.isClustered && connection.phase === 'connected') askIfStillHeld();
      else onAnswer(context, receipt, refusal ?? CAUSE.notStored);
    };
    peers.ask(kind, group, request, onRefusal, () => isRepeatable && !peers.isClustered);
  };
  const askIfStillHeld = (): void => {
    let hasAnswer = false;
    const maybeRelease = (): boolean => {
      if (!hasAnswer) return false;
      if (connection.phase === 'connected') ask();
      else onAnswer(context, receipt, CAUSE.notStored);
      return true;
    };
    openLine(context, connection).push({ orderUs: Number.POSITIVE_INFINITY, maybeRelease });
    afterHomeHasAnswered(context.peers, session.holding?.home, () => {
      hasAnswer = true;
      releaseLine(context, connection);
    });
  };
  const mayBeStored = uid !== 0 && isRepeated;
  if (!mayBeStored && !isHeld(context, connection)) {
    ask();
    return;
  }
  // It waits in the connection's line, so that later messages cannot overtake one that is being looked for.
  // A change of streams may have moved the topic since the first try.
  const findStored = mayBeStored ? watchRepeated(context, uid, packetId, () => releaseLine(context, connection)) : () => false;
  const maybeRelease = (): boolean => {
    const isStored = findStored();
    if (isStored === null) return false;
    if (isStored) onAnswer(context, receipt, CAUSE.none);
    else if (uid === 0 || connection.phase === 'connected') ask();
    else onAnswer(context, receipt, CAUSE.notStored); // The client sends it again, and may have finished it on another connection by now.
    return true;
  };
  openLine(context, connection).push({ orderUs: Number.POSITIVE_INFINITY, maybeRelease });
}

/**
 * Sends a will to a topic with DELAYED_PREFIX through the outbox of `home`.
 * @param publisher its client identifier.
 */
export function delayWill(
  context: ShardContext,
  home: GroupLog,
  tenant: string,
  publisher: string,
  name: string,
  frame: Uint8Array,
  origin: Uint8Array | null,
): void {
  const delayed = parseDelayed(name);
  const group = delayed === null ? null : groupOfTopic(context, tenant, new TextEncoder().encode(delayed.topic));
  if (delayed === null || group === null) {
    context.counts[DROP.notStored] += 1;
    return;
  }
  const dueMs = Math.min(dueMsOf(delayed.when, context.nowMs), context.nowMs + context.limits.delayedMaxMs);
  const will = withTopic(frame, 0, frame.length, 5, delayed.topic);
  context.outbox.send(home, group, DELAY_WILL, [tenant, publisher, dueMs, will, origin, context.tenants.numberToStore(tenant)]);
}

function withTopic(bytes: Uint8Array, offset: number, length: number, version: 4 | 5, topic: string): Uint8Array {
  decodePublishProperties(bytes, offset, length, version, view);
  const topicBytes = new TextEncoder().encode(topic);
  if (version === 4) {
    const { qos, isRetained, isDuplicate, packetId, payloadOffset, payloadLength } = view;
    const payload = bytes.subarray(payloadOffset, payloadOffset + payloadLength);
    return buildPublish({ version, topic: topicBytes, qos, isRetained, isDuplicate, packetId, properties: NOTHING, payload });
  }
  const writer = new WireWriter(new Uint8Array(rewrittenLength(view, topicBytes.length)));
  rewritePublish(writer, bytes, view, topicBytes);
  return writer.bytes;
}

/** The acknowledgement takes its place in the line of the connection. */
function line(context: ShardContext, connection: TopicConnection, session: Session, offset: number, length: number): Receipt {
  const receipt = lineUp(context, connection, offset, length, 1);
  receipt.session = session;
  receipt.isPendingQos2 = receipt.ackQos === 2;
  if (receipt.isPendingQos2) session.beginQos2();
  return receipt;
}

/** @param receipt null for QoS 0. */
function onAnswer(context: ShardContext, receipt: Receipt | null, refusal: Cause): void {
  const outcome = refusal === CAUSE.none ? APPENDED.durable : APPENDED.failed;
  if (receipt !== null) settleRun(context, receipt, outcome, receipt.offset, receipt.length, 1, refusal);
  else if (refusal !== CAUSE.none) context.counts[DROP.notStored] += 1;
}
