import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { type ChannelModel, type ConfirmChannel, connect as connectClassic } from 'amqplib';
import rhea, { type Connection, type EventContext, type Message, type Receiver, type Sender } from 'rhea';
import { confirmChannel } from '../connections.js';

/** Credentials and a vhost, with which a test connects over either version of AMQP. The sockets are destroyed when the test ends. */
export class AmqpUser {
  readonly password: string;
  readonly #context: TestContext;
  readonly #port: number;
  readonly #name: string;
  readonly #vhost: string;

  constructor(context: TestContext, port: number, name: string, password: string, vhost: string) {
    this.password = password;
    this.#context = context;
    this.#port = port;
    this.#name = name;
    this.#vhost = vhost;
  }

  /** @param options for the socket and the handshake, as amqplib takes them. */
  async classic(options: object = {}): Promise<ChannelModel> {
    // amqplib never stops the heartbeat timers of a connection whose vhost is refused, and they would keep the process alive.
    const place = { hostname: '127.0.0.1', port: this.#port, heartbeat: 0, vhost: encodeURIComponent(this.#vhost) };
    const connection = await connectClassic({ ...place, username: this.#name, password: this.password }, { noDelay: true, ...options });
    connection.on('error', () => {});
    // A rate may have paused the connection, so that the broker would never answer a close.
    this.#context.after(() =>
      (connection.connection as unknown as { readonly stream: Socket }).stream.destroy(new Error('the test is over')),
    );
    return connection;
  }

  async channel(): Promise<ConfirmChannel> {
    return await confirmChannel(await this.classic());
  }

  /** Resolves when the broker has accepted the vhost, which it shows by answering a `begin`. */
  standard(): Promise<Connection> {
    const dial = (port: number, host: string, _options: unknown, onConnect: () => void): Socket => {
      const socket = connect({ port, host, noDelay: true }, onConnect);
      // rhea stops its heartbeat timer on an error, but not on a plain close.
      this.#context.after(() => socket.destroy(new Error('the test is over')));
      return socket;
    };
    const connection = rhea.create_container().connect({
      port: this.#port,
      username: this.#name,
      password: this.password,
      hostname: `vhost:${this.#vhost}`,
      reconnect: false,
      connection_details: () => ({ host: '127.0.0.1', port: this.#port, connect: dial }),
    });
    return new Promise((resolve, reject) => {
      for (const event of ['connection_error', 'disconnected', 'session_error', 'error'])
        connection.on(event, (context: EventContext) => reject(errorOf(context.error ?? connection.error ?? context.session?.error)));
      connection.once('session_open', () => resolve(connection));
      connection.create_session().begin();
    });
  }
}

export function errorOf(error: unknown): Error {
  const { condition = '', description = '', message = '' } = (error ?? {}) as Readonly<Record<string, string | undefined>>;
  return new Error(`${condition} ${description || message}`.trim() || 'the connection was closed');
}

/** Rejects when the link or its session ends with an error. */
function failureOf(link: Sender | Receiver): Promise<never> {
  const failure = new Promise<never>((_resolve, reject) => {
    link.on(link.is_receiver() ? 'receiver_error' : 'sender_error', () => reject(errorOf(link.error)));
    link.session.on('session_error', () => reject(errorOf(link.session.error)));
  });
  failure.catch(() => {}); // Only a caller who waits for the link is told.
  return failure;
}

function newSession(connection: Connection): ReturnType<Connection['create_session']> {
  const session = connection.create_session();
  session.begin();
  return session;
}

/** Attaches a sender, and sends the message if there is one. @returns the outcome. */
export async function send(connection: Connection, address: string | null, message?: Message): Promise<string> {
  const sender = newSession(connection).open_sender({ target: address === null ? {} : { address } });
  const failure = failureOf(sender);
  await Promise.race([failure, new Promise((resolve) => sender.once('sendable', resolve))]);
  if (message === undefined) return 'attached';
  const outcome = new Promise<string>((resolve, reject) => {
    for (const event of ['accepted', 'released']) sender.once(event, () => resolve(event));
    sender.once('rejected', ({ delivery }: EventContext) => reject(errorOf(delivery?.remote_state?.error)));
  });
  sender.send(message);
  return await Promise.race([failure, outcome]);
}

/** A refused link is attached without a source, and then detached with the error. */
export async function receive(connection: Connection, source: object): Promise<Receiver> {
  const receiver = newSession(connection).open_receiver({ source: source as { address: string } });
  const attached = new Promise((resolve) => receiver.once('receiver_open', () => receiver.source?.address && resolve(null)));
  await Promise.race([failureOf(receiver), attached]);
  return receiver;
}

interface AttachFrame {
  readonly performative: { readonly role: boolean };
}

/** Makes one request of the management node. @returns the status, unless that says that a right is missing. */
export async function manage(connection: Connection, method: string, path: string, body: unknown = null): Promise<number> {
  const session = newSession(connection);
  const end = { address: '/management' };
  const pair = { name: 'management', source: end, target: end, snd_settle_mode: 1, properties: { paired: true } } as const;
  const sender = session.open_sender(pair);
  const receiver = session.open_receiver(pair);
  // rhea keeps the links of a session by name alone, and the two of a pair have the same one.
  const inner = session as unknown as { readonly links: Record<string, unknown>; on_attach(frame: AttachFrame): void };
  const onAttach = inner.on_attach.bind(inner);
  Object.assign(inner.links, { management: sender, receiver });
  inner.on_attach = (frame) => {
    inner.links.management = frame.performative.role ? sender : receiver;
    onAttach(frame);
    inner.links.management = sender;
  };
  const failure = Promise.race([failureOf(sender), failureOf(receiver)]);
  await Promise.race([failure, new Promise((resolve) => sender.once('sendable', resolve))]);
  const answer = new Promise<EventContext>((resolve) => receiver.once('message', resolve));
  sender.send({ message_id: 1, to: path, subject: method, reply_to: '$me', body });
  const { message } = await Promise.race([failure, answer]);
  if (message?.subject === '403') throw new Error(`amqp:unauthorized-access ${message.body}`);
  return Number(message?.subject);
}
