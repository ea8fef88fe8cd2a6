import { routingName } from '../../../base/tenant-names.js';
import { eachRecord } from '../../../journal/batch/each-record.js';
import { CODEC } from '../../../journal/batch/layout.js';
import type { GroupLog, OpenBatch, RecordBatch } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { FIELD_BYTES_MAX } from '../../../wire/frame/constants.js';
import { qosOf } from '../../../wire/frame/frame.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import type { LogTarget, StoredMessage } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { indexesMaxOf, openIndexes } from '../filters/filter-indexes.js';
import { HEADER } from '../messages/header-names.js';
import { clearsRetained, isTooLong, messageOf, orderOf, topicOf } from '../messages/record.js';
import { republishersProperty } from '../messages/republishers.js';
import type { Route } from '../ports.js';
import { retainedOf, retainFrom } from '../retained/retain.js';
import { routeOf } from '../routes/route.js';
import { CATCH_ALL } from '../streams/definition.js';
import type { Tenant } from '../tenants/tenants.js';
import type { AwaitMore } from './await-all.js';
import { stageFrame } from './log-publish.js';
import type { BatchRequest, RecordSource } from './ports.js';
import { spreadWhenCommitted, takeOwnFrame } from './spread.js';
import { OutgoingCopies } from './store-copy.js';

/*
  Records of whole batches, to subscribers and retained messages. A record is a message of the topic that it names (header `mqtt:topic`, or else its key),
  if the log of that topic is in this stream; else of the stream's own topic, which has its name.

    it lies where that topic's log is    persistent sessions and shared subscriptions have it in their indexes
    it lies elsewhere                    what one of them wants is stored once more, beside that log (copies.ts)
*/

interface Taken {
  readonly route: Route<Session>;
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

/** Only records that have passed `amq.topic` are left out, because they have been routed to its queues already. */
function feedsRelays({ madeFor, feedsQueues }: RecordSource): boolean {
  return madeFor === undefined || madeFor === 'partition' || feedsQueues === true;
}

/** Whether there may be subscribers to the records of a stream. */
export function mayBeHeard(context: ShardContext, source: RecordSource): boolean {
  const { tenant, topics, madeFor } = source;
  if (madeFor === 'log') return false;
  if (feedsRelays(source) && context.publishes.feed?.wants(tenant, topics.hasOthers ? null : topics.own) === true) return true;
  const knowsAll = knowsAllTopics(context, source);
  const isAnyHeard = !knowsAll || context.broker.hasSubscribers || context.observers.live?.hasTaps === true;
  if (!isAnyHeard || topics.own === null || topics.hasOthers) return isAnyHeard;
  const route = routeOf(context, context.tenantOf(tenant), Buffer.from(topics.own));
  return isWanted(context, route) || !(knowsAll || context.routes.knows(route.routing));
}

/** Whether this shard is certain to have the exact filters of all topics that the source's records can have. */
function knowsAllTopics({ routes, broker }: ShardContext, { tenant, target, madeFor }: RecordSource): boolean {
  if (!routes.isEnabled) return true;
  const isCatchAll = broker.filters.versions.resolver.find(tenant, CATCH_ALL)?.id === target.stream;
  return routes.lanePeers.isInformed && madeFor !== 'topic' && !isCatchAll;
}

/** Hands out records of one partition with the open entry of a log group. Nobody sees anything of it before that entry is committed. */
export class HandOut {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #source: RecordSource;
  readonly #tenant: Tenant;
  readonly #ownTopic: Buffer | null;
  readonly #awaitMore: AwaitMore;
  readonly #copies: OutgoingCopies;
  readonly #knowsAllTopics: boolean;
  /** Frames of stored records that need no copy. */
  readonly #unindexed: Uint8Array[] = [];

  /**
   * @param log the group on the disk whose outbox takes the copies and retained messages.
   * @param awaitMore is asked for each message of the outbox, and told when its outcome is known.
   */
  constructor(context: ShardContext, log: GroupLog, source: RecordSource, awaitMore: AwaitMore) {
    this.#context = context;
    this.#log = log;
    this.#source = source;
    this.#tenant = context.tenantOf(source.tenant);
    this.#ownTopic = source.topics.own === null ? null : Buffer.from(source.topics.own);
    this.#awaitMore = awaitMore;
    this.#knowsAllTopics = knowsAllTopics(context, source);
    this.#copies = new OutgoingCopies(context, log, source.tenant, awaitMore);
  }

  /** Takes the records of a batch that was appended in this turn. @param view stands before the first of them. */
  addAppended(target: LogTarget, batch: OpenBatch, view: RecordBatch): void {
    const context = this.#context;
    const indexesMax = indexesMaxOf(context.limits, context.broker.filters.shaped);
    eachRecord(view, () => {
      if (view.offsetDelta !== view.index) return false; // Compressed, and not what its head says: nobody would find it again.
      const taken = this.#take(view);
      if (taken === null) return true;
      const { route } = taken;
      const isAtHome = taken.isNamed && !route.isMoving && route.log?.partition === target.partition && route.log.stream === target.stream;
      const isIndexed = isAtHome && qosOf(taken.frame[0]) > 0;
      if (isIndexed && route.durable.length > 0)
        for (const index of openIndexes(batch.partition.group, route.durable, route.routing, indexesMax)) index.add(batch, view.index, 1);
      if (!isAtHome && route.log !== null && needsCopy(context, route, this.#knowsAllTopics)) this.#copies.add(route.log, taken.frame);
      else if (isWanted(context, route)) this.#deliverWhenDurable(target, batch, view);
      return true;
    });
  }

  /** Takes the record at `view`, which has been durable for some time and may be seen from now on. @returns the bytes of its frame. */
  addStored(view: RecordBatch): number {
    const taken = this.#take(view);
    if (taken === null) return 0;
    const { route, frame } = taken;
    // Only a copy has a place from which a slow subscriber can read the message later.
    const needsPlace = !route.isUnheard && qosOf(frame[0]) > 0;
    if (route.log !== null && (needsPlace || needsCopy(this.#context, route, this.#knowsAllTopics))) this.#copies.add(route.log, frame);
    else if (isWanted(this.#context, route)) this.#unindexed.push(frame);
    return frame.length;
  }

  /** Must be called in the same turn, after the last record. */
  end(): void {
    this.#copies.flush();
    spreadWhenCommitted(this.#context, this.#log, this.#source.tenant, this.#unindexed, 'stored');
  }

  #deliverWhenDurable(target: LogTarget, batch: OpenBatch, view: RecordBatch): void {
    const context = this.#context;
    const run = stageFrame(context, this.#tenant, target);
    run.orderUs = orderOf(view);
    context.publishes.waiting.add(run, batch.partition.group, batch, view.index, 0, context.plans.version);
    context.publishes.staging.release(run.slab);
  }

  /** Puts the record into `context.run`, and retains it if it says so. @returns null if it is no message. */
  #take(view: RecordBatch): Taken | null {
    const context = this.#context;
    if (isTooLong(view, context.limits.packetBytesMax)) {
      context.counts[DROP.tooLarge] += 1;
      return null;
    }
    const own = this.#ownTopic;
    const { madeFor } = this.#source;
    const named = topicOf(view);
    const isNamed =
      named !== null && named[0] !== DOLLAR && own?.equals(named) !== true && (madeFor === 'topic' || this.#isInStream(named));
    const topicBytes = isNamed ? named : own;
    if (topicBytes === null) return null;
    const message = messageOf(view, context.nowMs, NO_PROPERTIES, topicBytes);
    if (message === null) {
      if (clearsRetained(view)) this.#retain(routingName(this.#source.tenant, Buffer.from(topicBytes).toString()), null);
      return null;
    }
    takeOwnFrame(context, this.#tenant, message.frame);
    const route = routeOf(context, this.#tenant, topicBytes);
    if (message.retain === 1) this.#retain(route.routing, retainedOf(route.routing, context.run, context.nowMs));
    if (feedsRelays(this.#source)) this.#feed(view, route, topicBytes, message.frame);
    // Headers of No Local that a processor has passed on are not about its record: a copy is without them.
    return { route, frame: message.frame, isNamed: isNamed && message.notFor + message.own === 0 };
  }

  #feed(view: RecordBatch, route: Route<Session>, topicBytes: Uint8Array, frame: Uint8Array): void {
    const { nowMs } = this.#context;
    const { feed } = this.#context.publishes;
    if (feed === null) return;
    const property = this.#source.feedsQueues === true && feed.wants(route.tenant, route.topic) ? republishersProperty(view) : null;
    const bytes = property === null ? frame : (messageOf(view, nowMs, property, topicBytes)?.frame ?? frame);
    feed.takeLogged(this.#log, route, { bytes, offset: 0, count: 1, version: 5 });
  }

  #retain(topic: string, message: StoredMessage | null): void {
    retainFrom(this.#context, this.#log, { topic, message, orderUs: this.#context.arrivals.next() }, this.#awaitMore());
  }

  #isInStream(topicBytes: Uint8Array): boolean {
    if (!isTopicNameBytes(topicBytes, 0, topicBytes.length)) return false;
    const { resolver } = this.#context.broker.filters.versions;
    return (
      topicBytes.length <= FIELD_BYTES_MAX &&
      resolver.logOf(this.#tenant.name, topicBytes, 0, topicBytes.length)?.stream === this.#source.target.stream
    );
  }
}

function isWanted(context: ShardContext, route: Route<Session>): boolean {
  return (
    !route.isUnheard || route.isIndexed || route.isMoving || (context.observers.live?.tapsOf(route.tenant, route.topic) ?? null) !== null
  );
}

/**
 * Only the shard that has a topic's log knows exactly who reads it by an index, and not even that one while the topic moves. A lane that is
 * not told the topic's exact filters leaves all subscribers to that shard.
 * @param isKnown the caller has made sure that this shard is told them.
 */
export function needsCopy({ peers, routes }: ShardContext, route: Route<Session>, isKnown = false): boolean {
  const { log, durable, isIndexed, isMoving, routing } = route;
  return log !== null && (isMoving || (peers.isLedHere(log.group) ? durable.length > 0 : isIndexed || !(isKnown || routes.knows(routing))));
}
