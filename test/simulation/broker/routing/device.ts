import assert from 'node:assert/strict';
import type { Packet } from 'mqtt-packet';
import { MqttLink } from '../clients/mqtt-link.js';
import type { Stage } from '../clients/stage.js';
import { Actor } from '../scheduler.js';

/** An MQTT 5 client that a scenario drives step by step. It waits for one answer at a time. */
export class Device {
  /** The payloads that have arrived, in order. */
  readonly received: string[] = [];
  /** The time that the client takes to acknowledge a QoS 1 message. */
  workMs = 0;
  readonly #name: string;
  readonly #actor: Actor;
  readonly #link: MqttLink;
  #onAnswer: (packet: Packet) => void = () => {};

  constructor(stage: Stage, name: string) {
    this.#name = name;
    this.#actor = new Actor(stage.scheduler, name);
    this.#link = new MqttLink(stage, {
      client: this.#actor,
      version: 5,
      latencyMs: 0.1,
      onPacket: (packet) => this.#onPacket(packet),
      onClose: () => {},
    });
  }

  async connect(isPersistent: boolean): Promise<void> {
    const properties = { sessionExpiryInterval: isPersistent ? 3600 : 0 };
    await this.#ask({ cmd: 'connect', protocolVersion: 5, clientId: this.#name, clean: true, keepalive: 0, properties });
  }

  /** Connects with a persistent session that may exist already. */
  async resume(willTopic?: string): Promise<{ reasonCode: number; isPresent: boolean }> {
    const properties = { sessionExpiryInterval: 3600 };
    const will = willTopic === undefined ? {} : { will: { topic: willTopic, payload: Buffer.from(this.#name), qos: 1 as const } };
    const answer = await this.#ask({
      cmd: 'connect',
      protocolVersion: 5,
      clientId: this.#name,
      clean: false,
      keepalive: 0,
      properties,
      ...will,
    });
    assert(answer.cmd === 'connack');
    return { reasonCode: answer.reasonCode ?? 0, isPresent: answer.sessionPresent };
  }

  async subscribe(...filters: readonly string[]): Promise<void> {
    await this.#ask({ cmd: 'subscribe', messageId: 1, subscriptions: filters.map((topic) => ({ topic, qos: 1 })) });
  }

  /** Publishes with QoS 0. */
  send(topic: string, payload: string, retain = false): void {
    this.#link.send({ cmd: 'publish', topic, payload, qos: 0, retain, dup: false });
  }

  /** Publishes with QoS 1, and returns the reason code. */
  async publish(topic: string, payload: string, retain = false): Promise<number> {
    const answer = await this.#ask({ cmd: 'publish', messageId: 2, topic, payload, qos: 1, retain, dup: false });
    return answer.cmd === 'puback' ? (answer.reasonCode ?? 0) : -1;
  }

  endSession(afterSeconds = 0): void {
    this.#link.send({ cmd: 'disconnect', reasonCode: 0, properties: { sessionExpiryInterval: afterSeconds } });
  }

  leaveWithWill(): void {
    this.#link.send({ cmd: 'disconnect', reasonCode: 4 });
  }

  #ask(packet: Packet): Promise<Packet> {
    this.#link.send(packet);
    return new Promise((resolve) => {
      this.#onAnswer = resolve;
    });
  }

  #onPacket(packet: Packet): void {
    if (packet.cmd !== 'publish') this.#onAnswer(packet);
    else {
      this.received.push(String(packet.payload));
      if (packet.qos !== 1) return;
      const acknowledge = (): void => this.#link.send({ cmd: 'puback', messageId: packet.messageId ?? 0, reasonCode: 0 });
      if (this.workMs === 0) acknowledge();
      else void this.#actor.sleep(this.workMs).then(acknowledge);
    }
  }
}
