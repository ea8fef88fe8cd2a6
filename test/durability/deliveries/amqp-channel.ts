import { FRAME, FRAME_HEAD_BYTES } from '../../../src/protocols/amqp/wire/frames.js';
import { decodeMethod, type Method } from '../../../src/protocols/amqp/wire/methods.js';
import { methodFrame, PROTOCOL_HEADER, request, startOk } from '../../protocols/amqp/classic/frames.js';
import type { Link } from '../../simulation/broker/machine/network.js';
import { BACK_OFF_MS, type Part } from './round.js';

/** Channel 1 of an AMQP 0-9-1 connection, which acknowledges each delivery at once. Every body must fit in one frame. */
export class AmqpChannel {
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
