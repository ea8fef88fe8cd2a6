import type { FieldTable } from '../../../src/protocols/amqp/wire/fields.js';
import { FRAME, FRAME_HEAD_BYTES } from '../../../src/protocols/amqp/wire/frames.js';
import { decodeMethod, type Method } from '../../../src/protocols/amqp/wire/methods.js';
import { messageFrames, methodFrame, PROTOCOL_HEADER, request, startOk } from '../../protocols/amqp/classic/frames.js';
import type { Link } from '../../simulation/broker/machine/network.js';
import { payloadOf } from './book.js';
import { AGE_MS } from './limits.js';
import { BACK_OFF_MS, type Part, type Send } from './round.js';

const MESSAGES = 40;
const LENGTH_MAX = 10;
const ARGUMENTS: Readonly<Record<'no limit' | 'a maximum length' | 'a time to live', FieldTable>> = {
  'no limit': [],
  'a maximum length': [['x-max-length', { type: 'I', value: LENGTH_MAX }]],
  'a time to live': [['x-message-ttl', { type: 'I', value: AGE_MS }]],
};

/** A durable queue whose consumer starts at once or late. The queue drops its oldest messages at its limit. */
export async function amqpQueue(part: Part, limit: keyof typeof ARGUMENTS): Promise<void> {
  const { name: queue, actor } = part;
  const account = part.open(`AMQP queue with ${limit}`);
  account.excuseOf = (entry) => {
    if (limit === 'a maximum length' && account.entries.length - entry.index > LENGTH_MAX) return ['amqp queue-limit'];
    // A message that was held for a consumer of a dead node returns after later ones have been delivered.
    const isOld = part.round.hasCrashed || account.ageWhenPassed(entry) >= AGE_MS;
    return limit === 'a time to live' && isOld ? ['amqp expired'] : [];
  };
  const publisher = new AmqpChannel(part, [
    request(1, 'queue.declare', { queue, durable: true, arguments: ARGUMENTS[limit] }),
    request(1, 'confirm.select'),
  ]);
  const send: Send = async (entries) => {
    for (const entry of entries) {
      await publisher.open();
      const answer = await publisher.ask(...messageFrames(1, { routingKey: queue }, payloadOf(entry), { deliveryMode: 2 }));
      if (answer?.name === 'basic.ack') entry.acknowledgedMs = actor.nowMs;
    }
  };
  const consumer = new AmqpChannel(part, [request(1, 'basic.qos', { prefetchCount: 4 }), request(1, 'basic.consume', { queue })]);
  consumer.onMessage = (body) => account.take(body, actor.nowMs);
  let isOver = false;
  const consume = async (): Promise<void> => {
    for (await actor.sleep(part.pick([0, 1500, 2500])); !isOver; await actor.sleep(BACK_OFF_MS)) await consumer.open();
  };
  const produce = async (): Promise<void> => {
    await part.publish(account, send, MESSAGES, 1, 40);
    await part.calm();
    await part.until(() => consumer.isOpen);
    await part.drain(account, send);
    isOver = true;
  };
  await publisher.open();
  await part.ready();
  await Promise.all([consume(), produce()]);
  publisher.close();
  // A message that is held for a consumer of a dead node is still waiting, and arrives while the round waits for its counts.
  if (!part.round.hasCrashed) consumer.close();
}

/** Channel 1 of an AMQP 0-9-1 connection, which acknowledges each delivery at once. Every body must fit in one frame. */
class AmqpChannel {
  isOpen = false;
  onMessage: (body: Buffer) => void = () => {};
  readonly #part: Part;
  readonly #opening: readonly Buffer[];
  #link: Link | null = null;
  #input: Buffer = Buffer.alloc(0);
  #deliveryTag = 0n;
  #answer: (method: Method | null) => void = () => {};

  /** @param requests are sent on each new channel. */
  constructor(part: Part, requests: readonly Buffer[]) {
    this.#part = part;
    const tune = request(0, 'connection.tune-ok', { channelMax: 1, frameMax: 131_072 });
    const open = Buffer.concat([tune, request(0, 'connection.open', { virtualHost: '/' })]);
    this.#opening = [PROTOCOL_HEADER, methodFrame(0, startOk(['consumer_cancel_notify'])), open, request(1, 'channel.open'), ...requests];
  }

  /** Returns when the channel is open. */
  async open(): Promise<void> {
    const { stage, actor } = this.#part;
    while (!this.isOpen) {
      const events = { onBytes: (bytes: Buffer) => this.#onBytes(bytes), onClose: () => this.close() };
      this.#link = stage.machine.dial('amqp', { client: actor, latencyMs: 0.5, ...events });
      for (const frames of this.#opening) await this.ask(frames);
      this.isOpen = this.#link !== null;
      if (!this.isOpen) await actor.sleep(BACK_OFF_MS);
    }
  }

  /** @returns the next method of the broker, or null if the connection is lost. */
  ask(...frames: readonly Buffer[]): Promise<Method | null> {
    if (this.#link === null) return Promise.resolve(null);
    this.#link.send(Buffer.concat(frames));
    return new Promise((resolve) => {
      this.#answer = resolve;
    });
  }

  close(): void {
    this.#link?.close();
    this.#link = null;
    this.#input = Buffer.alloc(0);
    this.isOpen = false;
    this.#answer(null);
  }

  #onBytes(bytes: Buffer): void {
    this.#input = Buffer.concat([this.#input, bytes]);
    while (this.#input.length >= FRAME_HEAD_BYTES && this.#input.length > FRAME_HEAD_BYTES + this.#input.readUInt32BE(3)) {
      const end = FRAME_HEAD_BYTES + this.#input.readUInt32BE(3);
      const [type, payload] = [this.#input[0], this.#input.subarray(FRAME_HEAD_BYTES, end)];
      this.#input = this.#input.subarray(end + 1);
      if (type === FRAME.method) this.#onMethod(decodeMethod(payload, 0, payload.length));
      if (type !== FRAME.body) continue;
      this.onMessage(payload);
      this.#link?.send(request(1, 'basic.ack', { deliveryTag: this.#deliveryTag }));
    }
  }

  #onMethod(method: Method): void {
    this.#part.stage.scheduler.trace?.(`${this.#part.name} <- ${method.name} ${'replyText' in method ? method.replyText : ''}`);
    if (method.name === 'basic.deliver') this.#deliveryTag = method.deliveryTag;
    else if (['connection.close', 'channel.close', 'basic.cancel'].includes(method.name)) this.close();
    else this.#answer(method);
  }
}
