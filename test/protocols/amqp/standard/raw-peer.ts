import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { type Composite, type Kind, toComposite } from '../../../../src/protocols/amqp/standard/codec/composites.js';
import { AMQP_HEADER, decodeFrame, type Frame, SASL_HEADER } from '../../../../src/protocols/amqp/standard/codec/frames.js';
import type { Value } from '../../../../src/protocols/amqp/standard/codec/values.js';
import { amqpBroker } from '../broker.js';
import { BEGIN, frameOf, OPEN, plainInit, receiverAttach, senderAttach } from './frames.js';

const WAIT_MS_MAX = 60_000;

/** With RABBITMQ_PORT the same tests run against a RabbitMQ, which shows whether they are right. */
export async function brokerPort(): Promise<number> {
  return Number(process.env.RABBITMQ_PORT ?? (await amqpBroker()).port);
}

export function uniqueName(): string {
  return `standard-${randomUUID()}`;
}

export function conditionOf(ending: { readonly error?: Value | undefined } | Composite | undefined): string | undefined {
  const error = toComposite(ending !== undefined && 'error' in ending ? ending.error : undefined);
  return error?.kind === 'error' ? error.condition : undefined;
}

/** A client of AMQP 1.0 that sends any bytes, and shows each frame of the broker in its order. */
export class RawPeer {
  readonly socket: Socket;
  readonly closed: Promise<void>;
  readonly headers: string[] = [];
  emptyFrames = 0;
  hasTimedOut = false;
  /** The size of the largest frame so far. */
  frameBytesMax = 0;
  /** The state of the session on channel 0. `flow` sends it. */
  nextIncomingId = 0;
  nextOutgoingId = 0;
  nextDeliveryId = 0;
  readonly #frames: Frame[] = [];
  /** The initial delivery counts of the broker's senders, by handle. */
  readonly #initialCounts = new Map<number, number>();
  #input: Buffer = Buffer.alloc(0);
  #wake: (() => void) | null = null;

  constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.socket.on('error', () => {}); // `close` follows.
    this.socket.on('data', (bytes: Buffer) => this.#onData(bytes));
    this.closed = new Promise((resolve) => this.socket.once('close', () => resolve()));
    void this.closed.then(() => this.#wake?.());
  }

  static async connect(context: TestContext, port?: number): Promise<RawPeer> {
    const peer = new RawPeer(port ?? (await brokerPort()));
    context.after(() => void peer.socket.destroy());
    return peer;
  }

  /** Returns when the broker waits for `open`. */
  static async login(context: TestContext, port?: number): Promise<RawPeer> {
    const peer = await RawPeer.connect(context, port);
    peer.socket.write(Buffer.concat([SASL_HEADER, frameOf(plainInit('guest', 'guest')), AMQP_HEADER]));
    await peer.expect('sasl-mechanisms');
    assert.equal((await peer.expect('sasl-outcome')).code, 0);
    return peer;
  }

  /** Returns with a session on channel 0. */
  static async open(context: TestContext, open: Partial<Composite<'open'>> = {}, incomingWindow = 10_000, port?: number): Promise<RawPeer> {
    const peer = await RawPeer.login(context, port);
    peer.send({ ...OPEN, ...open });
    await peer.expect('open');
    peer.send({ ...BEGIN, incomingWindow });
    peer.nextIncomingId = (await peer.expect('begin')).nextOutgoingId;
    return peer;
  }

  send(performative: Composite | null, payload?: Uint8Array, channel = 0): void {
    if (performative?.kind === 'transfer') this.nextOutgoingId += 1;
    this.socket.write(frameOf(performative, payload, channel));
  }

  flow(fields: Partial<Composite<'flow'>> = {}): void {
    const { nextIncomingId, nextOutgoingId } = this;
    this.send({ kind: 'flow', nextIncomingId, incomingWindow: 10_000, nextOutgoingId, outgoingWindow: 10_000, ...fields });
  }

  /** @param received the messages that the link has received or drained. */
  credit(handle: number, received: number, linkCredit: number, fields: Partial<Composite<'flow'>> = {}): void {
    this.flow({ handle, deliveryCount: ((this.#initialCounts.get(handle) ?? 0) + received) >>> 0, linkCredit, ...fields });
  }

  /** The messages that the link has received or drained, by a flow of the broker. */
  countIn({ handle = 0, deliveryCount = 0 }: Composite<'flow'>): number {
    return (deliveryCount - (this.#initialCounts.get(handle) ?? 0)) >>> 0;
  }

  /** @returns the delivery's id. */
  transfer(handle: number, payload: Uint8Array, fields: Partial<Composite<'transfer'>> = {}): number {
    const deliveryId = this.nextDeliveryId++;
    this.send({ kind: 'transfer', handle, deliveryId, deliveryTag: Buffer.from(String(deliveryId)), messageFormat: 0, ...fields }, payload);
    return deliveryId;
  }

  async attachSender(handle: number, address: string | undefined, fields: Partial<Composite<'attach'>> = {}): Promise<void> {
    this.send({ ...senderAttach(handle, address), ...fields });
    assert.notEqual((await this.expect('attach')).target, undefined);
    assert.equal((await this.expect('flow')).handle, handle);
  }

  async attachReceiver(handle: number, address: string, fields: Partial<Composite<'attach'>> = {}): Promise<Composite<'attach'>> {
    this.send({ ...receiverAttach(handle, address), ...fields });
    const attach = await this.expect('attach');
    assert.notEqual(attach.source, undefined);
    this.#initialCounts.set(handle, attach.initialDeliveryCount ?? 0);
    return attach;
  }

  /** Sends a message, and waits for its outcome. */
  async publish(handle: number, payload: Uint8Array): Promise<Composite | undefined> {
    const deliveryId = this.transfer(handle, payload);
    const disposition = await this.expect('disposition');
    assert.deepEqual([disposition.first, disposition.settled], [deliveryId, true]);
    return toComposite(disposition.state);
  }

  /** Reads the frames of one message. */
  async receive(): Promise<{ readonly deliveryId: number; readonly payload: Buffer }> {
    const parts: Uint8Array[] = [];
    let deliveryId: number | undefined;
    for (;;) {
      const { performative, payload } = await this.next();
      assert.ok(performative?.kind === 'transfer', `expected transfer, but got ${performative?.kind}`);
      deliveryId ??= performative.deliveryId ?? -1;
      parts.push(payload);
      if (performative.more !== true) return { deliveryId, payload: Buffer.concat(parts) };
    }
  }

  async expect<Of extends Kind>(kind: Of): Promise<Composite<Of>> {
    const { performative } = await this.next();
    assert.equal(
      performative?.kind,
      kind,
      `expected ${kind}, but got ${performative?.kind} ${conditionOf(performative ?? undefined) ?? ''}`,
    );
    return performative as Composite<Of>;
  }

  /** Passes over frames of other kinds. */
  async skipTo<Of extends Kind>(kind: Of): Promise<Composite<Of>> {
    for (;;) {
      const { performative } = await this.next();
      if (performative?.kind === kind) return performative as Composite<Of>;
    }
  }

  /** Flows of the session alone are left out, because a broker may send them at any time. */
  async next(): Promise<Frame> {
    const frame = await this.nextOrEnd();
    assert.ok(frame !== null, 'the connection has closed, or the broker is silent');
    return frame;
  }

  async nextOrEnd(): Promise<Frame | null> {
    if (this.#frames.length === 0) await this.#waitForFrame();
    return this.#frames.shift() ?? null;
  }

  async #waitForFrame(): Promise<void> {
    const timer = setTimeout(() => {
      this.hasTimedOut = true;
      this.socket.destroy();
    }, WAIT_MS_MAX);
    while (this.#frames.length === 0 && !this.socket.closed) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    clearTimeout(timer);
  }

  #onData(bytes: Buffer): void {
    let input = Buffer.concat([this.#input, bytes]);
    while (input.length >= 8) {
      const isHeader = input.toString('latin1', 0, 4) === 'AMQP';
      const size = isHeader ? 8 : input.readUInt32BE(0);
      if (input.length < size) break;
      if (isHeader) this.headers.push(input.subarray(4, 8).join(' '));
      else this.#onFrame(decodeFrame(input, 0, size));
      this.frameBytesMax = Math.max(this.frameBytesMax, size);
      input = input.subarray(size);
    }
    this.#input = input;
    this.#wake?.();
  }

  #onFrame(frame: Frame): void {
    const { performative } = frame;
    if (performative?.kind === 'transfer') this.nextIncomingId = (this.nextIncomingId + 1) >>> 0;
    if (performative === null) this.emptyFrames += 1;
    else if (performative.kind !== 'flow' || performative.handle !== undefined) this.#frames.push(frame);
  }
}
