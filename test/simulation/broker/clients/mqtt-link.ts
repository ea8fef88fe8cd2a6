import { generate, type Packet, parser } from 'mqtt-packet';
import type { Link } from '../machine/network.js';
import type { Actor } from '../scheduler.js';
import type { Stage } from './stage.js';

export interface MqttLinkOptions {
  readonly client: Actor;
  readonly version: 4 | 5;
  readonly latencyMs: number;
  readonly onPacket: (packet: Packet) => void;
  readonly onClose: () => void;
}

/** One connection to a random shard, in packets. They are encoded by a library that shares no code with the broker. */
export class MqttLink {
  readonly #options: MqttLinkOptions;
  readonly #link: Link;

  constructor({ machine }: Stage, options: MqttLinkOptions) {
    const { client, version, latencyMs, onPacket, onClose } = options;
    const packets = parser({ protocolVersion: version });
    packets.on('error', (error) => client.fail(error));
    packets.on('packet', (packet) => {
      client.scheduler.trace?.(`${client.name} <- ${describePacket(packet)}`);
      onPacket(packet);
    });
    this.#options = options;
    this.#link = machine.dial('mqtt', {
      client,
      latencyMs,
      onBytes: (bytes) => void packets.parse(bytes),
      onClose,
    });
  }

  send(packet: Packet): void {
    const { client, version } = this.#options;
    client.scheduler.trace?.(`${client.name} -> ${describePacket(packet)}`);
    this.#link.send(generate(packet, { protocolVersion: version }));
  }

  close(): void {
    this.#link.close();
  }
}

function describePacket(packet: Packet): string {
  const words: unknown[] = [packet.cmd, packet.messageId];
  if (packet.cmd === 'publish')
    words.push(packet.topic, `qos ${packet.qos}`, packet.payload, packet.dup && 'dup', packet.retain && 'retain');
  if (packet.cmd === 'connack') words.push(packet.sessionPresent && 'session present');
  if (packet.cmd === 'connect') words.push(packet.will?.payload);
  if ('reasonCode' in packet && packet.reasonCode) words.push(`reason 0x${packet.reasonCode.toString(16)}`);
  return words.filter(Boolean).join(' ');
}
