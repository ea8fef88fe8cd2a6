import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import {
  GROUP_DELETE,
  GROUP_LIST,
  GROUP_MEMBERS,
  GROUP_PARTITIONS,
  GROUP_RESET,
  GROUP_RESET_TEST,
  GROUP_SHOW,
  type GroupResetAsk,
} from '../../../../../src/admin/questions/groups.js';
import { TENANTS } from '../../../../../src/admin/questions/mqtt-rules.js';
import type { Page, PageAsk, Question } from '../../../../../src/admin/questions/question.js';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../../../src/protocols/kafka/messages/consumer-groups.js';
import { JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from '../../../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT } from '../../../../../src/protocols/kafka/messages/offsets.js';
import { PRODUCE } from '../../../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../../../src/protocols/kafka/messages/topics.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { KafkaClient } from '../../../../protocols/kafka/kafka-client.js';
import { batchOf, metadataOf, NO_ID, produceOf } from '../../../../protocols/kafka/requests.js';
import { eventually } from '../../../../resilience/deadline.js';
import { listenerOf } from '../../../listener-rig.js';
import { sharedNode } from '../../../shared-node.js';

/* Consumer groups, as operators see and change them. Groups and partitions are spread over two shards. */

const PARTITIONS = 16;
const EACH = 10;
let node: RunningNode;
let client: KafkaClient;

before(async () => {
  node = await sharedNode('kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'kafka.default_partitions=16');
  client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
  await client.ask(METADATA, 12, metadataOf(['orders'], true));
  const values = Array.from({ length: EACH }, (_, at) => String(at));
  for (let partition = 0; partition < PARTITIONS; partition += 1)
    await client.ask(PRODUCE, 9, produceOf('orders', partition, batchOf(...values)));
});

async function ask<A extends object, R extends object>(question: Question<A, R>, given: Partial<A>): Promise<R> {
  const answer = await node.query({ verb: 'ask', question: question.name, ask: given });
  return question.answers.parse(JSON.parse(JSON.stringify(answer)));
}

async function allOf<A extends PageAsk, Row>(question: Question<A, Page<Row>>, given: Partial<A>): Promise<Row[]> {
  const rows: Row[] = [];
  const rest: Partial<A> = { ...given };
  for (let after = ''; ;) {
    const page: Page<Row> = await ask(question, { ...rest, after });
    assert.deepEqual(page.silent, []);
    rows.push(...page.items);
    if (page.next === null) return rows;
    after = page.next;
  }
}

async function commit(groupId: string, partitionIndex: number, committedOffset: number): Promise<void> {
  const place = { partitionIndex, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' };
  const { topics } = await client.ask(OFFSET_COMMIT, 8, {
    ...{ groupId, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
    topics: [{ name: 'orders', topicId: NO_ID, partitions: [place] }],
  });
  assert.equal(topics[0].partitions[0].errorCode, 0);
}

test('groups for operators: all shards are listed in one order, page by page, with their lag', async () => {
  const names = Array.from({ length: 9 }, (_, at) => `listed-${at}`);
  for (const [at, name] of names.entries()) for (const partition of [at, at + 1]) await commit(name, partition, at);
  const rows = await allOf(GROUP_LIST, { match: 'listed-*', limit: 2 });
  assert.deepEqual(
    rows.map(({ group, lag, partitions, state }) => [group, lag, partitions, state]),
    names.map((name, at) => [name, 2 * (EACH - at), 2, 'Empty']),
  );
  assert.deepEqual(await allOf(GROUP_LIST, { match: 'listed-*', tenant: 'acme' }), []);
  assert.deepEqual(await allOf(GROUP_LIST, { match: 'listed-*', state: 'stable' }), []);
  assert.equal((await ask(GROUP_SHOW, { group: 'listed-3' })).group.lag, 14);
  await assert.rejects(ask(GROUP_SHOW, { group: 'listed-' }), /RMQ-1023/);
});

test('groups for operators: a reset is shown first, stays within the log, and holds', async () => {
  for (const partition of [1, 2, 9]) await commit('moved', partition, 5);
  const offsets = async (): Promise<string> =>
    (await allOf(GROUP_PARTITIONS, { group: 'moved', limit: 2 })).map(({ partition, offset }) => `${partition}:${offset}`).join(' ');
  const reset = (given: Partial<GroupResetAsk>) => allOf(GROUP_RESET, { group: 'moved', limit: 2, ...given });
  const shown = await allOf(GROUP_RESET_TEST, { group: 'moved', to: 'shift', value: -2, limit: 2 });
  assert.deepEqual(shown[0], { topic: 'orders', partition: 1, before: 5, start: 0, offset: 3, lag: 7 });
  assert.equal(await offsets(), '1:5 2:5 9:5');
  await reset({ to: 'shift', value: -2 });
  assert.equal(await offsets(), '1:3 2:3 9:3');
  await reset({ to: 'offset', value: 99, partition: 2 });
  assert.equal(await offsets(), '1:3 2:10 9:3');
  await reset({ to: 'earliest', topic: 'ord*' });
  const allAt = (offset: number): string => Array.from({ length: PARTITIONS }, (_, partition) => `${partition}:${offset}`).join(' ');
  assert.equal(await offsets(), allAt(0), 'a partition without an offset is reset too');
  await reset({ to: 'time', value: Date.now() + 60_000 });
  assert.equal(await offsets(), allAt(EACH));
  await reset({ to: 'time', value: 1 });
  assert.equal(await offsets(), allAt(0));
  assert.equal((await reset({ to: 'latest', topic: 'orders' })).length, PARTITIONS, 'a topic that is named is meant as a whole');
  assert.equal((await ask(GROUP_SHOW, { group: 'moved' })).group.partitions, PARTITIONS);
  assert.match((await ask(GROUP_DELETE, { group: 'moved' })).text, /deleted/);
  await assert.rejects(ask(GROUP_DELETE, { group: 'moved' }), /RMQ-1023/);
  await assert.rejects(reset({ to: 'latest' }), /RMQ-1023/);
});

test('groups for operators: a tenant has groups of its own, also one of the same name', async () => {
  await ask(TENANTS.put, { name: 'acme', expected: null });
  const begin = (tenant: string): Promise<unknown> =>
    ask(GROUP_RESET, { tenant, group: 'same', topic: 'mqtt', partition: 3, to: 'latest' });
  await begin('default');
  await eventually('the tenant has its stream', () =>
    begin('acme').then(
      () => true,
      () => false,
    ),
  );
  const rows = await allOf(GROUP_LIST, { match: 'same', limit: 1 });
  assert.deepEqual(rows.map(({ tenant }) => tenant).sort(), ['acme', 'default']);
  await ask(GROUP_DELETE, { tenant: 'acme', group: 'same' });
  assert.deepEqual(
    (await allOf(GROUP_LIST, { match: 'same' })).map(({ tenant }) => tenant),
    ['default'],
  );
});

test('groups for operators: members are shown with their partitions, and keep the group from being changed', async () => {
  const group = { groupId: 'busy', groupInstanceId: null };
  const joined = await client.ask(JOIN_GROUP, 3, {
    ...{ ...group, sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000, memberId: '', protocolType: 'consumer' },
    protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
  });
  const { memberId, generationId } = joined;
  const assignment = Buffer.from(`0000000000010006${Buffer.from('orders').toString('hex')}000000020000000300000004ffffffff`, 'hex');
  await client.ask(SYNC_GROUP, 3, { ...group, generationId, memberId, assignments: [{ memberId, assignment }] });
  await commitAs(memberId, generationId);
  const rows = await allOf(GROUP_PARTITIONS, { group: 'busy' });
  assert.deepEqual(
    rows.map((row) => [row.partition, row.offset, row.end, row.lag, row.clientId, row.memberId === memberId]),
    [
      [3, 4, EACH, 6, 'test', true],
      [4, null, EACH, null, 'test', true],
    ],
  );
  const [member] = await allOf(GROUP_MEMBERS, { group: 'busy' });
  assert.deepEqual([member.partitions, member.clientId, member.address], [2, 'test', '127.0.0.1']);
  const { group: shown } = await ask(GROUP_SHOW, { group: 'busy' });
  assert.deepEqual([shown.state, shown.members, shown.protocol], ['Stable', 1, 'range']);
  await assert.rejects(ask(GROUP_RESET, { group: 'busy', to: 'latest' }), /RMQ-1031 .*has members/);
  await assert.rejects(ask(GROUP_RESET_TEST, { group: 'busy', to: 'latest' }), /RMQ-1031 .*has members/);
  assert.equal((await ask(GROUP_RESET_TEST, { group: 'busy', to: 'latest', whileActive: true })).items[0].offset, EACH);
  await assert.rejects(ask(GROUP_DELETE, { group: 'busy' }), /RMQ-1031 .*has members/);
  await client.ask(LEAVE_GROUP, 2, { groupId: 'busy', memberId, members: [] });
  await ask(GROUP_DELETE, { group: 'busy' });
});

test('groups for operators: where the broker divides partitions, each has its member too', async () => {
  const said = { groupId: 'divided', instanceId: null, rackId: null, subscribedTopicRegex: null, serverAssignor: null };
  const heartbeat = (memberEpoch: number, topicPartitions: [] | null) =>
    client.ask(CONSUMER_GROUP_HEARTBEAT, 1, {
      ...{ ...said, memberId: 'm-1', memberEpoch, topicPartitions, rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'] },
    });
  assert.equal((await heartbeat(0, [])).errorCode, 0);
  const rows = await allOf(GROUP_PARTITIONS, { group: 'divided', limit: 5 });
  assert.deepEqual([rows.length, new Set(rows.map(({ memberId }) => memberId))], [PARTITIONS, new Set(['m-1'])]);
  const { group } = await ask(GROUP_SHOW, { group: 'divided' });
  assert.deepEqual([group.type, group.state, group.protocol, group.members], ['consumer', 'Stable', 'uniform', 1]);
  assert.equal((await allOf(GROUP_MEMBERS, { group: 'divided' }))[0].partitions, PARTITIONS);
  await assert.rejects(ask(GROUP_RESET, { group: 'divided', topic: 'orders', to: 'latest' }), /RMQ-1031 .*has members/);
  await heartbeat(-1, null);
  await ask(GROUP_DELETE, { group: 'divided' });
  await assert.rejects(ask(GROUP_SHOW, { group: 'divided' }), /RMQ-1023/);
  client.close();
});

async function commitAs(memberId: string, generationIdOrMemberEpoch: number): Promise<void> {
  await client.ask(OFFSET_COMMIT, 8, {
    ...{ groupId: 'busy', generationIdOrMemberEpoch, memberId, groupInstanceId: null },
    topics: [
      {
        ...{ name: 'orders', topicId: NO_ID },
        partitions: [{ partitionIndex: 3, committedOffset: 4, committedLeaderEpoch: -1, committedMetadata: '' }],
      },
    ],
  });
}
