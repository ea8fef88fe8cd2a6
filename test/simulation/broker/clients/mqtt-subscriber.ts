import type { IPublishPacket } from 'mqtt-packet';
import { type History, NEVER, type ReceivedPublish, type Subscription } from '../history.js';
import type { Qos } from '../plan.js';
import type { Actor } from '../scheduler.js';
import type { MqttLink } from './mqtt-link.js';

/** Above the packet identifiers of the publisher. */
const PACKET_ID = 1000;
/** Of the subscriptions that change no delivery, and whose answers nobody waits for. */
export const IDLE_PACKET_ID: number = PACKET_ID + 2;
/** Nothing matches it. It makes the session's row so long that its changes are stored as amendments. */
const LONG_FILTER = `$unused/${'x'.repeat(4200)}`;
const SHARED = /^\$share\/[^/]+\//;

/** The receiving half of an MQTT session. It has one subscription at most, so no message reaches it in two ways. */
export class MqttSubscriber {
  readonly #client: Actor;
  readonly #history: History;
  readonly #isPersistent: boolean;
  /** The QoS 2 messages that were not released yet, by packet identifier. */
  readonly #unreleased = new Map<number, ReceivedPublish>();
  readonly #repeatsSubscription: boolean;
  readonly #hasLongRow: boolean;
  #connections = 0;
  #wish: { readonly filter: string; readonly qos: Qos } | null = null;
  #subscription: Subscription | null = null;
  #isLeaving = false;

  constructor(client: Actor, history: History, isPersistent: boolean) {
    this.#client = client;
    this.#history = history;
    this.#isPersistent = isPersistent;
    const random = client.scheduler.randomFor(`${client.name} habits`);
    this.#repeatsSubscription = isPersistent && random.below(3) === 0;
    this.#hasLongRow = isPersistent && random.below(4) === 0;
  }

  get pending(): string | null {
    if (this.#wish === null) return null;
    if (this.#isLeaving) return 'UNSUBACK';
    return (this.#subscription?.fromMs ?? NEVER) === NEVER ? 'SUBACK' : null;
  }

  subscribe(filter: string, qos: Qos): void {
    this.#wish = { filter, qos };
  }

  unsubscribe(): void {
    this.#isLeaving = this.#wish !== null;
    if (this.#subscription !== null) this.#subscription.isEnded = true;
  }

  onConnected(link: MqttLink): void {
    this.#connections += 1;
    const subscribe = (topic: string, qos: Qos | 0): void =>
      link.send({ cmd: 'subscribe', messageId: IDLE_PACKET_ID, subscriptions: [{ topic, qos }] });
    if (this.#hasLongRow) subscribe(LONG_FILTER, 0);
    if (this.#repeatsSubscription && this.#wish !== null && this.pending === null) subscribe(this.#wish.filter, this.#wish.qos);
  }

  onSessionEnded(): void {
    if (this.#subscription !== null) this.#subscription.isEnded = true;
    this.#subscription = null;
    this.#unreleased.clear();
  }

  /** Sends the SUBSCRIBE or UNSUBSCRIBE that has no answer yet. */
  ask(link: MqttLink): void {
    if (this.#wish === null || this.pending === null) return;
    const { filter, qos } = this.#wish;
    if (this.#isLeaving) {
      link.send({ cmd: 'unsubscribe', messageId: PACKET_ID + 1, unsubscriptions: [filter] });
      return;
    }
    this.#subscription ??= this.#begin(filter, qos);
    link.send({ cmd: 'subscribe', messageId: PACKET_ID, subscriptions: [{ topic: filter, qos }] });
  }

  onSubscribed(): void {
    if (this.#subscription !== null) this.#subscription.fromMs = Math.min(this.#subscription.fromMs, this.#client.nowMs);
  }

  onUnsubscribed(): void {
    this.#wish = null;
    this.#isLeaving = false;
  }

  onPublish(link: MqttLink, { messageId = 0, qos, retain, dup, payload }: IPublishPacket): void {
    const publish: ReceivedPublish = {
      name: payload.toString(),
      packetId: messageId,
      qos,
      isDuplicate: dup,
      isRetained: retain,
      connection: this.#connections,
      atMs: this.#client.nowMs,
      repeats: this.#unreleased.get(messageId) ?? null,
      releasedMs: NEVER,
    };
    if (this.#isPersistent) this.#subscription?.publishes.push(publish);
    const isRepeated = qos === 2 && this.#unreleased.has(messageId);
    if (!isRepeated && !retain && payload.length > 0 && this.#subscription !== null) {
      const { received } = this.#subscription;
      received.set(payload.toString(), [...(received.get(payload.toString()) ?? []), this.#client.nowMs]);
      this.#history.lastDeliveryMs = this.#client.nowMs;
    }
    if (qos === 2 && !isRepeated) this.#unreleased.set(messageId, publish);
    if (qos > 0) link.send({ cmd: qos === 2 ? 'pubrec' : 'puback', messageId });
  }

  onRelease(link: MqttLink, messageId: number): void {
    const publish = this.#unreleased.get(messageId);
    if (publish !== undefined) publish.releasedMs = this.#client.nowMs;
    this.#unreleased.delete(messageId);
    link.send({ cmd: 'pubcomp', messageId });
  }

  #begin(filter: string, qos: Qos): Subscription {
    const isShared = SHARED.test(filter);
    const ownReceiver = this.#isPersistent ? 'session' : 'live';
    const subscription: Subscription = {
      client: this.#client.name,
      filter: filter.replace(SHARED, ''),
      qos,
      receiver: isShared ? 'queue' : ownReceiver,
      key: isShared ? filter : `${this.#client.name} (subscription ${this.#history.subscriptions.length})`,
      askedMs: this.#client.nowMs,
      fromMs: NEVER,
      isEnded: false,
      received: new Map(),
      publishes: [],
    };
    this.#history.subscriptions.push(subscription);
    return subscription;
  }
}
