import type { TestContext } from 'node:test';
import type { ChannelModel, ConfirmChannel } from 'amqplib';
import {
  AMQP_USER_PUT,
  type AmqpUserPutAsk,
  type Patterns,
  PERMISSION_PUT,
  VHOST_PUT,
} from '../../../../src/admin/questions/amqp-access.js';
import { makeRabbitHash, storedRabbitHash } from '../../../../src/base/rabbitmq-hashes.js';
import type { RunningNode } from '../../../../src/runtime/main/node.js';
import { Operator } from '../../../auth/operator.js';
import { RawClient } from '../../../clients/raw-client.js';
import { sharedBroker } from '../../../clients/shared-broker.js';
import { listenerOf } from '../../../runtime/listener-rig.js';
import { WITH_AMQP } from '../connections.js';
import { AmqpUser } from './amqp-user.js';

export const PASSWORD = 'secret';
/** RabbitMQ's hashes cost no time. */
export const HASH: string = storedRabbitHash('sha256', makeRabbitHash('sha256', Buffer.from('salt'), PASSWORD));
export const ALL: Patterns = { configure: '.*', write: '.*', read: '.*' };

/** A broker with AMQP, Kafka and the management API, and its operator. Users and vhosts stay, so each test has names of its own. */
export class Rig extends Operator {
  readonly node: RunningNode;
  readonly #context: TestContext;

  static async open(context: TestContext, ...assignments: readonly string[]): Promise<Rig> {
    const listeners = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'amqp.management.enabled=true', 'amqp.management.port=0'];
    // Default off: the tests try wrong passwords and then the right one, which the delay would hold up.
    return new Rig(context, await sharedBroker(...WITH_AMQP, ...listeners, 'auth.backoff=0', ...assignments));
  }

  private constructor(context: TestContext, node: RunningNode) {
    super(node);
    this.node = node;
    this.#context = context;
  }

  portOf(listener: string): number {
    return listenerOf(this.node, listener).port;
  }

  as(name: string, vhost = '/', password: string = PASSWORD): AmqpUser {
    return new AmqpUser(this.#context, this.portOf('amqp.tcp'), name, password, vhost);
  }

  async addVhost(name: string): Promise<void> {
    await this.ask(VHOST_PUT, { name });
  }

  /** @param permissions by vhost. */
  async addUser(name: string, permissions: Readonly<Record<string, Patterns>> = {}, fields: Partial<AmqpUserPutAsk> = {}): Promise<void> {
    await this.ask(AMQP_USER_PUT, { name, passwordHash: HASH, ...fields });
    for (const [vhost, patterns] of Object.entries(permissions)) await this.ask(PERMISSION_PUT, { vhost, user: name, ...patterns });
  }

  /** Returns when all shards have the catalogue as it is. */
  async settle(): Promise<void> {
    await this.node.query({ verb: 'ask', question: 'stream-list', ask: {} });
  }

  async mqtt(username: string, clientId = ''): Promise<{ readonly client: RawClient; readonly code: number }> {
    const client = await RawClient.open(this.#context, listenerOf(this.node, 'mqtt.tcp').url);
    client.say({ cmd: 'connect', protocolVersion: 5, clientId, keepalive: 0, username, password: Buffer.from(PASSWORD) });
    return { client, code: (await client.hear('connack')).reasonCode ?? 0 };
  }
}

/** The error with which the broker closes the connection. */
export function endOf(connection: ChannelModel): Promise<string> {
  return new Promise((resolve) => connection.once('close', (error?: Error) => resolve(error?.message ?? '')));
}

/** Runs the request on a new channel. @returns the reply text with which the broker closes the channel, or `ok`. */
export async function attempt(connection: ChannelModel, request: (channel: ConfirmChannel) => unknown): Promise<string> {
  const channel = await connection.createConfirmChannel();
  const refused = new Promise<string>((resolve) =>
    channel.once('error', ({ message }: Error) => resolve(/"(.*)"$/s.exec(message)?.[1] ?? message)),
  );
  const done = async (): Promise<string> => {
    await request(channel);
    await channel.waitForConfirms();
    await channel.close();
    return 'ok';
  };
  return await done().catch(() => refused);
}
