import type { Session } from '../../broker/topics/clients/session.js';
import { keepArrival, PUSH, takePush } from '../../broker/topics/cursors/pull.js';
import { holdPublishes } from '../../broker/topics/cursors/turn.js';
import { mayDeliver, takeRate } from '../../broker/topics/flow/output.js';
import { NO_SPACE, type RunView } from '../../broker/topics/messages/run-view.js';
import type { Delivery } from '../../broker/topics/messages/stored-run.js';
import { dropFor } from '../../broker/topics/observe/drop-for.js';
import type { RunBatchView } from '../../broker/topics/routes/ports.js';
import {
  deliverByQueue,
  deliveryOf,
  hasExpiry,
  isOwn,
  keepBatch,
  keptDeliveriesOf,
  queuesBatch,
  takesBatch,
  wholeDeliveryOf,
} from '../../broker/topics/sessions/deliver.js';
import { enqueuePublished } from '../../broker/topics/sessions/enqueue.js';
import { nextPacketIdAfter } from '../../broker/topics/sessions/outbound.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import type { BlockId } from '../../transport/ports.js';
import { frameLength, payloadBytesOf } from '../../wire/frame/frame.js';
import { packetBoundOf } from '../../wire/frame/packet-bound.js';
import type { MqttContext } from './context.js';
import type { MqttFanOut } from './fan-out.js';
import { type Group, LIST_FROM, NO_LIST } from './group.js';
import type { MqttSession } from './session.js';
import { shapeOf } from './shapes.js';
import { sendSingly, wantsAlias } from './single-packet.js';

const NO_BLOCK = -1;
const NO_SESSIONS: readonly MqttSession[] = [];

/** The run in `context.run` to all of a fan-out. Each receiver's share is independent: a slow one costs its own budget. */
export function deliverToAll(context: MqttContext, plan: MqttFanOut): void {
  const run = context.run;
  if (run.qos === 0) {
    for (const group of plan.all) deliverQos0(context, group, run);
  } else {
    for (const group of plan.zero) deliverQos0(context, group, run);
    for (const group of plan.acknowledged) deliverAcknowledged(context, group, run);
  }
  deliverToSpecial(context, plan);
}

/** Like `deliverToAll`, with one block for all runs of a batch wherever a receiver can take that. */
export function deliverBatchToAll(context: MqttContext, plan: MqttFanOut, batch: RunBatchView): void {
  const { whole } = batch;
  if (whole.hasLargeFrame) {
    batch.eachRun(() => deliverToAll(context, plan));
    return;
  }
  for (const group of whole.qos === 0 ? plan.all : plan.zero) {
    if (group.noLocal && group.sessions.some((session) => batch.isPublisher(session)))
      batch.eachRun(() => deliverQos0(context, group, context.run));
    else {
      const rest = sendQos0(context, group, whole);
      if (rest.length > 0) batch.eachRun(() => deliverQos0Singly(context, group, rest));
    }
  }
  for (const group of whole.qos === 0 ? [] : plan.acknowledged) {
    const rest = sendBatch(context, group, batch);
    if (rest.length > 0) queueBatch(context, group, batch, rest);
  }
  if (plan.special.length > 0) batch.eachRun(() => deliverToSpecial(context, plan));
}

/** Queues the batch as a whole for the sessions that allow it. The others get its runs one by one. */
function queueBatch(context: MqttContext, group: Group, batch: RunBatchView, sessions: readonly MqttSession[]): void {
  const { shard } = context;
  const { whole } = batch;
  const mayQueue = !group.noLocal && !hasExpiry(batch);
  const lagging: MqttSession[] = [];
  const rest: MqttSession[] = [];
  let delivery: Delivery | null = null;
  for (const session of sessions) {
    if (!mayQueue || !queuesBatch(shard, session, whole)) {
      rest.push(session);
      continue;
    }
    delivery ??= wholeDeliveryOf(shard, whole, Math.min(whole.qos, group.qos) as 1 | 2, group);
    enqueuePublished(shard, session, delivery);
    if (!session.isCongested) session.drain();
    if (isLagging(session)) lagging.push(session);
  }
  if (rest.length > 0) batch.eachRun(() => deliverAcknowledged(context, group, context.run, rest, lagging));
  else if (lagging.length * 2 > group.sessions.length)
    batch.eachPublisher((count) => shard.flow.throttle.holdForReceiver(context.run.connection, lagging[lagging.length - 1], count));
}

/** @returns the sessions that cannot take the batch as a whole. */
function sendBatch(context: MqttContext, group: Group, batch: RunBatchView): MqttSession[] {
  const { shard } = context;
  const { whole } = batch;
  const qos = Math.min(whole.qos, group.qos) as 1 | 2;
  const packetBytes = boundOf(group, whole);
  const rest: MqttSession[] = [];
  let block: BlockId = NO_BLOCK;
  let kept: Delivery[] | null = null;
  let receivers = 0;
  for (const session of group.sessions) {
    const hasOwn = group.noLocal && batch.isPublisher(session);
    if (hasOwn || !takesBatch(shard, session, batch) || !takeLimits(context, session, whole, packetBytes)) {
      rest.push(session);
      continue;
    }
    const outbound = session.openOutbound(context.limits);
    const first = outbound.open(whole.count, qos);
    if (outbound.inFlight === whole.count) session.onFirstInFlight(shard.nowMs);
    if (outbound.keepsMessages) {
      kept ??= keptDeliveriesOf(shard, batch, qos, group);
      keepBatch(session, outbound, batch, kept, first);
    }
    if (session.durable !== null && (qos === 2 || session.durable.isHolding)) holdPublishes(shard, session, first, whole.count);
    else {
      if (block === NO_BLOCK) block = buildBlock(context, group, whole, qos);
      context.commands.sendBlock(session.slot, block, first);
      receivers += 1;
    }
  }
  countBlocks(context, whole, qos, receivers);
  return rest;
}

function deliverToSpecial(context: MqttContext, plan: MqttFanOut): void {
  const run = context.run;
  for (const { group, own } of plan.special) {
    const session = group.sessions[0];
    if (group.noLocal && isOwn(context.shard, session, run)) continue;
    const way = own !== null && session === run.session ? own : group;
    if (session.hasDowngraded) deliverByQueue(context.shard, session, way);
    else deliverToOne(context, way);
  }
}

/** The run in `context.run` to a group of one, such as a member of a shared subscription. */
export function deliverToOne(context: MqttContext, group: Group): void {
  const run = context.run;
  const isQos0 = run.qos === 0 || group.qos === 0;
  if (group.copies !== undefined && isQos0) deliverQos0Singly(context, group, group.sessions);
  else if (group.copies !== undefined) deliverByQueue(context.shard, group.sessions[0], group);
  else if (isQos0) deliverQos0(context, group, run);
  else deliverAcknowledged(context, group, run);
}

function deliverQos0(context: MqttContext, group: Group, run: RunView): void {
  const rest = sendQos0(context, group, run);
  if (rest.length > 0) deliverQos0Singly(context, group, rest);
}

/** @returns the sessions that cannot take the run as a block. */
function sendQos0(context: MqttContext, group: Group, run: RunView): readonly MqttSession[] {
  const { commands, shard } = context;
  const except = group.noLocal ? (run.session?.slot ?? run.connection) : -1;
  if (run.hasLargeFrame) return group.sessions.filter(({ slot }) => slot !== except);
  const packetBytes = boundOf(group, run);
  if (group.list !== NO_LIST && packetBytes <= group.packetBytesMax) {
    commands.sendBlockToList(group.list, buildBlock(context, group, run, 0), except);
    shard.observers.follows?.onSentToAll(group.sessions, run, except);
    // Those that are congested are passed over by the transport, which counts them itself.
    const sessions: readonly Session[] = group.sessions;
    const receivers = sessions.length - (except >= 0 && run.session !== null && sessions.includes(run.session) ? 1 : 0);
    countBlocks(context, run, 0, receivers);
    return NO_SESSIONS;
  }
  const mayAlias = isAlone(group, run);
  let block: BlockId = NO_BLOCK;
  let rest: MqttSession[] | null = null;
  let sent = 0;
  for (const session of group.sessions) {
    if (session.slot < 0 || session.slot === except) continue;
    if (session.isCongested) dropFor(shard, session, DROP.congested, run.count);
    else if ((mayAlias && wantsAlias(session, run.bytes, run.offset, run.length)) || !takeLimits(context, session, run, packetBytes)) {
      rest ??= [];
      rest.push(session);
    } else {
      if (block === NO_BLOCK) block = buildBlock(context, group, run, 0);
      commands.sendBlock(session.slot, block, 0);
      shard.observers.follows?.onSent(session, run.bytes, run.offset, run.count, run.version, 0);
      sent += 1;
    }
  }
  countBlocks(context, run, 0, sent);
  return rest ?? NO_SESSIONS;
}

/** Counts a run that has been sent as a block to this many receivers. */
function countBlocks({ counts }: MqttContext, { bytes, offset, length, count, version }: RunView, qos: 0 | 1 | 2, receivers: number): void {
  if (receivers === 0) return;
  counts[COUNT.messagesSent + qos] += count * receivers;
  counts[COUNT.payloadBytesSent] += payloadBytesOf(bytes, offset, length, count, version) * receivers;
}

/** @param lagging the other sessions of the group that have queued the run, and lag. */
function deliverAcknowledged(
  context: MqttContext,
  group: Group,
  run: RunView,
  sessions: MqttSession[] = group.sessions,
  lagging: readonly MqttSession[] = NO_SESSIONS,
): void {
  const commands = context.commands;
  const count = run.count;
  const qos = Math.min(run.qos, group.qos) as 1 | 2;
  let block: BlockId = NO_BLOCK;
  let delivery: Delivery | null = null;
  const isLarge = run.hasLargeFrame;
  const packetBytes = boundOf(group, run);
  const mayAlias = isAlone(group, run);
  let held = lagging.length;
  let sent = 0;
  let heldBy = held === 0 ? null : lagging[held - 1];
  for (let i = 0; i < sessions.length; i += 1) {
    const session = sessions[i];
    if (group.noLocal && isOwn(context.shard, session, run)) continue;
    // What the log has and the client cannot get now, it gets from the log.
    if (session.durable !== null && run.logGroup >= 0) {
      const push = takePush(context.shard, session, session.durable);
      if (push === PUSH.merged) {
        delivery ??= deliveryOf(context.shard, qos, group);
        keepArrival(context.shard, session.durable, delivery);
      }
      if (push !== PUSH.taken) continue;
    }
    if (session.isReady && (session.durable === null || (qos === 1 && !session.durable.isHolding))) {
      const outbound = session.outbound ?? session.openOutbound(context.limits);
      const hasRoom = outbound.room(count) === count && (!isLarge || hasRoomForLarge(context, session, run));
      if (hasRoom && takeLimits(context, session, run, packetBytes)) {
        const isSingle = isLarge || (mayAlias && wantsAlias(session, run.bytes, run.offset, run.length));
        if (block === NO_BLOCK && !isSingle) block = buildBlock(context, group, run, qos);
        const first = outbound.open(count, qos);
        if (outbound.inFlight === count) session.onFirstInFlight(context.shard.nowMs);
        if (outbound.keepsMessages) {
          delivery ??= deliveryOf(context.shard, qos, group);
          outbound.keepRun(first, delivery, 0, count);
        }
        if (isSingle) sendEach(context, session, group, run, qos, first);
        else commands.sendBlock(session.slot, block, first);
        context.shard.observers.follows?.onSent(session, run.bytes, run.offset, count, run.version, first);
        context.shard.observers.slow?.onSent(session, first, count, context.shard.nowMs, context.shard.nowMs, run.topic);
        if (!isSingle) sent += 1;
        continue;
      }
    }
    delivery ??= deliveryOf(context.shard, qos, group);
    enqueuePublished(context.shard, session, delivery);
    if (session.slot < 0) continue;
    // The run may have been too long for the window, not the window full.
    if (!session.isCongested) session.drain();
    if (isLagging(session)) {
      held += 1;
      heldBy = session;
    }
  }
  countBlocks(context, run, qos, sent);
  // If most receivers of the topic lag, so do most of some class. `throttle` counts all of them before it holds the publisher.
  if (heldBy !== null && held * 2 > group.sessions.length) context.shard.flow.throttle.holdForReceiver(run.connection, heldBy, count);
}

/** A receiver that stands still, or that waits for its own rate, holds no publisher back. */
function isLagging({ isReady, isStalled, isMetered }: MqttSession): boolean {
  return !isReady && !isStalled && !isMetered;
}

/** No packet of the run is longer than this, as the group gets it. */
function boundOf({ identifiers, packetBytesMax }: Group, { bytes, offset, length }: RunView): number {
  return packetBoundOf(bytes, offset, length, identifiers, packetBytesMax);
}

/** Checks the limits of a client once for a whole block. If they allow it, the block counts against the client's rate. */
function takeLimits({ shard }: MqttContext, session: MqttSession, { count, length }: RunView, packetBytes: number): boolean {
  return packetBytes <= session.packetBytesMax && (!session.isMetered || takeRate(shard, session, count, length));
}

/** Whether a block of the run would be shared with few other messages or receivers, so that topic aliases cost little. */
function isAlone(group: Group, run: RunView): boolean {
  return group.version === 5 && run.count === 1 && group.sessions.length < LIST_FROM;
}

function hasRoomForLarge({ shard }: MqttContext, session: MqttSession, { frames, count, version }: RunView): boolean {
  return shard.flow.largeDeliveries.hasRoom(session, frames, 0, frames.length, count, version);
}

/** Makes a packet of each frame. The caller has checked that they are within the session's limits. */
function sendEach(context: MqttContext, session: MqttSession, group: Group, run: RunView, qos: 1 | 2, firstPacketId: number): void {
  const { frames } = run;
  const shape = shapeOf(session.version, qos, group.retainAsPublished === 1 ? run.retain : 0, 0);
  let packetId = firstPacketId;
  for (let at = 0; at < frames.length; at += frameLength(frames, at)) {
    sendSingly(context, session, frames, at, run.version, shape, packetId, group.identifiers, 0);
    packetId = nextPacketIdAfter(packetId);
  }
  context.counts[COUNT.messagesSent + qos] += run.count;
}

function buildBlock(context: MqttContext, group: Group, run: RunView, qos: 0 | 1 | 2): BlockId {
  const shape = shapeOf(group.version, qos, group.retainAsPublished === 1 ? run.retain : 0, 0);
  if (run.space === NO_SPACE)
    return context.commands.buildBlockCopy(run.bytes, run.offset, run.length, run.count, run.version, shape, group.identifiers);
  return context.commands.buildBlock(run.space, run.offset, run.length, run.count, run.version, shape, group.identifiers);
}

/** Makes a packet of each frame in `context.run`, for each of these sessions. */
function deliverQos0Singly(context: MqttContext, group: Group, sessions: readonly MqttSession[]): void {
  for (const session of sessions) sendQos0Singly(context, session, group, context.run);
}

function sendQos0Singly(context: MqttContext, session: MqttSession, group: Group, run: RunView): void {
  if (session.slot < 0) return;
  if (session.isCongested || !hasRoomForLarge(context, session, run)) {
    dropFor(context.shard, session, DROP.congested, run.count);
    return;
  }
  const copies = group.copies ?? [group];
  if (!mayDeliver(context.shard, session, run.count * copies.length, run.length * copies.length)) return;
  const { frames } = run;
  for (let at = 0; at < frames.length; at += frameLength(frames, at)) {
    for (const { retainAsPublished, identifiers } of copies) {
      const shape = shapeOf(session.version, 0, retainAsPublished === 1 ? run.retain : 0, 0);
      if (sendSingly(context, session, frames, at, run.version, shape, 0, identifiers, 0)) {
        context.shard.observers.follows?.onSent(session, run.bytes, run.offset + at, 1, run.version, 0);
        context.counts[COUNT.messagesSent] += 1;
      } else dropFor(context.shard, session, DROP.tooLarge, 1);
    }
  }
}
