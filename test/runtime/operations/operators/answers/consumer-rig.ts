import assert from 'node:assert/strict';
import type { Question } from '../../../../../src/admin/questions/question.js';
import { BatchWriter } from '../../../../../src/journal/batch/batch-writer.js';
import type { RunningNode } from '../../../../../src/launcher/ports.js';
import { OFFSET_COMMIT } from '../../../../../src/protocols/kafka/messages/offsets.js';
import { PRODUCE } from '../../../../../src/protocols/kafka/messages/records.js';
import { ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID } from '../../../../../src/protocols/kafka/messages/transactions.js';
import type { KafkaClient } from '../../../../protocols/kafka/kafka-client.js';
import { batchOf, NO_ID, produceOf, transactional } from '../../../../protocols/kafka/requests.js';

/* Lag and open transactions for the tests of the API and of the dashboard. */

/** Asks as the HTTP API does, and checks the answer against its schema. */
export async function askOf<A extends object, R extends object>(
  node: Pick<RunningNode, 'query'>,
  question: Question<A, R>,
  given: { readonly [Field in keyof A]?: unknown },
): Promise<R> {
  const answer = await node.query({ verb: 'ask', question: question.name, ask: given });
  return question.answers.parse(JSON.parse(JSON.stringify(answer)));
}

/** Produces one batch of records whose timestamps are `ageMs` in the past. */
export async function produceAged(client: KafkaClient, topic: string, partition: number, count: number, ageMs = 0): Promise<void> {
  const atMs = Date.now() - ageMs;
  const value = Buffer.from('{"amount":12}');
  const writer = new BatchWriter();
  writer.begin(0, atMs);
  for (let record = 0; record < count; record += 1) writer.append(atMs, null, 0, 0, value, 0, value.length, null, 0, 0);
  writer.finish();
  const { responses } = await client.ask(PRODUCE, 9, produceOf(topic, partition, writer.bytes.slice(0, writer.length)));
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
}

/** @param offsets by partition, from 0. */
export async function commitOffsets(client: KafkaClient, groupId: string, name: string, offsets: readonly number[]): Promise<void> {
  const partitions = offsets.map((committedOffset, partitionIndex) => ({ partitionIndex, committedOffset }));
  const { topics } = await client.ask(OFFSET_COMMIT, 8, { groupId, memberId: '', topics: [{ name, topicId: NO_ID, partitions }] });
  for (const { errorCode } of topics[0].partitions) assert.equal(errorCode, 0);
}

export interface BegunTransaction {
  readonly producerId: number;
  commit(): Promise<void>;
}

/** Begins a transaction with two records in each of the partitions, and leaves it open. */
export async function beginTransaction(
  client: KafkaClient,
  transactionalId: string,
  name: string,
  partitions: readonly number[],
): Promise<BegunTransaction> {
  const { producerId, producerEpoch } = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 600_000 });
  await client.ask(ADD_PARTITIONS_TO_TXN, 3, {
    transactions: [],
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name, partitions }],
  });
  for (const partition of partitions) {
    const records = transactional(batchOf('debit', 'credit'), producerId, producerEpoch, 0);
    const { responses } = await client.ask(PRODUCE, 9, { ...produceOf(name, partition, records), transactionalId });
    assert.equal(responses[0].partitionResponses[0].errorCode, 0);
  }
  const commit = async (): Promise<void> =>
    assert.equal((await client.ask(END_TXN, 3, { transactionalId, producerId, producerEpoch, committed: true })).errorCode, 0);
  return { producerId, commit };
}
