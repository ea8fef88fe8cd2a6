import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERROR } from '../../src/protocols/kafka/error-codes.js';
import { ALTER_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from '../../src/protocols/kafka/messages/configs.js';
import { DELETE_GROUPS } from '../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT } from '../../src/protocols/kafka/messages/offsets.js';
import { PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { SHARE_GROUP_HEARTBEAT } from '../../src/protocols/kafka/messages/share-groups.js';
import { SHARE_FETCH } from '../../src/protocols/kafka/messages/share-records.js';
import { DELETE_TOPICS } from '../../src/protocols/kafka/messages/topics.js';
import { ADD_OFFSETS_TO_TXN, INIT_PRODUCER_ID } from '../../src/protocols/kafka/messages/transactions.js';
import { read, said } from '../clients/run-ctl.js';
import { connectClient, connectInbox } from '../clients/running-broker.js';
import { BrokerProcess } from '../harness/broker-process.js';
import type { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { batchOf, NO_ID, produceOf, transactional } from '../protocols/kafka/requests.js';
import { groupConfigsOf, ShareRequests } from '../protocols/kafka/shares/share-requests.js';
import { createTopics, newTopic, TOPIC } from '../protocols/kafka/topic-requests.js';
import { loggedIn } from '../protocols/kafka/users.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';
import { dialPort, ok, RemotingClient } from '../protocols/rocketmq/remoting-client.js';
import { eventually } from '../resilience/deadline.js';

/* How far a login reaches in a tenant without rules. */

const SECRET = 'secret';
const PERSISTENT = { protocolVersion: 5, clean: false, properties: { sessionExpiryInterval: 600 } } as const;

async function commit(client: KafkaClient, groupId: string): Promise<number> {
  const topics = [{ name: 'mqtt', topicId: NO_ID, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
  return (await client.ask(OFFSET_COMMIT, 8, { groupId, memberId: '', topics })).topics[0].partitions[0].errorCode;
}

async function takeId(client: KafkaClient, transactionalId: string): Promise<number> {
  return (await client.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 })).errorCode;
}

async function deleteTopic(client: KafkaClient, name: string): Promise<number> {
  const request = { topics: [{ name, topicId: NO_ID }], topicNames: [], timeoutMs: 30_000 };
  return (await client.ask(DELETE_TOPICS, 6, request)).responses[0].errorCode;
}

test('owners', async (suite) => {
  const broker = await BrokerProcess.start(suite, 'kafka.tcp.enabled=true', ...WITH_ROCKETMQ);
  const ctl = (line: string) => said(broker, ...line.split(' '));
  const addUser = (name: string, isSuperuser = false) =>
    broker.ask({ verb: 'ask', question: 'mqtt-user-put', ask: { name, password: SECRET, hasSecretKey: true, isSuperuser } });
  const isAdvised = (action: string): Promise<unknown> =>
    eventually(`the log names ${action}`, () => new RegExp(`access.rule-needed.*needs a rule for ${action}`).test(broker.output));
  const kafka = async (user: string): Promise<KafkaClient> => {
    const client = await loggedIn(broker.portOf('kafka.tcp'), user);
    suite.after(() => client.close());
    return client;
  };

  await suite.test("a session goes to the device's first user, and to its next one once that is deleted", async (context) => {
    const lock = { ...PERSISTENT, clientId: 'lock-7', password: SECRET };
    const first = await connectClient(context, broker.url, { ...lock, username: 'lock' });
    await first.subscribeAsync('commands/#', { qos: 1 });
    await first.endAsync();
    await (await connectClient(context, broker.url)).publishAsync('commands/open', 'now', { qos: 1 });
    for (const name of ['lock', 'billing', 'sensor']) await addUser(name);
    const second = await connectInbox(context, broker.url, { ...lock, username: 'lock' });
    await eventually('the command arrives', () => second.inbox.messages.length === 1);
    await second.client.endAsync();
    await broker.stop();
    await broker.start();
    await assert.rejects(connectClient(context, broker.url, { ...lock, username: 'sensor' }), /Not authorized/);
    await ctl('user delete lock --yes');
    await connectClient(context, broker.url, { ...lock, username: 'sensor' });
  });

  await addUser('root', true);

  await suite.test('only its creator and superusers manage a stream', async () => {
    const [billing, sensor, root] = await Promise.all(['billing', 'sensor', 'root'].map(kafka));
    await ctl('stream create safety');
    assert.deepEqual(await createTopics(billing, [newTopic('orders'), newTopic('refunds')]), [0, 0]);
    const resources = [{ resourceType: TOPIC, resourceName: 'orders', configs: [{ name: 'retention.ms', value: '60000' }] }];
    const replaceConfigs = async (client: KafkaClient) =>
      (await client.ask(ALTER_CONFIGS, 2, { resources, validateOnly: false })).responses[0].errorCode;
    const denied = ERROR.topicAuthorizationFailed;
    assert.deepEqual([await replaceConfigs(sensor), await replaceConfigs(billing)], [denied, 0]);
    await ctl('stream change orders --retention-time 1d');
    assert.deepEqual([await deleteTopic(sensor, 'safety'), await deleteTopic(sensor, 'orders')], [denied, denied]);
    await isAdvised('delete-stream');
    assert.deepEqual([await deleteTopic(billing, 'orders'), await deleteTopic(root, 'refunds')], [0, 0]);
  });

  await suite.test('consumer groups and transactional ids belong to their first user, also after a crash', async () => {
    const [billing, root] = await Promise.all(['billing', 'root'].map(kafka));
    assert.equal(await commit(root, 'billing'), 0, 'a superuser prepares the offsets, and does not become the owner');
    assert.equal(await takeId(root, 'billing-1'), 0, 'nor does it by fencing a producer');
    assert.deepEqual([await commit(billing, 'billing'), await takeId(billing, 'billing-1')], [0, 0]);
    const { producerId, producerEpoch } = await root.ask(INIT_PRODUCER_ID, 4, { transactionalId: 'root-1', transactionTimeoutMs: 60_000 });
    await root.ask(ADD_OFFSETS_TO_TXN, 3, { transactionalId: 'root-1', producerId, producerEpoch, groupId: 'other' });
    const member = { groupId: 'jobs', memberId: 'a', memberEpoch: 0, rackId: null, subscribedTopicNames: ['mqtt'] };
    const { assignment } = await billing.ask(SHARE_GROUP_HEARTBEAT, 1, member);
    await broker.kill();
    await broker.start();

    const sensor = await kafka('sensor');
    const share = new ShareRequests('jobs', 'b', assignment?.topicPartitions[0]?.topicId ?? NO_ID);
    const ofGroups = [
      await commit(sensor, 'billing'),
      (await sensor.ask(DELETE_GROUPS, 2, { groupsNames: ['billing'] })).results[0].errorCode,
      (await sensor.ask(SHARE_GROUP_HEARTBEAT, 1, { ...member, memberId: 'b' })).errorCode,
      (await sensor.ask(SHARE_FETCH, 2, share.fetch())).errorCode,
      (await sensor.ask(INCREMENTAL_ALTER_CONFIGS, 1, groupConfigsOf('jobs', { 'share.auto.offset.reset': 'earliest' }))).responses[0]
        .errorCode,
    ];
    assert.deepEqual(ofGroups, new Array(5).fill(ERROR.groupAuthorizationFailed));
    await isAdvised('use-group');
    const records = { ...produceOf('mqtt', 0, transactional(batchOf('x'), producerId, producerEpoch, 0)), transactionalId: 'root-1' };
    const produced = (await sensor.ask(PRODUCE, 12, records)).responses[0].partitionResponses[0].errorCode;
    const ofIds = [await takeId(sensor, 'billing-1'), await takeId(sensor, 'root-1'), produced];
    assert.deepEqual(ofIds, new Array(3).fill(ERROR.transactionalIdAuthorizationFailed));
    assert.equal(await commit(await kafka('root'), 'billing'), 0);
    assert.equal(await commit(await kafka('billing'), 'billing'), 0);
  });

  await suite.test("RocketMQ's consumers keep to the same owners, until the owner is deleted or a rule decides", async (context) => {
    const client = new RemotingClient(dialPort(broker.portOf('rocketmq.broker')));
    context.after(() => client.close());
    client.credentials = ['sensor', SECRET];
    for (const refused of [client.pull('billing', 'mqtt', 0), client.pop('billing', 'mqtt')])
      assert.match(String((await refused).remark), /belongs to another user; sharing it needs a rule for use-group/);
    await ok(client.join('one', 'sensors', { topic: 'mqtt' }));
    assert.equal(await commit(await kafka('billing'), 'sensors'), ERROR.groupAuthorizationFailed);

    await ctl('user delete billing --yes');
    assert.equal(await takeId(await kafka('sensor'), 'billing-1'), 0);
    await addUser('audit');
    await ctl('acl add the-restaurant allow sensors --user audit --action use-group --allow-rest --yes');
    await addUser('other');
    const [audit, other] = await Promise.all(['audit', 'other'].map(kafka));
    const outcomes = [await commit(audit, 'sensors'), await commit(other, 'sensors'), await commit(other, 'own')];
    assert.deepEqual(outcomes, [0, ERROR.groupAuthorizationFailed, 0], 'the rule for the rest leaves groups to their owners');
  });

  await suite.test('deleting the last rules opens nothing, even all at once, until the closing rule is deleted too', async (context) => {
    const names = ['one', 'two', 'three'];
    for (const name of names) await ctl(`acl add ${name} allow ${name}/# --user sensor --yes`);
    const [{ errorCode }] = (await (await kafka('other')).ask(DELETE_GROUPS, 2, { groupsNames: ['own'] })).results;
    assert.equal(errorCode, ERROR.groupAuthorizationFailed, 'with rules about topics, the earlier rule for the rest deletes no group');
    await Promise.all(
      [...names, 'the-restaurant', 'the-rest-of-groups'].map((name) =>
        broker.ask({ verb: 'ask', question: 'mqtt-acl-rule-delete', ask: { name } }),
      ),
    );
    assert.deepEqual(
      (await read(broker, 'acl', 'list')).items.map(({ name }: { name: string }) => name),
      ['closed-groups', 'closed-topics'],
    );
    const sensor = await connectClient(context, broker.url, { protocolVersion: 5, username: 'sensor', password: SECRET });
    await assert.rejects(sensor.subscribeAsync('pay/#'), /Not authorized/);
    assert.match(await ctl('acl delete closed-topics --yes'), /all clients can use them again/);
    await sensor.subscribeAsync('pay/#');
  });
});
