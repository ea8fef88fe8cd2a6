import type { TestContext } from 'node:test';
import type { ChannelModel, ConfirmChannel, Options } from 'amqplib';
import type { RunningNode } from '../../../src/runtime/main/node.js';
import { sharedBroker } from '../../clients/shared-broker.js';
import { closeQuietly, confirmChannel, connectTo, WITH_AMQP } from './connections.js';

export { closeQuietly, confirmChannel, connectTo, WITH_AMQP };

export interface AmqpBroker {
  readonly node: RunningNode;
  readonly port: number;
  readonly url: string;
  /** Connects amqplib as `guest`. The connection is closed when the test ends. */
  connect(context: TestContext, options?: Options.Connect): Promise<ChannelModel>;
  /** A channel in confirm mode on a connection of its own. */
  channel(context: TestContext, options?: Options.Connect): Promise<ConfirmChannel>;
}

/** The requests that are in flight, by their settings. Without it, each of several concurrent tests would start a broker of its own. */
const requests = new Map<string, Promise<RunningNode>>();

/**
 * A broker with three shards, which the tests of one process share. Queues and exchanges stay, so each test uses names of its own.
 * @param assignments as of `--set`.
 */
export async function amqpBroker(...assignments: readonly string[]): Promise<AmqpBroker> {
  const key = assignments.join('\n');
  const request = requests.get(key) ?? sharedBroker(...WITH_AMQP, ...assignments).finally(() => requests.delete(key));
  requests.set(key, request);
  const node = await request;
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
