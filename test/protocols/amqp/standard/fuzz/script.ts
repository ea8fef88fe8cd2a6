import type { Random } from '../../../../../src/base/random.js';
import { fromComposite, toComposite } from '../../../../../src/protocols/amqp/standard/codec/composites.js';
import { AMQP_HEADER, decodeFrame, FRAME_HEADER_BYTES, SASL_HEADER } from '../../../../../src/protocols/amqp/standard/codec/frames.js';
import { decodeSections } from '../../../../../src/protocols/amqp/standard/codec/sections.js';
import type { Value } from '../../../../../src/protocols/amqp/standard/codec/values.js';
import { toMessage } from '../../../../../src/protocols/amqp/standard/message/inbound.js';
import { WireViolation } from '../../../../../src/wire/violation.js';
import { BEGIN, bytesOf, frameOf, OPEN, plainInit } from '../frames.js';
import { pick, randomValue } from '../random-values.js';
import { type Step, sceneOf } from './scenes.js';

const SCENES = 24;
const TEXTS = ['', '%', '/', "'", '(', '_', '\0', '#', 'x-', 'amq.', '\u{1f600}', 'a'.repeat(255)];
const BYTES = [0, 0x40, 0x41, 0x45, 0x7f, 0xa1, 0xb0, 0xc0, 0xc1, 0xd0, 0xe0, 0xf0, 0xff];

export const HANDSHAKE: readonly Uint8Array[] = [SASL_HEADER, frameOf(plainInit('guest', 'guest')), AMQP_HEADER, frameOf(OPEN)];

/** What one connection sends. */
export interface Script {
  /** Scene n has the session on channel n, so that an error does not silence the next. The session after the last only begins. */
  readonly bytes: Buffer;
  /** The mutated frames that the broker has read when it begins session n. It is empty if the handshake is mutated. */
  readonly mutatedBefore: readonly number[];
  /** It follows when the last session has begun, and probably ends the connection. */
  readonly ending: Buffer;
}

/** Writes valid conversations, and mutates their frames: a value anywhere in them, or their bytes. */
export class ScriptWriter {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  next(): Script {
    const random = this.#random;
    if (random.below(2) === 0) {
      const parts = [...HANDSHAKE, frameOf(BEGIN)];
      const at = pick(random, [3, 3, 4, 4, 2, 1]);
      parts[at] = this.#mutateBytes(parts[at], 0);
      return { bytes: Buffer.alloc(0), mutatedBefore: [], ending: Buffer.concat(parts) };
    }
    const frames = [...HANDSHAKE];
    const mutatedBefore: number[] = [];
    let mutated = 0;
    let ending = this.#mutateBytes(frameOf(BEGIN), 0);
    for (let channel = 0; channel <= SCENES; channel += 1) {
      mutatedBefore.push(mutated);
      frames.push(frameOf({ ...BEGIN, incomingWindow: pick(random, [0, 2, 10_000, 10_000]) }, undefined, channel));
      const steps = channel < SCENES ? sceneOf(random) : [];
      const plain = ({ performative, sections = [] }: Step): Buffer => frameOf(performative, bytesOf(...sections), channel);
      for (const [at, step] of steps.entries()) {
        const frame = random.below(at === 0 ? 3 : 8) > (at === 0 ? 1 : 0) ? this.#mutate(step, channel) : null;
        const effect = frame === null ? 'none' : effectOf(frame, step);
        if (frame !== null && effect === 'connection') ending = frame;
        // A frame that ends its session or its link is followed by new ones, so that the later frames are not just ignored.
        else if (frame !== null) {
          frames.push(frame);
          mutated += 1;
          if (effect === 'session') frames.push(frameOf({ kind: 'end' }, undefined, channel), frameOf(BEGIN, undefined, channel));
          if (effect === 'link') frames.push(frameOf({ kind: 'detach', handle: 0 }, undefined, channel));
          if (effect !== 'none') frames.push(plain(steps[0]));
        }
        if (frame === null || (effect === 'connection' && at === 0)) frames.push(plain(step));
      }
      if (random.below(4) > 0) frames.push(frameOf({ kind: 'end' }, undefined, channel));
    }
    return { bytes: Buffer.concat(frames), mutatedBefore, ending };
  }

  #mutate({ performative, sections = [] }: Step, channel: number): Buffer {
    const random = this.#random;
    const values = [fromComposite(performative), ...sections];
    const at = random.below(values.length);
    const isBytewise = random.below(4) === 0;
    if (!isBytewise) values[at] = this.#mutateValue(values[at]);
    const frame = frameOf(null, bytesOf(...values), channel);
    return isBytewise ? this.#mutateBytes(frame, FRAME_HEADER_BYTES) : frame;
  }

  #mutateValue(value: Value): Value {
    const random = this.#random;
    if (random.below(16) === 0) return randomValue(random, 3);
    if (value.type === 'described') return { ...value, value: this.#mutateValue(value.value) };
    if (value.type === 'list') {
      const at = random.below(value.value.length + 1);
      return { type: 'list', value: value.value.toSpliced(at, 1, this.#mutateValue(value.value[at] ?? randomValue(random, 0))) };
    }
    if (value.type === 'map' && value.value.length > 0) {
      const at = random.below(value.value.length);
      const [key, old] = value.value[at];
      return {
        type: 'map',
        value: value.value.with(at, random.below(4) === 0 ? [this.#mutateValue(key), old] : [key, this.#mutateValue(old)]),
      };
    }
    if (random.below(4) === 0) return randomValue(random, 2);
    if (value.type === 'boolean') return { type: 'boolean', value: !value.value };
    if (value.type === 'uint') return { type: 'uint', value: pick(random, [0, 1, 255, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1]) };
    if (value.type !== 'string' && value.type !== 'symbol') return randomValue(random, 1);
    const at = random.below(value.value.length + 1);
    return { type: value.type, value: value.value.slice(0, at) + pick(random, TEXTS) + value.value.slice(at + random.below(3)) };
  }

  #mutateBytes(bytes: Uint8Array, from: number): Buffer {
    const random = this.#random;
    const copy = Buffer.from(bytes);
    const at = from + random.below(copy.length - from);
    const byte = random.below(2) === 0 ? pick(random, BYTES) : copy[at] ^ (1 << random.below(8));
    copy[at] = byte === copy[at] ? ~byte : byte;
    return copy;
  }
}

/** Predicts what a mutated frame ends. A wrong prediction costs time, but hides no fault. */
function effectOf(frame: Buffer, original: Step): 'none' | 'link' | 'session' | 'connection' {
  let effect: 'link' | 'connection' = 'connection';
  // Stack traces of the expected errors would take most of the fuzzer's time.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    const { performative, payload } = decodeFrame(frame, 0, frame.length);
    if (performative?.kind !== original.performative.kind) return 'connection';
    if (performative.kind === 'attach') {
      toComposite(performative.source);
      toComposite(performative.target);
      return performative.handle > 255 ? 'connection' : 'none';
    }
    if (performative.kind === 'disposition') {
      toComposite(performative.state);
      return (((performative.last ?? performative.first) - performative.first) | 0) < 0 ? 'session' : 'none';
    }
    if ('handle' in performative && (performative.handle ?? 0) > 0) return 'session';
    if (performative.kind !== 'transfer') return 'none';
    toComposite(performative.state);
    effect = 'link';
    toMessage(payload, decodeSections(payload), '', '', 131_072);
    return performative.more || performative.messageFormat || performative.deliveryId === undefined ? 'link' : 'none';
  } catch (error) {
    if (error instanceof WireViolation) return effect;
    throw error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
