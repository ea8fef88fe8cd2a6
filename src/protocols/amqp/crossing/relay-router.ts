import type { Forwarder, RelayRouter } from '../../../broker/queues/relays/ports.js';
import type { TopicMessage } from '../../../broker/topics/messages/ports.js';
import type { QueueSubscription } from '../../../broker/topics/publish/ports.js';
import type { Vhost } from '../access/ports.js';
import { openKeysOf, originsOf } from '../message/dead-letter.js';
import type { Message } from '../message/ports.js';
import { priorityIn, toQueueMessage } from '../message/record.js';
import { countInAll } from '../topology/exchange-meter.js';
import type { QueueEntry, Routing } from '../topology/ports.js';
import { delayOf } from '../topology/routing.js';
import { longField, type Properties, withField } from '../wire/fields.js';
import { decodeProperties, encodeProperties } from '../wire/properties.js';
import { decodeDelayed, delayKeyOf, encodeDelayed, recordDestinations, vhostIdOfDelayed } from './destinations.js';
import { messageOfTopic, propertiesOfTopicMessage } from './from-records.js';
import type { CrossingParts } from './parts.js';
import { identitiesIn, type Principals } from './principals.js';
import { streamNameOf } from './stream-queues.js';
import type { Converter } from './to-records.js';
import { filterOfBindingKey, keyOfTopic, TOPIC_EXCHANGE } from './topic-names.js';

const ROUTES_MAX = 8192;
/** Longer topics are not remembered. */
const CACHED_TOPIC_LENGTH_MAX = 512;
const NO_PROPERTIES: Properties = {};

/** A vhost whose `amq.topic` has bindings, and the routings of its topics. Null: the routing depends on the message. */
interface BoundVhost {
  readonly vhost: Vhost;
  readonly routes: Map<string, Routing | null>;
}

/** Where a relayed message comes from. */
interface Origin {
  readonly vhost: Vhost;
  /** Whose rights it has. Undefined if it needs none. */
  readonly principal: string | undefined;
  /** The topic under which it has been in MQTT's topic tree already. It does not go there again. */
  readonly topic: string | null;
  /** It leaves a delayed exchange, where it has counted to the storage quota already. */
  readonly isDue?: true;
}

/** Routes the messages that no client waits for: those of MQTT topics, delayed messages that are due, and dead letters. */
export class AmqpRelayRouter implements RelayRouter {
  readonly #parts: CrossingParts;
  readonly #principals: Principals;
  readonly #converter: Converter;
  /** By tenant, as of this version of the topology. */
  readonly #bound = new Map<string, BoundVhost>();
  #version = -1;
  /** Null after a change of the vhosts. */
  #vhosts: readonly Vhost[] | null = null;

  constructor(parts: CrossingParts, principals: Principals, converter: Converter) {
    this.#parts = parts;
    this.#principals = principals;
    this.#converter = converter;
    parts.vhosts.onChanged(() => {
      this.#vhosts = null;
    });
  }

  get isReady(): boolean {
    const { topology } = this.#parts;
    return topology.isReady && !topology.mustYield;
  }

  hasBindings(): boolean {
    return this.#boundVhosts().size > 0;
  }

  wants(tenant: string, topic: string | null): boolean {
    const bound = this.#boundVhosts().get(tenant);
    if (bound === undefined || topic === null) return bound !== undefined;
    const routing = this.#routingOf(bound, topic);
    return routing === null || routing.queues.length > 0;
  }

  *subscriptions(tenant: string): Iterable<QueueSubscription> {
    const bound = this.#boundVhosts().get(tenant);
    if (bound === undefined) return;
    const view = this.#parts.topology.view(bound.vhost.id);
    for (const { destinationKind, destination, routingKey } of view.bindingsFrom(TOPIC_EXCHANGE)) {
      const declaredBy = destinationKind === 'queue' ? view.queue(destination)?.declaredBy : undefined;
      const filter = filterOfBindingKey(routingKey);
      if (declaredBy !== undefined && filter !== null) yield { queue: destination, filter, identities: identitiesIn(declaredBy) };
    }
  }

  onTopicMessage(from: TopicMessage, to: Forwarder): void {
    const { topology, clock } = this.#parts;
    const { tenant, topic, payload } = from;
    const bound = this.#boundVhosts().get(tenant);
    if (bound === undefined) return;
    const properties = propertiesOfTopicMessage(from, clock.nowMs());
    const routing =
      this.#routingOf(bound, topic) ?? topology.view(bound.vhost.id).route(TOPIC_EXCHANGE, [keyOfTopic(topic)], () => properties);
    countInAll(routing.meters, 'incoming', clock.nowMs());
    const message = messageOfTopic(topic, encodeProperties(properties), payload);
    const queues = routing.queues.filter((queue) => this.#mayReceive(queue, topic));
    this.#toQueues(queues, message, properties, to);
    this.cross({ vhost: bound.vhost, principal: undefined, topic }, { ...routing, queues }, message, to);
  }

  onDue(bytes: Uint8Array, to: Forwarder): void {
    const { topology, vhosts, relays, clock } = this.#parts;
    const delayed = decodeDelayed(bytes);
    const { vhostId, exchange, principal, topic } = delayed;
    const vhost = vhosts.findById(vhostId);
    if (vhost === null) {
      // A catalogue that lags behind may not know the vhost yet.
      if (!vhosts.isDeleted(vhostId)) to.hold(delayKeyOf(delayed), clock.nowMs() + 1000, bytes);
      return;
    }
    const view = topology.view(vhostId);
    // As RabbitMQ's plugin does, the header becomes negative, so that the message is not delayed again.
    const before = decodeProperties(delayed.message.properties);
    const properties = {
      ...before,
      headers: withField(before.headers, 'x-delay', longField(-Math.min(delayOf(before), Number.MAX_SAFE_INTEGER))),
    };
    const message = { ...delayed.message, properties: encodeProperties(properties) };
    const keys = [...openKeysOf(message, properties.headers), ...(message.blindKeys ?? [])];
    const routing = view.exchange(exchange) === undefined ? null : view.route(exchange, keys, () => properties, true);
    // The delayed exchange itself has counted the message when it arrived.
    countInAll(routing?.meters?.slice(1), 'incoming', clock.nowMs());
    if (routing === null || (routing.queues.length === 0 && !routing.reachesTopics)) {
      relays.drop('it was delayed, and has no route now', { vhost: vhost.name, exchange });
      return;
    }
    const queues =
      principal === undefined && topic !== null ? routing.queues.filter((queue) => this.#mayReceive(queue, topic)) : routing.queues;
    this.#toQueues(queues, message, properties, to);
    this.cross({ vhost, principal, topic, isDue: true }, { ...routing, queues }, message, to);
  }

  /** The id of a vhost is the number of its tenant. */
  tenantNumberOf(bytes: Uint8Array): number {
    return vhostIdOfDelayed(bytes);
  }

  describeHeld(bytes: Uint8Array): ReturnType<RelayRouter['describeHeld']> {
    const { vhostId, exchange } = decodeDelayed(bytes);
    const vhost = this.#parts.vhosts.findById(vhostId);
    return vhost === null ? null : { protocol: 'amqp', tenant: vhost.tenant, destination: exchange };
  }

  isTenantDeleted(number: number): boolean {
    return this.#parts.vhosts.isDeleted(number);
  }

  /** Forwards a message to the streams, the topic and the delayed exchanges of its routing. */
  cross({ vhost, principal, topic: known, isDue }: Origin, routing: Routing, message: Message, to: Forwarder): void {
    const { records, relays, clock } = this.#parts;
    if (routing.isCutShort) relays.drop('routing it needs too many comparisons, so some queues may not get it', { vhost: vhost.name });
    const reachesTopics = routing.reachesTopics && known === null;
    if (!reachesTopics && routing.delayedBy.length === 0 && !routing.queues.some(({ type }) => type === 'stream')) return;
    const converter = this.#converter;
    const grants = this.#principals.grantsOf(principal);
    const isAllowed = (is: boolean | undefined, name: string): boolean => {
      if (is === false) relays.drop('the access rules do not let its sender write there', { vhost: vhost.name, destination: name });
      return is !== false;
    };
    const queues = routing.queues.filter(
      ({ type, name }) => type === 'stream' && isAllowed(grants?.may('write-stream', streamNameOf(records, name)), name),
    );
    const named = reachesTopics ? converter.topicOf(message) : '';
    const mayPublish = records.isPlainTopic(named) && isAllowed(grants?.mayPublish(named, converter.of(message).qos), named);
    const topic = known ?? (mayPublish ? named : null);
    const part = topic === null ? null : { topic, isPublished: known !== null, grants };
    const hasPassedTopics =
      message.isDeadLetter === true &&
      originsOf(message, converter.of(message).properties.headers).some(({ exchange }) => exchange === TOPIC_EXCHANGE);
    for (const destination of recordDestinations(this.#parts, vhost, { ...routing, queues }, part, hasPassedTopics))
      if (isDue === true || relays.passesQuota(vhost.tenant))
        to.toRecords(vhost.tenant, destination, converter.recordFor(destination, message, clock.nowMs()));
    for (const { name } of routing.delayedBy) {
      const delayed = { vhostId: vhost.id, exchange: name, principal, topic, message };
      to.hold(delayKeyOf(delayed), clock.nowMs() + delayOf(converter.of(message).properties), encodeDelayed(delayed));
    }
  }

  #toQueues(queues: readonly QueueEntry[], message: Message, { priority, expiration }: Properties, to: Forwarder): void {
    const targets = queues
      .filter(({ type }) => type !== 'stream')
      .map((queue) => ({ queue: queue.storage, priority: priorityIn(queue, priority ?? null) }));
    if (targets.length > 0)
      to.toQueues(toQueueMessage(message, 0, expiration === undefined ? null : Math.abs(Number(expiration))), targets);
  }

  /** A queue gets the MQTT messages that one of its declarers may receive. */
  #mayReceive(queue: QueueEntry, topic: string): boolean {
    if (this.#principals.grantsOfQueue(queue)?.mayReceive(topic) !== false) return true;
    this.#parts.relays.drop('the access rules let no user who declared the queue receive its topic', { queue: queue.name });
    return false;
  }

  #routingOf({ vhost, routes }: BoundVhost, topic: string): Routing | null {
    const known = routes.get(topic);
    if (known !== undefined) return known;
    const found = this.#parts.topology.view(vhost.id).route(TOPIC_EXCHANGE, [keyOfTopic(topic)], () => NO_PROPERTIES);
    const routing = found.isCacheable ? found : null;
    if (routes.size >= ROUTES_MAX) routes.clear();
    if (topic.length <= CACHED_TOPIC_LENGTH_MAX) routes.set(topic, routing);
    return routing;
  }

  #boundVhosts(): ReadonlyMap<string, BoundVhost> {
    const { topology } = this.#parts;
    if (topology.version === this.#version && this.#vhosts !== null) return this.#bound;
    this.#version = topology.version;
    this.#vhosts ??= this.#parts.vhosts.all();
    this.#bound.clear();
    for (const vhost of this.#vhosts)
      if (topology.view(vhost.id).hasBindingsFrom(TOPIC_EXCHANGE)) this.#bound.set(vhost.tenant, { vhost, routes: new Map() });
    return this.#bound;
  }
}
