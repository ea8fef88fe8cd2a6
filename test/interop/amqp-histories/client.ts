import { connect, type Socket } from 'node:net';
import { crc32 } from 'node:zlib';
import {
  contentFrames,
  decodeHeader,
  decodeMethod,
  FRAME_BYTES_MAX,
  type Method,
  type MethodName,
  methodFrame,
  type Table,
  type Value,
} from './frames.js';

const ANSWER_MS_MAX = 90_000;
const WITH_CONTENT: readonly MethodName[] = ['basic.deliver', 'basic.get-ok', 'basic.return'];
const UNSOLICITED: readonly MethodName[] = ['basic.deliver', 'basic.return', 'basic.ack', 'basic.nack', 'basic.cancel'];
const CAPABILITIES = { consumer_cancel_notify: true, authentication_failure_close: true, 'basic.nack': true, publisher_confirms: true };

export class Channel {
  isOpen = true;
  /** Sees every method that arrives, in the order of the wire, and the close of the connection. */
  onMethod: (method: Method) => void = () => {};
  readonly #connection: Connection;
  readonly #number: number;
  #waiter: ((answer: Method) => void) | null = null;
  #ending: Method | null = null;
  #incoming: Method | null = null;
  #missingBytes = 0;
  #body: Buffer[] = [];

  constructor(connection: Connection, number: number) {
    this.#connection = connection;
    this.#number = number;
  }

  send(name: MethodName, ...values: readonly Value[]): void {
    if (this.isOpen) this.#connection.write(methodFrame(this.#number, name, values));
  }

  sendContent(properties: Table, body: string): void {
    if (this.isOpen) this.#connection.write(contentFrames(this.#number, properties, Buffer.from(body)));
  }

  /** Resolves with the answer, or with the close that came in its place. */
  call(name: MethodName, ...values: readonly Value[]): Promise<Method> {
    this.send(name, ...values);
    return this.next(name);
  }

  next(after: string): Promise<Method> {
    if (this.#ending !== null) return Promise.resolve(this.#ending);
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no answer to ${after}`)), ANSWER_MS_MAX);
      this.#waiter = (answer) => {
        clearTimeout(timer);
        resolve(answer);
      };
    });
  }

  onFrame(type: number, payload: Buffer): void {
    if ((type === 1) !== (this.#incoming === null)) throw new Error(`the server sent a frame of type ${type} out of order`);
    if (this.#incoming === null) {
      const method = decodeMethod(payload);
      if (WITH_CONTENT.includes(method.name)) this.#incoming = method;
      else this.accept(method);
      return;
    }
    if (type === 2) {
      const header = decodeHeader(payload);
      this.#incoming.content = header.properties;
      this.#missingBytes = header.bodyBytes;
    } else {
      this.#body.push(payload);
      this.#missingBytes -= payload.length;
    }
    if (this.#missingBytes > 0) return;
    const method = this.#incoming;
    const body = Buffer.concat(this.#body.splice(0));
    method.content = `<${body.subarray(0, 24)}${body.length > 24 ? ` ${body.length} bytes ${crc32(body)}` : ''}> ${method.content}`;
    this.#incoming = null;
    this.accept(method);
  }

  accept(method: Method): void {
    if (!this.isOpen) return;
    if (method.name === 'channel.close') this.send('channel.close-ok');
    if (method.name.includes('.close')) {
      this.isOpen = false;
      this.#ending = method;
    }
    this.onMethod(method);
    if (UNSOLICITED.includes(method.name)) return;
    this.#waiter?.(method);
    this.#waiter = null;
  }
}

export class Connection {
  readonly #socket: Socket;
  readonly #channels: Channel[] = [new Channel(this, 0)];
  #rest: Buffer = Buffer.alloc(0);

  private constructor(port: number) {
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#socket.on('data', (bytes: Buffer) => {
      try {
        this.#onData(bytes);
      } catch (error) {
        this.#socket.destroy(error as Error);
      }
    });
    const lose = (reason: string): void => this.#end({ name: 'connection.close', fields: [0, reason], content: '' });
    this.#socket.on('error', (error) => lose(error.message));
    this.#socket.on('close', () => lose('the socket closed'));
  }

  static async open(port: number): Promise<Connection> {
    const connection = new Connection(port);
    const [zero] = connection.#channels;
    connection.write(Buffer.from('AMQP\x00\x00\x09\x01'));
    await zero.next('the protocol header');
    await zero.call('connection.start-ok', { capabilities: CAPABILITIES }, 'PLAIN', '\0guest\0guest', 'en_US');
    zero.send('connection.tune-ok', 2047, FRAME_BYTES_MAX, 0);
    const { name, fields } = await zero.call('connection.open', '/', '', 0);
    if (name !== 'connection.open-ok') throw new Error(`cannot connect to port ${port}: ${fields.join(' ')}`);
    return connection;
  }

  get isOpen(): boolean {
    return this.#channels[0].isOpen;
  }

  /** Takes the lowest free number, as most clients do. */
  async openChannel(): Promise<Channel> {
    const free = this.#channels.findIndex((channel) => !channel.isOpen);
    const number = free > 0 ? free : this.#channels.length;
    const channel = new Channel(this, number);
    this.#channels[number] = channel;
    await channel.call('channel.open', '');
    return channel;
  }

  async close(): Promise<void> {
    await this.#channels[0].call('connection.close', 200, '', 0, 0).finally(() => this.#socket.destroy());
  }

  /** All frames of one turn leave in one packet. */
  write(bytes: Buffer): void {
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    this.#socket.write(bytes);
  }

  #onData(bytes: Buffer): void {
    let rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    while (rest.length >= 8 && rest.length >= rest.readUInt32BE(3) + 8) {
      const end = rest.readUInt32BE(3) + 7;
      if (rest[end] !== 0xce || end >= FRAME_BYTES_MAX) throw new Error('the server sent a frame that is too large or has a wrong end');
      const number = rest.readUInt16BE(1);
      if (number !== 0) this.#channels[number].onFrame(rest[0], rest.subarray(7, end));
      else if (rest[0] === 1) this.#onOwnMethod(decodeMethod(rest.subarray(7, end)));
      rest = rest.subarray(end + 1);
    }
    this.#rest = rest;
  }

  #onOwnMethod(method: Method): void {
    const [zero] = this.#channels;
    if (method.name === 'connection.close') zero.send('connection.close-ok');
    if (!method.name.includes('.close')) zero.accept(method);
    else {
      this.#end(method);
      this.#socket.end();
    }
  }

  #end(method: Method): void {
    for (const channel of this.#channels) channel.accept(method);
  }
}
