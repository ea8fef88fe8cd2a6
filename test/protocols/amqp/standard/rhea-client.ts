import assert from 'node:assert/strict';
import { type EventEmitter, once } from 'node:events';
import type { TestContext } from 'node:test';
import type { ConfirmChannel } from 'amqplib';
import rhea, {
  type AmqpError,
  type Connection,
  type Delivery,
  type EventContext,
  type Message,
  type Receiver,
  type ReceiverOptions,
  type Sender,
  type SenderOptions,
} from 'rhea';
import { closeQuietly, confirmChannel, connectTo } from '../broker.js';
import { brokerPort, uniqueName } from './raw-peer.js';

const WAIT_MS_MAX = 60_000;

export interface Received {
  readonly message: Message;
  readonly delivery: Delivery;
}

export async function event(emitter: EventEmitter, name: string): Promise<EventContext> {
  const [context] = await once(emitter, name, { signal: AbortSignal.timeout(WAIT_MS_MAX) });
  return context;
}

/** A channel of AMQP 0-9-1 to the same broker. */
export async function classicChannel(context: TestContext): Promise<ConfirmChannel> {
  const connection = await connectTo(await brokerPort());
  context.after(() => closeQuietly(connection));
  return await confirmChannel(connection);
}

/** Declares a durable queue with a new name. */
export async function newQueue(channel: ConfirmChannel, args: Record<string, unknown> = {}): Promise<string> {
  return (await channel.assertQueue(uniqueName(), { arguments: args })).queue;
}

/** The messages of a receiver, in their order. */
export class Inbox {
  readonly receiver: Receiver;
  readonly #received: Received[] = [];

  constructor(receiver: Receiver) {
    this.receiver = receiver;
    receiver.on('message', ({ message, delivery }) => this.#received.push({ message, delivery }));
  }

  async next(): Promise<Received> {
    if (this.#received.length === 0) await event(this.receiver, 'message');
    return this.#received.shift() as Received;
  }

  /** Takes all that the link can get now. The receiver must have been opened without a credit window. */
  async drain(): Promise<Received[]> {
    this.receiver.add_credit(1000);
    this.receiver.drain_credit();
    await event(this.receiver, 'receiver_drained');
    return this.#received.splice(0);
  }
}

/** rhea with promises. */
export class RheaClient {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  static async connect(
    context: TestContext,
    options: { readonly port?: number; readonly username?: string; readonly password?: string; readonly hostname?: string } = {},
  ): Promise<RheaClient> {
    const container = rhea.create_container();
    for (const name of ['error', 'disconnected']) container.on(name, () => {});
    const port = options.port ?? (await brokerPort());
    const connection = container.connect({
      host: '127.0.0.1',
      username: 'guest',
      password: 'guest',
      reconnect: false,
      ...options,
      port,
    });
    const client = new RheaClient(connection);
    context.after(() => client.kill());
    await event(connection, 'connection_open');
    return client;
  }

  /** Drops the socket without a close. */
  kill(): void {
    this.connection.socket?.destroy(new Error('killed'));
  }

  async sender(options: string | SenderOptions): Promise<Sender> {
    const sender = this.connection.open_sender(options);
    await event(sender, 'sendable');
    return sender;
  }

  async inbox(address: string | undefined, options: ReceiverOptions = {}): Promise<Inbox> {
    const inbox = new Inbox(this.connection.open_receiver({ autoaccept: false, ...(address && { source: address }), ...options }));
    await event(inbox.receiver, 'receiver_open');
    return inbox;
  }
}

/** @returns the name of the outcome, and the error of a rejection. */
export async function publish(sender: Sender, message: Message): Promise<{ readonly outcome: string; readonly error?: AmqpError }> {
  const delivery = sender.send(message);
  let outcome = '';
  const names = ['accepted', 'released', 'rejected'];
  const listeners = names.map((name) => (context: EventContext) => {
    if (context.delivery === delivery) outcome = name;
  });
  for (const [at, name] of names.entries()) sender.on(name, listeners[at]);
  while (outcome === '') await event(sender, 'settled');
  for (const [at, name] of names.entries()) sender.off(name, listeners[at]);
  return outcome === 'rejected' ? { outcome, error: delivery.remote_state?.error } : { outcome };
}

export async function publishAll(sender: Sender, ...messages: readonly Message[]): Promise<void> {
  for (const message of messages) assert.equal((await publish(sender, message)).outcome, 'accepted');
}

/** Waits until the broker detaches the link. @returns the condition of its error. */
export async function failureOf(link: Sender | Receiver): Promise<string | undefined> {
  if (link.error === undefined) await event(link, link.is_sender() ? 'sender_error' : 'receiver_error');
  return (link.error as AmqpError).condition;
}
