import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { CONSUMER_GROUP_DESCRIBE, CONSUMER_GROUP_HEARTBEAT } from '../../../../src/protocols/kafka/messages/consumer-groups.js';
import { DELETE_GROUPS, DESCRIBE_GROUPS, JOIN_GROUP, LEAVE_GROUP, LIST_GROUPS } from '../../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../../src/protocols/kafka/messages/offsets.js';
import { CREATE_TOPICS, METADATA } from '../../../../src/protocols/kafka/messages/topics.js';
import { ADD_OFFSETS_TO_TXN, INIT_PRODUCER_ID, TXN_OFFSET_COMMIT } from '../../../../src/protocols/kafka/messages/transactions.js';
import type { RequestOf } from '../../../../src/protocols/kafka/wire/api.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { KafkaClient } from '../kafka-client.js';
import { metadataOf, NO_ID } from '../requests.js';

/* Consumer groups as clients see them, spread over the shards of one broker. */

const broker = new BrokerProcess({ settings: ['runtime.shards=4', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
let client: KafkaClient;

async function connect(): Promise<void> {
  await broker.start();
  client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
}

before(async () => {
  await connect();
  const topics = ['orders', 'order-lines'].map((name) => ({ name, numPartitions: 16, replicationFactor: 1, assignments: [], configs: [] }));
  await client.ask(CREATE_TOPICS, 7, { topics });
});
after(() => broker.dispose());

type Said = Partial<RequestOf<typeof CONSUMER_GROUP_HEARTBEAT>>;

/** Joins, unless it says another epoch. @returns the error, the epoch and how many partitions it has. */
async function heartbeat(groupId: string, memberEpoch = 0, said: Said = {}): Promise<readonly [number, number, number | null]> {
  const isNew = memberEpoch === 0;
  const answer = await client.ask(CONSUMER_GROUP_HEARTBEAT, 1, {
    ...{ groupId, memberId: 'm', memberEpoch, instanceId: null, rackId: null, serverAssignor: null },
    ...{ rebalanceTimeoutMs: isNew ? 60_000 : -1, subscribedTopicNames: isNew ? ['orders'] : null, subscribedTopicRegex: null },
    ...{ topicPartitions: isNew ? [] : null, ...said },
  });
  const { errorCode, memberEpoch: epoch, assignment } = answer;
  return [errorCode, epoch, assignment?.topicPartitions.reduce((sum, { partitions }) => sum + partitions.length, 0) ?? null];
}

function commit(groupId: string, memberId: string, epoch: number, version = 9) {
  const place = { partitionIndex: 1, committedOffset: 7, committedLeaderEpoch: -1, committedMetadata: '' };
  return client
    .ask(OFFSET_COMMIT, version, {
      ...{ groupId, generationIdOrMemberEpoch: epoch, memberId, groupInstanceId: null },
      topics: [{ name: 'orders', topicId: NO_ID, partitions: [place] }],
    })
    .then(({ topics }) => topics[0].partitions[0].errorCode);
}

function joinClassic(groupId: string, memberId = '') {
  return client.ask(JOIN_GROUP, 9, {
    ...{ groupId, memberId, sessionTimeoutMs: 10_000, groupInstanceId: null, protocolType: 'consumer', reason: null },
    protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
  });
}

test('kafka consumer groups: members and their epochs outlive kill -9, wherever the group is', async () => {
  const groups = Array.from({ length: 8 }, (_, group) => `kept-${group}`);
  for (const group of groups) assert.deepEqual(await heartbeat(group), [0, 2, 16]);
  await broker.kill();
  await connect();
  for (const group of groups) {
    const [errorCode, epoch, partitions] = await heartbeat(group, 2);
    assert.deepEqual([errorCode, epoch > 2, partitions], [0, true, null]);
    assert.equal(await commit(group, 'm', epoch), 0);
    assert.equal((await heartbeat(group, -1))[0], 0);
  }
  const { groups: described } = await client.ask(CONSUMER_GROUP_DESCRIBE, 1, { groupIds: groups, includeAuthorizedOperations: false });
  assert.deepEqual(new Set(described.map(({ groupState }) => groupState)), new Set(['Empty']));
  const { results } = await client.ask(DELETE_GROUPS, 2, { groupsNames: groups });
  assert.ok(results.every(({ errorCode }) => errorCode === 0));
});

test('kafka consumer groups: members say their epoch with offsets', async () => {
  const [, epoch] = await heartbeat('offsets');
  assert.deepEqual(
    [await commit('offsets', 'm', epoch), await commit('offsets', 'm', epoch + 1), await commit('offsets', 'x', epoch)],
    [0, 113, 25],
  );
  assert.deepEqual([await commit('offsets', 'm', epoch, 8), await commit('offsets', '', -1)], [35, 25]);
  const fetch = async (memberId: string | null, memberEpoch: number) => {
    const asked = { groupId: 'offsets', memberId, memberEpoch, topics: null };
    const [group] = (await client.ask(OFFSET_FETCH, 9, { groupId: '', topics: null, groups: [asked] })).groups;
    return group.errorCode === 0 ? group.topics[0].partitions[0].committedOffset : -group.errorCode;
  };
  assert.deepEqual(
    [await fetch('m', epoch), await fetch(null, -1), await fetch('m', epoch + 1), await fetch('x', epoch)],
    [7, 7, -113, -25],
  );
});

test('kafka consumer groups: an earlier epoch commits the partitions that the member has had since then, also in a transaction', async () => {
  const groupId = 'earlier';
  const [, first] = await heartbeat(groupId);
  const [, second] = await heartbeat(groupId, first, { subscribedTopicNames: ['orders', 'order-lines'] });
  assert.ok(second > first);
  assert.deepEqual([await commit(groupId, 'm', first), await commit(groupId, 'm', first - 1)], [0, 113]);

  const { producerId, producerEpoch } = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId: groupId, transactionTimeoutMs: 60_000 });
  const producer = { transactionalId: groupId, producerId, producerEpoch, groupId };
  await client.ask(ADD_OFFSETS_TO_TXN, 3, producer);
  const stage = async (name: string): Promise<number> => {
    const topics = [{ name, topicId: NO_ID, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
    const answer = await client.ask(TXN_OFFSET_COMMIT, 3, { ...producer, memberId: 'm', generationIdOrMemberEpoch: first, topics });
    return answer.topics[0].partitions[0].errorCode;
  };
  assert.deepEqual([await stage('orders'), await stage('order-lines')], [0, 22], 'ILLEGAL_GENERATION lets a producer abort and go on');
});

test('kafka consumer groups: a group is of one protocol at a time, and may change without members', async () => {
  const [, epoch] = await heartbeat('both');
  assert.equal((await joinClassic('both')).errorCode, 23);
  const listed = await client.ask(LIST_GROUPS, 5, { statesFilter: ['stable'], typesFilter: ['consumer'] });
  assert.ok(listed.groups.some(({ groupId, groupType }) => groupId === 'both' && groupType === 'consumer'));
  const described = await client.ask(DESCRIBE_GROUPS, 6, { groups: ['both'], includeAuthorizedOperations: false });
  assert.deepEqual([described.groups[0].errorCode, described.groups[0].groupState], [69, 'Dead']);
  const members = [{ memberId: 'm', groupInstanceId: null, reason: null }];
  assert.equal((await client.ask(LEAVE_GROUP, 5, { groupId: 'both', memberId: '', members })).members[0].errorCode, 0, 'put out');
  assert.equal((await heartbeat('both', epoch))[0], 25);
  const { memberId } = await joinClassic('both');
  assert.equal((await joinClassic('both', memberId)).errorCode, 0);
  assert.equal((await heartbeat('both'))[0], 69);
  const { groups } = await client.ask(CONSUMER_GROUP_DESCRIBE, 0, { groupIds: ['both'], includeAuthorizedOperations: false });
  assert.equal(groups[0].errorCode, 69, 'so that clients ask with DescribeGroups');
});

test('kafka consumer groups: a pattern has to match whole names, and is refused if it is none', async () => {
  const match = (subscribedTopicRegex: string) => heartbeat(subscribedTopicRegex, 0, { subscribedTopicNames: null, subscribedTopicRegex });
  assert.deepEqual(
    [await match('order'), await match('order.*'), await match('orders|order-lines')],
    [
      [0, 2, 0],
      [0, 2, 32],
      [0, 2, 32],
    ],
  );
  for (const same of ['\\Qorder-lines\\E', '\\A(?P<word>\\w+)-.*\\z', '^order\\-lines$']) assert.deepEqual(await match(same), [0, 2, 16]);
  for (const none of ['(', 'a)(b', '(a)\\1']) assert.equal((await match(none))[0], 128);
  const { topics } = await client.ask(METADATA, 12, metadataOf(['orders']));
  const byId = await client.ask(METADATA, 12, { ...metadataOf([]), topics: [{ name: '', topicId: topics[0].topicId }] });
  assert.equal(byId.topics[0].name, 'orders', 'clients ask for the names of what they get');
});

test('kafka consumer groups: what a member says has to make sense', async () => {
  const faults: readonly (readonly [number, Said])[] = [
    [42, { memberId: '' }],
    [42, { rebalanceTimeoutMs: -1 }],
    [42, { topicPartitions: null }],
    [42, { subscribedTopicNames: null }],
    [42, { instanceId: '' }],
    [42, { memberEpoch: -3 }],
    [42, { memberEpoch: -2 }],
    [42, { memberId: 'x'.repeat(250) }],
    [24, { groupId: 'x'.repeat(401) }],
    [69, { memberEpoch: 1 }],
    [112, { serverAssignor: 'sticky' }],
  ];
  for (const [errorCode, said] of faults) assert.equal((await heartbeat('nonsense', 0, said))[0], errorCode, JSON.stringify(said));
});
