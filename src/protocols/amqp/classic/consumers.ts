import { randomBytes } from 'node:crypto';
import { Refusal } from '../message/refusal.js';
import type { Delivery, Subscription, SubscriptionEnd } from '../model/ports.js';
import { idOf, type Method } from '../wire/methods.js';
import { clipText } from '../wire/text.js';
import { Consumer, type ConsumerOwner, HELD_MAX } from './consumer.js';
import { queueNameOf } from './declarations.js';
import { NO_METHOD } from './errors.js';
import { GlobalPrefetch, type Parked, type PrefetchOwner } from './global-prefetch.js';
import { deliveryHeaders } from './output.js';
import type { Lane } from './ports.js';
import { RELEASE, type Sent, Unacked, type Verdict } from './unacked.js';

const CONSUMERS_MAX = 10_000;

/** The consumers of one channel, and its deliveries. */
export class Consumers implements ConsumerOwner, PrefetchOwner {
  readonly unacked: Unacked = new Unacked();
  /** The limit of each consumer that begins from now on. 0: none. */
  prefetch = 0;
  outstanding = 0;
  readonly #lane: Lane;
  readonly #byTag = new Map<string, Consumer>();
  #global: GlobalPrefetch | null = null;
  #lastDeliveryTag = 0;

  constructor(lane: Lane) {
    this.#lane = lane;
  }

  get globalPrefetch(): number {
    return this.#global?.limit ?? 0;
  }

  get mayGrant(): boolean {
    return this.#lane.isOpen && !this.#lane.host.socket.isCongested && this.outstanding < HELD_MAX;
  }

  later(work: () => void): void {
    this.#lane.host.socket.later(() => {
      if (this.#lane.isOpen) work();
    });
  }

  onQos(method: Method<'basic.qos'>): void {
    if (method.prefetchSize !== 0) {
      this.#lane.fail(new Refusal('NOT_IMPLEMENTED', `prefetch_size!=0 (${method.prefetchSize})`), idOf(method.name));
      return;
    }
    this.#lane.send({ name: 'basic.qos-ok' });
    if (!method.global) this.prefetch = method.prefetchCount;
    // As in RabbitMQ, setting the limit of each consumer lifts that of the channel.
    const limit = method.global ? method.prefetchCount : 0;
    const previous = this.#global;
    if (limit === 0) {
      if (previous === null) return;
      this.#global = null;
      previous.end();
    } else if (previous !== null) previous.limit = limit;
    else {
      this.#global = new GlobalPrefetch(this, limit);
      for (const consumer of this.#byTag.values()) this.#global.add(consumer);
    }
    this.#lane.host.spend(this.#byTag.size);
    this.renewAll();
  }

  onConsume(method: Method<'basic.consume'>): void {
    const lane = this.#lane;
    const queue = queueNameOf(lane, method);
    if (queue === null) return;
    if (this.#byTag.has(method.consumerTag) || this.#byTag.size >= CONSUMERS_MAX) {
      const text = this.#byTag.has(method.consumerTag)
        ? `attempt to reuse consumer tag '${method.consumerTag}'`
        : `reached maximum (${CONSUMERS_MAX}) of consumers per channel`;
      lane.fail(new Refusal('NOT_ALLOWED', text), idOf(method.name));
      return;
    }
    const name = method.consumerTag || `amq.ctag-${randomBytes(16).toString('base64url')}`;
    const consumer = new Consumer(this, name, !method.noAck, this.prefetch);
    const prefetch = this.prefetch || this.globalPrefetch;
    const done = lane.wait<Subscription>(method, (subscription) => {
      if (!method.nowait) lane.send({ name: 'basic.consume-ok', consumerTag: name });
      consumer.subscription = subscription;
      this.#byTag.set(name, consumer);
      this.#global?.add(consumer);
      this.renew(consumer);
    });
    const options = { queue, name, prefetch, isExclusive: method.exclusive, acceptsAtOnce: method.noAck, arguments: method.arguments };
    lane.model.subscribe(options, consumer, done);
  }

  onCancel(method: Method<'basic.cancel'>): void {
    const lane = this.#lane;
    const consumer = this.#byTag.get(method.consumerTag);
    const done = lane.wait<null>(method, () => {
      if (consumer !== undefined) this.#remove(consumer);
      if (!method.nowait) lane.send({ name: 'basic.cancel-ok', consumerTag: method.consumerTag });
    });
    const subscription = consumer?.subscription ?? null;
    if (consumer === undefined || subscription === null) done(null);
    else {
      consumer.subscription = null;
      subscription.cancel(() => done(null));
    }
  }

  onGet(method: Method<'basic.get'>): void {
    const lane = this.#lane;
    const queue = queueNameOf(lane, method);
    if (queue === null) return;
    const done = lane.wait<{ readonly delivery: Delivery; readonly ready: number } | null>(method, (result) => {
      if (result === null) lane.send({ name: 'basic.get-empty', clusterId: '' });
      else if (lane.isOpen) this.#sendFetched(result.delivery, result.ready, !method.noAck);
    });
    lane.model.get(queue, method.noAck, done);
  }

  onDeliveries(consumer: Consumer, deliveries: readonly Delivery[]): void {
    if (!this.#lane.isOpen) return;
    const global = consumer.needsAcks ? this.#global : null;
    const room = global?.room ?? deliveries.length;
    for (let i = 0; i < deliveries.length; i += 1) {
      if (i < room) this.#addDelivery(consumer, deliveries[i], deliveries[i].message);
      else global?.park(consumer, deliveries[i]);
    }
    this.#lane.host.output.flush();
    this.renew(consumer);
  }

  /** The deliveries of the consumer keep their tags, so that a late acknowledgement is no error. */
  onEnded(consumer: Consumer, why: SubscriptionEnd): void {
    const lane = this.#lane;
    if (consumer.subscription === null || !lane.isOpen) return;
    this.#remove(consumer);
    if (lane.host.takesCancels) lane.notify({ name: 'basic.cancel', consumerTag: consumer.tag, nowait: true });
    else if (why === 'timeout') {
      const text = `delivery acknowledgement on channel ${lane.number} timed out. This timeout value can be configured, see consumers doc guide to learn more`;
      lane.fail(new Refusal('PRECONDITION_FAILED', text), NO_METHOD);
    }
  }

  /** @param sent deliveries that were taken from `unacked`. @param done comes when the settlement is durable, or cannot become so. */
  settle(sent: readonly Sent[], verdict: Verdict, done?: (isDurable: boolean) => void): void {
    if (sent.length === 0) {
      done?.(true);
      return;
    }
    const wasFull = this.outstanding >= HELD_MAX;
    const deliveries: Delivery[] = [];
    for (const { delivery, consumer } of sent) {
      deliveries.push(delivery);
      if (consumer === null) continue;
      consumer.held -= 1;
      this.outstanding -= 1;
    }
    this.#lane.model.settle(deliveries, verdict, done);
    if (wasFull) {
      this.#lane.host.spend(this.#byTag.size);
      this.renewAll();
    } else if (this.#global !== null) this.#share();
    else if (this.mayGrant) for (const { consumer } of sent) consumer?.renew();
    // A returned message takes its place in the queue before the client's later publishes do.
    if (verdict.kind !== 'accept') this.#lane.host.socket.model.flush();
  }

  sendParked(parked: readonly Parked[]): void {
    for (const { consumer, delivery, message } of parked) this.#addDelivery(consumer, delivery, message);
    this.#lane.host.output.flush();
  }

  renew(consumer: Consumer): void {
    if (this.#global !== null && consumer.needsAcks) this.#share();
    else if (this.mayGrant) consumer.renew();
  }

  renewAll(): void {
    this.#share();
    for (const consumer of this.#byTag.values()) if (this.#global === null || !consumer.needsAcks) this.renew(consumer);
  }

  #share(): void {
    if (this.#lane.isOpen) this.#global?.share();
  }

  #remove(consumer: Consumer): void {
    consumer.subscription = null;
    this.#byTag.delete(consumer.tag);
    const parked = this.#global?.remove(consumer) ?? [];
    if (parked.length > 0) this.#lane.model.settle(parked, RELEASE);
    this.#share();
  }

  #addDelivery(consumer: Consumer, delivery: Delivery, message: Delivery['message']): void {
    const tag = ++this.#lastDeliveryTag;
    if (consumer.needsAcks) {
      this.unacked.add({ tag, delivery, consumer });
      this.outstanding += 1;
    }
    this.#lane.host.output.addDelivery(this.#lane.number, consumer.tag, tag, delivery, message);
  }

  #sendFetched(delivery: Delivery, messageCount: number, needsAck: boolean): void {
    const { host, number } = this.#lane;
    const { message, isRedelivered: redelivered } = delivery;
    const tag = ++this.#lastDeliveryTag;
    if (needsAck) this.unacked.add({ tag, delivery, consumer: null });
    const address = { exchange: clipText(message.exchange), routingKey: clipText(message.routingKey) };
    host.output.addMethod(number, { name: 'basic.get-ok', deliveryTag: BigInt(tag), redelivered, ...address, messageCount });
    host.output.addContent(number, message, deliveryHeaders(delivery));
    host.output.flush();
  }
}
