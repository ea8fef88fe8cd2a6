import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';

/* Frames of the remoting protocol for test clients. They share no code with the broker, and work with Apache RocketMQ too. */

export type FrameFields = Readonly<Record<string, string | number | boolean | undefined>>;
export type Properties = Readonly<Record<string, string | number>>;

export interface Frame {
  readonly code: number;
  readonly opaque: number;
  readonly flag: number;
  readonly isBinary: boolean;
  readonly remark: string;
  readonly fields: Record<string, string>;
  readonly body: Buffer;
}

export interface Received {
  readonly topic: string;
  readonly queue: number;
  readonly offset: number;
  readonly position: number;
  readonly flag: number;
  readonly systemFlag: number;
  readonly bornMs: number;
  readonly storedMs: number;
  readonly retries: number;
  readonly body: string;
  readonly properties: Record<string, string>;
}

function integer(value: number, bytes: number): Buffer {
  const written = Buffer.alloc(6);
  written.writeIntBE(value, 0, 6);
  return written.subarray(6 - bytes);
}

function sized(bytes: Buffer, lengthBytes: number): Buffer {
  return Buffer.concat([integer(bytes.length, lengthBytes), bytes]);
}

export function textFields(fields: FrameFields): Record<string, string> {
  return Object.fromEntries(Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])));
}

export function encodeFrame({ code, opaque, flag, isBinary, fields, body }: Omit<Frame, 'remark'>): Buffer {
  const list = () => Object.entries(fields).flatMap(([name, value]) => [sized(Buffer.from(name), 2), sized(Buffer.from(String(value)), 4)]);
  const header = isBinary
    ? Buffer.concat([
        integer(code, 2),
        integer(0, 1),
        integer(513, 2),
        integer(opaque, 4),
        integer(flag, 4),
        integer(0, 4),
        sized(Buffer.concat(list()), 4),
      ])
    : Buffer.from(JSON.stringify({ code, extFields: fields, flag, language: 'JAVA', opaque, version: 513 }));
  const prefix = Buffer.allocUnsafe(8);
  prefix.writeUInt32BE(4 + header.length + body.length);
  prefix.writeUInt32BE(Number(isBinary) * 2 ** 24 + header.length, 4);
  return Buffer.concat([prefix, header, body]);
}

export function decodeFrame(bytes: Buffer): Frame {
  const end = 8 + bytes.readUIntBE(5, 3);
  const body = bytes.subarray(end);
  if (bytes[4] === 0) {
    const { code, opaque, flag, remark = '', extFields = {} } = JSON.parse(bytes.toString('utf8', 8, end));
    for (const name in extFields) assert.equal(typeof extFields[name], 'string', 'every field of a header is a string');
    return { code, opaque, flag, isBinary: false, remark, fields: extFields, body };
  }
  let at = 21;
  const text = (lengthBytes: number): string => {
    const from = at + lengthBytes;
    at = from + bytes.readUIntBE(at, lengthBytes);
    return bytes.toString('utf8', from, at);
  };
  const remark = text(4);
  const fields: Record<string, string> = {};
  assert.equal(at + 4 + bytes.readUInt32BE(at), end);
  for (at += 4; at < end;) fields[text(2)] = text(4);
  return { code: bytes.readInt16BE(8), opaque: bytes.readInt32BE(13), flag: bytes.readInt32BE(17), isBinary: true, remark, fields, body };
}

export function propertiesText(properties: Properties): string {
  return Object.entries(properties)
    .map(([name, value]) => `${name}\u0001${value}`)
    .join('\u0002');
}

export function batchBody(messages: readonly (readonly [body: string, properties: Properties])[]): Buffer {
  return Buffer.concat(
    messages.flatMap(([body, properties]) => {
      const rest = Buffer.concat([Buffer.alloc(12), sized(Buffer.from(body), 4), sized(Buffer.from(propertiesText(properties)), 2)]);
      return [integer(4 + rest.length, 4), rest];
    }),
  );
}

/** The hosts must be IPv4 addresses. */
export function messagesOf({ body: all }: Frame): Received[] {
  const messages: Received[] = [];
  for (let rest = all; rest.length > 0; rest = rest.subarray(rest.readInt32BE(0))) {
    const long = (at: number): number => Number(rest.readBigInt64BE(at));
    const body = rest.subarray(88, 88 + rest.readInt32BE(84));
    const lengthBytes = rest.readUInt32BE(4) === 0xdaa3_20a7 ? 1 : 2;
    const topicAt = 88 + body.length + lengthBytes;
    const topicEnd = topicAt + rest.readIntBE(topicAt - lengthBytes, lengthBytes);
    const entries = rest.toString('utf8', topicEnd + 2, rest.readInt32BE(0)).split('\u0002');
    assert.equal(topicEnd + 2 + rest.readInt16BE(topicEnd), rest.readInt32BE(0));
    assert.equal(rest.readInt32BE(8), crc32(body) & 0x7fff_ffff);
    messages.push({
      topic: rest.toString('utf8', topicAt, topicEnd),
      queue: rest.readInt32BE(12),
      flag: rest.readInt32BE(16),
      offset: long(20),
      position: long(28),
      systemFlag: rest.readInt32BE(36),
      bornMs: long(40),
      storedMs: long(56),
      retries: rest.readInt32BE(72),
      body: body.toString(),
      properties: Object.fromEntries(entries.filter((entry) => entry !== '').map((entry) => entry.split('\u0001'))),
    });
  }
  return messages;
}

export function bodiesOf(frame: Frame): string[] {
  return messagesOf(frame).map(({ body }) => body);
}

/** A map whose keys are message queues gets keys such as `orders/0`. */
export function jsonOf({ body }: Frame): ReturnType<typeof JSON.parse> {
  const keyOf = (_: string, key: string): string => `"${JSON.parse(key).topic}/${JSON.parse(key).queueId}":`;
  return JSON.parse(
    body
      .toString()
      .replaceAll(/(\{[^{}]*\}):/g, keyOf)
      .replaceAll(/([{,])(\d+):/g, '$1"$2":'),
  );
}

/** The physical offset in the response to a send. */
export function sentPosition({ fields }: Frame): number {
  return Number.parseInt(fields.msgId.slice(16, 32), 16);
}
