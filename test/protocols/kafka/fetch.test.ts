import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { countRecords } from '../../../src/broker/topics/flow/batch-rates.js';
import { DELETE_RECORDS, FETCH, LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { DELETE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID } from '../../../src/protocols/kafka/messages/transactions.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { batchOfValue, createTopic, produceToAll } from './batches.js';
import { KafkaClient } from './kafka-client.js';
import { COMMITTED } from './read-partition.js';
import { batchOf, fetchOf, NO_ID, produceOf, transactional } from './requests.js';

type Request = ReturnType<typeof fetchOf>;

// Default off: the limits of one Fetch must be shared between shards.
const broker = new BrokerProcess({ settings: [NO_PARTITION_BLOCKS, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
let client: KafkaClient;

before(async () => {
  await broker.start();
  client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
});
after(() => broker.dispose());

function wanted(topic: string, count: number, partitionMaxBytes = 2 ** 20): Request['topics'][number] {
  const partitions = Array.from({ length: count }, (_, partition) => ({ partition, fetchOffset: 0, partitionMaxBytes }));
  return { topic, topicId: NO_ID, partitions };
}

/** The number of records in each partition of the response. */
async function countsOf(from: KafkaClient, request: Partial<Request>): Promise<number[]> {
  const { responses } = await from.ask(FETCH, 11, { ...fetchOf('', 0, 0), ...request });
  return responses.flatMap(({ partitions }) => partitions.map(({ records }) => countRecords(records ?? new Uint8Array(0))));
}

/** Opens a transaction with one record in partition 0. @returns what commits it. */
async function openTransaction(topic: string): Promise<() => Promise<unknown>> {
  const { producerId, producerEpoch } = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId: topic, transactionTimeoutMs: 60_000 });
  await client.ask(ADD_PARTITIONS_TO_TXN, 3, {
    transactions: [],
    v3AndBelowTransactionalId: topic,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: topic, partitions: [0] }],
  });
  const records = transactional(batchOf('open'), producerId, producerEpoch, 0);
  const { responses } = await client.ask(PRODUCE, 9, { ...produceOf(topic, 0, records), transactionalId: topic });
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
  return () => client.ask(END_TXN, 3, { transactionalId: topic, producerId, producerEpoch, committed: true });
}

test('fetch: only the first batch of a response may exceed the limits of the request and of its partition', async () => {
  await createTopic(client, 'limits', 6);
  for (let i = 0; i < 3; i += 1) await client.ask(PRODUCE, 9, produceToAll('limits', Array(6).fill(batchOfValue(new Uint8Array(10_000)))));
  assert.deepEqual(await countsOf(client, { topics: [wanted('limits', 6)], maxBytes: 1 }), [1, 0, 0, 0, 0, 0]);
  assert.deepEqual(await countsOf(client, { topics: [wanted('limits', 6, 1)] }), [1, 0, 0, 0, 0, 0]);
  assert.deepEqual(await countsOf(client, { topics: [wanted('limits', 6, 25_000)] }), [2, 2, 2, 2, 2, 2]);
  for (const maxBytes of [15_000, 25_000, 45_000, 100_000]) {
    const counts = await countsOf(client, { topics: [wanted('limits', 6)], maxBytes });
    const batches = counts.reduce((sum, count) => sum + count);
    assert.ok(counts[0] > 0 && batches * 10_000 < maxBytes, `${counts} within ${maxBytes} bytes`);
  }
});

test('fetch: in a session, a topic with a backlog and idle partitions does not starve another topic', async () => {
  await createTopic(client, 'busy', 12);
  await createTopic(client, 'quiet', 1);
  await client.ask(PRODUCE, 9, produceToAll('busy', Array(6).fill(batchOfValue(new Uint8Array(10_000)))));
  await client.ask(PRODUCE, 9, produceOf('quiet', 0, batchOfValue(new Uint8Array(10_000))));
  // The offsets never advance, so the backlog never ends.
  const request = { ...fetchOf('', 0, 0), maxBytes: 15_000 };
  const { sessionId } = await client.ask(FETCH, 11, { ...request, topics: [wanted('busy', 12), wanted('quiet', 1)], sessionEpoch: 0 });
  const served = new Set<string>();
  for (let sessionEpoch = 1; sessionEpoch <= 7; sessionEpoch += 1) {
    const { responses } = await client.ask(FETCH, 11, { ...request, topics: [], sessionId, sessionEpoch });
    assert.equal(new Set(responses.map(({ topic }) => topic)).size, responses.length, 'each topic is named once');
    for (const { topic, partitions } of responses)
      for (const { partitionIndex, records } of partitions) if (records?.length) served.add(`${topic} ${partitionIndex}`);
  }
  assert.equal(served.size, 7, [...served].join());
});

test('fetch: a session is not begun for names that no topic can have', async () => {
  const { sessionId } = await client.ask(FETCH, 11, { ...fetchOf('x'.repeat(20_000), 0, 0), sessionEpoch: 0 });
  assert.equal(sessionId, 0);
});

test('fetch: min bytes count over all shards, however unevenly the records are spread', async () => {
  await createTopic(client, 'gathered', 6);
  const consumer = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  const request = { topics: [wanted('gathered', 6)], minBytes: 100_000 };
  await client.ask(PRODUCE, 9, produceOf('gathered', 0, batchOfValue(new Uint8Array(60_000))));
  const beganMs = performance.now();
  assert.deepEqual(await countsOf(consumer, { ...request, maxWaitMs: 300 }), [1, 0, 0, 0, 0, 0]);
  assert.ok(performance.now() - beganMs >= 290, 'it waits while there is less');
  const waiting = countsOf(consumer, { ...request, maxWaitMs: 30_000 });
  for (const partition of [1, 2, 3, 4])
    await client.ask(PRODUCE, 9, produceOf('gathered', partition, batchOfValue(new Uint8Array(11_000))));
  assert.deepEqual(await waiting, [1, 1, 1, 1, 1, 0]);
  assert.ok(performance.now() - beganMs < 30_000, 'it is answered when there is enough');
  consumer.close();
});

test('fetch: records that do not fit into a response count towards min bytes', async () => {
  await createTopic(client, 'backlog', 1);
  for (let i = 0; i < 3; i += 1) await client.ask(PRODUCE, 9, produceOf('backlog', 0, batchOfValue(new Uint8Array(10_000))));
  const beganMs = performance.now();
  assert.deepEqual(await countsOf(client, { topics: [wanted('backlog', 1, 15_000)], minBytes: 15_000, maxWaitMs: 30_000 }), [1]);
  assert.ok(performance.now() - beganMs < 30_000);
});

test('fetch: the id of a deleted topic is an unknown topic id, also when its name exists again', async () => {
  const topicId = await createTopic(client, 'again', 1);
  await client.ask(DELETE_TOPICS, 4, { topics: [], topicNames: ['again'], timeoutMs: 30_000 });
  await createTopic(client, 'again', 1);
  const { responses } = await client.ask(FETCH, 13, { ...fetchOf('', 0, 0), topics: [{ ...wanted('', 1), topicId }] });
  assert.equal(responses[0].partitions[0].errorCode, 100);
});

test('fetch: read_committed gets nothing from the last stable offset on, wherever it starts', async () => {
  await createTopic(client, 'stable', 1);
  await client.ask(PRODUCE, 9, produceOf('stable', 0, batchOf('before')));
  const commit = await openTransaction('stable');
  await client.ask(PRODUCE, 9, produceOf('stable', 0, batchOf('after')));
  const countFrom = async (offset: number, isolationLevel: number): Promise<number> =>
    (await countsOf(client, fetchOf('stable', 0, offset, { isolationLevel })))[0];
  assert.equal(await countFrom(0, 0), 3);
  assert.deepEqual([await countFrom(0, COMMITTED), await countFrom(1, COMMITTED), await countFrom(2, COMMITTED)], [1, 0, 0]);
  await commit();
  assert.equal(await countFrom(0, COMMITTED), 4, 'three records and the marker');
});

test('fetch: the last stable offset is not below the log start when records of an open transaction are deleted', async () => {
  await createTopic(client, 'trimmed', 1);
  const commit = await openTransaction('trimmed');
  await client.ask(PRODUCE, 9, produceOf('trimmed', 0, batchOf('one', 'two')));
  await client.ask(DELETE_RECORDS, 2, { topics: [{ name: 'trimmed', partitions: [{ partitionIndex: 0, offset: 3 }] }], timeoutMs: 30_000 });
  const topics = [{ name: 'trimmed', partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
  const listed = await client.ask(LIST_OFFSETS, 5, { replicaId: -1, isolationLevel: COMMITTED, topics, timeoutMs: 30_000 });
  assert.equal(listed.topics[0].partitions[0].offset, 3);
  const { responses } = await client.ask(FETCH, 11, fetchOf('trimmed', 0, 3, { isolationLevel: COMMITTED }));
  const [{ errorCode, lastStableOffset, logStartOffset }] = responses[0].partitions;
  assert.deepEqual([errorCode, lastStableOffset, logStartOffset], [0, 3, 3]);
  await commit();
});

test('fetch: a request for 20,000 partitions gets the records of its first and last ones', async () => {
  await createTopic(client, 'wide', 20_000);
  for (const partition of [0, 19_999])
    await eventually('the record is stored', async () => {
      const { responses } = await client.ask(PRODUCE, 9, produceOf('wide', partition, batchOf('x')));
      return responses[0].partitionResponses[0].errorCode === 0;
    });
  const counts = await countsOf(client, { topics: [wanted('wide', 20_000)] });
  assert.deepEqual([counts.length, counts[0], counts[19_999]], [20_000, 1, 1]);
});

test('list offsets: a partition named twice, a timestamp that the version lacks, and a later leader epoch are refused', async () => {
  await createTopic(client, 'listed', 4);
  const partitions = [
    { partitionIndex: 0, timestamp: -1 },
    { partitionIndex: 0, timestamp: -2 },
    { partitionIndex: 1, timestamp: -3 },
    { partitionIndex: 2, timestamp: -1, currentLeaderEpoch: 1 },
    { partitionIndex: 3, timestamp: -1 },
  ];
  const request = { replicaId: -1, isolationLevel: 0, topics: [{ name: 'listed', partitions }], timeoutMs: 30_000 };
  const { topics } = await client.ask(LIST_OFFSETS, 6, request);
  const results = topics[0].partitions.map(({ partitionIndex, errorCode }) => `${partitionIndex} ${errorCode}`);
  assert.deepEqual(results.sort(), ['0 42', '1 35', '2 75', '3 0']);
});
