import { generate, type IPublishPacket } from 'mqtt-packet';
import { assert } from '../../src/base/assert.js';
import type { CommandSink, ConnectionId, SpaceId } from '../../src/transport/ports.js';
import { PAYLOAD_PUBLISHER, PAYLOAD_RUN, PAYLOAD_SENT, PAYLOAD_SEQUENCE, type PublishFrames, slotsFor } from './frame-batch.js';
import { type Fleet, type LoadPlan, sourcesOf } from './load-plan.js';

/*
  The topics of a fleet are <prefix>/device0042/sensor07. Numbers are padded, so that all frames have the same length and only digits change.

  MQTT promises order only within a topic. The payload (see frame-batch.ts) therefore has the topic's number, sensor * devices + device,
  in place of the publisher, and its sequence counts the messages of that topic.
*/

const SENSOR_LEVEL = '/sensor';
const TRACE_DIGITS = 16;
/** The trace id comes last, directly before the payload. It varies, as it does in production. */
const PROPERTIES: NonNullable<IPublishPacket['properties']> = {
  messageExpiryInterval: 3_600,
  contentType: 'application/json',
  userProperties: { trace: '0'.repeat(TRACE_DIGITS) },
};

/** Returns the topic filter of one subscriber. */
export function fleetFilterOf(prefix: string, fleet: Fleet, subscriber: number): string {
  if (fleet.direction === 'to-devices') return `${deviceTopicOf(prefix, fleet, subscriber)}/#`;
  return fleet.isShared ? `$share/workers/${prefix}/+/#` : `${prefix}/+/#`;
}

/** Builds PUBLISH frames whose topic changes with every message. */
export class FleetFrames implements PublishFrames {
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  readonly #plan: LoadPlan;
  readonly #fleet: Fleet;
  readonly frameBytes: number;
  readonly #slots: number;
  readonly #topicsPerPublisher: number;
  readonly #deviceDigits: number;
  readonly #sensorDigits: number;
  /** The offset in a frame at which the topic ends and the packet id begins. */
  readonly #topicEnd: number;
  #space: SpaceId = -1;
  #used = 0;

  constructor(plan: LoadPlan, fleet: Fleet, run: number) {
    this.#plan = plan;
    this.#fleet = fleet;
    this.#topicsPerPublisher = sourcesOf(plan) / plan.publishers;
    this.#deviceDigits = digitsBelow(fleet.devices);
    this.#sensorDigits = digitsBelow(fleet.topicsPerDevice);
    const topic = `${deviceTopicOf(plan.topicPrefix, fleet, 0)}${SENSOR_LEVEL}${'0'.repeat(this.#sensorDigits)}`;
    const payload = Buffer.alloc(plan.size, 'x');
    if (plan.size > 0) payload.writeUInt32LE(run, PAYLOAD_RUN);
    const packet: IPublishPacket = {
      cmd: 'publish',
      topic,
      payload,
      qos: plan.qos,
      dup: false,
      retain: fleet.isRetained,
      messageId: 1,
      properties: PROPERTIES,
    };
    const template = generate(packet, { protocolVersion: plan.version });
    this.#topicEnd = template.indexOf(topic) + Buffer.byteLength(topic);
    this.frameBytes = template.length;
    this.#slots = slotsFor(template.length);
    this.bytes = new Uint8Array(this.#slots * template.length);
    this.#view = new DataView(this.bytes.buffer);
    for (let slot = 0; slot < this.#slots; slot++) this.bytes.set(template, slot * template.length);
  }

  attach(space: SpaceId): void {
    this.#space = space;
  }

  get free(): number {
    return this.#slots - this.#used;
  }

  reset(): void {
    this.#used = 0;
  }

  send(
    commands: CommandSink,
    connection: ConnectionId,
    publisher: number,
    _topic: number,
    sequence: number,
    firstPacketId: number,
    sentUs: number,
    stepUs: number,
    count: number,
  ): void {
    assert(count > 0 && count <= this.free, 'frames fit in the space');
    assert(this.#space >= 0, 'the space is registered');
    const { publishers, qos, size, version } = this.#plan;
    const { devices } = this.#fleet;
    const view = this.#view;
    const offset = this.#used * this.frameBytes;
    for (let i = 0; i < count; i++) {
      const frame = offset + i * this.frameBytes;
      const topicEnd = frame + this.#topicEnd;
      const topic = ((sequence + i) % this.#topicsPerPublisher) * publishers + publisher;
      this.#writeDigits(topicEnd - this.#sensorDigits - SENSOR_LEVEL.length, this.#deviceDigits, topic % devices);
      this.#writeDigits(topicEnd, this.#sensorDigits, Math.floor(topic / devices));
      if (qos > 0) view.setUint16(topicEnd, ((firstPacketId - 1 + i) % 0xffff) + 1);
      if (size === 0) continue; // An empty payload deletes a retained message.
      const payload = frame + this.frameBytes - size;
      if (version === 5) this.#writeDigits(payload, TRACE_DIGITS, (sequence + i) * publishers + publisher);
      view.setUint32(payload + PAYLOAD_PUBLISHER, topic, true);
      view.setUint32(payload + PAYLOAD_SEQUENCE, Math.floor((sequence + i) / this.#topicsPerPublisher), true);
      view.setUint32(payload + PAYLOAD_SENT, (sentUs + i * stepUs) >>> 0, true);
    }
    this.#used += count;
    commands.send(connection, this.#space, offset, count * this.frameBytes);
  }

  /** Writes a zero-padded decimal number into the bytes before `end`. */
  #writeDigits(end: number, digits: number, value: number): void {
    let rest = value >>> 0;
    for (let at = end - 1; at >= end - digits; at--) {
      this.bytes[at] = 0x30 + (rest % 10);
      rest = (rest / 10) >>> 0;
    }
  }
}

function deviceTopicOf(prefix: string, fleet: Fleet, device: number): string {
  return `${prefix}/device${String(device).padStart(digitsBelow(fleet.devices), '0')}`;
}

function digitsBelow(count: number): number {
  return String(count - 1).length;
}
