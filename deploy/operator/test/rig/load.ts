import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import mqtt from 'mqtt';
import { eventually } from './processes.js';

const STREAM = 'orders';
const PARTITIONS = 6;
const BATCH = 10;
const PAUSE_MS = 100;

/** MQTT.js and KafkaJS write numbered messages into the stream `orders`, and remember which were acknowledged. */
export class Load {
  readonly #acknowledged = { mqtt: [] as string[], kafka: [] as string[] };
  readonly #kafka: kafkajs.Kafka;
  readonly #mqtt: mqtt.MqttClient;
  readonly #producer: kafkajs.Producer;
  #isStopped = false;

  constructor(host: string, username: string, password: string) {
    const sasl = { mechanism: 'plain', username, password } as const;
    this.#kafka = new kafkajs.Kafka({ brokers: [`${host}:9092`], sasl, logLevel: kafkajs.logLevel.NOTHING });
    this.#producer = this.#kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    this.#mqtt = mqtt.connect({ host, username, password, protocolVersion: 5, reconnectOnConnackError: true }).on('error', () => null);
    void this.#write('mqtt', (values) =>
      Promise.all(values.map((value, at) => this.#mqtt.publishAsync(`${STREAM}/${at}`, value, { qos: 1 }))),
    );
    void this.#write('kafka', async (values) => {
      await this.#producer.connect();
      // Each call goes to one partition. When KafkaJS retries a call for several, it skips the brokers that have already answered, even
      // if further messages now belong to them, and reports success for messages that no broker has acknowledged.
      const partition = Math.floor(Math.random() * PARTITIONS);
      const results = await this.#producer.send({ topic: STREAM, messages: values.map((value) => ({ value, partition })) });
      assert.ok(results.some((result) => result.partition === partition && result.errorCode === 0));
    });
  }

  /** Waits until both clients have had further messages acknowledged. */
  async progresses(): Promise<void> {
    const goals = Object.entries(this.#acknowledged).map(([client, values]) => ({ client, values, goal: values.length + 3 * BATCH }));
    for (const { client, values, goal } of goals)
      await eventually(`the ${client} client gets acknowledgements`, () => values.length >= goal);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#mqtt.end(true);
    await this.#producer.disconnect();
  }

  /** Stops writing, and reads the whole stream. @returns a summary. */
  async verify(): Promise<string> {
    await this.progresses();
    await this.stop();
    const missing = new Set(Object.values(this.#acknowledged).flat());
    const consumer = this.#kafka.consumer({ groupId: 'shop-audit', maxWaitTimeInMs: 200 });
    try {
      await eventually('the consumer has subscribed', () =>
        consumer.connect().then(() => consumer.subscribe({ topic: STREAM, fromBeginning: true })),
      );
      await consumer.run({ eachMessage: async ({ message }) => void missing.delete(String(message.value)) });
      await eventually('all acknowledged messages are read', () => assert.deepEqual([...missing].slice(0, 20), []));
    } finally {
      await consumer.disconnect();
    }
    return `read all ${this.#acknowledged.mqtt.length} MQTT and ${this.#acknowledged.kafka.length} Kafka messages that were acknowledged`;
  }

  async #write(client: 'mqtt' | 'kafka', send: (values: string[]) => Promise<unknown>): Promise<void> {
    for (let next = 0; !this.#isStopped; next += BATCH) {
      const values = Array.from({ length: BATCH }, (_, at) => `${client}-${next + at}`);
      await send(values).then(
        () => this.#acknowledged[client].push(...values),
        () => null,
      );
      await delay(PAUSE_MS);
    }
  }
}
