import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { CONSUMER_LIST } from '../../../../../src/admin/questions/consumers.js';
import { GROUP_DELETE, GROUP_LIST, GROUP_PARTITIONS, GROUP_RESET, GROUP_SHOW } from '../../../../../src/admin/questions/groups.js';
import { ERROR } from '../../../../../src/protocols/kafka/error-codes.js';
import {
  ALTER_SHARE_GROUP_OFFSETS,
  DELETE_SHARE_GROUP_OFFSETS,
  DESCRIBE_SHARE_GROUP_OFFSETS,
} from '../../../../../src/protocols/kafka/messages/share-offsets.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import type { KafkaClient } from '../../../../protocols/kafka/kafka-client.js';
import { eventually } from '../../../../resilience/deadline.js';
import { sharedNode } from '../../../shared-node.js';
import { askOf, commitOffsets } from './consumer-rig.js';
import { busyShareGroup, WITH_SHARE_GROUPS } from './share-rig.js';

let node: RunningNode;

before(async () => {
  node = await sharedNode(...WITH_SHARE_GROUPS);
});

/** @returns the start offset and the lag of each partition, as Kafka's tools see them. */
async function offsetsOf(client: KafkaClient, groupId: string): Promise<number[][]> {
  const { groups } = await client.ask(DESCRIBE_SHARE_GROUP_OFFSETS, 1, { groups: [{ groupId, topics: null }] });
  return groups[0].topics.flatMap(({ partitions }) => partitions.map(({ startOffset, lag }) => [startOffset, lag]));
}

test('share groups: every view of the lag leaves out the settled records after the start offset', async (context) => {
  const { client } = await busyShareGroup(context, node, 'mail');
  const { group } = await askOf(node, GROUP_SHOW, { group: 'mail' });
  assert.deepEqual([group.type, group.state, group.members, group.lag, group.acquired], ['share', 'Stable', 2, 9, 3]);
  const [row] = (await askOf(node, GROUP_PARTITIONS, { group: 'mail' })).items;
  assert.deepEqual([row.offset, row.end, row.lag, row.acquired, row.members], [2, 15, 9, 3, 2]);
  assert.equal((await askOf(node, CONSUMER_LIST, { match: 'mail' })).totalLag, 9);
  assert.deepEqual(await offsetsOf(client, 'mail'), [[2, 9]]);
  let metrics = '';
  // A scrape does not wait for busy shards.
  await eventually('the group has metrics', async () => {
    metrics = await (await fetch(`http://${node.httpAddress}/metrics`)).text();
    return /_acquired\{.*group="mail"/.test(metrics);
  });
  const samples = [...metrics.matchAll(/^robustmq_kafka_group_(\w+)\{.*group="mail".*\} (\d+)$/gm)];
  assert.deepEqual(Object.fromEntries(samples.map(([, name, value]) => [name, Number(value)])), { members: 2, lag: 9, acquired: 3 });
});

test('share groups: an operator resets and deletes a group once its members have left', async (context) => {
  const { client, leave } = await busyShareGroup(context, node, 'print');
  await assert.rejects(askOf(node, GROUP_RESET, { group: 'print', to: 'earliest' }), /has members/);
  await assert.rejects(askOf(node, GROUP_DELETE, { group: 'print' }), /has members/);
  await leave();
  const { items } = await askOf(node, GROUP_RESET, { group: 'print', to: 'shift', value: -1 });
  assert.deepEqual(items, [{ topic: 'print', partition: 0, before: 2, offset: 1, start: 0, lag: 14 }]);
  assert.deepEqual(await offsetsOf(client, 'print'), [[1, 14]], 'the accepted records count again');
  await askOf(node, GROUP_DELETE, { group: 'print' });
  assert.deepEqual((await askOf(node, GROUP_LIST, { match: 'print' })).items, []);
  assert.deepEqual(await offsetsOf(client, 'print'), []);
});

test('share groups: an invalid start offset or a group of another type is refused, and no offset changes', async (context) => {
  const { client, leave } = await busyShareGroup(context, node, 'scan');
  await leave();
  await commitOffsets(client, 'readers', 'scan', [4]);
  const topicsAt = (startOffset: number) => [{ topicName: 'scan', partitions: [{ partitionIndex: 0, startOffset }] }];
  const { responses } = await client.ask(ALTER_SHARE_GROUP_OFFSETS, 0, { groupId: 'scan', topics: topicsAt(-2) });
  assert.equal(responses[0].partitions[0].errorCode, ERROR.invalidRequest);
  assert.deepEqual(await offsetsOf(client, 'scan'), [[2, 9]]);
  const request = { groupId: 'readers', topics: topicsAt(0) };
  assert.equal((await client.ask(ALTER_SHARE_GROUP_OFFSETS, 0, request)).errorCode, ERROR.groupIdNotFound);
  assert.equal((await client.ask(DELETE_SHARE_GROUP_OFFSETS, 0, request)).errorCode, ERROR.groupIdNotFound);
  assert.deepEqual(await offsetsOf(client, 'readers'), []);
  assert.equal((await askOf(node, GROUP_PARTITIONS, { group: 'readers' })).items[0].offset, 4);
});
