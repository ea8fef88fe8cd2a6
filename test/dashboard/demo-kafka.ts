import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { RecordWalk } from '../../src/clients/kafka/records.js';
import { BatchWriter } from '../../src/journal/batch/batch-writer.js';
import { HEARTBEAT, JOIN_GROUP, SYNC_GROUP } from '../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT } from '../../src/protocols/kafka/messages/offsets.js';
import { FETCH, PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { ADD_PARTITIONS_TO_TXN, INIT_PRODUCER_ID } from '../../src/protocols/kafka/messages/transactions.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { COMMITTED } from '../protocols/kafka/read-partition.js';
import { fetchOf, NO_ID, produceOf, transactional } from '../protocols/kafka/requests.js';

/* Small Kafka producers and consumers with names of their own, for `demo-traffic.ts`. */

export interface DemoRecord {
  readonly key: string;
  readonly value: string;
}

export interface DemoTopic {
  readonly name: string;
  readonly partitions: number;
}

const SESSION_MS = 120_000;
/** The longest that a broker allows by default. */
const TRANSACTION_MS = 900_000;

export function dialKafka(port: number, clientId: string): KafkaClient {
  return new KafkaClient(connect(port, '127.0.0.1'), clientId);
}

export async function produce(client: KafkaClient, topic: string, partition: number, records: readonly DemoRecord[]): Promise<void> {
  await client.ask(PRODUCE, 9, produceOf(topic, partition, batchOf(records)));
}

/** Writes to partition 0 in a transaction that it never ends. */
export async function leaveTransactionOpen(client: KafkaClient, id: string, topic: string, records: readonly DemoRecord[]): Promise<void> {
  const begun = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId: id, transactionTimeoutMs: TRANSACTION_MS });
  assert.equal(begun.errorCode, 0);
  await client.ask(ADD_PARTITIONS_TO_TXN, 3, {
    transactions: [],
    v3AndBelowTransactionalId: id,
    v3AndBelowProducerId: begun.producerId,
    v3AndBelowProducerEpoch: begun.producerEpoch,
    v3AndBelowTopics: [{ name: topic, partitions: [0] }],
  });
  const batch = transactional(batchOf(records), begun.producerId, begun.producerEpoch, 0);
  const { responses } = await client.ask(PRODUCE, 9, { ...produceOf(topic, 0, batch), transactionalId: id });
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
}

/** Joins a classic consumer group as its only member. Returns a function that reads up to `bytesMax` of each partition and commits. */
export async function joinGroup(client: KafkaClient, groupId: string, topic: DemoTopic): Promise<(bytesMax: number) => Promise<void>> {
  const partitions = [...Array(topic.partitions).keys()];
  const { errorCode, generationId, memberId } = await client.ask(JOIN_GROUP, 3, {
    groupId,
    sessionTimeoutMs: SESSION_MS,
    rebalanceTimeoutMs: SESSION_MS,
    memberId: '',
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: consumerBytes(topic.name, []) }],
  });
  assert.equal(errorCode, 0);
  const member = { groupId, generationId, memberId };
  const assignment = consumerBytes(topic.name, [partitions.length, ...partitions]);
  await client.ask(SYNC_GROUP, 2, { ...member, assignments: [{ memberId, assignment }] });
  const offsets = partitions.map(() => 0);
  const walk = new RecordWalk();
  return async (partitionMaxBytes) => {
    const places = partitions.map((partition) => ({ partition, fetchOffset: offsets[partition], partitionMaxBytes }));
    const fetch = {
      ...fetchOf(topic.name, 0, 0, { isolationLevel: COMMITTED }),
      topics: [{ topic: topic.name, topicId: NO_ID, partitions: places }],
    };
    for (const { partitionIndex, records } of (await client.ask(FETCH, 11, fetch)).responses[0]?.partitions ?? [])
      offsets[partitionIndex] = walk.visit(records ?? new Uint8Array(), offsets[partitionIndex], () => {});
    const committed = offsets.map((committedOffset, partitionIndex) => ({ partitionIndex, committedOffset, committedMetadata: null }));
    const topics = [{ name: topic.name, topicId: NO_ID, partitions: committed }];
    await client.ask(OFFSET_COMMIT, 6, { groupId, generationIdOrMemberEpoch: generationId, memberId, topics });
    await client.ask(HEARTBEAT, 2, member);
  };
}

/** A subscription or an assignment of the consumer protocol, version 0: one topic, these 32-bit numbers, and no user data. */
function consumerBytes(topic: string, numbers: readonly number[]): Buffer {
  const tail = Buffer.alloc(4 * (numbers.length + 1));
  for (const [at, number] of [...numbers, -1].entries()) tail.writeInt32BE(number, 4 * at);
  return Buffer.concat([Buffer.from([0, 0, 0, 0, 0, 1, 0, topic.length]), Buffer.from(topic), tail]);
}

function batchOf(records: readonly DemoRecord[]): Uint8Array {
  const writer = new BatchWriter();
  writer.begin(0, Date.now());
  for (const record of records) {
    const [key, value] = [Buffer.from(record.key), Buffer.from(record.value)];
    writer.append(Date.now(), key, 0, key.length, value, 0, value.length, null, 0, 0);
  }
  writer.finish();
  return writer.bytes.slice(0, writer.length);
}
