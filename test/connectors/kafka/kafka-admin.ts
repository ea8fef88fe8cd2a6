import assert from 'node:assert/strict';
import { RecordWalk } from '../../../src/clients/kafka/records.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, DELETE_TOPICS, METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { batchOf, fetchOf, metadataOf, produceOf } from '../../protocols/kafka/requests.js';
import { newTopic } from '../../protocols/kafka/topic-requests.js';
import { login } from '../../protocols/kafka/users.js';
import { eventually } from '../../resilience/deadline.js';
import { DEADLINE_MS } from '../messaging/port-rig.js';
import { PASSWORD } from '../suite/stored-reading.js';

/** Prepares and reads the topics of a single broker, which may restart between calls. */
export class KafkaAdmin {
  readonly #port: number;
  readonly #user: string | null;

  constructor(port: number, user: string | null = 'admin') {
    this.#port = port;
    this.#user = user;
  }

  readonly ask: KafkaClient['ask'] = (api, version, request) => this.#connected((client) => client.ask(api, version, request));

  async create(topic: string, partitions: number, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    assert.equal((await this.ask(CREATE_TOPICS, 7, { topics: [newTopic(topic, partitions, settings)] })).topics[0].errorCode, 0);
    await this.values(topic);
  }

  async drop(topic: string): Promise<void> {
    assert.equal((await this.ask(DELETE_TOPICS, 5, { topics: [], topicNames: [topic], timeoutMs: DEADLINE_MS })).responses[0].errorCode, 0);
  }

  async produce(topic: string, partition: number, ...values: readonly string[]): Promise<void> {
    const request = produceOf(topic, partition, batchOf(...values));
    await untilNoError(async () => (await this.ask(PRODUCE, 9, request)).responses[0].partitionResponses[0]);
  }

  /** The values of all partitions, one partition after the other. */
  values(topic: string): Promise<string[]> {
    return this.#connected(async (client) => {
      const values: string[] = [];
      const { partitions } = await untilNoError(async () => (await client.ask(METADATA, 9, metadataOf([topic]))).topics[0]);
      for (const partition of partitions.keys()) {
        for (let next = 0, end = 1; next < end;) {
          const fetched = await untilNoError(
            async () => (await client.ask(FETCH, 11, fetchOf(topic, partition, next))).responses[0].partitions[0],
          );
          end = fetched.highWatermark;
          next = new RecordWalk().visit(fetched.records ?? Buffer.alloc(0), next, ({ recordsBytes, valueOffset, valueLength }) => {
            values.push(Buffer.from(recordsBytes.subarray(valueOffset, valueOffset + valueLength)).toString());
          });
        }
      }
      return values;
    });
  }

  async #connected<T>(work: (client: KafkaClient) => Promise<T>): Promise<T> {
    const client = await KafkaClient.connect(this.#port);
    try {
      if (this.#user !== null) assert.equal(await login(client, this.#user, PASSWORD), 0);
      return await work(client);
    } finally {
      client.close();
    }
  }
}

/** Leaders and coordinators take a moment to appear. */
export async function untilNoError<T extends { readonly errorCode: number }>(ask: () => Promise<T>): Promise<T> {
  let answer = await ask();
  const isGood = async (): Promise<boolean> => {
    if (answer.errorCode !== 0) answer = await ask();
    return answer.errorCode === 0;
  };
  await eventually(`Kafka no longer answers with the error ${answer.errorCode}`, isGood, DEADLINE_MS);
  return answer;
}
