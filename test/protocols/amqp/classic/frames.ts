import { FieldWriter } from '../../../../src/protocols/amqp/wire/field-writer.js';
import type { FieldTable, Properties } from '../../../../src/protocols/amqp/wire/fields.js';
import { beginFrame, beginHeaderFrame, endFrame, FRAME } from '../../../../src/protocols/amqp/wire/frames.js';
import { METHODS } from '../../../../src/protocols/amqp/wire/method-table.js';
import { type Method, type MethodName, writeMethod } from '../../../../src/protocols/amqp/wire/methods.js';
import { encodeProperties } from '../../../../src/protocols/amqp/wire/properties.js';

export const PROTOCOL_HEADER: Buffer = Buffer.from('AMQP\x00\x00\x09\x01', 'latin1');
export const HEARTBEAT: Buffer = frameOf(FRAME.heartbeat, 0, Buffer.alloc(0));

const DEFAULTS = { bit: false, octet: 0, short: 0, long: 0, longlong: 0n, shortstr: '', longstr: Buffer.alloc(0), table: [] };

export type Fields<Name extends MethodName> = Partial<Omit<Method<Name>, 'name'>>;

/** The fields that are not given are zero, false or empty. */
export function methodOf<Name extends MethodName>(name: Name, fields: Fields<Name> = {}): Method {
  const method: Record<string, unknown> = { name };
  for (const [field, type] of Object.entries<keyof typeof DEFAULTS>(METHODS[name][2])) method[field] = DEFAULTS[type];
  return Object.assign(method, fields) as Method;
}

export function frameOf(type: number, channel: number, payload: Uint8Array): Buffer {
  const writer = new FieldWriter(payload.length + 8);
  const frame = beginFrame(writer, type, channel);
  writer.writeBytes(payload);
  endFrame(writer, frame);
  return writer.written;
}

export function methodFrame(channel: number, method: Method): Buffer {
  const writer = new FieldWriter(64);
  const frame = beginFrame(writer, FRAME.method, channel);
  writeMethod(writer, method);
  endFrame(writer, frame);
  return writer.written;
}

export function request<Name extends MethodName>(channel: number, name: Name, fields: Fields<Name> = {}): Buffer {
  return methodFrame(channel, methodOf(name, fields));
}

export function headerFrame(channel: number, bodyBytes: number, properties: Properties = {}): Buffer {
  const writer = new FieldWriter(64);
  const frame = beginHeaderFrame(writer, channel, bodyBytes);
  writer.writeBytes(encodeProperties(properties));
  endFrame(writer, frame);
  return writer.written;
}

export function bodyFrame(channel: number, part: Uint8Array | string): Buffer {
  return frameOf(FRAME.body, channel, Buffer.from(part));
}

/** The frames of a message, with its body in parts of at most `partBytes`. */
export function messageFrames(
  channel: number,
  fields: Fields<'basic.publish'>,
  content: Uint8Array | string,
  properties: Properties = {},
  partBytes = 131_064,
): Buffer[] {
  const body = Buffer.from(content);
  const frames = [request(channel, 'basic.publish', fields), headerFrame(channel, body.length, properties)];
  for (let at = 0; at < body.length; at += partBytes) frames.push(bodyFrame(channel, body.subarray(at, at + partBytes)));
  return frames;
}

export function startOk(capabilities: readonly string[], password = 'guest'): Method {
  const table: FieldTable = capabilities.map((name) => [name, { type: 't', value: true }]);
  const response = Buffer.from(`\0guest\0${password}`);
  return methodOf('connection.start-ok', {
    clientProperties: [['capabilities', { type: 'F', value: table }]],
    mechanism: 'PLAIN',
    response,
  });
}
