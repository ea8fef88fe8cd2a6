import { assert } from '../../../base/assert.js';
import { PUBLISH_DUPLICATE } from '../../../wire/frame/constants.js';
import { frameLength, packetIdOf, topicOfFrame } from '../../../wire/frame/frame.js';
import type { LogTarget } from '../../core/model.js';
import type { PendingRun } from '../clients/pending-runs.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { isDirect } from '../direct/ports.js';
import type { RunNote } from '../intake/verdicts.js';
import { isFrameMoving } from '../routes/route.js';
import { publisherHashOf } from '../shared/member-choice.js';
import type { Tenant } from '../tenants/tenants.js';
import { acknowledgeRepeated, stage } from './answer-run.js';
import type { Appended } from './appended.js';
import { holdRun, isHeld } from './held-runs.js';
import { beginPassing, noteGroup } from './passing-runs.js';
import { drop } from './settle.js';

/*
  Publishes that go to the log. Nothing is delivered or acknowledged before the commit that holds it is durable: what a subscriber saw
  is there after a crash, and a QoS 2 message that is sent again finds itself.
*/

/**
 * The run in `context.run`, which came in this turn, to the log of its topic. It is delivered and acknowledged when it is durable.
 * @param hasProperties it is one frame of MQTT 5 with properties.
 */
export function logRun(
  context: ShardContext,
  connection: TopicConnection | null,
  tenant: Tenant,
  target: LogTarget,
  hasProperties: boolean,
  note: RunNote | null,
): void {
  const run = context.run;
  if (run.qos === 2 && connection !== null) {
    logQos2(context, connection, tenant, target, hasProperties, note);
    return;
  }
  logStretch(context, connection, tenant, target, run.offset, run.length, run.count, hasProperties, note);
}

/** Logs the one frame in `context.run`, which no client waits for. `done` is called when it is durable or lost. */
export function logFrame(
  context: ShardContext,
  tenant: Tenant,
  target: LogTarget,
  done: (outcome: Appended, run: PendingRun) => void,
): void {
  const pending = stageFrame(context, tenant, target);
  pending.onOutcome = done;
  if (isFrameMoving(context, tenant, context.run.bytes, context.run.offset, target) || isHeld(context, null))
    holdRun(context, pending, 'moving', appendRun);
  else appendRun(context, pending, target, true);
  drop(context, pending);
}

/**
 * Appends the one frame in `context.run` to the open entry of a group of this shard, and delivers it when that is committed. The caller has
 * made sure that the journal takes it, and sees to its retained message.
 */
export function appendTaken(context: ShardContext, tenant: Tenant, target: LogTarget, origin: Uint8Array | null = null): void {
  const group = context.led.get(target.group);
  assert(group !== undefined, 'this shard leads the group');
  const pending = stageFrame(context, tenant, target);
  if (origin !== null) pending.note = { origin, fault: null, isUnchecked: false };
  group.appends.append(pending, target, true);
}

/** @returns a run with one user. */
function stageFrame(context: ShardContext, tenant: Tenant, target: LogTarget): PendingRun {
  const { offset, length } = context.run;
  const pending = context.pending.take();
  stage(context, pending, offset, length, 1);
  pending.target = target;
  pending.tenant = tenant;
  pending.waits = 1;
  pending.users = 1;
  return pending;
}

/** QoS 2: what was taken before is acknowledged again when its commit is durable, and not appended (§4.3.3). */
function logQos2(
  context: ShardContext,
  connection: TopicConnection,
  tenant: Tenant,
  target: LogTarget,
  hasProperties: boolean,
  note: RunNote | null,
): void {
  const session = connection.session;
  assert(session !== null, 'the hot path admits PUBLISH only when connected');
  const { offset, count } = context.run;
  const received = session.openReceived();
  if (session.durable !== null) {
    logDurableQos2(context, connection, session, tenant, target, hasProperties, note);
    return;
  }
  let position = offset;
  let stretch = offset;
  let stretchCount = 0;
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(context.run.bytes, position);
    if (received.add(packetIdOf(context.run.bytes, position))) {
      stretchCount += 1;
    } else {
      if (stretchCount > 0) logStretch(context, connection, tenant, target, stretch, position - stretch, stretchCount, hasProperties, note);
      acknowledgeRepeated(context, connection, session, position, length);
      stretch = position + length;
      stretchCount = 0;
    }
    position += length;
  }
  if (stretchCount > 0) logStretch(context, connection, tenant, target, stretch, position - stretch, stretchCount, hasProperties, note);
}

/** The owner of the log knows, message by message, what it has of the session: also what an earlier process took. */
function logDurableQos2(
  context: ShardContext,
  connection: TopicConnection,
  session: Session,
  tenant: Tenant,
  target: LogTarget,
  hasProperties: boolean,
  note: RunNote | null,
): void {
  const { space, bytes, offset, length: runLength, count, version } = context.run;
  let position = offset;
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(bytes, position);
    const packetId = packetIdOf(bytes, position);
    const isNew = session.openReceived().add(packetId);
    const isRepeated = !isNew || (bytes[position] & PUBLISH_DUPLICATE) !== 0;
    session.durable?.noteReceived(packetId, target.group, isRepeated);
    logStretch(context, connection, tenant, target, position, length, 1, hasProperties, note, isRepeated);
    position += length;
  }
  context.run.set(space, bytes, offset, runLength, count, version);
}

function logStretch(
  context: ShardContext,
  connection: TopicConnection | null,
  tenant: Tenant,
  target: LogTarget,
  offset: number,
  length: number,
  count: number,
  hasProperties: boolean,
  note: RunNote | null,
  isRepeated = false,
): void {
  const run = context.run;
  const pending = context.pending.take();
  stage(context, pending, offset, length, count, isDirect(target));
  pending.tenant = tenant;
  const plan = context.plans.ofPending(pending);
  pending.target = target;
  pending.connection = connection;
  pending.note = note;
  pending.session = connection === null ? null : connection.session;
  pending.waits = 1;
  pending.users = 1; // This call.
  if (plan.shared.length > 0 && pending.session !== null) pending.publisherHash = publisherHashOf(pending.session);
  if (run.qos === 2) pending.sessionUid = pending.session?.durable?.uid ?? 0;
  const isForOwn = pending.session === null ? undefined : plan.own?.get(pending.session);
  if (isForOwn !== undefined) {
    pending.own = pending.session?.durable?.uid ?? 0;
    pending.isForOwn = isForOwn;
  }
  if (connection !== null) noteGroup(connection, target);
  if (connection !== null && run.qos === 0 && !target.takesQos0) beginPassing(context, connection, pending);
  else if (connection !== null && run.qos > 0) {
    pending.ackQos = run.qos;
    pending.isUnheard =
      run.version === 5 && plan.isUnheardIn(target) && context.feed?.wants(tenant.name, topicOfFrame(run.bytes, offset)) !== true;
    pending.users += 1;
    connection.unacknowledged.push(pending);
    if (plan.audience.isLagging) context.receiverLag.hold(connection);
    if (run.qos === 2 && pending.session !== null) pending.session.pendingQos2 += 1;
  }
  if (isRepeated) holdRun(context, pending, 'repeated', appendRun);
  else if (isFrameMoving(context, tenant, run.bytes, offset, target) || note?.isUnchecked === true || isHeld(context, connection))
    holdRun(context, pending, 'moving', appendRun);
  else appendRun(context, pending, target, hasProperties);
  drop(context, pending);
}

/** Hands the run to the group of its log, wherever that is led. */
export function appendRun(context: ShardContext, pending: PendingRun, target: LogTarget, hasProperties: boolean): void {
  const group = context.led.get(target.group);
  if (group === undefined) context.remoteAppends.send(pending, target);
  else group.appends.offer(pending, target, hasProperties);
}
