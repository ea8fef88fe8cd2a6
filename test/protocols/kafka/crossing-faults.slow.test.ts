import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { fillLane, NEEDS_ROOT, TWO_LANES } from '../../durability/full-lane.js';
import { countOf } from '../../durability/run-options.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { readPartition } from './read-partition.js';
import { batchOf, numbered, produceOf } from './requests.js';

/* A record is durable on the shard of its partition before its copy for MQTT sessions is on that of their topic. Much can happen in between. */

const KILLS = countOf('KAFKA_KILLS', 3);
const TOPIC = 'orders';
const PARTITIONS = 12;
/** Of each life. */
const ANSWERS = 300;
/** Of a producer that has no answer. */
const PATIENCE_MS = 500;
// Default off: the faults lie between the shards of a small topic's partitions.
const KAFKA = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', NO_PARTITION_BLOCKS];
const SESSION: Receiver = {
  filter: TOPIC,
  options: { clientId: 'away', clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 3600 } },
};

interface Receiver {
  readonly filter: string;
  readonly options: mqtt.IClientOptions;
}

/** An idempotent producer for each partition of a topic, and a receiver that is away. */
class Crossing {
  readonly acknowledged = new Array<number>(PARTITIONS).fill(0);
  readonly #broker: BrokerProcess;
  readonly #receiver: Receiver;

  constructor(context: TestContext, broker: BrokerProcess, receiver: Receiver = SESSION) {
    this.#receiver = receiver;
    this.#broker = broker;
    context.after(() => broker.dispose());
  }

  get total(): number {
    return this.acknowledged.reduce((sum, count) => sum + count);
  }

  async start(): Promise<void> {
    await this.#broker.start();
    const topic = { name: TOPIC, numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] };
    await (await this.connect()).ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false });
    const client = await mqtt.connectAsync(this.#broker.url, this.#receiver.options);
    await client.subscribeAsync(this.#receiver.filter, { qos: 1 });
    await client.endAsync();
  }

  connect(): Promise<KafkaClient> {
    return KafkaClient.connect(this.#broker.portOf('kafka.tcp'));
  }

  /** The first record that was not acknowledged. @returns whether it is now. */
  async send(client: KafkaClient, partition: number): Promise<boolean> {
    const sequence = this.acknowledged[partition];
    const records = numbered(batchOf(`${partition} ${sequence}`), 1 + partition, 0, sequence);
    const [{ errorCode }] = (await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, records))).responses[0].partitionResponses;
    if (errorCode === ERROR.none) this.acknowledged[partition] = sequence + 1;
    return errorCode === ERROR.none;
  }

  async assertAllArrive(): Promise<void> {
    const client = await this.connect();
    const missing = new Set<string>();
    for (const partition of this.acknowledged.keys()) {
      await eventually('it is taken', () => this.send(client, partition));
      const { values } = await readPartition(client, TOPIC, partition);
      assert.equal(values.length, this.acknowledged[partition], 'the log has each once');
      for (const value of values) missing.add(value);
    }
    const back = mqtt
      .connect(this.#broker.url, this.#receiver.options)
      .on('message', (_topic, payload) => missing.delete(payload.toString()));
    await back.subscribeAsync(this.#receiver.filter, { qos: 1 });
    await eventually('all have come', () => missing.size === 0).catch(() => {}); // Said below, with their names.
    await back.endAsync(true);
    assert.deepEqual([...missing], []);
  }
}

test('crossing: a session gets every record that a producer was told is stored, also over kill -9', async (context) => {
  const broker = new BrokerProcess({ settings: ['runtime.shards=3', ...KAFKA] });
  const crossing = new Crossing(context, broker);
  await crossing.start();
  for (let kill = 0; kill < KILLS; kill += 1) {
    const enough = crossing.total + ANSWERS;
    const producing = Promise.allSettled(
      crossing.acknowledged.map(async (_, partition) => {
        for (const client = await crossing.connect(); ;) await crossing.send(client, partition);
      }),
    );
    await eventually('there is a load', () => crossing.total >= enough);
    await broker.kill();
    await producing;
    await broker.start();
  }
  await crossing.assertAllArrive();
});

test('crossing: a queue without members gets the records of all partitions', async (context) => {
  const settings = ['runtime.shards=3', 'mqtt.shared_groups=[{"group":"kept","durable":true}]', ...KAFKA];
  const crossing = new Crossing(context, new BrokerProcess({ settings }), {
    filter: `$share/kept/${TOPIC}`,
    options: { protocolVersion: 5 },
  });
  await crossing.start();
  await crossing.assertAllArrive();
});

for (const lane of [0, 1])
  for (const isKilled of [false, true])
    test(`crossing: a session gets every record, and the log has each once, when the disk of shard ${lane} was full${isKilled ? ' until kill -9' : ''}`, {
      skip: NEEDS_ROOT,
    }, async (context) => {
      const broker = new BrokerProcess({ settings: [...TWO_LANES, ...KAFKA] });
      const crossing = new Crossing(context, broker);
      await crossing.start();
      const makeRoom = await fillLane(context, broker, lane);
      // Each is sent twice, as by a producer that has waited long.
      const clients = await Promise.all(Array.from({ length: 2 * PARTITIONS }, () => crossing.connect()));
      const sending = Promise.allSettled(clients.map((client, at) => crossing.send(client, at % PARTITIONS)));
      await Promise.race([sending, pass(PATIENCE_MS)]);
      if (isKilled) await broker.kill();
      makeRoom();
      await sending;
      if (isKilled) await broker.start();
      await crossing.assertAllArrive();
    });
