import { FRAME, FRAME_HEAD_BYTES, HEADER_HEAD_BYTES } from '../../../../../src/protocols/amqp/wire/frames.js';
import { METHODS } from '../../../../../src/protocols/amqp/wire/method-table.js';
import { decodeMethod, type Method, type MethodName } from '../../../../../src/protocols/amqp/wire/methods.js';
import { decodeProperties } from '../../../../../src/protocols/amqp/wire/properties.js';
import { isUtf8 } from '../../../../../src/protocols/amqp/wire/text.js';
import { WireViolation } from '../../../../../src/wire/violation.js';
import { bodyFrame, frameOf, headerFrame, methodFrame, methodOf, PROTOCOL_HEADER, request, startOk } from '../frames.js';
import { type Step, sceneOf } from './scenes.js';
import { EXCHANGES, type Values } from './values.js';

const SCENES = 24;
const BURST_CHANNELS = 150;
const BURST_MESSAGES = 4;
/** Its place in a frame of `basic.publish`. */
const EXCHANGE_LENGTH_AT = FRAME_HEAD_BYTES + 6;
const NAMES = Object.keys(METHODS) as MethodName[];
const HANDSHAKE: readonly Method[] = [
  startOk(['consumer_cancel_notify', 'authentication_failure_close']),
  methodOf('connection.tune-ok', { channelMax: 2047, frameMax: 131_072 }),
  methodOf('connection.open', { virtualHost: '/' }),
];
/** Any change of these fields ends the connection. */
const FATAL_FIELDS = ['immediate', 'prefetchSize', 'active', 'requeue'];

/** What one connection sends. */
export interface Script {
  /** Scene n runs on channel n, so that an error does not silence the next. The channel after the last is only opened. */
  readonly bytes: Buffer;
  /** The mutated frames that the broker has read when it opens channel n. It is empty if the handshake is mutated. */
  readonly mutatedBefore: readonly number[];
  /** It follows when the last channel is open, and has a frame that probably ends the connection. */
  readonly ending: Buffer;
}

export interface Burst {
  readonly bytes: Buffer;
  /** The mutated frames that the broker has processed when it answers the rollback on channel n. */
  readonly mutatedOn: readonly number[];
}

/** Writes valid conversations, and mutates their frames: the value of a field, bytes of the payload, or the framing and the order. */
export class ScriptWriter {
  readonly #values: Values;
  #mutated = 0;

  constructor(values: Values) {
    this.#values = values;
  }

  next(): Script {
    const values = this.#values;
    const handshake = HANDSHAKE.map((method) => methodFrame(0, method));
    if (values.oneIn(8)) {
      const at = values.random.below(HANDSHAKE.length);
      handshake[at] = values.oneIn(2) ? methodFrame(0, this.#mutateField(HANDSHAKE[at], false)) : this.#break(handshake[at]);
      return { bytes: PROTOCOL_HEADER, mutatedBefore: [], ending: Buffer.concat([...handshake, request(1, 'channel.open')]) };
    }

    const frames = [PROTOCOL_HEADER, ...handshake];
    const mutatedBefore = [0];
    this.#mutated = 0;
    for (let channel = 1; channel <= SCENES + 1; channel += 1) {
      mutatedBefore.push(this.#mutated);
      frames.push(request(channel, 'channel.open'));
      if (channel > SCENES) break;
      // In most scenes only a few frames are mutated, so that the later ones still find their channel open.
      const rarity = values.pick([1, 1, 2, 4]);
      for (const step of sceneOf(values)) frames.push(...(values.oneIn(rarity) ? this.#mutate(channel, step) : framesOf(channel, step)));
      if (values.oneIn(4)) frames.push(request(channel, 'channel.close'));
    }
    const last = [...sceneOf(values).flatMap((step) => framesOf(SCENES + 1, step)), request(0, 'connection.close')];
    const at = values.random.below(last.length);
    last[at] = this.#break(last[at]);
    return { bytes: Buffer.concat(frames), mutatedBefore, ending: Buffer.concat(last) };
  }

  /** Messages that are checked and routed in transactions, and then rolled back. They cost the broker far less than the frames of a script. */
  nextBurst(): Burst {
    const values = this.#values;
    const frames = [PROTOCOL_HEADER, ...HANDSHAKE.map((method) => methodFrame(0, method))];
    const mutatedOn = [0];
    for (let channel = 1; channel <= BURST_CHANNELS; channel += 1) {
      this.#mutated = 0;
      frames.push(request(channel, 'channel.open'), request(channel, 'tx.select'));
      for (let left = BURST_MESSAGES; left > 0; left -= 1) {
        const publish = request(channel, 'basic.publish', { exchange: values.pick(EXCHANGES), routingKey: values.text() });
        const flipped = this.#flip(publish, EXCHANGE_LENGTH_AT + publish[EXCHANGE_LENGTH_AT] + 2);
        const isMutated = isHarmless(flipped) && !flipped.equals(publish);
        this.#mutated += Number(isMutated);
        const properties = { deliveryMode: 2, messageId: 'id', headers: values.oneIn(2) ? values.table() : [] };
        frames.push(isMutated ? flipped : publish, ...this.#mutate(channel, { name: 'content', properties, bodyBytes: 0 }));
      }
      frames.push(request(channel, 'tx.rollback'));
      mutatedOn.push(this.#mutated);
    }
    return { bytes: Buffer.concat([...frames, request(BURST_CHANNELS + 1, 'channel.open')]), mutatedOn };
  }

  /** The result is still well-formed, so that the connection usually goes on. */
  #mutate(channel: number, step: Step): Buffer[] {
    const values = this.#values;
    const frames = framesOf(channel, step);
    const [original] = frames;
    const flipped = values.oneIn(2) ? this.#flip(original, FRAME_HEAD_BYTES + (step.name === 'content' ? HEADER_HEAD_BYTES : 4)) : null;
    if (flipped !== null && isHarmless(flipped)) frames[0] = flipped;
    else if (step.name === 'content') frames[0] = headerFrame(channel, step.bodyBytes, values.properties(step.properties));
    else frames[0] = methodFrame(channel, this.#mutateField(step, true));
    if (!frames[0].equals(original)) this.#mutated += 1;
    return frames;
  }

  #mutateField(method: Method, isMild: boolean): Method {
    const values = this.#values;
    const fields = Object.entries<string>(METHODS[method.name][2]).filter(([name]) => !isMild || !FATAL_FIELDS.includes(name));
    if (fields.length === 0) return method;
    const [name, type] = values.pick(fields);
    let value: unknown = values.number();
    if (type === 'bit') value = !Reflect.get(method, name);
    else if (type === 'table') value = values.table();
    else if (type === 'longlong') value = values.bigNumber();
    else if (type === 'longstr') value = Buffer.from(values.text());
    else if (type === 'shortstr') {
      const text = values.text();
      value = isMild && method.name !== 'basic.publish' && !isUtf8(text) ? '' : text;
    }
    return { ...method, [name]: value };
  }

  /** Changes up to three bytes between `from` and the end octet. */
  #flip(frame: Buffer, from: number): Buffer {
    const { random } = this.#values;
    const copy = Buffer.from(frame);
    for (let left = random.below(3); left >= 0 && from < copy.length - 1; left -= 1) {
      copy[from + random.below(copy.length - 1 - from)] = random.below(2) === 0 ? this.#values.number() : random.below(128);
    }
    return copy;
  }

  #break(frame: Buffer): Buffer {
    const values = this.#values;
    const { random } = values;
    const channel = frame.readUInt16BE(1);
    const payload = frame.subarray(FRAME_HEAD_BYTES, -1);
    switch (random.below(9)) {
      case 0:
        return frame.subarray(0, random.below(frame.length));
      case 1:
        return frameOf(frame[0], channel, payload.subarray(0, random.below(payload.length + 1)));
      case 2:
        return frameOf(frame[0], channel, Buffer.concat([payload, Buffer.alloc(1 + random.below(9), values.number())]));
      case 3:
        return frameOf(values.pick([0, 1, 2, 3, 8]), values.pick([0, 1, channel, 65_535]), payload);
      case 4:
        return methodFrame(values.pick([0, channel]), this.#mutateField(methodOf(values.pick(NAMES)), false));
      case 5:
        return values.oneIn(2) ? Buffer.concat([frame, frame]) : Buffer.alloc(0);
      default:
        return this.#flip(frame, values.pick([0, FRAME_HEAD_BYTES]));
    }
  }
}

function framesOf(channel: number, step: Step): Buffer[] {
  if (step.name !== 'content') return [methodFrame(channel, step)];
  const parts = step.bodyBytes > 100 ? [100, 0, step.bodyBytes - 100] : step.bodyBytes > 0 ? [step.bodyBytes] : [];
  return [headerFrame(channel, step.bodyBytes, step.properties), ...parts.map((length) => bodyFrame(channel, Buffer.alloc(length, 0x61)))];
}

function isHarmless(frame: Buffer): boolean {
  try {
    if (frame[0] === FRAME.header) return decodeProperties(frame.subarray(FRAME_HEAD_BYTES + HEADER_HEAD_BYTES, -1)) !== undefined;
    const method: Readonly<Record<string, unknown>> = decodeMethod(frame, FRAME_HEAD_BYTES, frame.length - 1);
    return !method.immediate && !method.prefetchSize && method.active !== false && method.requeue !== false;
  } catch (error) {
    if (error instanceof WireViolation) return false;
    throw error;
  }
}
