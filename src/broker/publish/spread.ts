import { assert } from '../../base/assert.js';
import type { GroupLog } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import type { TopicId } from '../../transport/ports.js';
import { frameLength, topicBytesOf } from '../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import type { ShardId } from '../model.js';
import { NO_GROUP, NO_PUBLISHER, NOT_LOGGED, type Route } from '../ports.js';
import { retainDirectly, retainedOf } from '../retained/retain.js';
import { planOf } from '../routes/compile-plan.js';
import type { Plan } from '../routes/plan.js';
import { mayReceive } from '../sessions/rights.js';
import { publisherHashOf } from '../shared/member-choice.js';
import type { Tenant } from '../tenants/tenants.js';

/** The route of a tenant's topic interned on this shard. */
export function routeOf(context: ShardContext, { routes }: Tenant<Session>, topic: TopicId): Route<Session> {
  const generation = context.transport.topicGenerations[topic];
  return (
    routes.find(topic, generation) ??
    routes.compile(topic, generation, routes.nameOf(topic, generation) ?? context.transport.topicName(topic))
  );
}

/**
 * The run in `context.run` to everybody: receivers of this shard, then the other shards that have some.
 * @param connection who published, to be held back if a link is congested; null if nobody of this shard.
 * @param isFed the feed has had the run, or is not to get it. That is so for every logged run.
 */
export function spread(
  context: ShardContext,
  connection: TopicConnection | null,
  topic: TopicId,
  route: Route<Session>,
  isFed = false,
): void {
  const plan = planOf(context, route);
  deliver(context, plan);
  if (plan.taps !== null) context.live?.onRun(plan.taps, plan.topic, context.run, context.nowMs);
  if (context.run.logGroup === NOT_LOGGED) {
    const isRelayed = context.feed !== null && !isFed && context.feed.takeUnlogged(route, context.run);
    if (plan.isUnheard && !isRelayed) context.counts[DROP.noSubscriber] += context.run.count;
  }
  for (const shard of route.shards) forwardRun(context, connection, plan.tenantNumber, shard, NO_GROUP, topic);
  if (plan.queues.length > 0 && context.run.logGroup >= 0 && context.run.qos > 0) noteQueues(context, plan);
  if (plan.shared.length > 0) spreadShared(context, connection, topic, route, plan);
}

/** The run in `context.run` to its receivers on this shard. Each receiver's share is independent: a slow one costs its own budget. */
export function deliver(context: ShardContext, { topic, denied, fanOuts }: Plan): void {
  const { run } = context;
  if (context.slow !== null) run.topicName = topic;
  if (denied > 0) context.counts[DROP.receiverDenied] += denied * run.count;
  for (const fanOut of fanOuts) fanOut.deliver();
}

/** The run is durable, and in the indexes of the queues. */
function noteQueues({ run }: ShardContext, { queues }: Plan): void {
  const publisherHash = run.session === null ? run.publisherHash : publisherHashOf(run.session);
  for (const queue of queues) queue.note(run.logGroup, run.sequence, run.count, publisherHash);
}

/** Shared subscriptions take turns message by message, so the run is taken apart. */
function spreadShared(
  context: ShardContext,
  connection: TopicConnection | null,
  topic: TopicId,
  route: Route<Session>,
  { shared, topicHash, tenantNumber }: Plan,
): void {
  const run = context.run;
  const choice = context.memberChoice;
  choice.ask(route.topic, topicHash, run.session === null ? run.publisherHash : publisherHashOf(run.session), run.qos);
  const { space, bytes, offset, length, count, version, connection: publisher, session, publisherFront, publisher: remote } = run;
  const { logGroup, sequence, qos, orderUs } = run;
  const restore = (): void => {
    run.connection = publisher;
    run.session = session;
    run.publisherFront = publisherFront;
    run.publisher = remote;
    run.orderUs = orderUs;
  };
  let position = offset;
  for (let i = 0; i < count; i += 1) {
    const frame = frameLength(bytes, position);
    run.set(space, bytes, position, frame, 1, version);
    restore();
    for (const { group, queue, members } of shared) {
      if (queue !== null && qos > 0 && logGroup >= 0 && queue.takes(logGroup, sequence + i)) continue;
      const turn = group.next(choice);
      if (turn < 0) forwardRun(context, connection, tenantNumber, ~turn, group.numberOn(~turn), topic);
      else if (mayReceive(context, group.members[turn].subscriber, route.topic)) members[turn].deliver();
    }
    position += frame;
  }
  run.set(space, bytes, offset, length, count, version);
  restore();
}

function forwardRun(
  context: ShardContext,
  connection: TopicConnection | null,
  tenant: number,
  shard: ShardId,
  group: number,
  topic: TopicId,
): void {
  const run = context.run;
  const forwarded = context.forwardedRun;
  forwarded.tenant = tenant;
  forwarded.sharedGroup = group;
  forwarded.topic = topic;
  forwarded.generation = context.transport.topicGenerations[topic];
  forwarded.version = run.version;
  forwarded.count = run.count;
  forwarded.publisher = run.publisherFront === shard ? run.publisher : NO_PUBLISHER;
  forwarded.publisherHash = group === NO_GROUP ? 0 : context.memberChoice.publisherHash;
  forwarded.logGroup = run.logGroup;
  forwarded.sequence = run.sequence;
  forwarded.orderUs = run.orderUs;
  forwarded.bytes = run.bytes;
  forwarded.offset = run.offset;
  forwarded.length = run.length;
  const flows = context.runLinks.forward(shard, forwarded);
  if (!flows && connection !== null) context.linkWaiters.hold(connection, shard);
}

/** `takeFrames` of one: a will, or a PUBLISH whose alias was resolved. */
export function takeFrame(
  context: ShardContext,
  connection: TopicConnection | null,
  topicBytes: Uint8Array,
  frame: Uint8Array,
  version: 4 | 5,
): TopicId {
  return takeFrames(context, connection, topicBytes, frame, 1, version);
}

/**
 * Puts frames that did not come from a socket as they are into `context.run`. They stay where the transport can see them until the turn is over.
 * @param frames of PUBLISH of `version`, `count` of them, with their full topic, whose UTF-8 bytes are `topicBytes`.
 */
export function takeFrames(
  context: ShardContext,
  connection: TopicConnection | null,
  topicBytes: Uint8Array,
  frames: Uint8Array,
  count: number,
  version: 4 | 5,
): TopicId {
  const topic = context.transport.internTopic(topicBytes);
  assert(topic >= 0, 'the grammar and the transport agree on what a topic name is');
  const slab = context.staging.take(frames, 0, frames.length);
  context.staging.release(slab);
  const run = context.run;
  run.set(slab.space, slab.bytes, slab.filled - frames.length, frames.length, count, version);
  if (connection !== null) {
    run.connection = connection.id;
    run.session = connection.session;
  }
  return topic;
}

/** Delivers a PUBLISH of MQTT 5 that no client of this shard has sent, and that no index has. */
export function spreadFrame(context: ShardContext, tenant: string, frame: Uint8Array, isFed = false): void {
  const topic = takeFrame(context, null, topicBytesOf(frame, 0), frame, 5);
  spread(context, null, topic, routeOf(context, context.tenantOf(tenant), topic), isFed);
}

/**
 * Delivers such frames when the open entry of `log` is committed. If it is lost, so is their cause, which is then taken up again.
 * The caller gives them to the feed.
 */
export function spreadWhenCommitted(context: ShardContext, log: GroupLog, tenant: string, frames: readonly Uint8Array[]): void {
  if (frames.length === 0) return;
  const spreadAll = (): void => {
    for (const frame of frames) spreadFrame(context, tenant, frame, true);
  };
  context.leadership.whenCommitted(log, spreadAll, () => {});
}

/**
 * Retains the last of some frames that are not logged, as the message of a routing name. They are in the memory of `context.run`.
 * `done` is called when the message is stored or refused.
 */
export function retainLast(context: ShardContext, topic: string, offset: number, length: number, count: number, done: () => void): void {
  const { bytes, version } = context.run;
  const message = retainedOf(topic, { bytes, offset, length, count, version }, context.nowMs);
  retainDirectly(context, { topic, message, orderUs: context.arrivals.next(), isBestEffort: true }, done);
}
