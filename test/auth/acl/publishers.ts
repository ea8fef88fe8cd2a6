import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { connect } from 'amqplib';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../src/base/protocols.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { connectClient } from '../../clients/running-broker.js';
import type { BrokerProcess } from '../../harness/broker-process.js';
import { WITH_AMQP } from '../../protocols/amqp/connections.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { batchOf, produceOf } from '../../protocols/kafka/requests.js';
import { login } from '../../protocols/kafka/users.js';
import { WITH_ROCKETMQ } from '../../protocols/rocketmq/listeners.js';
import { dialPort, RemotingClient } from '../../protocols/rocketmq/remoting-client.js';
import { eventually } from '../../resilience/deadline.js';

/* A publisher for each protocol, which keeps its one connection. All write to the topic or stream `orders`. */

export const ALL_PROTOCOLS: readonly string[] = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', ...WITH_AMQP, ...WITH_ROCKETMQ];

/** Resolves to whether the broker has accepted a message. */
type Publish = () => Promise<boolean>;
type Connect = (context: TestContext, broker: BrokerProcess, username: string, password: string) => Promise<Publish>;

export function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}

const CONNECT: Readonly<Record<ProtocolName, Connect>> = {
  async mqtt(context, broker, username, password) {
    const client = await connectClient(context, broker.url, { username, password, protocolVersion: 5 });
    client.on('error', () => {});
    return () => succeeds(client.publishAsync('orders', 'x', { qos: 1 }));
  },
  async kafka(context, broker, username, password) {
    const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
    context.after(() => client.close());
    assert.equal(await login(client, username, password), 0);
    return async () =>
      (await client.ask(PRODUCE, 9, produceOf('orders', 0, batchOf('x')))).responses[0].partitionResponses[0].errorCode === 0;
  },
  async amqp(context, broker, username, password) {
    const connection = await connect({ hostname: '127.0.0.1', port: broker.portOf('amqp.tcp'), username, password });
    connection.on('error', () => {});
    context.after(() => void succeeds(connection.close()));
    return async () => {
      const channel = await connection.createConfirmChannel();
      channel.on('error', () => {});
      channel.publish('amq.topic', 'orders', Buffer.from('x'));
      return await succeeds(channel.waitForConfirms());
    };
  },
  async rocketmq(context, broker, username, password) {
    const client = new RemotingClient(dialPort(broker.portOf('rocketmq.broker')));
    client.credentials = [username, password];
    context.after(() => client.close());
    return async () => (await client.send('orders', 'x')).code === 0;
  },
};

export interface Publishers {
  /** The protocols in which a message is accepted now. */
  accepted(): Promise<ProtocolName[]>;
  untilAccepted(expected: readonly ProtocolName[]): Promise<void>;
}

export async function connectPublishers(
  context: TestContext,
  broker: BrokerProcess,
  username: string,
  password: string,
  protocols: readonly ProtocolName[] = PROTOCOL_NAMES,
): Promise<Publishers> {
  const publishers = await Promise.all(protocols.map((name) => CONNECT[name](context, broker, username, password)));
  const accepted = async (): Promise<ProtocolName[]> => {
    const outcomes = await Promise.all(publishers.map((publish) => publish()));
    return protocols.filter((_, at) => outcomes[at]);
  };
  return {
    accepted,
    untilAccepted: (expected) =>
      eventually(`${username} may publish by [${expected}]`, async () => isDeepStrictEqual(await accepted(), expected)),
  };
}
