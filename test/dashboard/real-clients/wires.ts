import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import rhea from 'rhea';
import type { ProtocolName } from '../../../src/base/protocols.js';
import type { ConsumerKind } from '../../../src/broker/operator/consumers/ports.js';
import { connectClient } from '../../clients/running-broker.js';
import type { BrokerProcess } from '../../harness/broker-process.js';
import { closeQuietly, confirmChannel, connectTo } from '../../protocols/amqp/connections.js';
import { eventually } from '../../resilience/deadline.js';

/** A producer and a consumer of one client library. Both stay connected until the test ends. */
export interface Clients {
  send(count: number): Promise<unknown>;
  /** Acknowledges the first messages, and then gets stuck. */
  consume(count: number): Promise<unknown>;
  /** Sends a message that cannot arrive. Access rules forbid writing to the stream `locked`. */
  lose(): Promise<unknown>;
  /** Sends a message that is due in an hour or more; null if the protocol has none. */
  readonly delay: (() => Promise<unknown>) | null;
}

export interface Wire {
  /** The name of its consumer, and of the stream or queue that the test creates for it. */
  readonly name: string;
  readonly kind: ConsumerKind;
  readonly dropReason: string;
  /** How often the library sends a message that is refused, if more than once. */
  readonly attempts?: number;
  /** How many more messages its consumer takes when it is stuck. */
  readonly prefetch: number;
  open(context: TestContext, broker: BrokerProcess, name: string): Promise<Clients>;
}

export const PYTHON: string = process.env.CONFLUENT_PYTHON ?? '';
export const ACKNOWLEDGED = 3;
const KAFKA = fileURLToPath(new URL('../../../../test/dashboard/real-clients/kafka.py', import.meta.url));
const ROCKETMQ = fileURLToPath(new URL('./rocketmq.js', import.meta.url));
const ALL = Number.POSITIVE_INFINITY;
const BODY = Buffer.from('{}');
const DELAY = { 'x-delay': 3_600_000 };

export const WIRES: Readonly<Record<ProtocolName, readonly Wire[]>> = {
  mqtt: [{ name: 'by-mqtt', kind: 'session', dropReason: 'no-subscriber', prefetch: ALL, open: openMqtt }],
  kafka: [
    {
      name: 'by-kafka',
      kind: 'consumer-group',
      dropReason: 'publisher-denied',
      prefetch: ALL,
      open: async (context, broker, name) => ({
        ...inProcess(context, PYTHON, [KAFKA, addressOf(broker, 'kafka.tcp'), name]),
        delay: null,
      }),
    },
  ],
  amqp: [
    { name: 'by-amqplib', kind: 'queue', dropReason: 'unroutable', prefetch: 1, open: openAmqplib },
    { name: 'by-rhea', kind: 'queue', dropReason: 'unroutable', prefetch: 0, open: openRhea },
  ],
  rocketmq: [
    {
      name: 'by-remoting',
      kind: 'consumer-group',
      dropReason: 'publisher-denied',
      prefetch: ALL,
      open: async (context, broker, name) =>
        inProcess(context, process.execPath, [ROCKETMQ, 'remoting', addressOf(broker, 'rocketmq.name_server'), name]),
    },
    {
      name: 'by-grpc',
      attempts: 3,
      kind: 'consumer-group',
      dropReason: 'publisher-denied',
      prefetch: 0,
      open: async (context, broker, name) =>
        inProcess(context, process.execPath, [ROCKETMQ, 'grpc', addressOf(broker, 'rocketmq.grpc'), name]),
    },
  ],
};

function addressOf(broker: BrokerProcess, listener: string): string {
  return `127.0.0.1:${broker.portOf(listener)}`;
}

async function repeat(count: number, step: () => Promise<unknown>): Promise<void> {
  for (let i = 0; i < count; i += 1) await step();
}

async function openMqtt(context: TestContext, { url }: BrokerProcess, name: string): Promise<Clients> {
  const producer = await connectClient(context, url, { clientId: 'device', keepalive: 0 });
  const consumer = await connectClient(context, url, { clientId: name, clean: false, keepalive: 0 });
  let taken = 0;
  consumer.handleMessage = (_packet, done) => {
    taken += 1;
    if (taken <= ACKNOWLEDGED) done();
  };
  await consumer.subscribeAsync(name, { qos: 1 });
  return {
    send: (count) => repeat(count, () => producer.publishAsync(name, BODY, { qos: 1 })),
    consume: (count) => eventually('the subscriber has its messages', () => taken === count),
    lose: () => producer.publishAsync('nowhere', BODY),
    delay: () => producer.publishAsync(`$delayed/3600/${name}`, BODY, { qos: 1 }),
  };
}

async function openAmqplib(context: TestContext, broker: BrokerProcess, name: string): Promise<Clients> {
  const [producer, consumer] = await Promise.all(
    [0, 1].map(async () => {
      const connection = await connectTo(broker.portOf('amqp.tcp'));
      context.after(() => closeQuietly(connection));
      return await confirmChannel(connection);
    }),
  );
  const publish = (exchange: string, key: string, headers = {}): Promise<void> => {
    producer.publish(exchange, key, BODY, { headers });
    return producer.waitForConfirms();
  };
  return {
    send: (count) => repeat(count, () => publish('', name)),
    async consume(count) {
      let taken = 0;
      await consumer.prefetch(1);
      await consumer.consume(name, (message) => {
        taken += 1;
        if (message !== null && taken <= count) consumer.ack(message);
      });
    },
    lose: () => publish('', 'nowhere'),
    delay: () => publish(name, '', DELAY),
  };
}

async function openRhea(context: TestContext, broker: BrokerProcess, name: string): Promise<Clients> {
  const options = { host: '127.0.0.1', port: broker.portOf('amqp.tcp'), username: 'guest', password: 'guest', reconnect: false };
  const connection = rhea.create_container().connect(options);
  connection.on('disconnected', () => {});
  context.after(() => connection.close());
  const sender = connection.open_sender({ target: {} as rhea.TargetTerminusOptions });
  await once(sender, 'sendable');
  const publish = (to: string, annotations = {}): Promise<unknown> => {
    sender.send({ to, body: '{}', message_annotations: annotations });
    return once(sender, 'settled');
  };
  return {
    send: (count) => repeat(count, () => publish(`/queues/${name}`)),
    consume: async (count) => connection.open_receiver({ source: `/queues/${name}`, credit_window: 0 }).add_credit(count),
    lose: () => publish('/exchanges/amq.direct/nowhere'),
    delay: () => publish(`/exchanges/${name}`, DELAY),
  };
}

function inProcess(context: TestContext, program: string, words: readonly string[]): Clients {
  const HOME = mkdtempSync(join(tmpdir(), 'robustmq-home-'));
  const child = spawn(program, words, { env: { HOME } });
  const closed = once(child, 'close');
  let errors = '';
  child.stderr.on('data', (bytes) => {
    errors += bytes;
  });
  context.after(async () => {
    child.kill('SIGKILL');
    await closed;
    rmSync(HOME, { recursive: true });
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const order = async (command: string, count = 1): Promise<void> => {
    child.stdin.write(`${command} ${count}\n`);
    for (let line = await lines.next(); line.value !== 'done'; line = await lines.next()) assert.ok(!line.done, `${command}: ${errors}`);
  };
  return {
    send: (count) => order('send', count),
    consume: (count) => order('consume', count),
    lose: () => order('lose'),
    delay: () => order('delay'),
  };
}
