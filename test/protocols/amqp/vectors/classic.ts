import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { chooseWire, HEADER_BYTES } from '../../../../src/protocols/amqp/protocol-header.js';
import type { FieldTable, FieldValue } from '../../../../src/protocols/amqp/wire/fields.js';
import { FRAME, FRAME_END, FRAME_HEAD_BYTES, HEADER_HEAD_BYTES, u16At, u32At, u64At } from '../../../../src/protocols/amqp/wire/frames.js';
import { decodeMethod } from '../../../../src/protocols/amqp/wire/methods.js';
import { decodeProperties, PropertiesView } from '../../../../src/protocols/amqp/wire/properties.js';
import { encodeText } from '../../../../src/protocols/amqp/wire/text.js';
import { WireViolation } from '../../../../src/wire/violation.js';
import { frameOf, headerFrame, methodFrame } from '../classic/frames.js';

export interface RecordedFrame {
  readonly what: string;
  readonly frame: string;
  readonly hex: string;
  readonly channel?: number;
  readonly fields?: unknown;
  readonly class?: number;
  readonly body_size?: number;
  readonly properties?: unknown;
  readonly bytes?: number;
}

/** The frame must decode to what was recorded, and encode back to the same bytes. */
export function checkClassicFrame(recorded: RecordedFrame): void {
  const bytes = Buffer.from(recorded.hex, 'hex');
  if (recorded.frame === 'protocol header' || recorded.frame === 'not AMQP') {
    const isServed = ['414d515000000901', '414d515001010009'].includes(recorded.hex);
    assert.equal(chooseWire(bytes.subarray(0, HEADER_BYTES)) === 'classic', isServed);
    return;
  }
  const [type] = bytes;
  const channel = u16At(bytes, 1);
  const payload = bytes.subarray(FRAME_HEAD_BYTES, -1);
  const name = Object.entries(FRAME).find(([, known]) => known === type)?.[0];
  assert.deepEqual([name, channel, u32At(bytes, 3), bytes.at(-1)], [recorded.frame, recorded.channel, payload.length, FRAME_END]);

  if (type === FRAME.method && recorded.fields === undefined) assert.throws(() => decodeMethod(payload, 0, payload.length), WireViolation);
  else if (type === FRAME.method) {
    const method = decodeMethod(payload, 0, payload.length);
    const { name: what, ...fields } = method;
    assert.equal(what, recorded.what);
    assert.deepEqual(describeFields(fields), recorded.fields);
    assert.deepEqual(methodFrame(channel, method), bytes);
  } else if (type === FRAME.header) {
    const properties = decodeProperties(payload.subarray(HEADER_HEAD_BYTES));
    new PropertiesView().read(payload.subarray(HEADER_HEAD_BYTES));
    assert.deepEqual([u16At(payload, 0), u64At(payload, 4)], [recorded.class, recorded.body_size]);
    assert.deepEqual(describeFields(properties), recorded.properties);
    assert.deepEqual(headerFrame(channel, u64At(payload, 4), properties), bytes);
  } else {
    assert.equal(payload.length, recorded.bytes ?? 0);
    assert.deepEqual(frameOf(type, channel, payload), bytes);
  }
}

function describeFields(fields: object): unknown {
  const kebab = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [kebab(name), Array.isArray(value) ? describeTable(value) : describe(value)]),
  );
}

function describeTable(table: FieldTable): unknown {
  return Object.fromEntries(table.map(([name, value]) => [name, describeValue(value)]));
}

function describeValue(field: FieldValue): unknown {
  if (field.type === 'F') return ['F', describeTable(field.value)];
  if (field.type === 'A') return ['A', field.value.map(describeValue)];
  if (field.type === 'x') return ['x', Buffer.from(field.value).toString('hex')];
  if (field.type === 'D') return ['D', { scale: field.value.scale, value: field.value.digits }];
  return [field.type, describe(field.value)];
}

function describe(value: unknown): unknown {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (typeof value !== 'string' && !(value instanceof Uint8Array)) return value;
  const bytes = typeof value === 'string' ? encodeText(value) : Buffer.from(value);
  return isUtf8(bytes) && !bytes.includes(0) ? bytes.toString() : { hex: bytes.toString('hex') };
}
