/*
  As much of AMQP 0-9-1 as the histories need. It shares nothing with the broker's codec, so that a mistake there cannot cancel out.
  Unlike a client library it sends whatever it is told to, and it keeps the type of each field that it receives.

  Layouts: o octet, h short, i long, l long long, s short string, S long string, t table. Adjacent bits are one octet.
*/

/** A whole number is sent as a signed 32-bit integer, any other number as a double, and a bigint as a signed 64-bit integer. */
export type Value = string | number | bigint | boolean | null | readonly Value[] | Table;
export interface Table {
  readonly [name: string]: Value | undefined;
}

const METHODS = {
  'connection.start': [10, 10, ''],
  'connection.start-ok': [10, 11, 'tsSs'],
  'connection.tune': [10, 30, 'hih'],
  'connection.tune-ok': [10, 31, 'hih'],
  'connection.open': [10, 40, 'sso'],
  'connection.open-ok': [10, 41, ''],
  'connection.close': [10, 50, 'hshh'],
  'connection.close-ok': [10, 51, ''],
  'channel.open': [20, 10, 's'],
  'channel.open-ok': [20, 11, ''],
  'channel.flow': [20, 20, 'o'],
  'channel.flow-ok': [20, 21, 'o'],
  'channel.close': [20, 40, 'hshh'],
  'channel.close-ok': [20, 41, ''],
  'exchange.declare': [40, 10, 'hssot'],
  'exchange.declare-ok': [40, 11, ''],
  'exchange.delete': [40, 20, 'hso'],
  'exchange.delete-ok': [40, 21, ''],
  'exchange.bind': [40, 30, 'hsssot'],
  'exchange.bind-ok': [40, 31, ''],
  'exchange.unbind': [40, 40, 'hsssot'],
  'exchange.unbind-ok': [40, 51, ''],
  'queue.declare': [50, 10, 'hsot'],
  'queue.declare-ok': [50, 11, 'sii'],
  'queue.bind': [50, 20, 'hsssot'],
  'queue.bind-ok': [50, 21, ''],
  'queue.purge': [50, 30, 'hso'],
  'queue.purge-ok': [50, 31, 'i'],
  'queue.delete': [50, 40, 'hso'],
  'queue.delete-ok': [50, 41, 'i'],
  'queue.unbind': [50, 50, 'hssst'],
  'queue.unbind-ok': [50, 51, ''],
  'basic.qos': [60, 10, 'iho'],
  'basic.qos-ok': [60, 11, ''],
  'basic.consume': [60, 20, 'hssot'],
  'basic.consume-ok': [60, 21, 's'],
  'basic.cancel': [60, 30, 'so'],
  'basic.cancel-ok': [60, 31, 's'],
  'basic.publish': [60, 40, 'hsso'],
  'basic.return': [60, 50, 'hsss'],
  'basic.deliver': [60, 60, 'sloss'],
  'basic.get': [60, 70, 'hso'],
  'basic.get-ok': [60, 71, 'lossi'],
  'basic.get-empty': [60, 72, ''],
  'basic.ack': [60, 80, 'lo'],
  'basic.reject': [60, 90, 'lo'],
  'basic.recover': [60, 110, 'o'],
  'basic.recover-ok': [60, 111, ''],
  'basic.nack': [60, 120, 'lo'],
  'confirm.select': [85, 10, 'o'],
  'confirm.select-ok': [85, 11, ''],
  'tx.select': [90, 10, ''],
  'tx.select-ok': [90, 11, ''],
  'tx.commit': [90, 20, ''],
  'tx.commit-ok': [90, 21, ''],
  'tx.rollback': [90, 30, ''],
  'tx.rollback-ok': [90, 31, ''],
} as const;

export type MethodName = keyof typeof METHODS;

export interface Method {
  readonly name: MethodName;
  readonly fields: readonly (string | number)[];
  /** The properties and the body, as text. */
  content: string;
}

const NAMES = new Map(Object.entries(METHODS).map(([name, [classId, methodId]]) => [classId * 65536 + methodId, name as MethodName]));
const PROPERTIES = Object.entries({
  contentType: 's',
  contentEncoding: 's',
  headers: 't',
  deliveryMode: 'o',
  priority: 'o',
  correlationId: 's',
  replyTo: 's',
  expiration: 's',
  messageId: 's',
  timestamp: 'l',
  type: 's',
  userId: 's',
  appId: 's',
  clusterId: 's',
});
const NUMBER_BYTES: Readonly<Record<string, number>> = { o: 1, h: 2, i: 4, l: 8 };
const FIELD_BYTES: Readonly<Record<string, number>> = { t: 1, b: 1, B: 1, s: 2, u: 2, I: 4, i: 4, f: 4, D: 5, l: 8, d: 8, T: 8, V: 0 };
export const FRAME_BYTES_MAX = 8192;

/** The first flag is the lowest bit. */
export function bits(...flags: readonly boolean[]): number {
  return flags.reduce((octet, flag, at) => octet | (Number(flag) << at), 0);
}

function integer(value: number | bigint, bytes: number): Buffer {
  const all = Buffer.allocUnsafe(8);
  all.writeBigInt64BE(BigInt(value));
  return all.subarray(8 - bytes);
}

function sized(sizeBytes: number, parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([integer(content.length, sizeBytes), content]);
}

function encodeField(value: Value): Buffer {
  const tagged = (tag: string, ...rest: Buffer[]): Buffer => Buffer.concat([Buffer.from(tag), ...rest]);
  if (value === null) return tagged('V');
  if (typeof value === 'string') return tagged('S', encode('S', value));
  if (typeof value === 'boolean') return tagged('t', integer(Number(value), 1));
  if (typeof value === 'bigint') return tagged('l', integer(value, 8));
  if (Array.isArray(value)) return tagged('A', sized(4, value.map(encodeField)));
  if (typeof value !== 'number') return tagged('F', encode('t', value));
  if (Number.isInteger(value)) return tagged('I', integer(value, 4));
  const double = Buffer.allocUnsafe(8);
  double.writeDoubleBE(value);
  return tagged('d', double);
}

function encode(kind: string, value: Value): Buffer {
  if (kind === 's' || kind === 'S') return sized(kind === 's' ? 1 : 4, [Buffer.from(String(value))]);
  if (kind !== 't') return integer(Number(value), NUMBER_BYTES[kind]);
  const fields = Object.entries(value as Table);
  return sized(
    4,
    fields.flatMap(([name, field]) => (field === undefined ? [] : [encode('s', name), encodeField(field)])),
  );
}

function frame(type: number, channel: number, parts: readonly Buffer[]): Buffer {
  return Buffer.concat([integer(type, 1), integer(channel, 2), sized(4, parts), integer(0xce, 1)]);
}

export function methodFrame(channel: number, name: MethodName, values: readonly Value[]): Buffer {
  const [classId, methodId, layout] = METHODS[name];
  return frame(1, channel, [integer(classId, 2), integer(methodId, 2), ...[...layout].map((kind, at) => encode(kind, values[at]))]);
}

export function contentFrames(channel: number, properties: Table, body: Buffer): Buffer {
  const flags = PROPERTIES.reduce((all, [name], at) => (properties[name] === undefined ? all : all | (0x8000 >> at)), 0);
  const values = PROPERTIES.flatMap(([name, kind]) => (properties[name] === undefined ? [] : [encode(kind, properties[name])]));
  const frames = [frame(2, channel, [integer(60, 2), integer(0, 2), integer(body.length, 8), integer(flags, 2), ...values])];
  for (let at = 0; at < body.length; at += FRAME_BYTES_MAX - 8)
    frames.push(frame(3, channel, [body.subarray(at, at + FRAME_BYTES_MAX - 8)]));
  return Buffer.concat(frames);
}

class Reader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  take(count: number): Buffer {
    if (this.#at + count > this.#bytes.length) throw new Error('the server sent a frame that ends too early');
    this.#at += count;
    return this.#bytes.subarray(this.#at - count, this.#at);
  }

  number(bytes: number): number {
    return this.take(bytes).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  read(kind: string): string | number {
    if (kind === 's' || kind === 'S') return this.take(this.number(kind === 's' ? 1 : 4)).toString();
    if (kind !== 't') return this.number(NUMBER_BYTES[kind]);
    // The order of a table's fields has no meaning.
    const fields = this.#list((reader) => `${reader.read('s')}=${reader.#field()}`).sort();
    return `{${fields.map((field) => ` ${field}`).join('')} }`;
  }

  #list(item: (reader: Reader) => string): string[] {
    const inner = new Reader(this.take(this.number(4)));
    const items: string[] = [];
    while (inner.#at < inner.#bytes.length) items.push(item(inner));
    return items;
  }

  #field(): string {
    const tag = this.take(1).toString();
    if (tag === 'S' || tag === 'x') return `${tag}:${this.read('S')}`;
    if (tag === 'F') return String(this.read('t'));
    if (tag === 'A') return `[${this.#list((reader) => reader.#field()).join(',')}]`;
    const value = this.number(FIELD_BYTES[tag]);
    return tag === 'T' ? 'T' : `${tag}:${value}`;
  }
}

export function decodeMethod(payload: Buffer): Method {
  const reader = new Reader(payload);
  const name = NAMES.get(reader.number(4));
  if (name === undefined) throw new Error(`the server sent the unexpected method ${payload.readUInt16BE(0)}.${payload.readUInt16BE(2)}`);
  return { name, fields: [...METHODS[name][2]].map((kind) => reader.read(kind)), content: '' };
}

export function decodeHeader(payload: Buffer): { bodyBytes: number; properties: string } {
  const reader = new Reader(payload.subarray(4));
  const bodyBytes = reader.number(8);
  const flags = reader.number(2);
  const present = PROPERTIES.filter((_, at) => (flags & (0x8000 >> at)) !== 0);
  return { bodyBytes, properties: present.map(([name, kind]) => `${name}=${reader.read(kind)}`).join(' ') };
}
