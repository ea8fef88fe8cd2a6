import { assert } from '../../../base/assert.js';
import type { GroupLog } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import type { TopicId } from '../../../transport/ports.js';
import { frameLength, topicBytesOf, topicHashOf } from '../../../wire/frame/frame.js';
import type { ShardId } from '../../core/model.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { PushRows } from '../messages/push-rows.js';
import { RUN_PUBLISHER_HASH, RUN_WORDS } from '../messages/run-rows.js';
import { NO_GROUP, NOT_LOGGED } from '../ports.js';
import { retainDirectly, retainedOf } from '../retained/retain.js';
import { UNNUMBERED } from '../routes/cluster/topic-cache.js';
import { NO_SHARDS } from '../routes/interest.js';
import type { Plan } from '../routes/ports.js';
import { mayReceiveFrame } from '../sessions/rights.js';
import type { Tenant } from '../tenants/tenants.js';
import type { WaitingPage } from './waiting-runs.js';

/** The row of the run that is being forwarded. */
const forwarded = new PushRows(1);

/**
 * The run in `context.run` to everybody: receivers of this shard, then the other shards that have some.
 * @param connection who published, to be held back if a link is congested; null if nobody of this shard.
 * @param isFed the feed has had the run, or is not to get it. That is so for every logged run.
 * @param topic the number of the run's topic, which speeds up a look-up in a cluster.
 * @param isStored whether a stream already stores the messages. They then do not count as dropped when there is no subscriber.
 */
export function spread(
  context: ShardContext,
  connection: TopicConnection | null,
  tenant: Tenant,
  plan: Plan,
  isFed = false,
  topic: TopicId = UNNUMBERED,
  isStored = false,
): void {
  const { run, routes } = context;
  const { feed } = context.publishes;
  context.gathering.add(tenant, plan);
  if (context.observers.live !== null) tellTaps(context, tenant);
  if (run.logGroup === NOT_LOGGED) {
    const mayBeRelayed = feed !== null && !isFed && feed.wants(tenant.name, null);
    const isRelayed = mayBeRelayed && feed.takeUnlogged({ tenant: tenant.name, topic: run.topic }, run);
    const unheard = plan.hasSubscribers || isRelayed || isStored ? 0 : run.count;
    const others = routes.isEnabled ? routes.shardsOfFrame(tenant.name, run.bytes, run.offset, unheard, topic) : NO_SHARDS;
    if (others.length === 0) context.counts[DROP.noSubscriber] += unheard;
    else forwardBesidePlan(context, connection, tenant, plan, others);
  }
  for (const shard of plan.audience.shards) forwardRun(context, connection, tenant.number, shard, NO_GROUP);
  if (plan.queues.length > 0 && run.logGroup >= 0 && run.qos > 0) noteQueues(context, plan);
  if (plan.shared.length > 0 && (run.qos === 0 || run.logGroup < 0 || !isLeftToQueues(run.logGroup, run.sequence, plan)))
    spreadShared(context, connection, tenant, plan);
}

/** Forwards the run in `context.run` to those of some shards, in ascending order, that the plan does not list. */
export function forwardBesidePlan(
  context: ShardContext,
  connection: TopicConnection | null,
  tenant: Tenant,
  plan: Plan,
  shards: readonly ShardId[],
): void {
  const listed = plan.audience.shards;
  let at = 0;
  for (const shard of shards) {
    while (at < listed.length && listed[at] < shard) at += 1;
    const isListed = at < listed.length && listed[at] === shard;
    if (!isListed && shard !== context.peers.self) forwardRun(context, connection, tenant.number, shard, NO_GROUP);
  }
}

/** Forwards committed rows that have one plan to its shards. */
export function forwardRows(context: ShardContext, page: WaitingPage, { audience }: Plan, first: number, end: number): void {
  for (const shard of audience.shards) {
    if (context.runLinks.forward(shard, page.rows, first * RUN_WORDS, end * RUN_WORDS)) continue;
    for (let row = first; row < end; row += 1) {
      const receipt = page.receipts[row];
      const connection = receipt?.connection ?? null;
      if (connection !== null && connection.session === receipt?.session) context.flow.linkWaiters.hold(connection, shard);
    }
  }
}

/** Shows the run in `context.run` to the operators who watch its topic. */
export function tellTaps({ observers: { live }, run, nowMs }: ShardContext, tenant: Tenant): void {
  if (live === null || !live.hasTaps) return;
  const topic = run.topic;
  const taps = live.tapsOf(tenant.name, topic);
  if (taps !== null) live.onRun(taps, topic, run, nowMs);
}

/** Whether every shared subscription gets a logged run with QoS 1 or 2 through its queue. */
export function isLeftToQueues(logGroup: number, sequence: number, { shared }: Plan): boolean {
  for (const { queue } of shared) if (queue === null || !queue.takes(logGroup, sequence)) return false;
  return true;
}

/** The run is durable, and in the indexes of the queues. */
function noteQueues({ run }: ShardContext, { queues }: Plan): void {
  const publisherHash = run.session === null ? run.publisherHash : run.session.publisherHash;
  for (const queue of queues) queue.note(run.logGroup, run.sequence, run.count, publisherHash);
}

/** Shared subscriptions take turns message by message, so the run is taken apart. */
function spreadShared(context: ShardContext, connection: TopicConnection | null, tenant: Tenant, { shared }: Plan): void {
  const run = context.run;
  const choice = context.shared.memberChoice;
  // A member may also have an ordinary subscription, whose messages must not be overtaken.
  context.deliveries.flush();
  context.gathering.flush();
  choice.askForFrame(
    run.bytes,
    run.offset,
    topicHashOf(run.bytes, run.offset),
    run.session === null ? run.publisherHash : run.session.publisherHash,
    run.qos,
  );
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
      if (turn < 0) forwardRun(context, connection, tenant.number, ~turn, group.numberOn(~turn));
      else if (mayReceiveFrame(context, group.members[turn].subscriber, bytes, position)) members[turn].deliver();
    }
    position += frame;
  }
  run.set(space, bytes, offset, length, count, version);
  restore();
}

function forwardRun(context: ShardContext, connection: TopicConnection | null, tenant: number, shard: ShardId, group: number): void {
  forwarded.store(0, context.run, tenant, group);
  forwarded.words[RUN_PUBLISHER_HASH] = group === NO_GROUP ? 0 : context.shared.memberChoice.publisherHash;
  const flows = context.runLinks.forward(shard, forwarded, 0, RUN_WORDS);
  if (!flows && connection !== null) context.flow.linkWaiters.hold(connection, shard);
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
  const slab = context.publishes.staging.take(frames, 0, frames.length);
  context.publishes.staging.release(slab);
  const run = context.run;
  run.set(slab.space, slab.bytes, context.publishes.staging.offset, frames.length, count, version);
  if (connection !== null) {
    run.connection = connection.id;
    run.session = connection.session;
  }
  return topic;
}

/** Puts a PUBLISH of MQTT 5 that no client of this shard has sent into `context.run`, and lists its topic as in use. */
export function takeOwnFrame(context: ShardContext, tenant: Tenant, frame: Uint8Array): void {
  tenant.traffic.add(takeFrame(context, null, topicBytesOf(frame, 0), frame, 5), 0, 0, context.nowMs);
}

/** Delivers a PUBLISH of MQTT 5 that no client of this shard has sent, and that no index has. */
export function spreadFrame(context: ShardContext, tenant: string, frame: Uint8Array, isFed = false, isStored = false): void {
  const owner = context.tenantOf(tenant);
  takeOwnFrame(context, owner, frame);
  spread(context, null, owner, context.plans.ofFrame(owner, frame, 0), isFed, UNNUMBERED, isStored);
}

/**
 * Delivers such frames when the open entry of `log` is committed. If it is lost, so is their cause, which is then taken up again.
 * The caller gives them to the feed.
 */
export function spreadWhenCommitted(
  context: ShardContext,
  log: GroupLog,
  tenant: string,
  frames: readonly Uint8Array[],
  kind: 'stored' | 'unstored',
): void {
  if (frames.length === 0) return;
  const spreadAll = (): void => {
    for (const frame of frames) spreadFrame(context, tenant, frame, true, kind === 'stored');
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
