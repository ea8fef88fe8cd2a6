import { connect, type Socket } from 'node:net';
import { FieldWriter } from '../../../src/protocols/amqp/wire/field-writer.js';
import { LoadFailure } from '../run-load.js';

/* As much of an AMQP 0-9-1 client as a load needs: one channel, and no object for a message. */

/** The class in the upper 16 bits and the method in the lower ones. An answer is its request plus one, unless it has a name here. */
export const METHOD = {
  start: 0x0a_000a,
  startOk: 0x0a_000b,
  tune: 0x0a_001e,
  tuneOk: 0x0a_001f,
  open: 0x0a_0028,
  close: 0x0a_0032,
  openChannel: 0x14_000a,
  closeChannel: 0x14_0028,
  declareQueue: 0x32_000a,
  deleteQueue: 0x32_0028,
  qos: 0x3c_000a,
  consume: 0x3c_0014,
  publish: 0x3c_0028,
  deliver: 0x3c_003c,
  ack: 0x3c_0050,
  nack: 0x3c_0078,
  selectConfirms: 0x55_000a,
} as const;
export const FRAME = { method: 1, header: 2, body: 3 } as const;
/** Type, channel and length before the payload, and one byte behind it. */
export const FRAME_OVERHEAD = 8;
const HEAD_BYTES = 7;
const FRAME_END = 0xce;
const ANSWER_MS_MAX = 60_000;
const PROTOCOL_HEADER = Buffer.from('AMQP\x00\x00\x09\x01', 'latin1');
/** All links read into it, one at a time. */
const READ_BUFFER = Buffer.allocUnsafe(512 * 1024);

export interface AmqpAddress {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly vhost: string;
}

export function writeFrame(writer: FieldWriter, type: number, channel: number, writePayload: () => void): void {
  writer.writeU8(type);
  writer.writeU16(channel);
  const length = writer.beginLength();
  writePayload();
  writer.endLength(length);
  writer.writeU8(FRAME_END);
}

export function methodFrame(method: number, writeArguments: (writer: FieldWriter) => void): Buffer {
  const writer = new FieldWriter();
  writeFrame(writer, FRAME.method, method >>> 16 === 10 ? 0 : 1, () => {
    writer.writeU32(method);
    writeArguments(writer);
  });
  return writer.written;
}

/** Writes a table whose values are all long strings. */
export function writeTexts(writer: FieldWriter, texts: Readonly<Record<string, string>>): void {
  const length = writer.beginLength();
  for (const [name, text] of Object.entries(texts)) {
    writer.writeShortText(name);
    writer.writeU8('S'.charCodeAt(0));
    writer.writeLongBytes(Buffer.from(text));
  }
  writer.endLength(length);
}

export class AmqpLink {
  frameMax = 0;
  /** Why the connection has ended. Null while it is open. */
  failure: LoadFailure | null = null;
  /** Takes every frame that is not an awaited answer. The payload is valid during the call. */
  onFrame: (type: number, bytes: Buffer, from: number, to: number) => void = () => {};
  /** Follows the frames of one read. */
  onReadEnd: () => void = () => {};
  readonly #socket: Socket;
  #rest: Buffer | null = null;
  #awaited: { readonly method: number; readonly done: (answer: Buffer | LoadFailure) => void } | null = null;

  /** Logs in and opens channel 1. @throws LoadFailure. */
  static async open(address: AmqpAddress): Promise<AmqpLink> {
    const link = new AmqpLink(address);
    await link.#exchange(PROTOCOL_HEADER, METHOD.start);
    const startOk = methodFrame(METHOD.startOk, (writer) => {
      writeTexts(writer, { product: 'robust-bench' });
      writer.writeShortText('PLAIN');
      writer.writeLongBytes(Buffer.from(`\0${address.user}\0${address.password}`));
      writer.writeShortText('en_US');
    });
    const tune = await link.#exchange(startOk, METHOD.tune).catch(() => {
      throw new LoadFailure({ kind: 'refused', reason: `the broker refused the login of ${address.user}` });
    });
    link.frameMax = tune.readUInt32BE(2) || 2 ** 17;
    link.send(
      methodFrame(METHOD.tuneOk, (writer) => {
        writer.writeU16(1);
        writer.writeU32(link.frameMax);
        writer.writeU16(0);
      }),
    );
    await link.ask(METHOD.open, (writer) => {
      writer.writeShortText(address.vhost);
      writer.writeU16(0);
    });
    await link.ask(METHOD.openChannel, (writer) => writer.writeU8(0));
    return link;
  }

  private constructor({ host, port }: AmqpAddress) {
    const callback = (length: number): boolean => {
      this.#onRead(READ_BUFFER.subarray(0, length));
      return true;
    };
    this.#socket = connect({ host, port, noDelay: true, onread: { buffer: READ_BUFFER, callback } });
    this.#socket.on('error', ({ message }) => this.#fail('unreachable', `cannot reach ${host}:${port}: ${message}`));
    this.#socket.on('close', () => this.#fail('refused', 'the broker closed the connection'));
  }

  /** The bytes must not change afterwards. */
  send(bytes: Buffer): void {
    if (this.failure === null) this.#socket.write(bytes);
  }

  /** @returns the arguments of the answer. @throws LoadFailure. */
  ask(method: number, writeArguments: (writer: FieldWriter) => void): Promise<Buffer> {
    return this.#exchange(methodFrame(method, writeArguments), method + 1);
  }

  async close(): Promise<void> {
    const writeReason = (writer: FieldWriter): void => {
      writer.writeU16(200);
      writer.writeShortText('');
      writer.writeU32(0);
    };
    await Promise.allSettled([this.ask(METHOD.close, writeReason)]);
    this.#socket.destroy();
  }

  async #exchange(request: Buffer, method: number): Promise<Buffer> {
    if (this.failure !== null) throw this.failure;
    const timer = setTimeout(() => this.#fail('unreachable', 'the broker does not answer'), ANSWER_MS_MAX);
    const answer = await new Promise<Buffer | LoadFailure>((done) => {
      this.#awaited = { method, done };
      this.send(request);
    });
    clearTimeout(timer);
    if (answer instanceof LoadFailure) throw answer;
    return answer;
  }

  #onRead(read: Buffer): void {
    const bytes = this.#rest === null ? read : Buffer.concat([this.#rest, read]);
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length) {
      const end = at + HEAD_BYTES + bytes.readUInt32BE(at + 3);
      if (end >= bytes.length) break;
      if (bytes[at] === FRAME.method) this.#onMethod(bytes, at + HEAD_BYTES, end);
      else this.onFrame(bytes[at], bytes, at + HEAD_BYTES, end);
      at = end + 1;
    }
    this.#rest = at === bytes.length ? null : Buffer.from(bytes.subarray(at));
    this.onReadEnd();
  }

  #onMethod(bytes: Buffer, from: number, to: number): void {
    const method = bytes.readUInt32BE(from);
    const awaited = this.#awaited;
    if (method === awaited?.method) {
      this.#awaited = null;
      awaited.done(Buffer.from(bytes.subarray(from + 4, to)));
    } else if (method === METHOD.close || method === METHOD.closeChannel)
      this.#fail('refused', `the broker said: ${bytes.toString('utf8', from + 7, from + 7 + bytes[from + 6])}`);
    else this.onFrame(FRAME.method, bytes, from, to);
  }

  #fail(kind: 'unreachable' | 'refused', text: string): void {
    this.failure ??= new LoadFailure({ kind, reason: text });
    this.#awaited?.done(this.failure);
    this.#awaited = null;
    this.#socket.destroy();
  }
}
