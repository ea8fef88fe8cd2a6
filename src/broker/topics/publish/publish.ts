import { assert } from '../../../base/assert.js';
import type { StreamIntake } from '../../../base/stream-intake.js';
import { DROP, type DropName } from '../../../telemetry/metrics/drops.js';
import type { TopicId } from '../../../transport/ports.js';
import { behindTopicOf, frameLength, packetIdOf, topicOffsetOf } from '../../../wire/frame/frame.js';
import { hasDisallowedCodePoint } from '../../../wire/utf8.js';
import type { LogTarget } from '../../core/model.js';
import { CAUSE, type Cause } from '../cause.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { delayRun } from '../delayed/delay-run.js';
import { isDelayedTopic } from '../delayed/delayed-topic.js';
import { mayFlow } from '../flow/input.js';
import { SHED } from '../flow/overload.js';
import { isShed } from '../flow/shedding.js';
import { isKept } from '../gate/storage.js';
import { isForgedEvent } from '../intake/frame-checks.js';
import { splitRun } from '../intake/split-run.js';
import { mayBeInvalid, type RunNote } from '../intake/verdicts.js';
import { isTooDeep } from '../names/topic-syntax.js';
import { notePublishRefused } from '../observe/note-refusals.js';
import { PublishedTopics } from '../observe/published-topics.js';
import { UNNUMBERED } from '../routes/cluster/topic-cache.js';
import type { Plan } from '../routes/ports.js';
import { routingOfFrame } from '../routes/route.js';
import { mayPublish } from '../sessions/rights.js';
import type { Tenant } from '../tenants/tenants.js';
import { acknowledgeWhen } from './answer-run.js';
import { logRun } from './log-publish.js';
import { mayOvertake } from './passing-runs.js';
import { isSetApartBytes } from './set-apart.js';
import { retainLast, spread } from './spread.js';

/*
  What a client publishes, from its protocol to wherever its topic goes:

    refused   too much, too fast, not its topic to write, no room          the protocol says why, if it can
    logged    appended, and delivered and acknowledged when it is durable  log-publish.ts
    passed    QoS 0, or a tenant without a log: delivered at once          spread.ts
              unless it would overtake a logged one                        passing-runs.ts
*/

/** The run in `context.run`, of a client of this shard. Its bytes are in a space of the transport. */
export function publishRun(context: ShardContext, connection: TopicConnection, topic: TopicId): void {
  const run = context.run;
  const tenant = tenantOf(connection);
  const { meter } = connection;
  if (context.flow.overload.level >= SHED.qos0 && isShed(context, connection, run)) return;
  if (meter !== null && run.count > 1 && context.access.quotas.onExcess === 'reject') {
    publishOneByOne(context, connection, topic);
    return;
  }
  if (meter !== null && !mayFlow(context, connection, meter, run)) {
    if (connection.phase !== 'connected') return;
    notePublishRefused(context, connection, run.topic, 'rateLimited', run.count);
    connection.refuseRun(CAUSE.quotaExceeded);
    return;
  }
  const cause = take(context, connection, topic, tenant);
  if (cause !== CAUSE.none) connection.refuseRun(cause);
}

/** @returns why nothing of the run was taken; CAUSE.none: it was. */
function take(context: ShardContext, connection: TopicConnection, topic: TopicId, tenant: Tenant): Cause {
  const run = context.run;
  const { bytes, offset } = run;
  const from = topicOffsetOf(bytes, offset);
  const to = behindTopicOf(bytes, offset);
  if (connection.published === null) connection.published = new PublishedTopics(topic, run);
  else connection.published.note(topic, run, context.nowMs);
  if (isTooDeep(bytes, from, to, context.limits.topicLevelsMax))
    return refused(context, connection, run.topic, 'topicTooDeep', CAUSE.topicInvalid);
  if (isSetApartBytes(bytes, from, to)) return takeSetApart(context, connection, run.topic, tenant);
  if (!mayPublish(context, sessionOf(connection), topic, run))
    return refused(context, connection, run.topic, 'publisherDenied', CAUSE.notAuthorized);
  const target = context.broker.filters.versions.resolver.logOf(tenant.name, bytes, from, to);
  if (tenant.isStorageFull && isKept(run, target)) return refused(context, connection, run.topic, 'storageFull', CAUSE.storageFull);
  tenant.traffic.add(topic, run.count, run.length, context.nowMs);
  if (target?.intake !== undefined) return takeWithIntake(context, connection, target, target.intake);
  logOrPass(context, connection, target, null, topic);
  return CAUSE.none;
}

function takeWithIntake(context: ShardContext, connection: TopicConnection, target: LogTarget, intake: StreamIntake): Cause {
  const topic = context.run.topic;
  if (isForgedEvent(intake, topic)) return refused(context, connection, topic, 'reservedTopic', CAUSE.notAuthorized);
  splitRun(context, connection, intake, (note) => logOrPass(context, connection, target, note));
  return CAUSE.none;
}

function logOrPass(
  context: ShardContext,
  connection: TopicConnection,
  target: LogTarget | null,
  note: RunNote | null,
  topic: TopicId = UNNUMBERED,
): void {
  const run = context.run;
  const tenant = tenantOf(connection);
  if (target !== null && (run.qos > 0 || target.takesQos0 || mayOvertake(connection, target) || mayBeInvalid(note))) {
    logRun(context, connection, tenant, target, note);
    return;
  }
  const plan = context.plans.ofFrame(tenant, run.bytes, run.offset);
  if (run.qos === 2) passOnce(context, connection, plan);
  else if (run.retain === 1) passRetained(context, connection, plan);
  else {
    spread(context, connection, tenant, plan, false, topic);
    if (run.qos === 1) connection.acceptRun(plan.isUnheardIn(null));
  }
}

/** Topics that begin with $ and mean something of their own, and topics with a code point that MQTT clients reject. */
function takeSetApart(context: ShardContext, connection: TopicConnection, topic: string, tenant: Tenant): Cause {
  if (hasDisallowedCodePoint(topic)) return refused(context, connection, topic, 'disallowedText', CAUSE.topicInvalid);
  if (!isDelayedTopic(topic)) return refused(context, connection, topic, 'reservedTopic', CAUSE.notAuthorized);
  if (tenant.isStorageFull) return refused(context, connection, topic, 'storageFull', CAUSE.storageFull);
  const cause = delayRun(context, connection, sessionOf(connection), topic);
  return cause === CAUSE.none
    ? cause
    : refused(context, connection, topic, cause === CAUSE.notAuthorized ? 'publisherDenied' : 'notStored', cause);
}

function refused(context: ShardContext, connection: TopicConnection, topic: string, drop: DropName, cause: Cause): Cause {
  const { count } = context.run;
  context.counts[DROP[drop]] += count;
  notePublishRefused(context, connection, topic, drop, count);
  return cause;
}

/** Some of the run may be within its rate and the rest beyond. */
function publishOneByOne(context: ShardContext, connection: TopicConnection, topic: TopicId): void {
  const { run } = context;
  const { space, bytes, offset, count, version } = run;
  let position = offset;
  for (let i = 0; i < count && connection.phase === 'connected'; i += 1) {
    const length = frameLength(bytes, position);
    run.set(space, bytes, position, length, 1, version);
    run.connection = connection.id;
    run.session = connection.session;
    publishRun(context, connection, topic);
    position += length;
  }
}

/** QoS 2 without a log, delivered once, however often they are sent before they are released (MQTT 5 §4.3.3). */
function passOnce(context: ShardContext, connection: TopicConnection, plan: Plan): void {
  const { run } = context;
  const { space, bytes, offset, length: runLength, count, version } = run;
  const received = sessionOf(connection).openReceived();
  let position = offset;
  // Frames that are new are passed on in stretches as long as possible.
  let stretch = offset;
  let stretchCount = 0;
  for (let i = 0; i < count; i += 1) {
    const length = frameLength(bytes, position);
    if (received.add(packetIdOf(bytes, position))) {
      stretchCount += 1;
    } else {
      passStretch(context, connection, plan, stretch, position - stretch, stretchCount);
      stretch = position + length;
      stretchCount = 0;
    }
    position += length;
  }
  passStretch(context, connection, plan, stretch, position - stretch, stretchCount);
  run.set(space, bytes, offset, runLength, count, version);
  connection.acceptRun(plan.isUnheardIn(null));
}

function passStretch(context: ShardContext, connection: TopicConnection, plan: Plan, offset: number, length: number, count: number): void {
  if (count === 0) return;
  const run = context.run;
  run.set(run.space, run.bytes, offset, length, count, run.version);
  run.connection = connection.id;
  run.session = connection.session;
  spread(context, connection, tenantOf(connection), plan);
  if (run.retain === 1)
    retainLast(context, routingOfFrame(tenantOf(connection), context.run.bytes, offset), offset, length, count, () => {});
}

/** QoS 0 or 1 with RETAIN, without a log: acknowledged when the owner of the topic has the last one. */
function passRetained(context: ShardContext, connection: TopicConnection, plan: Plan): void {
  const { offset, length, count, qos } = context.run;
  const onStored = qos === 0 ? () => {} : acknowledgeWhen(context, connection, plan.isUnheardIn(null));
  spread(context, connection, tenantOf(connection), plan);
  retainLast(context, routingOfFrame(tenantOf(connection), context.run.bytes, offset), offset, length, count, onStored);
}

function tenantOf({ tenant }: TopicConnection): Tenant {
  assert(tenant !== null, 'who is connected has a tenant');
  return tenant;
}

function sessionOf({ session }: TopicConnection): Session {
  assert(session !== null, 'only who is connected publishes');
  return session;
}
