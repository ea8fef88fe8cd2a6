import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import type { FieldTable, Properties } from '../../../../src/protocols/amqp/wire/fields.js';
import { FRAME, FRAME_END, FRAME_HEAD_BYTES, HEADER_HEAD_BYTES, u64At } from '../../../../src/protocols/amqp/wire/frames.js';
import { decodeMethod, type Method, type MethodName } from '../../../../src/protocols/amqp/wire/methods.js';
import { decodeProperties } from '../../../../src/protocols/amqp/wire/properties.js';
import { type Fields, messageFrames, methodFrame, request, startOk } from './frames.js';

const WAIT_MS_MAX = 60_000;
const CAPABILITIES = ['consumer_cancel_notify', 'connection.blocked', 'authentication_failure_close'];

export interface Frame {
  readonly type: number;
  readonly channel: number;
  readonly payload: Buffer;
}

export interface Content {
  readonly properties: Properties;
  readonly body: Buffer;
  readonly partSizes: readonly number[];
}

/** A client that sends any bytes, and shows each frame of the broker in its order. */
export class RawClient {
  readonly socket: Socket;
  readonly closed: Promise<void>;
  heartbeats = 0;
  readonly #frames: Frame[] = [];
  #taken = 0;
  #input: Buffer = Buffer.alloc(0);
  #wake: (() => void) | null = null;

  constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.socket.on('error', () => {}); // `close` follows.
    this.socket.on('data', (bytes: Buffer) => this.#onData(bytes));
    this.closed = new Promise((resolve) => this.socket.once('close', () => resolve()));
    void this.closed.then(() => this.#wake?.());
  }

  async openConnection(tune: Fields<'connection.tune-ok'>): Promise<void> {
    await this.logIn();
    this.send(
      request(0, 'connection.tune-ok', { channelMax: 2047, frameMax: 131_072, ...tune }),
      request(0, 'connection.open', { virtualHost: '/' }),
    );
    await this.expect('connection.open-ok');
    await this.call(1, 'channel.open');
  }

  /** Returns when the broker has closed the socket, whatever it sends before. */
  async closeConnection(): Promise<void> {
    this.send(request(0, 'connection.close'));
    while ((await this.frameOrEnd()) !== null);
  }

  async logIn(): Promise<Method<'connection.tune'>> {
    this.send(methodFrame(0, startOk(CAPABILITIES)));
    return await this.expect('connection.tune');
  }

  send(...frames: readonly (Uint8Array | readonly Uint8Array[])[]): void {
    this.socket.write(Buffer.concat(frames.flat()));
  }

  /** Sends a request. The next frame must be its answer. */
  async call<Name extends MethodName>(channel: number, name: Name, fields: Fields<Name> = {}): Promise<Method<`${Name}-ok` & MethodName>> {
    this.send(request(channel, name, fields));
    return await this.expect(`${name}-ok` as `${Name}-ok` & MethodName);
  }

  /** Declares an exclusive queue on channel 1. */
  async declare(table: FieldTable = []): Promise<string> {
    return (await this.call(1, 'queue.declare', { exclusive: true, arguments: table })).queue;
  }

  publish(queue: string, ...bodies: readonly string[]): void {
    this.send(...bodies.map((body) => messageFrames(1, { routingKey: queue }, body)));
  }

  /** The ready messages of a queue. Its answer must be the next frame, so it also shows that nothing else was on its way. */
  async ready(queue: string, channel = 1): Promise<number> {
    return (await this.call(channel, 'queue.declare', { queue, passive: true })).messageCount;
  }

  async frame(): Promise<Frame> {
    const frame = await this.frameOrEnd();
    assert.ok(frame !== null, 'the broker has closed the connection');
    return frame;
  }

  async frameOrEnd(): Promise<Frame | null> {
    while (this.#taken === this.#frames.length) {
      if (this.socket.closed) return null;
      await new Promise<void>((resolve, reject) => {
        const timer = setTimeout(() => reject(new Error('no frame has come')), WAIT_MS_MAX);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    const frame = this.#frames[this.#taken++];
    if (this.#taken === this.#frames.length) this.#taken = this.#frames.length = 0;
    return frame;
  }

  /** The frames that have come and were not asked for. */
  get unread(): number {
    return this.#frames.length - this.#taken;
  }

  async method(): Promise<Method> {
    const { type, payload } = await this.frame();
    assert.equal(type, FRAME.method);
    return decodeMethod(payload, 0, payload.length);
  }

  async expect<Name extends MethodName>(name: Name): Promise<Method<Name>> {
    const method = await this.method();
    assert.equal('replyText' in method && method.name !== name ? `${method.name} ${method.replyText}` : method.name, name);
    return method as Method<Name>;
  }

  async content(): Promise<Content> {
    const header = await this.frame();
    assert.equal(header.type, FRAME.header);
    const parts: Buffer[] = [];
    for (let left = u64At(header.payload, 4); left > 0;) {
      const { type, channel, payload } = await this.frame();
      assert.deepEqual([type, channel], [FRAME.body, header.channel]);
      parts.push(payload);
      left -= payload.length;
    }
    const properties = decodeProperties(header.payload.subarray(HEADER_HEAD_BYTES));
    return { properties, body: Buffer.concat(parts), partSizes: parts.map(({ length }) => length) };
  }

  async delivery(): Promise<Method<'basic.deliver'> & Content> {
    return { ...(await this.expect('basic.deliver')), ...(await this.content()) };
  }

  /** The bodies of the next deliveries. */
  async bodies(count: number): Promise<string[]> {
    const bodies: string[] = [];
    while (bodies.length < count) bodies.push((await this.delivery()).body.toString());
    return bodies;
  }

  async get(queue: string, noAck = false): Promise<Method<'basic.get-ok'> & Content> {
    return { ...(await this.call(1, 'basic.get', { queue, noAck })), ...(await this.content()) };
  }

  /** The next frame must close a channel or the connection. @returns for example `channel 404 50.10 NOT_FOUND - no queue`. */
  async failure(): Promise<string> {
    const method = await this.method();
    assert.ok(method.name === 'channel.close' || method.name === 'connection.close', `${method.name} has come instead of a close`);
    return `${method.name.split('.')[0]} ${method.replyCode} ${method.classId}.${method.methodId} ${method.replyText}`;
  }

  #onData(bytes: Buffer): void {
    let input = this.#input.length === 0 ? bytes : Buffer.concat([this.#input, bytes]);
    while (input.length >= FRAME_HEAD_BYTES && input.length > FRAME_HEAD_BYTES + input.readUInt32BE(3)) {
      const end = FRAME_HEAD_BYTES + input.readUInt32BE(3);
      assert.equal(input[end], FRAME_END);
      if (input[0] === FRAME.heartbeat) this.heartbeats += 1;
      else this.#frames.push({ type: input[0], channel: input.readUInt16BE(1), payload: input.subarray(FRAME_HEAD_BYTES, end) });
      input = input.subarray(end + 1);
    }
    this.#input = input;
    this.#wake?.();
  }
}
