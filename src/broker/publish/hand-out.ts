import { routingName } from '../../base/tenant-names.js';
import { eachRecord } from '../../journal/batch/each-record.js';
import { CODEC } from '../../journal/batch/layout.js';
import type { OpenBatch, RecordBatch } from '../../journal/ports.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import { qosOf } from '../../wire/frame/frame.js';
import { isTopicNameBytes } from '../../wire/frame/properties.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { whenDurable } from '../cursors/turn.js';
import { HEADER } from '../messages/header-names.js';
import { clearsRetained, isTooLong, messageOf, orderOf, topicOf } from '../messages/record.js';
import type { Route } from '../ports.js';
import { planOf } from '../routes/compile-plan.js';
import type { Tenant } from '../tenants/tenants.js';
import { stage } from './answer-run.js';
import type { AwaitMore } from './await-all.js';
import type { BatchRequest, Copy } from './ports.js';
import { retainLast, routeOf, spread, takeFrame } from './spread.js';
import { sendCopy, storeCopy } from './store-copy.js';

/*
  Records of whole batches, to subscribers and retained messages. A record is a message of the topic that it names (header `mqtt:topic`, or else its key),
  if the log of that topic is in this stream; else of the stream's own topic, which has its name.

    it lies where that topic's log is    persistent sessions and shared subscriptions have it in their indexes
    it lies elsewhere                    what one of them wants is stored once more, beside that log (copies.ts)
*/

/** Of which topics the records of a batch may be, and the stream and partition that they lie in. */
export type RecordSource = Pick<BatchRequest, 'tenant' | 'target' | 'topics'>;

interface Taken {
  readonly tenant: Tenant<Session>;
  readonly route: Route<Session>;
  /** This shard's number of the topic. */
  readonly topic: number;
  /** It is in `context.run`, too. */
  readonly frame: Uint8Array;
  /** Whoever reads the record again finds the same message. Never of the stream's own topic: its records keep their order by all going one way. */
  readonly isNamed: boolean;
}

const RETAIN: Buffer = Buffer.from(HEADER.retain);
const NO_PROPERTIES = new Uint8Array(0);
const DOLLAR = 0x24;

/** Whether anything of a batch may be for a subscriber, or is to be retained. Most often it costs one look, and not one for each record. */
export function mayConcern(context: ShardContext, request: BatchRequest, batch: RecordBatch): boolean {
  if (mayBeHeard(context, request)) return true;
  if (batch.codec !== CODEC.none) return request.topics.hasOthers; // To inflate all for what hardly any has costs too much.
  const { bytes } = request;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(RETAIN);
}

/** Whether there may be subscribers to the records of a stream. */
export function mayBeHeard(context: ShardContext, { tenant, topics }: RecordSource): boolean {
  const isAnyHeard = context.broker.hasSubscribers || context.live?.hasTaps === true;
  if (!isAnyHeard || topics.own === null || topics.hasOthers) return isAnyHeard;
  const topic = context.transport.internTopic(Buffer.from(topics.own));
  return topic >= 0 && isWanted(context, routeOf(context, context.tenantOf(tenant), topic));
}

/** The records of a batch that was appended in this turn, with `view` before the first: to whom they concern, when that is durable. */
export function handOutAppended(
  context: ShardContext,
  source: RecordSource,
  batch: OpenBatch,
  view: RecordBatch,
  awaitMore: AwaitMore,
): void {
  const copiesHere: Copy[] = [];
  eachRecord(view, () => {
    if (view.offsetDelta !== view.index) return false; // Compressed, and not what its head says: nobody would find it again.
    const taken = take(context, source, view, awaitMore);
    if (taken === null) return true;
    const { route } = taken;
    const isAtHome = taken.isNamed && route.log?.partition === source.target.partition;
    const isIndexed = isAtHome && qosOf(taken.frame[0]) > 0;
    if (isIndexed) for (const filter of route.durable) batch.partition.group.openIndex(filter).add(batch, view.index, 1);
    if (!isAtHome && needsCopy(context, route)) {
      const copy = copyOf(taken, awaitMore);
      // Here it shares the commit of the record. Another shard has its own: nobody may see there what this one could lose.
      if (route.log?.owner === context.broker.shard) copiesHere.push(copy);
      else whenDurable(context, () => storeCopy(context, copy), copy.done);
    } else if (isWanted(context, route)) deliverWhenDurable(context, source, batch, view, taken);
    return true;
  });
  for (const copy of copiesHere) sendCopy(context, copy, copy.done); // Behind the records, as their sequences are.
}

function deliverWhenDurable(
  context: ShardContext,
  source: RecordSource,
  batch: OpenBatch,
  view: RecordBatch,
  { tenant, topic }: Taken,
): void {
  const pending = context.pending.take();
  stage(context, pending, context.run.offset, context.run.length, 1);
  pending.batch = batch;
  pending.recordIndex = view.index;
  pending.topic = topic;
  pending.generation = context.transport.topicGenerations[topic];
  pending.tenant = tenant;
  pending.target = source.target;
  pending.orderUs = orderOf(view);
  pending.waits = 1;
  pending.users = 1;
  context.pending.push(pending, batch);
}

/** Likewise a record that has been durable for some time, and may be seen from now on. */
export function handOutStored(context: ShardContext, source: RecordSource, view: RecordBatch, awaitMore: AwaitMore): void {
  const taken = take(context, source, view, awaitMore);
  if (taken === null || !isWanted(context, taken.route)) return;
  if (needsCopy(context, taken.route)) storeCopy(context, copyOf(taken, awaitMore));
  else spread(context, null, taken.topic, taken.route);
}

/** Of a record that an earlier process handed out: what other shards were to store of it, which they may not have. */
export function handOutAgain(context: ShardContext, source: RecordSource, view: RecordBatch, awaitMore: AwaitMore): void {
  const taken = take(context, source, view, awaitMore);
  if (taken === null || taken.route.log?.owner === context.broker.shard) return;
  if (needsCopy(context, taken.route)) storeCopy(context, copyOf(taken, awaitMore));
}

/** Puts the record into `context.run`, and retains it if it says so. @returns null if it is no message. */
function take(
  context: ShardContext,
  { tenant: name, target, topics }: RecordSource,
  view: RecordBatch,
  awaitMore: AwaitMore,
): Taken | null {
  if (isTooLong(view, context.limits.packetBytesMax)) {
    context.counts[DROP.tooLarge] += 1;
    return null;
  }
  const tenant = context.tenantOf(name);
  const own = topics.own === null ? null : Buffer.from(topics.own);
  const named = topicOf(view);
  const isNamed = named !== null && named[0] !== DOLLAR && own?.equals(named) !== true && isTopicIn(context, tenant, target.stream, named);
  const topicBytes = isNamed ? named : own;
  if (topicBytes === null) return null;
  const message = messageOf(view, context.nowMs, NO_PROPERTIES, topicBytes);
  if (message === null) {
    if (clearsRetained(view)) context.broker.retain(routingName(name, Buffer.from(topicBytes).toString()), null, awaitMore());
    return null;
  }
  const topic = takeFrame(context, null, topicBytes, message.frame, 5);
  const route = routeOf(context, tenant, topic);
  if (message.retain === 1) retainLast(context, route.routing, context.run.offset, context.run.length, 1, awaitMore());
  // Headers of No Local that a processor has passed on are not about its record: a copy is without them.
  return { tenant, route, topic, frame: message.frame, isNamed: isNamed && message.notFor + message.own === 0 };
}

function isTopicIn(context: ShardContext, tenant: Tenant<Session>, stream: number, topicBytes: Uint8Array): boolean {
  const topic = isTopicNameBytes(topicBytes, 0, topicBytes.length) ? context.transport.internTopic(topicBytes) : -1;
  return topic >= 0 && routeOf(context, tenant, topic).log?.stream === stream;
}

function isWanted(context: ShardContext, route: Route<Session>): boolean {
  return !route.isUnheard || route.isQueued || route.durable.length > 0 || planOf(context, route).taps !== null;
}

/** Only the shard that has a topic's log knows who reads it by an index. */
function needsCopy({ broker }: ShardContext, { log, durable, isUnheard, isQueued }: Route<Session>): boolean {
  return log !== null && (log.owner === broker.shard ? durable.length > 0 : !isUnheard || isQueued);
}

function copyOf({ tenant, frame }: Taken, awaitMore: AwaitMore): Copy {
  return { tenant: tenant.name, frame, done: awaitMore() };
}
