import { assert } from '../../base/assert.js';
import type { StreamIntake } from '../../base/stream-intake.js';
import { DROP, type DropName } from '../../telemetry/metrics/drops.js';
import type { TopicId } from '../../transport/ports.js';
import { frameLength, packetIdOf } from '../../wire/frame/frame.js';
import { hasDisallowedCodePoint } from '../../wire/utf8.js';
import { CAUSE, type Cause } from '../cause.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { delayRun } from '../delayed/delay-run.js';
import { isDelayedTopic } from '../delayed/delayed-topic.js';
import { mayFlow } from '../flow/input.js';
import { SHED } from '../flow/overload.js';
import { isShed } from '../flow/shedding.js';
import { isKept } from '../flow/storage.js';
import { isForgedEvent } from '../intake/frame-checks.js';
import { splitRun } from '../intake/split-run.js';
import { mayBeInvalid, type RunNote } from '../intake/verdicts.js';
import { notePublishRefused } from '../observe/note-refusals.js';
import { PublishedTopics } from '../observe/published-topics.js';
import type { Route } from '../ports.js';
import { planOf } from '../routes/compile-plan.js';
import { mayPublish } from '../sessions/rights.js';
import type { Tenant } from '../tenants/tenants.js';
import { acknowledgeWhen } from './answer-run.js';
import { logRun } from './log-publish.js';
import { mayOvertake } from './passing-runs.js';
import { retainLast, routeOf, spread } from './spread.js';

/*
  What a client publishes, from its protocol to wherever its topic goes:

    refused   too much, too fast, not its topic to write, no room          the protocol says why, if it can
    logged    appended, and delivered and acknowledged when it is durable  log-publish.ts
    passed    QoS 0, or a tenant without a log: delivered at once          spread.ts
              unless it would overtake a logged one                        passing-runs.ts
*/

/**
 * The run in `context.run`, of a client of this shard. Its bytes are in a space of the transport.
 * @param hasProperties it is one frame with properties.
 */
export function publishRun(context: ShardContext, connection: TopicConnection, topic: TopicId, hasProperties: boolean): void {
  const run = context.run;
  const tenant = tenantOf(connection);
  const route = routeOf(context, tenant, topic);
  const { meter } = connection;
  if (context.overload.level >= SHED.qos0 && isShed(context, connection, run)) return;
  if (meter !== null && run.count > 1 && context.quotas.onExcess === 'reject') {
    publishOneByOne(context, connection, topic, hasProperties);
    return;
  }
  if (meter !== null && !mayFlow(context, connection, meter, run)) {
    if (connection.phase !== 'connected') return;
    notePublishRefused(context, connection, route.topic, 'rateLimited', run.count);
    connection.refuseRun(CAUSE.quotaExceeded);
    return;
  }
  const cause = take(context, connection, topic, route, tenant, hasProperties);
  if (cause !== CAUSE.none) connection.refuseRun(cause);
}

/** @returns why nothing of the run was taken; CAUSE.none: it was. */
function take(
  context: ShardContext,
  connection: TopicConnection,
  topic: TopicId,
  route: Route<Session>,
  tenant: Tenant<Session>,
  hasProperties: boolean,
): Cause {
  const run = context.run;
  const target = route.log;
  if (connection.published === null) connection.published = new PublishedTopics(topic, route.topic, run.qos, run.retain);
  else connection.published.note(topic, route.topic, run.qos, run.retain, context.nowMs);
  if (planOf(context, route).isSetApart) return takeSetApart(context, connection, route, tenant);
  if (!mayPublish(context, sessionOf(connection), topic, route, run))
    return refused(context, connection, route.topic, 'publisherDenied', CAUSE.notAuthorized);
  if (tenant.isStorageFull && isKept(run, target)) return refused(context, connection, route.topic, 'storageFull', CAUSE.storageFull);
  tenant.routes.count(topic, run.count, run.length, context.nowMs);
  if (target?.intake !== undefined) return takeWithIntake(context, connection, topic, route, target.intake, hasProperties);
  logOrPass(context, connection, topic, route, hasProperties, null);
  return CAUSE.none;
}

function takeWithIntake(
  context: ShardContext,
  connection: TopicConnection,
  topic: TopicId,
  route: Route<Session>,
  intake: StreamIntake,
  hasProperties: boolean,
): Cause {
  if (isForgedEvent(intake, route.topic)) return refused(context, connection, route.topic, 'reservedTopic', CAUSE.notAuthorized);
  splitRun(context, connection, intake, (note) => logOrPass(context, connection, topic, route, hasProperties, note));
  return CAUSE.none;
}

function logOrPass(
  context: ShardContext,
  connection: TopicConnection,
  topic: TopicId,
  route: Route<Session>,
  hasProperties: boolean,
  note: RunNote | null,
): void {
  const run = context.run;
  const target = route.log;
  if (target !== null && (run.qos > 0 || target.takesQos0 || mayOvertake(connection, target) || mayBeInvalid(note)))
    logRun(context, connection, topic, route, target, hasProperties, note);
  else if (run.qos === 2) passOnce(context, connection, topic, route);
  else if (run.retain === 1) passRetained(context, connection, topic, route);
  else {
    spread(context, connection, topic, route);
    if (run.qos === 1) connection.acceptRun(route.isUnheard);
  }
}

/** Topics that begin with $ and mean something of their own, and topics with a code point that MQTT clients reject. */
function takeSetApart(context: ShardContext, connection: TopicConnection, { topic }: Route<Session>, tenant: Tenant<Session>): Cause {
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
function publishOneByOne(context: ShardContext, connection: TopicConnection, topic: TopicId, hasProperties: boolean): void {
  const { run } = context;
  const { space, bytes, offset, count, version } = run;
  let position = offset;
  for (let i = 0; i < count && connection.phase === 'connected'; i += 1) {
    const length = frameLength(bytes, position);
    run.set(space, bytes, position, length, 1, version);
    run.connection = connection.id;
    run.session = connection.session;
    publishRun(context, connection, topic, hasProperties);
    position += length;
  }
}

/** QoS 2 without a log, delivered once, however often they are sent before they are released (MQTT 5 §4.3.3). */
function passOnce(context: ShardContext, connection: TopicConnection, topic: TopicId, route: Route<Session>): void {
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
      passStretch(context, connection, topic, route, stretch, position - stretch, stretchCount);
      stretch = position + length;
      stretchCount = 0;
    }
    position += length;
  }
  passStretch(context, connection, topic, route, stretch, position - stretch, stretchCount);
  run.set(space, bytes, offset, runLength, count, version);
  connection.acceptRun(route.isUnheard);
}

function passStretch(
  context: ShardContext,
  connection: TopicConnection,
  topic: TopicId,
  route: Route<Session>,
  offset: number,
  length: number,
  count: number,
): void {
  if (count === 0) return;
  const run = context.run;
  run.set(run.space, run.bytes, offset, length, count, run.version);
  run.connection = connection.id;
  run.session = connection.session;
  spread(context, connection, topic, route);
  if (run.retain === 1) retainLast(context, route.routing, offset, length, count, () => {});
}

/** QoS 0 or 1 with RETAIN, without a log: acknowledged when the owner of the topic has the last one. */
function passRetained(context: ShardContext, connection: TopicConnection, topic: TopicId, route: Route<Session>): void {
  const { offset, length, count, qos } = context.run;
  const onStored = qos === 0 ? () => {} : acknowledgeWhen(context, connection, route.isUnheard);
  spread(context, connection, topic, route);
  retainLast(context, route.routing, offset, length, count, onStored);
}

function tenantOf({ tenant }: TopicConnection): Tenant<Session> {
  assert(tenant !== null, 'who is connected has a tenant');
  return tenant;
}

function sessionOf({ session }: TopicConnection): Session {
  assert(session !== null, 'only who is connected publishes');
  return session;
}
