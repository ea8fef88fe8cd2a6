import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import mqtt from 'mqtt';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { closeQuietly, connectTo } from '../../protocols/amqp/connections.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { readPartition } from '../../protocols/kafka/read-partition.js';
import { batchOf, produceOf } from '../../protocols/kafka/requests.js';
import { createTopics, newTopic } from '../../protocols/kafka/topic-requests.js';
import { dialPort, RemotingClient } from '../../protocols/rocketmq/remoting-client.js';
import { messagesOf } from '../../protocols/rocketmq/remoting-frames.js';
import { eventually } from '../../resilience/deadline.js';
import { WAIT_MS } from '../tiered-broker.js';

/*
  A chain sends numbered messages, each after the acknowledgement of the one before, and changes protocol and partition at every step.
  A consistent backup therefore has each chain up to some number, without a hole, whichever lanes its messages went to.
*/
const CHAINS = [0, 1, 2, 3, 4, 5];
const PARTITIONS = 5;
const QUEUES = ['first', 'second', 'third'];
const END = 'end';
/** Fills segments quickly, so that retention and compaction work during the backups. */
const FILLER = 'x'.repeat(20_000);

export type PortOf = (listener: string) => number;
type Clients = Awaited<ReturnType<typeof connectAll>>;

async function connectAll(portOf: PortOf) {
  const url = `mqtt://127.0.0.1:${portOf('mqtt.tcp')}`;
  const device = await mqtt.connectAsync(url, { reconnectPeriod: 0 });
  const kafka = await KafkaClient.connect(portOf('kafka.tcp'));
  const amqp = await connectTo(portOf('amqp.tcp'));
  const channel = await amqp.createConfirmChannel();
  const rocketmq = new RemotingClient(dialPort(portOf('rocketmq.broker')));
  const fanOut = (body: string): Promise<void> =>
    new Promise((resolve, reject) =>
      channel.publish('amq.fanout', '', Buffer.from(body), { persistent: true }, (error) => (error ? reject(error) : resolve())),
    );
  const openSession = () => mqtt.connect(url, { clientId: 'away', clean: false, reconnectPeriod: 0 });
  const close = async (): Promise<void> => {
    kafka.close();
    rocketmq.close();
    await Promise.all([device.endAsync(true), closeQuietly(amqp)]);
  };
  return { device, kafka, channel, rocketmq, fanOut, openSession, close };
}

async function produce({ kafka }: Clients, topic: string, partition: number, body: string): Promise<void> {
  const { responses } = await kafka.ask(PRODUCE, 9, produceOf(topic, partition, batchOf(body)));
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
}

const STEPS: readonly ((clients: Clients, body: string, chain: number, partition: number) => Promise<unknown>)[] = [
  ({ device }, body, chain) => device.publishAsync(`chain/${chain}`, body, { qos: chain % 2 === 0 ? 1 : 2 }),
  (clients, body, _chain, partition) => produce(clients, 'of-kafka', partition, body),
  ({ fanOut }, body) => fanOut(body),
  async ({ rocketmq }, body, _chain, partition) => assert.equal((await rocketmq.send('of-rocketmq', body, {}, { e: partition })).code, 0),
];

export class Chains {
  readonly #portOf: PortOf;
  readonly #acknowledged = CHAINS.map(() => 0);
  readonly #paceMs: number;

  /** @param paceMs the pause after each message of a chain; 0 sends at full speed. */
  constructor(portOf: PortOf, paceMs = 0) {
    this.#paceMs = paceMs;
    this.#portOf = portOf;
  }

  get total(): number {
    return this.#acknowledged.reduce((sum, count) => sum + count);
  }

  async prepare(): Promise<void> {
    const { kafka, channel, rocketmq, openSession, close } = await connectAll(this.#portOf);
    const topics = [newTopic('of-kafka', PARTITIONS), newTopic('filler', PARTITIONS, { 'retention.bytes': '100000' })];
    assert.deepEqual(await createTopics(kafka, topics), [0, 0]);
    assert.equal((await rocketmq.putTopic('of-rocketmq', PARTITIONS)).code, 0);
    for (const queue of QUEUES) {
      await channel.assertQueue(queue);
      await channel.bindQueue(queue, 'amq.fanout', '');
    }
    const session = openSession();
    await session.subscribeAsync('chain/#', { qos: 2 });
    await Promise.all([session.endAsync(), close()]);
  }

  /** Sends around the work. @returns the length of each chain when the work began. */
  async during(work: () => Promise<unknown>): Promise<number[]> {
    const clients = await Promise.all(CHAINS.map(() => connectAll(this.#portOf)));
    const counts = this.#acknowledged;
    const before = [...counts];
    const growth = this.#paceMs === 0 ? 20 : STEPS.length;
    let isOver = false;
    const send = async (chain: number): Promise<void> => {
      for (; !isOver; counts[chain] += 1) {
        const number = counts[chain];
        await STEPS[number % STEPS.length](clients[chain], `${chain} ${number}`, chain, number % PARTITIONS);
        if (chain === 0) await produce(clients[chain], 'filler', number % PARTITIONS, FILLER);
        if (this.#paceMs > 0) await delay(this.#paceMs);
      }
    };
    const watch = async (): Promise<number[]> => {
      await eventually('every chain grows', () => isOver || CHAINS.every((chain) => counts[chain] > before[chain] + growth), WAIT_MS);
      const owed = [...counts];
      await work();
      isOver = true;
      return owed;
    };
    try {
      return (await Promise.all([watch(), ...CHAINS.map(send)]))[0];
    } finally {
      isOver = true;
      await Promise.all(clients.map(({ close }) => close()));
    }
  }
}

/** Consumes a restored broker. Each chain must be at least as long as it is owed, and have each message once. */
export async function expectChains(portOf: PortOf, owed: readonly number[]): Promise<void> {
  const clients = await connectAll(portOf);
  const bodies = (await Promise.all([readSession(clients), readQueues(clients), readLogs(clients)]).finally(clients.close)).flat();
  for (const chain of CHAINS) {
    const numbers = bodies.flatMap((body) => (body.startsWith(`${chain} `) ? [Number(body.slice(2))] : [])).sort((a, b) => a - b);
    const hole = numbers.findIndex((number, at) => number !== at);
    assert.equal(hole, -1, `chain ${chain} has ${numbers.slice(hole, hole + 5)} where ${hole} belongs; ${owed[chain]} are owed`);
    assert.ok(numbers.length >= owed[chain], `chain ${chain} has ${numbers.length} of ${owed[chain]} acknowledged messages`);
  }
}

async function readSession({ device, openSession }: Clients): Promise<string[]> {
  const bodies: string[] = [];
  const session = openSession().on('message', (_topic, payload) => bodies.push(String(payload)));
  try {
    for (const chain of CHAINS) await device.publishAsync(`chain/${chain}`, END, { qos: 2 });
    await eventually('the session is read', () => bodies.filter((body) => body === END).length === CHAINS.length, WAIT_MS);
    return bodies;
  } finally {
    await session.endAsync(true);
  }
}

/** @returns the messages that all queues have. The last message of a chain was not confirmed, and may be in some of them only. */
async function readQueues({ channel, fanOut }: Clients): Promise<string[]> {
  const queues = QUEUES.map((): string[] => []);
  await fanOut(END);
  for (const [at, name] of QUEUES.entries())
    await channel.consume(name, (message) => queues[at].push(String(message?.content)), { noAck: true });
  await eventually('the queues are read', () => queues.every((bodies) => bodies.includes(END)), WAIT_MS);
  const sets = queues.map((bodies) => new Set(bodies));
  for (const [at, { size }] of sets.entries()) assert.equal(queues[at].length, size, 'a queue has each message once');
  return queues[0].filter((body) => sets.every((set) => set.has(body)));
}

async function readLogs({ kafka, rocketmq }: Clients): Promise<string[]> {
  const bodies: string[] = [];
  for (let queueId = 0; queueId < PARTITIONS; queueId += 1) {
    bodies.push(...(await readPartition(kafka, 'of-kafka', queueId)).values);
    for (let offset = 0, code = 0; code === 0;) {
      const frame = await rocketmq.pull('auditors', 'of-rocketmq', offset, { queueId, maxMsgNums: 1000 });
      bodies.push(...messagesOf(frame).map(({ body }) => body));
      [offset, code] = [Number(frame.fields.nextBeginOffset), frame.code];
    }
  }
  return bodies;
}
