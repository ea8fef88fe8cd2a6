import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DESCRIBE_LOG_DIRS, ELECT_LEADERS } from '../../../src/protocols/kafka/messages/cluster.js';
import { LIST_CONFIG_RESOURCES } from '../../../src/protocols/kafka/messages/configs.js';
import { JOIN_GROUP } from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_DELETE, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, DESCRIBE_TOPIC_PARTITIONS } from '../../../src/protocols/kafka/messages/topics.js';
import { KafkaWriter } from '../../../src/protocols/kafka/wire/kafka-writer.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { sharedNode } from '../../runtime/shared-node.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, NO_ID, produceOf } from './requests.js';

/* What admin clients ask now and then. Three shards: each knows of its own partitions. */

async function withTopics(...names: readonly string[]): Promise<KafkaClient> {
  // Default off: each shard must have a part of the answer.
  const { port } = listenerOf(await sharedNode(NO_PARTITION_BLOCKS, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'), 'kafka.tcp');
  const client = await KafkaClient.connect(port);
  const topics = names.map((name) => ({ name, numPartitions: 4, replicationFactor: 1, assignments: [], configs: [] }));
  await client.ask(CREATE_TOPICS, 7, { topics });
  return client;
}

test('kafka log directories: there is one, with the bytes of each partition, whichever shard has it', async () => {
  const client = await withTopics('sized');
  for (let at = 0; at < 4; at += 1) await client.ask(PRODUCE, 9, produceOf('sized', at, batchOf('x'.repeat(1000 * (at + 1)))));
  const { results } = await client.ask(DESCRIBE_LOG_DIRS, 4, { topics: [{ topic: 'sized', partitions: [0, 1, 2, 3, 9] }] });
  assert.deepEqual([results.length, results[0].topics.length], [1, 1]);
  const sizes = [...results[0].topics[0].partitions].sort((a, b) => a.partitionIndex - b.partitionIndex);
  assert.deepEqual(
    sizes.map(({ partitionIndex, partitionSize }) => [partitionIndex, Math.floor(partitionSize / 1000)]),
    [0, 1, 2, 3].map((at) => [at, at + 1]),
  );
  assert.ok((await client.ask(DESCRIBE_LOG_DIRS, 1, { topics: null })).results[0].topics.some(({ name }) => name === 'mqtt'));
  client.close();
});

test('kafka elections: no partition needs one', async () => {
  const client = await withTopics('led');
  const elect = async (partitions: readonly number[]): Promise<number[]> => {
    const asked = { electionType: 0, topicPartitions: [{ topic: 'led', partitions }] };
    const { replicaElectionResults } = await client.ask(ELECT_LEADERS, 2, asked);
    return replicaElectionResults[0].partitionResult.map(({ errorCode }) => errorCode);
  };
  assert.deepEqual(await elect([0, 3, 4]), [84, 84, 3]);
  assert.deepEqual((await client.ask(ELECT_LEADERS, 2, { electionType: 0, topicPartitions: null })).replicaElectionResults, []);
  client.close();
});

test('kafka settings: topics and the broker have some, and clients of metrics have none', async () => {
  const client = await withTopics('set');
  const namesOf = async (version: number, resourceTypes: readonly number[]): Promise<string[]> =>
    (await client.ask(LIST_CONFIG_RESOURCES, version, { resourceTypes })).configResources.map(({ resourceName }) => resourceName);
  assert.ok((await namesOf(1, [2])).includes('set'));
  assert.deepEqual([await namesOf(1, [4]), await namesOf(1, [16]), await namesOf(0, [])], [['0'], [], []]);
  client.close();
});

test('kafka topics in pages: each goes on where the one before ended', async () => {
  const client = await withTopics('page-a', 'page-b');
  const wanted = ['page-b', 'page-a', 'page-none'].map((name) => ({ name }));
  const seen: string[] = [];
  let cursor: { readonly topicName: string; readonly partitionIndex: number } | null = null;
  let pages = 0;
  do {
    const page: Awaited<ReturnType<typeof ask>> = await ask(cursor);
    for (const { name, errorCode, partitions } of page.topics)
      seen.push(`${name} ${errorCode} ${partitions.map(({ partitionIndex }) => partitionIndex).join('')}`);
    cursor = page.nextCursor;
    assert.ok(
      page.topics.every(({ partitions }) => partitions.every((each) => each.eligibleLeaderReplicas !== null)),
      'Java reads it',
    );
    pages += 1;
  } while (cursor !== null && pages < 9);
  assert.deepEqual(seen, ['page-a 0 012', 'page-a 0 3', 'page-b 0 01', 'page-b 0 23', 'page-none 3 ']);
  client.close();

  function ask(from: typeof cursor) {
    return client.ask(DESCRIBE_TOPIC_PARTITIONS, 0, { topics: wanted, responsePartitionLimit: 3, cursor: from });
  }
});

test('kafka offsets: a group forgets them, but not of topics that its members read', async () => {
  const client = await withTopics('read', 'unread');
  const groupId = 'forgetful';
  const place = { partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: '' };
  const topics = ['read', 'unread'].map((name) => ({ name, topicId: NO_ID, partitions: [place] }));
  await client.ask(OFFSET_COMMIT, 8, { groupId, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null, topics });
  const remove = async (id: string): Promise<readonly (number | undefined)[]> => {
    const asked = ['read', 'unread', 'none'].map((name) => ({ name, partitions: [{ partitionIndex: 0 }] }));
    const answer = await client.ask(OFFSET_DELETE, 0, { groupId: id, topics: asked });
    return [answer.errorCode, ...answer.topics.map(({ partitions }) => partitions[0].errorCode)];
  };
  assert.deepEqual(await remove('nobody'), [69]);

  const subscription = new KafkaWriter();
  subscription.writeI16(0);
  subscription.writeI32(1);
  subscription.writeI16('read'.length);
  subscription.writeBytes(Buffer.from('read'));
  subscription.writeI32(0);
  const protocols = [{ name: 'range', metadata: subscription.written().slice() }];
  const member = { groupId, sessionTimeoutMs: 10_000, memberId: '', protocolType: 'consumer', protocols };
  assert.equal((await client.ask(JOIN_GROUP, 2, member)).errorCode, 0);
  assert.deepEqual(await remove(groupId), [0, 86, 0, 3]);
  assert.deepEqual(await remove(groupId), [0, 86, 0, 3], 'there is nothing to forget, and nothing to wait for');
  const { topics: left } = await client.ask(OFFSET_FETCH, 5, { groupId, topics: null, groups: [] });
  assert.deepEqual(
    left.map(({ name, partitions }) => [name, partitions[0].committedOffset]),
    [['read', 5]],
  );
  client.close();
});
