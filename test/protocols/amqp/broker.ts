import type { TestContext } from 'node:test';
import { type ChannelModel, type ConfirmChannel, connect, type Options } from 'amqplib';
import type { RunningNode } from '../../../src/runtime/main/node.js';
import { sharedBroker } from '../../clients/shared-broker.js';

/** Settings that open the AMQP listener on a free port, for any broker of the tests. */
export const WITH_AMQP: readonly string[] = ['amqp.tcp.enabled=true', 'amqp.tcp.port=0'];

export interface AmqpBroker {
  readonly node: RunningNode;
  readonly port: number;
  readonly url: string;
  /** Connects amqplib as `guest`. The connection is closed when the test ends. */
  connect(context: TestContext, options?: Options.Connect): Promise<ChannelModel>;
  /** A channel in confirm mode on a connection of its own. */
  channel(context: TestContext, options?: Options.Connect): Promise<ConfirmChannel>;
}

/**
 * A broker with three shards, which the tests of one process share. Queues and exchanges stay, so each test uses names of its own.
 * @param assignments as of `--set`.
 */
export async function amqpBroker(...assignments: readonly string[]): Promise<AmqpBroker> {
  const node = await sharedBroker(...WITH_AMQP, ...assignments);
  const port = node.listeners.find(({ name }) => name === 'amqp.tcp')?.port ?? 0;
  const open = async (context: TestContext, options: Options.Connect = {}): Promise<ChannelModel> => {
    const connection = await connectTo(port, options);
    context.after(() => closeQuietly(connection));
    return connection;
  };
  return {
    node,
    port,
    url: `amqp://guest:guest@127.0.0.1:${port}`,
    connect: open,
    channel: async (context, options) => await confirmChannel(await open(context, options)),
  };
}

/** An error of the connection rejects the calls that wait, and does not end the process. */
export async function connectTo(port: number, options: Options.Connect = {}): Promise<ChannelModel> {
  const connection = await connect({ hostname: '127.0.0.1', port, username: 'guest', password: 'guest', ...options }, { noDelay: true });
  connection.on('error', () => {});
  return connection;
}

export async function confirmChannel(connection: ChannelModel): Promise<ConfirmChannel> {
  const channel = await connection.createConfirmChannel();
  channel.on('error', () => {});
  return channel;
}

/** The connection may be closed already, and amqplib never settles a `close` whose socket ends first. */
export function closeQuietly(connection: ChannelModel): Promise<void> {
  return new Promise((resolve) => {
    connection.once('close', () => resolve());
    connection.close().then(resolve, () => resolve());
  });
}
