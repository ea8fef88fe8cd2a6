import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../src/protocols/kafka/messages/consumer-groups.js';
import { DELETE_GROUPS, DESCRIBE_GROUPS, HEARTBEAT, LIST_GROUPS } from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { FETCH, LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { type RunningNode, startNode } from '../../../src/runtime/main/node.js';
import { eventually } from '../../resilience/deadline.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { settingsFor, TRANSPORTS } from '../../runtime/running-node.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, metadataOf, NO_ID, produceOf } from './requests.js';

/* Requests about what several shards have: clients need not know that there are any. */

const TOPIC = 'wide';
const PARTITIONS = 16;
const ALL = Array.from({ length: PARTITIONS }, (_, partition) => partition);
let node: RunningNode;
let port = 0;

before(async () => {
  const settings = settingsFor(TRANSPORTS[0], 3);
  const { kafka } = settings;
  node = await startNode(
    { ...settings, kafka: { ...kafka, default_partitions: PARTITIONS, tcp: { ...kafka.tcp, enabled: true, port: 0 } } },
    SILENT_LOGGER,
  );
  ({ port } = listenerOf(node, 'kafka.tcp'));
  const client = await KafkaClient.connect(port);
  const { topics } = await client.ask(METADATA, 12, metadataOf([TOPIC], true));
  assert.equal(topics[0].partitions.length, PARTITIONS);
  client.close();
});
after(() => node.stop());

/** A fetch of all partitions from their beginning. */
function fetchAll(maxWaitMs: number, from: readonly number[] = ALL.map(() => 0)) {
  const { topics, ...rest } = fetchOf(TOPIC, 0, 0, { maxWaitMs });
  const partitions = ALL.map((partition) => ({ ...topics[0].partitions[0], partition, fetchOffset: from[partition] }));
  return { ...rest, topics: [{ ...topics[0], partitions }] };
}

async function endsOf(client: KafkaClient): Promise<number[]> {
  const { topics } = await client.ask(LIST_OFFSETS, 5, {
    ...{ replicaId: -1, isolationLevel: 0, timeoutMs: 0 },
    topics: [{ name: TOPIC, partitions: ALL.map((partitionIndex) => ({ partitionIndex, timestamp: -1 })) }],
  });
  assert.equal(topics.length, 1, 'each topic once');
  const byPartition = new Map(topics[0].partitions.map(({ partitionIndex, offset }) => [partitionIndex, offset]));
  return ALL.map((partition) => byPartition.get(partition) ?? assert.fail(`partition ${partition}`));
}

test('kafka shards: one fetch is answered as soon as one of its partitions has something, wherever that is', async () => {
  const [reader, writer] = [await KafkaClient.connect(port), await KafkaClient.connect(port)];
  for (const partition of ALL) {
    const before = await endsOf(reader);
    const waiting = reader.ask(FETCH, 11, fetchAll(60_000, before));
    await writer.ask(PRODUCE, 9, produceOf(TOPIC, partition, batchOf('now')));
    const { responses } = await waiting;
    assert.deepEqual([responses.length, responses[0].partitions.length], [1, PARTITIONS]);
    const found = responses[0].partitions.filter(({ records }) => (records?.length ?? 0) > 0).map(({ partitionIndex }) => partitionIndex);
    assert.deepEqual(found, [partition]);
  }
  for (const client of [reader, writer]) client.close();
});

test('kafka shards: a fetch that wants more than one of them has is answered when all of them have it together', async () => {
  const client = await KafkaClient.connect(port);
  const before = await endsOf(client);
  const batch = batchOf('x'.repeat(1000));
  for (const partition of ALL) await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, batch));
  const { responses } = await client.ask(FETCH, 11, { ...fetchAll(120_000, before), minBytes: PARTITIONS * batch.length });
  assert.ok(responses[0].partitions.every(({ records }) => records?.length === batch.length));
  client.close();
});

test('kafka shards: where an answer has no room for all partitions of a session, each has its turn', async () => {
  const client = await KafkaClient.connect(port);
  const next = await endsOf(client);
  for (const partition of ALL)
    for (let round = 0; round < PARTITIONS; round += 1)
      await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, batchOf('x'.repeat(1000))));
  const ask = { ...fetchAll(0, next), maxBytes: 3000 };
  const [topic] = ask.topics;
  const seen = new Set<number>();
  let answer = await client.ask(FETCH, 11, { ...ask, sessionId: 0, sessionEpoch: 0 });
  const { sessionId } = answer;
  for (let sessionEpoch = 1; sessionEpoch < PARTITIONS; sessionEpoch += 1) {
    const full = answer.responses.flatMap(({ partitions }) => partitions).filter(({ records }) => (records?.length ?? 0) > 0);
    const partitions = full.map(({ partitionIndex: partition }) => {
      seen.add(partition);
      next[partition] += 1;
      return { partition, fetchOffset: next[partition], partitionMaxBytes: 1000 };
    });
    answer = await client.ask(FETCH, 11, { ...ask, topics: [{ ...topic, partitions }], sessionId, sessionEpoch });
  }
  assert.equal(seen.size, PARTITIONS);
  client.close();
});

test('kafka shards: the longest batch goes to each of them, and comes back', async () => {
  const client = await KafkaClient.connect(port);
  const longest = batchOf('x'.repeat(1_048_588 - batchOf('').length - 6));
  assert.ok(longest.length <= 1_048_588 && longest.length > 1_048_570);
  const before = await endsOf(client);
  for (const partition of ALL.slice(0, 6)) {
    const { responses } = await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, longest));
    assert.equal(responses[0].partitionResponses[0].errorCode, 0);
    const fetched = await client.ask(FETCH, 11, fetchOf(TOPIC, partition, before[partition]));
    assert.equal(fetched.responses[0].partitions[0].records?.length, longest.length);
  }
  client.close();
});

test('kafka shards: groups are spread over them, and clients see all', async () => {
  const client = await KafkaClient.connect(port);
  const names = Array.from({ length: 12 }, (_, group) => `group-${group}`);
  for (const [committedOffset, groupId] of names.entries()) {
    const place = { partitionIndex: 3, committedOffset, committedLeaderEpoch: -1, committedMetadata: groupId };
    const { topics } = await client.ask(OFFSET_COMMIT, 8, {
      ...{ groupId, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
      topics: [{ name: TOPIC, topicId: NO_ID, partitions: [place] }],
    });
    assert.equal(topics[0].partitions[0].errorCode, 0);
  }
  const listed = await client.ask(LIST_GROUPS, 4, { statesFilter: [], typesFilter: [] });
  assert.deepEqual(listed.groups.map(({ groupId }) => groupId).sort(), [...names].sort());
  const described = await client.ask(DESCRIBE_GROUPS, 5, { groups: [...names, 'nobody'], includeAuthorizedOperations: false });
  assert.deepEqual(described.groups.map(({ groupState }) => groupState).sort(), [...names.map(() => 'Empty'), 'Dead'].sort());
  const fetched = await client.ask(OFFSET_FETCH, 8, {
    ...{ groupId: '', topics: null, requireStable: false },
    groups: names.map((groupId) => ({ groupId, memberId: null, memberEpoch: -1, topics: null })),
  });
  for (const { groupId, topics } of fetched.groups)
    assert.deepEqual([groupId, topics[0].partitions[0].committedOffset], [topics[0].partitions[0].metadata, names.indexOf(groupId)]);
  const deleted = await client.ask(DELETE_GROUPS, 2, { groupsNames: [...names, 'nobody'] });
  assert.deepEqual(deleted.results.map(({ errorCode }) => errorCode).sort(), [...names.map(() => 0), 69]);
  client.close();
});

test('kafka shards: who waits for one that dies is disconnected, and served again', async () => {
  const clients = await Promise.all(Array.from({ length: 6 }, () => KafkaClient.connect(port)));
  const from = await endsOf(clients[0]);
  const waiting = clients.map((client) =>
    client.ask(FETCH, 11, fetchAll(120_000, from)).then(
      () => 'answered',
      () => 'disconnected',
    ),
  );
  await eventually('they are there', () => node.connections() >= clients.length);
  node.terminateShard(1);
  assert.deepEqual(new Set(await Promise.all(waiting)), new Set(['disconnected']));
  await eventually('all is there again', async () => {
    const client = await KafkaClient.connect(port);
    try {
      return (await endsOf(client)).every((end, partition) => end === from[partition]);
    } catch {
      return false; // Its shard is not there yet.
    } finally {
      client.close();
    }
  });
});

test('kafka shards: members of a group go on when the shard that assigns their partitions was replaced', async () => {
  const client = await KafkaClient.connect(port);
  const groups = Array.from({ length: 6 }, (_, group) => `assigned-${group}`);
  const member = { memberId: 'm', instanceId: null, rackId: null, serverAssignor: null, subscribedTopicRegex: null };
  for (const groupId of groups) {
    const wishes = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [TOPIC], topicPartitions: [] };
    const { memberEpoch } = await client.ask(CONSUMER_GROUP_HEARTBEAT, 1, { ...member, groupId, memberEpoch: 0, ...wishes });
    assert.equal(memberEpoch, 2);
  }
  client.close();
  node.terminateShard(1);
  await eventually('all are members still', async () => {
    const again = await KafkaClient.connect(port);
    try {
      // Says what it has, so that it may ask again if an answer is lost.
      const silence = { rebalanceTimeoutMs: -1, subscribedTopicNames: null, topicPartitions: [] };
      const answers = await Promise.all(
        groups.map((groupId) => again.ask(CONSUMER_GROUP_HEARTBEAT, 1, { ...member, groupId, memberEpoch: 2, ...silence })),
      );
      const epochs = answers.map(({ errorCode, memberEpoch }) => (errorCode === 0 ? memberEpoch : assert.fail(`error ${errorCode}`)));
      return epochs.some((epoch) => epoch > 2);
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      return false; // Its shard is not there yet.
    } finally {
      again.close();
    }
  });
});

test('kafka shards: a text that grows too long on its way to another shard ends its connection, and no other', async () => {
  const witnesses = await Promise.all([0, 1, 2].map(() => KafkaClient.connect(port)));
  for (let attempt = 0; attempt < 6; attempt += 1) {
    const groupId = Buffer.alloc(11_000 + attempt, 0xff);
    const frame = Buffer.concat([Buffer.alloc(16), groupId, Buffer.alloc(6)]);
    frame.writeInt32BE(frame.length - 4, 0);
    frame.writeInt16BE(HEARTBEAT.definition.key, 4);
    frame.writeInt16BE(groupId.length, 14);
    const socket = connect(port, '127.0.0.1').resume();
    socket.write(frame);
    await once(socket, 'close');
  }
  for (const witness of witnesses) {
    assert.equal((await witness.ask(METADATA, 12, metadataOf([TOPIC]))).topics[0].errorCode, 0);
    witness.close();
  }
});
