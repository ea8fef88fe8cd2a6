import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AccessRule } from '../../../src/auth/ports.js';
import { CONSUMER_GROUP_DESCRIBE, CONSUMER_GROUP_HEARTBEAT } from '../../../src/protocols/kafka/messages/consumer-groups.js';
import {
  DELETE_GROUPS,
  DESCRIBE_GROUPS,
  FIND_COORDINATOR,
  HEARTBEAT,
  JOIN_GROUP,
  LIST_GROUPS,
} from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, DELETE_TOPICS, METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { eventually } from '../../resilience/deadline.js';
import type { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, metadataOf, NO_ID, produceOf } from './requests.js';
import { loggedIn, withUsers } from './users.js';

/* Rules about streams and consumer groups by their names. */

const NO_GROUP = 30;
const NO_TOPIC = 29;
const ofAlice: Partial<AccessRule> = { principal: { kind: 'user', value: 'alice' } };

async function commit(client: KafkaClient, groupId: string): Promise<number> {
  const place = { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' };
  const { topics } = await client.ask(OFFSET_COMMIT, 8, {
    ...{ groupId, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
    topics: [{ name: 'mqtt', topicId: NO_ID, partitions: [place] }],
  });
  return topics[0].partitions[0].errorCode;
}

test('kafka rights: groups are open to their tenant until a rule names groups, and then only what a rule allows is possible', async () => {
  const { operator, port } = await withUsers();
  const alice = await loggedIn(port, 'alice');
  assert.deepEqual([await commit(alice, 'billing-a'), await commit(alice, 'orders')], [0, 0]);
  await operator.allow('billing', 'billing-*', { actions: ['use-group'], ...ofAlice });
  await eventually('the rule counts', async () => (await commit(alice, 'orders')) === NO_GROUP);
  assert.equal(await commit(alice, 'billing-b'), 0);

  const join = async (groupId: string): Promise<number> => {
    const asked = { groupId, sessionTimeoutMs: 10_000, memberId: '', protocolType: 'consumer' };
    return (await alice.ask(JOIN_GROUP, 5, { ...asked, protocols: [{ name: 'range', metadata: Buffer.alloc(0) }] })).errorCode;
  };
  assert.deepEqual([await join('orders'), await join('billing-c')], [NO_GROUP, 79]);
  const asked = { rebalanceTimeoutMs: 1000, subscribedTopicNames: ['mqtt'], topicPartitions: [] };
  const joining = { groupId: 'orders', memberId: 'm', memberEpoch: 0, ...asked };
  assert.equal((await alice.ask(CONSUMER_GROUP_HEARTBEAT, 1, joining)).errorCode, NO_GROUP);
  const shown = await alice.ask(CONSUMER_GROUP_DESCRIBE, 1, { groupIds: ['orders'], includeAuthorizedOperations: false });
  assert.equal(shown.groups[0].errorCode, NO_GROUP);
  const beat = { groupId: 'orders', generationId: 1, memberId: 'm' };
  assert.equal((await alice.ask(HEARTBEAT, 3, beat)).errorCode, NO_GROUP);
  const found = await alice.ask(FIND_COORDINATOR, 4, { key: '', coordinatorKeys: ['orders', 'billing-a'] });
  assert.deepEqual(
    found.coordinators.map(({ errorCode }) => errorCode),
    [NO_GROUP, 0],
  );
  const offsets = await alice.ask(OFFSET_FETCH, 8, {
    ...{ groupId: '', topics: null },
    groups: ['orders', 'billing-a'].map((groupId) => ({ groupId, topics: null })),
  });
  assert.deepEqual(
    offsets.groups.map(({ errorCode, topics }) => [errorCode, topics.length]),
    [
      [NO_GROUP, 0],
      [0, 1],
    ],
  );
  const listed = await alice.ask(LIST_GROUPS, 4, { statesFilter: [], typesFilter: [] });
  assert.deepEqual(listed.groups.map(({ groupId }) => groupId).sort(), ['billing-a', 'billing-b', 'billing-c']);
  const described = await alice.ask(DESCRIBE_GROUPS, 5, { groups: ['orders', 'billing-a'], includeAuthorizedOperations: false });
  assert.deepEqual(
    described.groups.map(({ errorCode }) => errorCode),
    [NO_GROUP, 0],
  );

  const erase = async (): Promise<number> => (await alice.ask(DELETE_GROUPS, 1, { groupsNames: ['billing-a'] })).results[0].errorCode;
  assert.equal(await erase(), NO_GROUP, 'to use it is not to delete it');
  await operator.allow('cleaner', 'billing-a', { actions: ['delete-group'], ...ofAlice });
  await eventually('it may delete it', async () => (await erase()) !== NO_GROUP);
  for (const name of ['billing', 'cleaner']) await operator.erase(name);
  await eventually('they are open again', async () => (await commit(alice, 'orders')) === 0);
  const ofOther = await alice.ask(DESCRIBE_GROUPS, 5, { groups: ['acme\0orders'], includeAuthorizedOperations: false });
  assert.equal(ofOther.groups[0].errorCode, NO_GROUP, 'no name leads into another tenant');
  alice.close();
});

test('kafka rights: a rule that names a stream decides about it, whatever rules say of its MQTT topics', async () => {
  const { operator, port } = await withUsers();
  const [alice, bob] = [await loggedIn(port, 'alice'), await loggedIn(port, 'bob')];
  await alice.ask(METADATA, 12, metadataOf(['app.one', 'other'], true));
  const produce = async (client: KafkaClient, topic: string): Promise<number> =>
    (await client.ask(PRODUCE, 9, produceOf(topic, 0, batchOf('x')))).responses[0].partitionResponses[0].errorCode;
  const fetch = async (client: KafkaClient, topic: string): Promise<number> =>
    (await client.ask(FETCH, 11, fetchOf(topic, 0, 0))).responses[0].partitions[0].errorCode;
  assert.equal(await produce(alice, 'app.one'), 0);

  await operator.allow('app', 'app.*', { actions: ['read-stream', 'create-stream', 'delete-stream'], ...ofAlice });
  await eventually('the rule counts', async () => (await produce(alice, 'app.one')) === NO_TOPIC);
  assert.deepEqual([await fetch(alice, 'app.one'), await fetch(alice, 'other'), await fetch(bob, 'app.one')], [0, NO_TOPIC, NO_TOPIC]);
  const create = async (client: KafkaClient, name: string): Promise<number> => {
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    return (await client.ask(CREATE_TOPICS, 7, { topics: [topic] })).topics[0].errorCode;
  };
  assert.deepEqual([await create(alice, 'app.two'), await create(alice, 'more'), await create(bob, 'app.three')], [0, NO_TOPIC, NO_TOPIC]);

  await operator.allow('topics', 'other', { actions: ['subscribe'], principal: { kind: 'user', value: 'bob' } });
  await eventually('what rules about topics give counts where no rule names the stream', async () => (await fetch(bob, 'other')) === 0);
  assert.equal(await fetch(alice, 'app.one'), 0);
  const remove = async (client: KafkaClient, name: string): Promise<number> =>
    (await client.ask(DELETE_TOPICS, 5, { topics: [], topicNames: [name], timeoutMs: 30_000 })).responses[0].errorCode;
  assert.deepEqual([await remove(bob, 'app.two'), await remove(alice, 'other')], [NO_TOPIC, NO_TOPIC]);
  assert.deepEqual([await remove(alice, 'app.two'), await remove(alice, 'app.one')], [0, 0]);
  for (const name of ['app', 'topics']) await operator.erase(name);
  await eventually('all is open again', async () => (await remove(alice, 'other')) === 0);
  for (const client of [alice, bob]) client.close();
});
