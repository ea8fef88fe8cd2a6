import type { IConnackPacket, IConnectPacket, Packet } from 'mqtt-packet';
import type { Timer } from '../../../../src/base/event-loop.js';
import { NEVER, newMessage, type Will } from '../history.js';
import type { Action, MqttProfile, Qos } from '../plan.js';
import { Actor } from '../scheduler.js';
import { MqttLink } from './mqtt-link.js';
import { MqttPublisher } from './mqtt-publisher.js';
import { IDLE_PACKET_ID, MqttSubscriber } from './mqtt-subscriber.js';
import type { Client, Stage } from './stage.js';

const RECONNECT_MS = 40;
const SESSION_SECONDS = 3600;
const RETAINS = { plain: 'nothing', delay: 'nothing', retain: 'payload', clear: 'empty' } as const;

interface Connection {
  readonly link: MqttLink;
  readonly will: Will | null;
  isAccepted: boolean;
}

/** An MQTT client that follows the specification, and connects again whenever it has lost its connection. */
export class MqttClient implements Client {
  readonly #stage: Stage;
  readonly #profile: MqttProfile;
  readonly #actor: Actor;
  readonly #publisher: MqttPublisher;
  readonly #subscriber: MqttSubscriber;
  #connection: Connection | null = null;
  #return: Timer | null = null;
  /** When the persistent session began. */
  #sessionMs: number = NEVER;
  #count = 0;

  constructor(stage: Stage, name: string, profile: MqttProfile) {
    this.#stage = stage;
    this.#profile = profile;
    this.#actor = new Actor(stage.scheduler, name);
    this.#publisher = new MqttPublisher(this.#actor, stage.history);
    this.#subscriber = new MqttSubscriber(this.#actor, stage.history, profile.isPersistent);
    this.#connect();
  }

  get pending(): string | null {
    return this.#link === null ? 'CONNACK' : (this.#subscriber.pending ?? this.#publisher.pending);
  }

  subscribe(filter: string, qos: Qos): void {
    this.#subscriber.subscribe(filter, qos);
    if (this.#link !== null) this.#subscriber.ask(this.#link);
  }

  unsubscribe(): void {
    if (this.#subscriber.pending === 'UNSUBACK') return;
    this.#subscriber.unsubscribe();
    if (this.#link !== null) this.#subscriber.ask(this.#link);
  }

  publish({ client, topic: first, otherTopics = [], qos, count, manner }: Extract<Action, { kind: 'publish' }>): void {
    const source = manner === 'delay' ? 'delayed' : 'publish';
    for (let i = 0; i < count; i += 1) {
      const topic = otherTopics[i - 1] ?? first;
      this.#publisher.add(newMessage({ name: this.#nextName(), source, client, topic, qos, retains: RETAINS[manner] }));
    }
    if (this.#link !== null) this.#publisher.sendWaiting(this.#link);
  }

  repeat(): void {
    if (this.#link !== null) this.#publisher.repeat(this.#link);
  }

  hop(how: 'close' | 'silent' | 'orderly', awayMs: number): void {
    const connection = this.#connection;
    if (how === 'orderly' && connection?.isAccepted === true) {
      connection.link.send({ cmd: 'disconnect' });
      if (connection.will !== null) connection.will.saidDisconnect = true;
    }
    if (how !== 'silent') connection?.link.close();
    this.#leave(awayMs);
  }

  vanish(awayMs: number): void {
    this.hop('close', 0);
    this.#connect();
    this.hop('close', awayMs);
  }

  /** The link of an accepted connection. */
  get #link(): MqttLink | null {
    return this.#connection?.isAccepted === true ? this.#connection.link : null;
  }

  #nextName(): string {
    this.#count += 1;
    return `${this.#actor.name}.${this.#count}`;
  }

  #connect(): void {
    this.#return?.cancel();
    const { version, latencyMs } = this.#profile;
    const link: MqttLink = new MqttLink(this.#stage, {
      client: this.#actor,
      version,
      latencyMs,
      onPacket: (packet) => {
        if (this.#connection === connection) this.#onPacket(connection, packet);
      },
      onClose: () => {
        if (this.#connection !== connection) return;
        this.#noteDisconnection(connection);
        this.#leave(this.#actor.around(RECONNECT_MS));
      },
    });
    const connection: Connection = { link, will: this.#newWill(), isAccepted: false };
    this.#connection = connection;
    link.send(this.#connectPacket(connection.will));
  }

  #noteDisconnection({ isAccepted }: Connection): void {
    const { version, isPersistent } = this.#profile;
    const { name: client, nowMs: atMs } = this.#actor;
    if (isAccepted && (version === 5 || isPersistent)) this.#stage.history.disconnections.push({ client, atMs });
  }

  #newWill(): Will | null {
    const { will, isPersistent } = this.#profile;
    if (will === null) return null;
    const { topic, qos } = will;
    const retains = will.isRetained ? 'payload' : 'nothing';
    const message = newMessage({ name: this.#nextName(), source: 'will', client: this.#actor.name, topic, qos, retains });
    message.sentMs = this.#actor.nowMs;
    const made: Will = { message, isPersistent, acceptedMs: NEVER, endedMs: NEVER, saidDisconnect: false };
    this.#stage.history.messages.push(message);
    this.#stage.history.wills.push(made);
    return made;
  }

  #connectPacket(will: Will | null): IConnectPacket {
    const { version, isPersistent, receiveMax } = this.#profile;
    const packet: IConnectPacket = {
      cmd: 'connect',
      protocolVersion: version,
      clientId: this.#actor.name,
      clean: !isPersistent,
      keepalive: 0,
    };
    if (version === 5) packet.properties = { sessionExpiryInterval: isPersistent ? SESSION_SECONDS : 0, receiveMaximum: receiveMax };
    if (will !== null) {
      const { topic, name, qos, retains } = will.message;
      packet.will = { topic, payload: Buffer.from(name), qos, retain: retains === 'payload' };
    }
    return packet;
  }

  #leave(awayMs: number): void {
    const { will = null, isAccepted = false } = this.#connection ?? {};
    this.#stage.scheduler.trace?.(`${this.#actor.name} is without a connection`);
    if (will !== null) {
      will.endedMs = this.#actor.nowMs;
      if (isAccepted && !will.saidDisconnect) will.message.acknowledgedMs = will.endedMs;
    }
    if (!this.#profile.isPersistent) this.#subscriber.onSessionEnded();
    this.#connection = null;
    this.#return?.cancel();
    this.#return = this.#actor.after(awayMs, () => this.#connect());
  }

  #onPacket(connection: Connection, packet: Packet): void {
    const { link } = connection;
    const { messageId = 0 } = packet;
    if (packet.cmd === 'suback' && messageId === IDLE_PACKET_ID) return;
    if (packet.cmd === 'disconnect') this.#noteDisconnection(connection);
    if (packet.cmd === 'connack') this.#onConnack(connection, packet);
    else if (packet.cmd === 'publish') this.#subscriber.onPublish(link, packet);
    else if (packet.cmd === 'pubrel') this.#subscriber.onRelease(link, messageId);
    else if (packet.cmd === 'unsuback') this.#subscriber.onUnsubscribed();
    else if (packet.cmd === 'suback' && Number(packet.granted[0]) <= 2) this.#subscriber.onSubscribed();
    else if (packet.cmd === 'puback' || packet.cmd === 'pubrec' || packet.cmd === 'pubcomp')
      this.#publisher.onAnswer(link, packet.cmd, messageId, packet.reasonCode ?? 0);
    else this.hop('close', this.#actor.around(RECONNECT_MS)); // DISCONNECT, or a refused subscription.
  }

  #onConnack(connection: Connection, { sessionPresent, reasonCode, returnCode }: IConnackPacket): void {
    if ((reasonCode ?? returnCode) !== 0) {
      this.hop('close', this.#actor.around(RECONNECT_MS));
      return;
    }
    const { name: client, nowMs } = this.#actor;
    if (!sessionPresent) {
      if (this.#sessionMs !== NEVER) this.#stage.history.lostSessions.push({ client, fromMs: this.#sessionMs, toMs: nowMs });
      this.#subscriber.onSessionEnded();
    }
    if (this.#profile.isPersistent && (!sessionPresent || this.#sessionMs === NEVER)) this.#sessionMs = nowMs;
    if (connection.will !== null) connection.will.acceptedMs = nowMs;
    connection.isAccepted = true;
    this.#subscriber.onConnected(connection.link);
    this.#subscriber.ask(connection.link);
    this.#publisher.resume(connection.link, sessionPresent);
  }
}
