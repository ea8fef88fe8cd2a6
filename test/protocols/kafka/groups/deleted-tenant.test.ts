import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GROUP_LIST } from '../../../../src/admin/questions/groups.js';
import { USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { TENANT_CLEAR, TENANTS } from '../../../../src/admin/questions/mqtt-rules.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../../src/protocols/kafka/messages/consumer-groups.js';
import { JOIN_GROUP, LIST_GROUPS } from '../../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT } from '../../../../src/protocols/kafka/messages/offsets.js';
import { ADD_OFFSETS_TO_TXN, INIT_PRODUCER_ID, LIST_TRANSACTIONS } from '../../../../src/protocols/kafka/messages/transactions.js';
import { eventually } from '../../../resilience/deadline.js';
import type { KafkaClient } from '../kafka-client.js';
import { NO_ID } from '../requests.js';
import { loggedIn, withUsers } from '../users.js';

const NAMES = ['a', 'b', 'c', 'd'];

/** Groups of each kind and open transactions, under enough names to reach every shard. */
async function populate(client: KafkaClient): Promise<void> {
  for (const name of NAMES) {
    const topics = [{ name: 'mqtt', topicId: NO_ID, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
    await eventually('the offset is committed', async () => {
      const answer = await client.ask(OFFSET_COMMIT, 8, { groupId: `offsets-${name}`, memberId: '', topics });
      return answer.topics[0].partitions[0].errorCode === ERROR.none;
    });
    const protocols = [{ name: 'range', metadata: new Uint8Array(0) }];
    await client.ask(JOIN_GROUP, 9, {
      groupId: `classic-${name}`,
      memberId: '',
      sessionTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols,
    });
    const member = { memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 1000, subscribedTopicNames: ['mqtt'], topicPartitions: [] };
    await client.ask(CONSUMER_GROUP_HEARTBEAT, 1, { groupId: `consumers-${name}`, ...member });
    const { producerId, producerEpoch } = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId: name, transactionTimeoutMs: 60_000 });
    await client.ask(ADD_OFFSETS_TO_TXN, 3, { transactionalId: name, producerId, producerEpoch, groupId: `offsets-${name}` });
  }
}

async function counts(client: KafkaClient): Promise<[groups: number, transactionalIds: number]> {
  const { groups } = await client.ask(LIST_GROUPS, 5, { statesFilter: [], typesFilter: [] });
  const { transactionStates } = await client.ask(LIST_TRANSACTIONS, 0, { stateFilters: [], producerIdFilters: [] });
  return [groups.length, transactionStates.length];
}

test('kafka groups: the groups and transactional ids of a deleted tenant go with it, and those of other tenants stay', async (context) => {
  const { node, operator, port } = await withUsers('runtime.shards=3');
  const enter = async (tenant: string): Promise<KafkaClient> => {
    await node.query({ verb: 'ask', question: TENANTS.put.name, ask: { name: tenant } });
    await operator.ask(USER_PUT, { tenant, name: 'carol', password: 'secret' });
    const client = await loggedIn(port, `${tenant}@carol`);
    context.after(() => client.close());
    return client;
  };
  const [acme, other] = [await enter('acme'), await enter('other')];
  await populate(acme);
  await populate(other);
  assert.deepEqual(await counts(acme), [12, 4]);

  await operator.ask(TENANT_CLEAR, { name: 'acme' });
  await eventually(
    'operators see no group of the tenant',
    async () => (await operator.ask(GROUP_LIST, { tenant: 'acme' })).items.length === 0,
  );
  assert.deepEqual(await counts(await enter('acme')), [0, 0]);
  assert.deepEqual(await counts(other), [12, 4]);
});
