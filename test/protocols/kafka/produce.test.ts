import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../../src/admin/questions/mqtt-rules.js';
import { AT, BATCH_HEAD_BYTES, CODEC, setBaseOffset, writeI32 } from '../../../src/journal/batch/layout.js';
import { recodeBatch, setAppendTime, withRecords } from '../../../src/journal/batch/recode.js';
import { CREATE_ACLS } from '../../../src/protocols/kafka/messages/access.js';
import { FETCH, LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID } from '../../../src/protocols/kafka/messages/transactions.js';
import { writeRequestHeader } from '../../../src/protocols/kafka/wire/headers.js';
import { KafkaWriter } from '../../../src/protocols/kafka/wire/kafka-writer.js';
import { connectClient, Inbox, urlOf } from '../../clients/running-broker.js';
import { eventually } from '../../resilience/deadline.js';
import { batchOfValue, createTopic, produceToAll, zstdBomb } from './batches.js';
import { KafkaClient } from './kafka-client.js';
import { readPartition } from './read-partition.js';
import { batchOf, fetchOf, numbered, produceOf, transactional } from './requests.js';
import { loggedIn, withUsers } from './users.js';

const SHARDS = 'runtime.shards=3';

async function open(context: TestContext, ...settings: readonly string[]): Promise<{ client: KafkaClient; port: number }> {
  const { port } = await withUsers(SHARDS, ...settings);
  const client = await KafkaClient.connect(port);
  context.after(() => client.close());
  return { client, port };
}

async function codesOf(client: KafkaClient, request: ReturnType<typeof produceOf>): Promise<number[]> {
  const { responses } = await client.ask(PRODUCE, 9, request);
  return responses[0].partitionResponses.map(({ errorCode }) => errorCode);
}

async function endOf(client: KafkaClient, name: string, partitionIndex: number): Promise<number> {
  const topics = [{ name, partitions: [{ partitionIndex, timestamp: -1 }] }];
  return (await client.ask(LIST_OFFSETS, 5, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 30_000 })).topics[0].partitions[0]
    .offset;
}

test('produce: a transaction takes batches only from a client that may use its transactional id', async (context) => {
  const { operator, port } = await withUsers(SHARDS);
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const [root, alice, bob] = [await loggedIn(port, 'root'), await loggedIn(port, 'alice'), await loggedIn(port, 'bob')];
  for (const client of [root, alice, bob]) context.after(() => client.close());
  await createTopic(root, 'ledger', 1);
  const creations = ['alice', 'bob'].map((user) => ({
    resourceType: 5,
    resourceName: `of-${user}`,
    resourcePatternType: 3,
    principal: `User:${user}`,
    host: '*',
    operation: 4,
    permissionType: 3,
  }));
  await root.ask(CREATE_ACLS, 2, { creations });
  const init = (client: KafkaClient, transactionalId: string) =>
    client.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 });
  await eventually('the rules are in force', async () => (await init(bob, 'of-alice')).errorCode === 53);
  await init(bob, 'of-bob');
  const { producerId, producerEpoch } = await init(alice, 'of-alice');
  await alice.ask(ADD_PARTITIONS_TO_TXN, 3, {
    transactions: [],
    v3AndBelowTransactionalId: 'of-alice',
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: 'ledger', partitions: [0] }],
  });
  const send = (client: KafkaClient, transactionalId: string | null, value: string, sequence = 0): Promise<number[]> =>
    codesOf(client, { ...produceOf('ledger', 0, transactional(batchOf(value), producerId, producerEpoch, sequence)), transactionalId });
  await eventually('the rules are in force for Produce', async () => (await send(bob, 'unknown', 'forged'))[0] === 53);
  assert.deepEqual(await send(bob, 'of-alice', 'forged'), [53]);
  assert.deepEqual(await send(bob, null, 'forged'), [53]);
  assert.deepEqual(await send(bob, 'of-bob', 'forged'), [49]);
  assert.deepEqual(await codesOf(bob, produceOf('ledger', 0, numbered(batchOf('forged'), producerId, producerEpoch, 0))), [48]);
  // The second request must wait while the coordinator is asked about the first.
  assert.deepEqual(await Promise.all([send(alice, 'of-alice', 'one'), send(alice, 'of-alice', 'two', 1)]), [[0], [0]]);
  await alice.ask(END_TXN, 3, { transactionalId: 'of-alice', producerId, producerEpoch, committed: true });
  assert.deepEqual((await readPartition(root, 'ledger', 0)).values, ['one', 'two']);
});

test('produce: a tenant at its storage quota is refused on every shard, until the quota is raised', async (context) => {
  const { node, operator, port } = await withUsers(SHARDS);
  const setQuota = (storageBytes: number): Promise<unknown> =>
    node.query({ verb: 'ask', question: TENANTS.put.name, ask: { name: 'small', quotas: { storageBytes } } });
  await setQuota(100_000);
  await operator.ask(USER_PUT, { tenant: 'small', name: 'ann', password: 'secret' });
  const client = await loggedIn(port, 'small@ann');
  context.after(() => client.close());
  const request = produceToAll('mqtt', Array(8).fill(batchOfValue(new Uint8Array(20_000))));
  const allAre = async (code: number): Promise<boolean> => (await codesOf(client, request)).every((each) => each === code);
  await eventually('batches are stored', async () => (await codesOf(client, request)).includes(0));
  await eventually('all partitions refuse', () => allAre(44));
  await setQuota(2 ** 30);
  await eventually('all partitions store again', () => allAre(0));
});

test('produce: a compressed batch that consumers could not read is refused', async (context) => {
  const { client } = await open(context);
  await createTopic(client, 'unreadable', 4);
  const plain = batchOfValue(randomBytes(100), 10);
  const packed = gzipSync(plain.subarray(BATCH_HEAD_BYTES));
  const miscounted = plain.slice();
  writeI32(miscounted, AT.recordCount, 1000);
  writeI32(miscounted, AT.lastOffsetDelta, 999);
  const batches = [
    withRecords(plain, CODEC.gzip, packed),
    withRecords(plain, CODEC.gzip, Buffer.from('this is no gzip')),
    withRecords(plain, CODEC.gzip, packed.subarray(0, packed.length - 20)),
    withRecords(miscounted, CODEC.gzip, packed),
  ];
  assert.deepEqual(await codesOf(client, produceToAll('unreadable', batches)), [0, 87, 87, 87]);
});

test('produce: max.message.bytes holds for a batch in the compression of its topic', async (context) => {
  const { client } = await open(context);
  await createTopic(client, 'inflated', 2, { 'compression.type': 'uncompressed' });
  const gzipped = [500_000, 5_000_000].map((length) => recodeBatch(batchOfValue(new Uint8Array(length)), CODEC.gzip));
  assert.deepEqual(await codesOf(client, produceToAll('inflated', gzipped)), [0, 10]);
  await createTopic(client, 'recoded', 1, { 'compression.type': 'lz4', 'max.message.bytes': '10000' });
  assert.deepEqual(await codesOf(client, produceOf('recoded', 0, zstdBomb(8))), [10]);
});

test('produce: batches keep their order while a long one is compressed outside the turn', async (context) => {
  const { client } = await open(context);
  await createTopic(client, 'gzipped', 1, { 'compression.type': 'gzip' });
  const values = ['a'.repeat(300_000), 'b', 'c'.repeat(300_000), 'd'];
  await Promise.all(values.map((value) => codesOf(client, produceOf('gzipped', 0, batchOf(value)))));
  assert.deepEqual((await readPartition(client, 'gzipped', 0)).values, values);
});

test('produce: what a batch and a request may inflate to is limited', async (context) => {
  const { client } = await open(context);
  await createTopic(client, 'bombs', 12);
  assert.deepEqual(await codesOf(client, produceOf('bombs', 0, zstdBomb(17))), [10]);
  const codes = await codesOf(client, produceToAll('bombs', Array(12).fill(zstdBomb(15))));
  assert.deepEqual(codes, [0, 0, 0, 0, 0, 7, 7, 7, 7, 7, 7, 7], 'the rest may be sent again');
  await createTopic(client, 'roomy', 1, { 'max.message.bytes': String(2 * 2 ** 20) });
  assert.deepEqual(await codesOf(client, produceOf('roomy', 0, zstdBomb(17))), [0]);
});

test('produce: requests without acks that wait for the disk are stored in order, though their producer has closed', async (context) => {
  const { client, port } = await open(context, 'journal.pending_bytes_max=1MiB');
  await createTopic(client, 'fire-and-forget', 1);
  const values = Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(at % 20 === 0 ? 600_000 : 10));
  const socket = connect(port, '127.0.0.1');
  for (const [correlationId, value] of values.entries()) {
    const writer = new KafkaWriter();
    writer.writeI32(0);
    writeRequestHeader(writer, { key: 0, version: 7, correlationId, clientId: 'test' }, false);
    PRODUCE.writeRequest(writer, 7, produceOf('fire-and-forget', 0, batchOf(value), 0));
    writer.bytes.writeUInt32BE(writer.position - 4);
    socket.write(writer.written());
  }
  socket.end();
  await eventually('all are stored', async () => (await endOf(client, 'fire-and-forget', 0)) === values.length);
  const { values: stored } = await readPartition(client, 'fire-and-forget', 0);
  assert.deepEqual(
    stored.map((value) => value.trim()),
    values.map((value) => value.trim()),
  );
});

test('produce: the response has the start of the log, and a batch with a base offset of its own is refused', async (context) => {
  const { client } = await open(context);
  await createTopic(client, 'offsets', 2);
  const placed = batchOf('x');
  setBaseOffset(placed, 0, 5);
  const { responses } = await client.ask(PRODUCE, 9, produceToAll('offsets', [batchOf('x'), placed]));
  const results = responses[0].partitionResponses.map(({ errorCode, logStartOffset }) => `${errorCode} ${logStartOffset}`);
  assert.deepEqual(results, ['0 0', '87 -1']);
});

test('produce: a producer cannot mark its records as having the time of their append', async (context) => {
  const { client } = await open(context);
  await createTopic(client, 'create-time', 1);
  const marked = batchOf('x');
  setAppendTime(marked, Date.now());
  assert.deepEqual(await codesOf(client, produceOf('create-time', 0, marked)), [0]);
  const { responses } = await client.ask(FETCH, 11, fetchOf('create-time', 0, 0));
  assert.equal(Buffer.from(responses[0].partitions[0].records ?? []).readInt16BE(AT.attributes), 0);
});

test('produce: subscribers get the records of a dense batch and of the batches around it, in their order', async (context) => {
  const { node, port } = await withUsers(SHARDS);
  const client = await KafkaClient.connect(port);
  context.after(() => client.close());
  await createTopic(client, 'dense', 1);
  const subscriber = await connectClient(context, urlOf(node));
  const inbox = new Inbox(subscriber);
  await subscriber.subscribeAsync('dense');
  const batches = [3000, 3000, 3000, 10_001, 1].map((length, batch) => Array.from({ length }, (_, at) => `${batch}.${at}`));
  const codes = await Promise.all(batches.map((values) => codesOf(client, produceOf('dense', 0, batchOf(...values)))));
  assert.deepEqual(codes.flat(), [0, 0, 0, 0, 0]);
  const heard = await inbox.until(batches.flat().length);
  assert.deepEqual(
    heard.map(({ payload }) => payload),
    batches.flat(),
  );
});
