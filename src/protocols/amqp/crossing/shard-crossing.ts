import type { AppendOutcome } from '../../../broker/streams/records/ports.js';
import type { Access, Vhost } from '../access/ports.js';
import type { Message, Outcome } from '../message/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import type { Done, SubscribeOptions } from '../model/ports.js';
import type { BindingSpec, QueueEntry, QueueSpec, Routing } from '../topology/ports.js';
import { delayOf } from '../topology/routing.js';
import { delayKeyOf, encodeDelayed, recordDestinations } from './destinations.js';
import type { CrossingParts } from './parts.js';
import type { Crossing, StreamEvents, StreamReader } from './ports.js';
import { Principals } from './principals.js';
import { AmqpRelayRouter } from './relay-router.js';
import { consumeStream } from './stream-consumer.js';
import { StreamPolicies } from './stream-policies.js';
import { refusalByRules, StreamQueues, streamNameOf } from './stream-queues.js';
import { Converter } from './to-records.js';
import { filterOfBindingKey, TOPIC_EXCHANGE } from './topic-names.js';

/** See README.md. Every shard must have one before it starts, because the leader of any log group relays messages. */
export class ShardCrossing implements Crossing {
  readonly #parts: CrossingParts;
  readonly #converter = new Converter();
  readonly #principals: Principals;
  readonly #router: AmqpRelayRouter;
  readonly #streamQueues: StreamQueues;
  readonly #policies: StreamPolicies;

  constructor(parts: CrossingParts) {
    this.#parts = parts;
    this.#principals = new Principals(parts.records);
    this.#router = new AmqpRelayRouter(parts, this.#principals, this.#converter);
    this.#streamQueues = new StreamQueues(parts);
    this.#policies = new StreamPolicies(parts, this.#principals);
    parts.relays.open(this.#router);
    parts.topology.onChanged(() => parts.relays.onBindingsChanged());
  }

  /** Every 100 ms, within a turn. */
  onTick(): void {
    this.#policies.onTick();
  }

  check(access: Access, routing: Routing, message: Message): Refusal | null {
    const { records } = this.#parts;
    const grants = records.grantsOf(access.identity);
    for (const { type, name } of routing.queues) {
      if (type !== 'stream' || grants.may('write-stream', streamNameOf(records, name))) continue;
      grants.noteRefused('publish', name);
      return refusalByRules('write', name, access);
    }
    const topic = routing.reachesTopics ? this.#topicOf(message) : null;
    if (topic === null || grants.mayPublish(topic, this.#converter.of(message).qos)) return null;
    grants.noteRefused('publish', topic);
    return refusalOfTopic('write', message.routingKey, access);
  }

  isHeard({ tenant }: Vhost, message: Message): boolean | null {
    const topic = this.#topicOf(message);
    return topic !== null && this.#parts.records.isHeard(tenant, topic);
  }

  findHeard({ tenant }: Vhost, message: Message, done: (isHeard: boolean) => void): void {
    const topic = this.#topicOf(message);
    if (topic === null) done(false);
    else this.#parts.records.findHeard(tenant, topic, done);
  }

  publish({ vhost, identity, activity }: Access, routing: Routing, message: Message, done: (outcome: Outcome) => void): void {
    const { records, relays, streams, clock } = this.#parts;
    const topic = routing.reachesTopics ? this.#topicOf(message) : null;
    const part = topic === null ? null : { topic, isPublished: false, grants: records.grantsOf(identity) };
    const destinations = recordDestinations(this.#parts, vhost, routing, part);
    let open = destinations.length + routing.delayedBy.length;
    let outcome: Outcome = 'accepted';
    if (open === 0) done(outcome);
    const finish = (isStored: boolean): void => {
      if (!isStored) outcome = 'failed';
      open -= 1;
      if (open === 0) done(outcome);
    };
    const onAppended = (stored: AppendOutcome): void => {
      if (stored === 'invalid' && outcome === 'accepted') outcome = 'invalid';
      finish(stored === 'stored' || stored === 'invalid');
    };
    for (const destination of destinations) {
      const { kind, name } = destination;
      const nowMs = clock.nowMs();
      const stream = kind === 'topic' ? null : streams.find(vhost.tenant, name);
      if (kind === 'topic') activity?.routedToTopic(name, this.#converter.of(message).qos, message.body.length, nowMs);
      else if (stream !== null) activity?.routedToStream(stream, message.body.length, nowMs);
      records.append(vhost.tenant, destination, this.#converter.recordFor(destination, message, nowMs), onAppended, identity);
    }
    for (const { name } of routing.delayedBy) {
      const delayed = { vhostId: vhost.id, exchange: name, principal: this.#principals.textOf(identity), topic, message };
      relays.hold(delayKeyOf(delayed), clock.nowMs() + delayOf(this.#converter.of(message).properties), encodeDelayed(delayed), finish);
    }
  }

  flush(): void {
    this.#parts.records.flush();
  }

  relay({ vhostId, storage, declaredBy }: QueueEntry, routing: Routing, message: Message): boolean {
    const { vhosts, relays } = this.#parts;
    const vhost = vhosts.findById(vhostId);
    if (vhost !== null) this.#router.cross({ vhost, principal: declaredBy, topic: null }, routing, message, relays.forwarderOf(storage));
    return vhost !== null;
  }

  principalOf({ identity }: Access): string {
    return this.#principals.textOf(identity);
  }

  admitBinding(access: Access, { source, destinationKind, destination, routingKey }: BindingSpec, done: Done<null>): void {
    const { records, relays, topology } = this.#parts;
    const grants = records.grantsOf(access.identity);
    const isToStream = destinationKind === 'queue' && topology.view(access.vhost.id).queue(destination)?.type === 'stream';
    const filter = source === TOPIC_EXCHANGE ? filterOfBindingKey(routingKey) : null;
    if (isToStream && !grants.may('write-stream', streamNameOf(records, destination))) done(refusalByRules('write', destination, access));
    else if (filter !== null && !grants.maySubscribe(filter)) {
      grants.noteRefused('subscribe', filter);
      done(refusalOfTopic('read', routingKey, access));
    } else if (source === TOPIC_EXCHANGE) relays.arm(() => done(null));
    else done(null);
  }

  findStream(vhost: Vhost, name: string): QueueEntry | undefined {
    return this.#streamQueues.find(vhost, name);
  }

  createStream(access: Access, queue: QueueSpec, done: Done<null>): void {
    this.#streamQueues.create(access, queue, done);
  }

  deleteStream(access: Access, queue: QueueEntry, done: Done<null>): void {
    this.#streamQueues.delete(access, queue, done);
  }

  countStream({ tenant }: Vhost, { name }: QueueEntry, done: (messages: number) => void): void {
    const { records } = this.#parts;
    records.count(tenant, streamNameOf(records, name), done);
  }

  readStream(access: Access, queue: QueueEntry, options: SubscribeOptions, events: StreamEvents, done: Done<StreamReader>): void {
    consumeStream(this.#parts, access, queue, options, events, done);
  }

  /** Null if the routing key is no topic that an MQTT client could publish to. Such a message goes to queues alone. */
  #topicOf(message: Message): string | null {
    const topic = this.#converter.topicOf(message);
    return this.#parts.records.isPlainTopic(topic) ? topic : null;
  }
}

function refusalOfTopic(right: 'read' | 'write', key: string, { vhost, user }: Access): Refusal {
  const exchange = resourceText('exchange', TOPIC_EXCHANGE, vhost.name);
  return new Refusal(
    'ACCESS_REFUSED',
    `${right} access to topic '${key}' in ${exchange} refused for user '${user}' by the access rules for MQTT`,
  );
}
