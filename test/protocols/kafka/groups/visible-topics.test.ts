import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { CREATE_ACLS } from '../../../../src/protocols/kafka/messages/access.js';
import { CONSUMER_GROUP_DESCRIBE, CONSUMER_GROUP_HEARTBEAT } from '../../../../src/protocols/kafka/messages/consumer-groups.js';
import { DESCRIBE_GROUPS } from '../../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../../src/protocols/kafka/messages/offsets.js';
import { METADATA } from '../../../../src/protocols/kafka/messages/topics.js';
import {
  ADD_PARTITIONS_TO_TXN,
  DESCRIBE_PRODUCERS,
  DESCRIBE_TRANSACTIONS,
  INIT_PRODUCER_ID,
} from '../../../../src/protocols/kafka/messages/transactions.js';
import { eventually } from '../../../resilience/deadline.js';
import type { KafkaClient } from '../kafka-client.js';
import { metadataOf, NO_ID } from '../requests.js';
import { loggedIn, withUsers } from '../users.js';

const [TOPIC, LITERAL, READ, ALLOW] = [2, 3, 3, 3];

async function commit(client: KafkaClient, groupId: string, names: readonly string[]): Promise<number[]> {
  const topics = names.map((name) => ({ name, topicId: NO_ID, partitions: [{ partitionIndex: 0, committedOffset: 42 }] }));
  const answer = await client.ask(OFFSET_COMMIT, 8, { groupId, memberId: '', topics });
  return answer.topics.map(({ partitions }) => partitions[0].errorCode);
}

/** The group, the consumer group and the transaction called `name` use the topics `shown` and `hidden`. Bob may read only the first. */
async function stage(context: TestContext, name: string): Promise<{ root: KafkaClient; bob: KafkaClient }> {
  const { operator, port } = await withUsers('runtime.shards=3');
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const [root, bob] = [await loggedIn(port, 'root'), await loggedIn(port, 'bob')];
  context.after(() => {
    root.close();
    bob.close();
  });
  const names = ['shown', 'hidden'];
  await root.ask(METADATA, 12, metadataOf(names, true));
  await eventually('the offsets are committed', async () => (await commit(root, name, names)).every((code) => code === ERROR.none));
  const join = { groupId: name, memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 1000, subscribedTopicNames: names, topicPartitions: [] };
  assert.equal((await root.ask(CONSUMER_GROUP_HEARTBEAT, 1, join)).errorCode, ERROR.none);
  const { producerId, producerEpoch } = await root.ask(INIT_PRODUCER_ID, 4, { transactionalId: name, transactionTimeoutMs: 60_000 });
  await root.ask(ADD_PARTITIONS_TO_TXN, 3, {
    transactions: [],
    v3AndBelowTransactionalId: name,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: names.map((topic) => ({ name: topic, partitions: [0] })),
  });
  const resource = { resourceType: TOPIC, resourceName: 'shown', resourcePatternType: LITERAL };
  await root.ask(CREATE_ACLS, 2, {
    creations: [{ ...resource, principal: 'User:bob', host: '*', operation: READ, permissionType: ALLOW }],
  });
  await eventually('the rule holds', async () => (await commit(bob, 'of-bob', ['hidden']))[0] === ERROR.topicAuthorizationFailed);
  return { root, bob };
}

test('kafka groups: answers about groups and transactions show only the topics that the client may describe', async (context) => {
  const { root, bob } = await stage(context, 'visible');
  const fetched = async (client: KafkaClient, names: readonly string[] | null): Promise<string[]> => {
    const topics = names?.map((name) => ({ name, partitionIndexes: [0] })) ?? null;
    const answer = await client.ask(OFFSET_FETCH, 7, { groupId: 'visible', topics, groups: [] });
    return answer.topics.map(({ name, partitions: [{ committedOffset, errorCode }] }) => `${name} ${committedOffset} ${errorCode}`);
  };
  assert.deepEqual(await fetched(root, null), ['shown 42 0', 'hidden 42 0']);
  assert.deepEqual(await fetched(bob, null), ['shown 42 0']);
  assert.deepEqual(await fetched(bob, ['shown', 'hidden', 'missing']), ['shown 42 0', 'hidden -1 29', 'missing -1 29']);
  assert.deepEqual(await commit(bob, 'of-bob', ['hidden', 'missing']), [29, 29], 'a refusal does not reveal which topics exist');

  const { groups } = await bob.ask(CONSUMER_GROUP_DESCRIBE, 1, { groupIds: ['visible'], includeAuthorizedOperations: false });
  assert.deepEqual([groups[0].errorCode, groups[0].members], [ERROR.topicAuthorizationFailed, []]);
  const { transactionStates } = await bob.ask(DESCRIBE_TRANSACTIONS, 0, { transactionalIds: ['visible'] });
  assert.deepEqual(transactionStates[0].topics, [{ topic: 'shown', partitions: [0] }]);
});

test('kafka groups: a group, transaction or partition that a request names many times is answered once', async (context) => {
  const { root } = await stage(context, 'repeated');
  // A larger request is served in pieces, and each piece answers its names once.
  const often = <T>(item: T): T[] => new Array<T>(6).fill(item);
  const ids = often('repeated');
  const topics = often({ name: 'shown', topicId: NO_ID, partitionIndexes: often(0) });
  const offsets = await root.ask(OFFSET_FETCH, 8, { groupId: '', groups: often({ groupId: 'repeated', topics }) });
  const producers = await root.ask(DESCRIBE_PRODUCERS, 0, { topics });
  const counts = [
    offsets.groups.flatMap((group) => group.topics).flatMap(({ partitions }) => partitions),
    producers.topics.flatMap(({ partitions }) => partitions),
    (await root.ask(DESCRIBE_GROUPS, 5, { groups: ids, includeAuthorizedOperations: false })).groups,
    (await root.ask(CONSUMER_GROUP_DESCRIBE, 1, { groupIds: ids, includeAuthorizedOperations: false })).groups,
    (await root.ask(DESCRIBE_TRANSACTIONS, 0, { transactionalIds: ids })).transactionStates,
  ].map(({ length }) => length);
  assert.deepEqual(counts, [1, 1, 1, 1, 1]);
});
