import { connect, type Socket } from 'node:net';
import { BrokerError } from '../../../base/errors.js';
import { FieldWriter } from '../../../protocols/amqp/wire/field-writer.js';
import {
  beginFrame,
  beginHeaderFrame,
  endFrame,
  FRAME,
  FRAME_HEAD_BYTES,
  FRAME_OVERHEAD_BYTES,
  u32At,
} from '../../../protocols/amqp/wire/frames.js';
import { decodeMethod, type Method, type MethodName, writeMethod } from '../../../protocols/amqp/wire/methods.js';
import { encodeProperties } from '../../../protocols/amqp/wire/properties.js';

const PROTOCOL_HEADER = Buffer.from('AMQP\x00\x00\x09\x01', 'latin1');
const EXCHANGE = 'amq.topic';
const CHANNEL = 1;
const SILENCE_MS_MAX = 15_000;
const PERSISTENT = 2;

/** An AMQP 0-9-1 client with a temporary queue on `amq.topic`. Every method throws BrokerError RMQ-1039. */
export class AmqpSide {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  #input: Buffer = Buffer.alloc(0);

  constructor({ host, port }: { readonly host: string; readonly port: number }) {
    const socket = connect({ host, port, noDelay: true, timeout: SILENCE_MS_MAX });
    socket.on('timeout', () => socket.destroy(new Error('no answer in time')));
    socket.on('error', () => {}); // The next read reports it.
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  /** Logs in, and consumes from a queue that is bound with the key. */
  async open(key: string, login: { readonly userName: string; readonly password: string } | null): Promise<void> {
    this.#socket.write(PROTOCOL_HEADER);
    await this.#expect('connection.start');
    const response = Buffer.from(login === null ? '' : `\0${login.userName}\0${login.password}`);
    this.#send({
      name: 'connection.start-ok',
      clientProperties: [],
      mechanism: login === null ? 'ANONYMOUS' : 'PLAIN',
      response,
      locale: 'en_US',
    });
    const { channelMax, frameMax } = await this.#expect('connection.tune');
    this.#send({ name: 'connection.tune-ok', channelMax, frameMax, heartbeat: 0 });
    this.#send({ name: 'connection.open', virtualHost: '/', capabilities: '', insist: false });
    await this.#expect('connection.open-ok');
    this.#send({ name: 'channel.open', outOfBand: '' });
    await this.#expect('channel.open-ok');
    const about = { ticket: 0, queue: '', nowait: false, arguments: [] }; // The empty name means the queue that was declared last.
    this.#send({ name: 'queue.declare', ...about, passive: false, durable: false, exclusive: true, autoDelete: false });
    await this.#expect('queue.declare-ok');
    this.#send({ name: 'queue.bind', ...about, exchange: EXCHANGE, routingKey: key });
    await this.#expect('queue.bind-ok');
    this.#send({ name: 'basic.consume', ...about, consumerTag: '', noLocal: false, noAck: true, exclusive: false });
    await this.#expect('basic.consume-ok');
  }

  /** Returns the body of the next message, which must fit into one frame. */
  async receive(): Promise<string> {
    await this.#expect('basic.deliver');
    await this.#nextFrame();
    return (await this.#nextFrame()).toString();
  }

  publish(routingKey: string, body: string): void {
    this.#send({ name: 'basic.publish', ticket: 0, exchange: EXCHANGE, routingKey, mandatory: false, immediate: false });
    const writer = new FieldWriter();
    const header = beginHeaderFrame(writer, CHANNEL, Buffer.byteLength(body));
    writer.writeBytes(encodeProperties({ deliveryMode: PERSISTENT }));
    endFrame(writer, header);
    const content = beginFrame(writer, FRAME.body, CHANNEL);
    writer.writeBytes(Buffer.from(body));
    endFrame(writer, content);
    this.#socket.write(writer.written);
  }

  close(): void {
    this.#send({ name: 'connection.close', replyCode: 200, replyText: '', classId: 0, methodId: 0 });
    this.#socket.destroySoon();
  }

  #send(method: Method): void {
    const writer = new FieldWriter();
    const begun = beginFrame(writer, FRAME.method, method.name.startsWith('connection.') ? 0 : CHANNEL);
    writeMethod(writer, method);
    endFrame(writer, begun);
    this.#socket.write(writer.written);
  }

  async #expect<Name extends MethodName>(name: Name): Promise<Method<Name>> {
    const payload = await this.#nextFrame();
    const method = decodeMethod(payload, 0, payload.length);
    if (method.name === name) return method as Method<Name>;
    throw failure('replyText' in method ? method.replyText : `expected ${name}, but got ${method.name}`);
  }

  async #nextFrame(): Promise<Buffer> {
    const frameBytes = (): number =>
      this.#input.length < FRAME_HEAD_BYTES ? FRAME_OVERHEAD_BYTES : FRAME_OVERHEAD_BYTES + u32At(this.#input, 3);
    while (this.#input.length < frameBytes()) {
      const chunk = await this.#chunks.next().catch((error: Error) => Promise.reject(failure(error.message)));
      if (chunk.done === true) throw failure('the broker has closed the connection');
      this.#input = Buffer.concat([this.#input, chunk.value]);
    }
    const end = frameBytes();
    const payload = this.#input.subarray(FRAME_HEAD_BYTES, end - 1);
    this.#input = this.#input.subarray(end);
    return payload;
  }
}

function failure(why: string): BrokerError {
  return new BrokerError('RMQ-1039', `over AMQP: ${why}`);
}
