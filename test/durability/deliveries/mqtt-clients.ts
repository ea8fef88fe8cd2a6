import type { IConnectPacket, Packet } from 'mqtt-packet';
import { MqttLink } from '../../simulation/broker/clients/mqtt-link.js';
import { type Account, idOf, NEVER, payloadOf } from './book.js';
import { BACK_OFF_MS, type Part, type Publisher, type Send } from './round.js';

const LATENCY_MS = 0.5;

export function connectPacket(clientId: string, clean: boolean, tenant?: string, more: IConnectPacket['properties'] = {}): IConnectPacket {
  const properties = tenant === undefined ? more : { ...more, userProperties: { tenant } };
  return { cmd: 'connect', protocolVersion: 5, clientId, clean, keepalive: 0, properties };
}

export interface Publishing {
  readonly tenant?: string;
  readonly clientId: string;
  readonly topicOf: (index: number) => string;
  readonly bytes?: number;
  /** The default is 1. */
  readonly qos?: 0 | 1 | 2;
  readonly retains?: (index: number) => boolean;
  readonly isEmpty?: (index: number) => boolean;
  /** Gets the reason code of each PUBACK. */
  readonly onPuback?: (reasonCode: number) => void;
  /** Returns the Message Expiry Interval, or 0 for none. */
  readonly expirySecondsOf?: (index: number) => number;
}

/** The connection stays open until `close`, and the first batch after its loss opens another. */
export function mqttPublisher({ stage, actor }: Part, publishing: Publishing): Publisher {
  const { tenant, clientId, topicOf, bytes, qos = 1, retains, isEmpty, onPuback, expirySecondsOf } = publishing;
  const waiting = new Map<number, (isStored: boolean) => void>();
  let link: MqttLink | null = null;
  const close = (): void => {
    link?.close();
    link = null;
    for (const settle of waiting.values()) settle(false);
  };
  const onPacket = (packet: Packet): void => {
    if (packet.cmd !== 'puback' && packet.cmd !== 'pubrec' && packet.cmd !== 'pubcomp') return;
    const { messageId = 0, reasonCode = 0 } = packet;
    if (packet.cmd === 'puback') onPuback?.(reasonCode);
    if (packet.cmd === 'pubrec' && reasonCode < 0x80) link?.send({ cmd: 'pubrel', messageId, reasonCode: 0 });
    else waiting.get(messageId)?.(reasonCode < 0x80);
  };
  const send: Send = async (entries) => {
    if (link === null) {
      link = new MqttLink(stage, { client: actor, version: 5, latencyMs: LATENCY_MS, onPacket, onClose: close });
      link.send(connectPacket(clientId, true, tenant));
    }
    const answers = entries.map(async (entry, at) => {
      const { index } = entry;
      const payload = isEmpty?.(index) === true ? '' : payloadOf(entry, bytes);
      const seconds = expirySecondsOf?.(index) ?? 0;
      const retain = retains?.(index) === true;
      const properties = seconds > 0 ? { messageExpiryInterval: seconds } : {};
      link?.send({ cmd: 'publish', messageId: at + 1, topic: topicOf(index), payload, qos, dup: false, retain, properties });
      if (qos > 0 && (await new Promise((resolve) => waiting.set(at + 1, resolve)))) entry.acknowledgedMs = actor.nowMs;
    });
    await Promise.all(answers);
  };
  return { send, close };
}

export interface Reading {
  readonly tenant?: string;
  readonly clientId: string;
  readonly filter: string;
  /** The Session Expiry Interval, which is 0 for a clean session. */
  readonly expirySeconds: number;
  /** The time that the client takes for each message before it acknowledges it. */
  readonly workMs: number;
  /** The default is 1. */
  readonly qos?: 0 | 1 | 2;
}

/** Subscribes, and acknowledges messages in order. Between `connect` and `leave` it replaces every lost connection. */
export class MqttReader {
  isSubscribed = false;
  /** Whether the first CONNACK that accepted the client said Session Present. */
  foundSession: boolean | null = null;
  /** When the client last recovered from a connection that the broker had ended; NEVER while it has not, and 0 if none was ended. */
  recoveredMs = 0;
  /** The client takes no more messages, although it stays connected. */
  isStalled = false;
  /** The ids of the messages that have reached the client, whether it has taken them or not. */
  readonly received: Set<string> = new Set();
  readonly #part: Part;
  readonly #account: Account;
  readonly #reading: Reading;
  readonly #receiveMaximum: number;
  #link: MqttLink | null = null;
  #busyUntilMs = 0;

  constructor(part: Part, account: Account, reading: Reading) {
    this.#part = part;
    this.#account = account;
    this.#reading = reading;
    this.#receiveMaximum = part.pick([2, 10, 100]);
  }

  /** Whether the client has as many untaken messages as its Receive Maximum allows. Then no further one is on its way. */
  get isFull(): boolean {
    return [...this.received].filter((id) => !this.#account.takenMs.has(id)).length >= this.#receiveMaximum;
  }

  /** Returns when the client has its subscription. */
  connect(isCleanStart: boolean = this.#reading.expirySeconds === 0): Promise<void> {
    if (this.#link === null) this.#open(isCleanStart);
    return this.#part.until(() => this.isSubscribed);
  }

  /** Closes the connection without DISCONNECT. */
  leave(): void {
    this.#link?.close();
    this.#link = null;
    this.isSubscribed = false;
  }

  /** Ends the session, if the client is connected. */
  end(): void {
    this.#link?.send({ cmd: 'disconnect', reasonCode: 0, properties: { sessionExpiryInterval: 0 } });
    this.leave();
  }

  #open(isCleanStart: boolean): void {
    const { stage, actor } = this.#part;
    const { tenant, clientId, expirySeconds, qos = 1 } = this.#reading;
    let isAccepted = false;
    const onClose = (): void => {
      link.close();
      this.isSubscribed = false;
      this.recoveredMs = NEVER;
      actor.after(BACK_OFF_MS, () => this.#link === link && this.#open(isAccepted ? expirySeconds === 0 : isCleanStart));
    };
    const onPacket = (packet: Packet): void => {
      if (packet.cmd === 'connack') isAccepted = packet.reasonCode === 0;
      if (packet.cmd === 'suback' && packet.granted[0] !== qos) onClose();
      else if (isAccepted && this.#link === link) this.#onPacket(link, packet);
    };
    const link: MqttLink = new MqttLink(stage, { client: actor, version: 5, latencyMs: LATENCY_MS, onPacket, onClose });
    this.#link = link;
    this.#busyUntilMs = 0;
    link.send(
      connectPacket(clientId, isCleanStart, tenant, { sessionExpiryInterval: expirySeconds, receiveMaximum: this.#receiveMaximum }),
    );
  }

  #onPacket(link: MqttLink, packet: Packet): void {
    const { actor } = this.#part;
    const { filter, workMs, qos = 1 } = this.#reading;
    if (packet.cmd === 'connack') this.foundSession ??= packet.sessionPresent;
    if (packet.cmd === 'connack' && !packet.sessionPresent)
      link.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: filter, qos }] });
    else if (packet.cmd === 'connack' || packet.cmd === 'suback') {
      this.isSubscribed = true;
      if (this.recoveredMs === NEVER) this.recoveredMs = actor.nowMs;
    } else if (packet.cmd === 'pubrel') link.send({ cmd: 'pubcomp', messageId: packet.messageId ?? 0, reasonCode: 0 });
    else if (packet.cmd === 'publish') {
      this.received.add(idOf(packet.payload));
      if (qos === 2) this.#account.receiveOnce(packet.payload);
      this.#busyUntilMs = Math.max(this.#busyUntilMs, actor.nowMs) + workMs;
      actor.after(this.#busyUntilMs - actor.nowMs, () => {
        if (this.#link !== link || this.isStalled) return;
        this.#account.take(packet.payload, actor.nowMs);
        if (packet.qos > 0) link.send({ cmd: qos === 1 ? 'puback' : 'pubrec', messageId: packet.messageId ?? 0, reasonCode: 0 });
      });
    }
  }
}
