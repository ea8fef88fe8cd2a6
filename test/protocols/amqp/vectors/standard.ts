import assert from 'node:assert/strict';
import { chooseWire } from '../../../../src/protocols/amqp/protocol-header.js';
import { type Composite, fromComposite, toComposite } from '../../../../src/protocols/amqp/standard/codec/composites.js';
import { Decoder } from '../../../../src/protocols/amqp/standard/codec/decoder.js';
import { DEFINITIONS } from '../../../../src/protocols/amqp/standard/codec/definitions.js';
import { Encoder } from '../../../../src/protocols/amqp/standard/codec/encoder.js';
import { AMQP_HEADER, decodeFrame, encodeFrame, SASL_HEADER } from '../../../../src/protocols/amqp/standard/codec/frames.js';
import { decodeSections, readSectionCode, SECTION } from '../../../../src/protocols/amqp/standard/codec/sections.js';
import type { Value } from '../../../../src/protocols/amqp/standard/codec/values.js';

export interface RecordedStandardFrame {
  readonly what: string;
  readonly frame: string;
  readonly hex: string;
  readonly protocol_id?: number;
  readonly version?: string;
  readonly channel?: number;
  readonly fields?: unknown;
  readonly sections?: unknown;
}

/** The frame must decode to what was recorded, and so must what the encoder makes of it. An encoder is free in its widths. */
export function checkStandardFrame(recorded: RecordedStandardFrame): void {
  const bytes = Buffer.from(recorded.hex, 'hex');
  if (recorded.frame === 'protocol header') {
    assert.deepEqual([bytes[4], bytes.subarray(5).join('.')], [recorded.protocol_id, recorded.version]);
    assert.equal(chooseWire(bytes) === 'standard', bytes.equals(AMQP_HEADER) || bytes.equals(SASL_HEADER));
    return;
  }
  expectFrame(bytes, recorded);
  expectFrame(encodeAgain(bytes), recorded);
}

function expectFrame(bytes: Buffer, recorded: RecordedStandardFrame): void {
  const { type, channel, performative, payload } = decodeFrame(bytes, 0, bytes.length);
  assert.equal(bytes.readUInt32BE(0), bytes.length);
  assert.deepEqual([['amqp', 'sasl'][type], channel, performative?.kind ?? '(empty)'], [recorded.frame, recorded.channel, recorded.what]);
  assert.deepEqual(performative === null ? undefined : describeFields(performative), recorded.fields);
  if (recorded.sections === undefined) return;
  decodeSections(payload);
  assert.deepEqual(describeSections(payload), recorded.sections);
}

function encodeAgain(bytes: Buffer): Buffer {
  const { type, channel, performative, payload } = decodeFrame(bytes, 0, bytes.length);
  const sections = new Encoder();
  try {
    for (const decoder = new Decoder(payload); decoder.remaining > 0;) sections.value(decoder.readValue());
  } catch {
    // The frame has a part of a message, which is passed on as it is.
    sections.reset().raw(payload);
  }
  const frame = new Encoder();
  encodeFrame(frame, type, channel, performative, sections.length);
  return Buffer.concat([frame.view(), sections.view()]);
}

function describeSections(payload: Uint8Array): unknown[] {
  const sections: unknown[] = [];
  for (const decoder = new Decoder(payload); decoder.remaining > 0;) {
    const from = decoder.position;
    const code = readSectionCode(decoder);
    const value = decoder.readValue();
    const name = Object.entries(SECTION).find(([, known]) => known === code)?.[0] ?? '';
    if (name === 'header' || name === 'properties') sections.push(describe(new Decoder(payload, from).readValue()));
    else sections.push([name === 'value' || name === 'sequence' ? `amqp-${name}` : kebab(name), describe(value)]);
  }
  return sections;
}

function describeFields(composite: Composite): unknown {
  const names = Object.keys(DEFINITIONS[composite.kind].fields);
  const list = fromComposite(composite).value as Extract<Value, { type: 'list' }>;
  return Object.fromEntries(list.value.flatMap((value, at) => (value.type === 'null' ? [] : [[kebab(names[at]), describe(value)]])));
}

function describe(value: Value): unknown {
  switch (value.type) {
    case 'null':
      return ['null'];
    case 'described': {
      const composite = toComposite(value);
      return composite === undefined
        ? ['described', describe(value.descriptor), describe(value.value)]
        : [composite.kind, describeFields(composite)];
    }
    case 'list':
      return ['list', value.value.map(describe)];
    case 'array': {
      const inside = (inner: Value, descriptor: Value): Value => ({ type: 'described', value: inner, descriptor });
      return ['array', value.value.map((element) => describe(value.descriptors.reduceRight(inside, element)))];
    }
    case 'map':
      return ['map', value.value.map((pair) => pair.map(describe))];
    default:
      if (value.value instanceof Uint8Array) return [value.type, Buffer.from(value.value).toString('hex')];
      return [value.type, typeof value.value === 'bigint' ? Number(value.value) : value.value];
  }
}

function kebab(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
