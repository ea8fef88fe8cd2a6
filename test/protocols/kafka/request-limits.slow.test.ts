import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import { API_VERSIONS } from '../../../src/protocols/kafka/messages/connection.js';
import { DESCRIBE_GROUPS } from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { batchOfValue, createTopic, produceToAll } from './batches.js';
import { KafkaClient } from './kafka-client.js';
import { fetchOf, metadataOf, NO_ID, produceOf } from './requests.js';
import { loggedIn, withUsers } from './users.js';

const MIB = 2 ** 20;
const broker = new BrokerProcess({ settings: ['runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });

before(() => broker.start());
after(() => broker.dispose());

function open(): Promise<KafkaClient> {
  return KafkaClient.connect(broker.portOf('kafka.tcp'));
}

/** The first bytes of a frame that announces this length. */
function announcing(length: number): string {
  return `${length.toString(16).padStart(8, '0')}00000007`;
}

test('request limits: a Produce of almost 100 MiB is stored on all shards, before the request behind it', async () => {
  const client = await open();
  await createTopic(client, 'wide', 104);
  const batch = batchOfValue(new Uint8Array(1_000_000));
  const [long, next] = await Promise.all([
    client.ask(PRODUCE, 9, produceToAll('wide', Array(104).fill(batch))),
    client.ask(PRODUCE, 9, produceOf('wide', 103, batch)),
  ]);
  const results = long.responses[0].partitionResponses.map(({ errorCode, baseOffset }) => [errorCode, baseOffset]);
  assert.deepEqual(results, Array(104).fill([0, 0]));
  assert.equal(next.responses[0].partitionResponses[0].baseOffset, 1);
  const { responses } = await client.ask(FETCH, 11, fetchOf('wide', 102, 0));
  assert.deepEqual(Buffer.from(responses[0].partitions[0].records ?? []).subarray(16), Buffer.from(batch).subarray(16));
  client.close();
});

test('request limits: a longer request closes its connection, and the log names the setting', async () => {
  await assert.rejects((await open()).say(announcing(100 * MIB + 1)), /closed/);
  await eventually('it is logged', () => broker.log.some(({ msg }) => /104857601 bytes, and kafka.request_bytes_max/.test(msg)));
});

test('request limits: a request of too many elements or long names closes its own connection and no other', async () => {
  const other = await open();
  const describe = async (groups: string[]): Promise<unknown> =>
    (await open()).ask(DESCRIBE_GROUPS, 5, { groups, includeAuthorizedOperations: false });
  await assert.rejects(describe(Array(2 ** 17 + 1).fill('')), /closed/);
  await assert.rejects(describe(Array.from({ length: 40 }, (_, at) => `${at}`.padStart(20_000))), /closed/);
  const partitions = Array.from({ length: 5000 }, (_, partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 }));
  const fetch = fetchOf('x'.repeat(32_000), 0, 0);
  await assert.rejects((await open()).ask(FETCH, 7, { ...fetch, topics: [{ ...fetch.topics[0], partitions }], sessionEpoch: 0 }), /closed/);
  assert.equal((await other.ask(METADATA, 12, metadataOf([]))).brokers.length, 1);
  other.close();
});

test('request limits: a large request that is served in pieces gets one response, and comes before the request behind it', async () => {
  const client = await open();
  const sizes = { first: 3, long: 3000, last: 600 };
  for (const [name, count] of Object.entries(sizes)) await createTopic(client, name, count);
  const named = Object.entries(sizes).map(([name, length]) => ({
    name,
    topicId: NO_ID,
    partitionIndexes: Array.from({ length }, (_, at) => at),
  }));
  const topics = named.map((topic) => ({
    ...topic,
    partitions: topic.partitionIndexes.map((partitionIndex) => ({ partitionIndex, committedOffset: partitionIndex })),
  }));
  const [committed, fetched] = await Promise.all([
    client.ask(OFFSET_COMMIT, 8, { groupId: 'large', memberId: '', topics }),
    client.ask(OFFSET_FETCH, 8, { groupId: '', groups: [{ groupId: 'large', topics: named }], requireStable: false }),
  ]);
  assert.deepEqual(
    committed.topics.map(({ name, partitions }) => [name, partitions.filter(({ errorCode }) => errorCode === 0).length]),
    Object.entries(sizes),
  );
  assert.deepEqual(
    fetched.groups.map((group) => group.topics.map(({ name, partitions }) => [name, partitions.map((each) => each.committedOffset)])),
    [named.map(({ name, partitionIndexes }) => [name, partitionIndexes])],
  );
  client.close();
});

test('request limits: pipelined fetches of a client that reads late are all answered, though together they exceed its output limit', async () => {
  const socket = connect(broker.portOf('kafka.tcp'), '127.0.0.1');
  await once(socket, 'connect');
  const [late, other] = [new KafkaClient(socket), await open()];
  await createTopic(other, 'pipelined', 1);
  await other.ask(PRODUCE, 9, produceOf('pipelined', 0, batchOfValue(new Uint8Array(1_000_000))));
  socket.pause();
  const lengths = Array.from({ length: 160 }, async () => {
    const { responses } = await late.ask(FETCH, 11, fetchOf('pipelined', 0, 0));
    return responses[0].partitions[0].records?.length ?? 0;
  });
  for (let i = 0; i < 50; i += 1) await other.ask(FETCH, 11, fetchOf('pipelined', 0, 1));
  socket.resume();
  assert.ok((await Promise.all(lengths)).every((length) => length > 1_000_000));
  for (const client of [late, other]) client.close();
});

test('request limits: where clients must log in, a request has 512 KiB before the login and more after it', async (context) => {
  const { port } = await withUsers('runtime.shards=3', 'auth.anonymous=false');
  const stranger = await KafkaClient.connect(port);
  assert.equal((await stranger.ask(API_VERSIONS, 0, { clientSoftwareName: '', clientSoftwareVersion: '' })).errorCode, 0);
  await assert.rejects(stranger.say(announcing(512 * 1024 + 1)), /closed/);
  const alice = await loggedIn(port, 'alice');
  context.after(() => alice.close());
  const { responses } = await alice.ask(PRODUCE, 9, produceOf('mqtt', 0, batchOfValue(new Uint8Array(1_000_000))));
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
});
