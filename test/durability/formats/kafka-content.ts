import assert from 'node:assert/strict';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { createTopic } from '../../protocols/kafka/batches.js';
import { KafkaClient } from '../../protocols/kafka/kafka-client.js';
import { batchOf, fetchOf, produceOf } from '../../protocols/kafka/requests.js';

/* What the archives have since format 18: a Kafka topic with three blocks of partitions, and one record in each partition.
   Since format 22 they also have an empty topic that is wide, which the homes note. */

export const TOPIC = 'payments';
const PARTITIONS = 20;

export async function fillKafka(port: number): Promise<void> {
  const client = await KafkaClient.connect(port);
  try {
    await createTopic(client, 'wide', 264);
    await createTopic(client, TOPIC, PARTITIONS);
    for (let partition = 0; partition < PARTITIONS; partition += 1) {
      const { responses } = await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, batchOf(`<payment ${partition}>`)));
      assert.equal(responses[0].partitionResponses[0].errorCode, 0);
    }
  } finally {
    client.close();
  }
}

/** @throws Error if something is not as it was stored. */
export async function expectKafka(port: number): Promise<void> {
  const client = await KafkaClient.connect(port);
  try {
    for (let partition = 0; partition < PARTITIONS; partition += 1) {
      const { responses } = await client.ask(FETCH, 12, fetchOf(TOPIC, partition, 0, { maxWaitMs: 10_000 }));
      const { errorCode, highWatermark, records } = responses[0].partitions[0];
      const values = Buffer.from(records ?? [])
        .toString('latin1')
        .match(/<payment \d+>/g);
      assert.deepEqual([errorCode, highWatermark, values], [0, 1, [`<payment ${partition}>`]]);
    }
  } finally {
    client.close();
  }
}
