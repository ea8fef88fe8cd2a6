import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUDIT_LIST } from '../../../src/admin/questions/audit.js';
import { ACL_RULES, USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../../src/admin/questions/mqtt-rules.js';
import { STREAM_CREATE, STREAM_SHOW } from '../../../src/admin/questions/streams.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { NO_QUOTAS } from '../../../src/metadata/catalogue/resources.js';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../src/protocols/kafka/messages/configs.js';
import { DELETE_RECORDS, FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import {
  CREATE_PARTITIONS,
  CREATE_TOPICS,
  DELETE_TOPICS,
  DESCRIBE_TOPIC_PARTITIONS,
  METADATA,
} from '../../../src/protocols/kafka/messages/topics.js';
import { LARGE_REQUEST_COST } from '../../../src/protocols/kafka/wire/budget.js';
import { startNode } from '../../../src/runtime/main/node.js';
import { Operator } from '../../auth/operator.js';
import { eventually } from '../../resilience/deadline.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { settingsFor, TRANSPORTS } from '../../runtime/running-node.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, metadataOf, NO_ID, produceOf } from './requests.js';
import { createTopics, newTopic, settingsOf, TOPIC } from './topic-requests.js';
import { loggedIn, withUsers } from './users.js';

const SHARDS = 'runtime.shards=3';
const [SET, DELETE] = [0, 1];

async function alter(client: KafkaClient, resourceName: string, ...changes: readonly [number, string, string | null][]): Promise<number> {
  const configs = changes.map(([configOperation, name, value]) => ({ name, configOperation, value }));
  const resources = [{ resourceType: TOPIC, resourceName, configs }];
  return (await client.ask(INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false })).responses[0].errorCode;
}

async function grow(client: KafkaClient, name: string, count: number, validateOnly = false): Promise<number> {
  return (await client.ask(CREATE_PARTITIONS, 3, { topics: [{ name, count }], timeoutMs: 30_000, validateOnly })).results[0].errorCode;
}

async function deleteTopic(client: KafkaClient, name: string | null, topicId = NO_ID) {
  return (await client.ask(DELETE_TOPICS, 6, { topics: [{ name, topicId }], topicNames: [], timeoutMs: 30_000 })).responses[0];
}

async function metadata(client: KafkaClient, name: string, mayCreate = false) {
  return (await client.ask(METADATA, 12, metadataOf([name], mayCreate))).topics[0];
}

test('kafka topics: CreateTopics returns the settings, also when it only validates', async (context) => {
  const client = await KafkaClient.connect((await withUsers(SHARDS)).port);
  context.after(() => client.close());
  for (const validateOnly of [true, false]) {
    const { topics } = await client.ask(CREATE_TOPICS, 7, { topics: [newTopic('told', 2, { 'retention.ms': '123' })], validateOnly });
    const configs = new Map(topics[0].configs?.map(({ name, value, configSource }) => [name, [value, configSource]]));
    assert.deepEqual([topics[0].numPartitions, configs.get('retention.ms'), configs.get('cleanup.policy')], [2, ['123', 1], ['delete', 5]]);
    assert.equal((await metadata(client, 'told')).errorCode, validateOnly ? ERROR.unknownTopicOrPartition : ERROR.none);
  }
});

test('kafka topics: Metadata that waits behind a Fetch says what is true when it is sent, also of many topics', async (context) => {
  const { port } = await withUsers(SHARDS);
  const [consumer, other] = [await KafkaClient.connect(port), await KafkaClient.connect(port)];
  for (const client of [consumer, other]) context.after(() => client.close());
  assert.deepEqual(await createTopics(other, [newTopic('awaited', 1)]), [ERROR.none]);
  const fetched = consumer.ask(FETCH, 12, fetchOf('awaited', 0, 0, { maxWaitMs: 60_000 }));
  const unknown = Array.from({ length: LARGE_REQUEST_COST }, (_, at) => `unknown-${at}`);
  const described = [[], [], unknown].map((others) => consumer.ask(METADATA, 12, metadataOf(['awaited', ...others])));
  assert.equal(await grow(other, 'awaited', 3), ERROR.none);
  await other.ask(PRODUCE, 9, produceOf('awaited', 0, batchOf('ends the wait')));
  await fetched;
  for (const answer of described) assert.equal((await answer).topics[0].partitions.length, 3);
});

test('kafka topics: of several clients that create a topic at once, one succeeds and the others hear that it exists', async (context) => {
  const { port } = await withUsers(SHARDS);
  const clients = await Promise.all([0, 1, 2, 3].map(() => KafkaClient.connect(port)));
  for (const client of clients) context.after(() => client.close());
  for (const name of ['race-1', 'race-2', 'race-3']) {
    const codes = await Promise.all(clients.map((client) => createTopics(client, [newTopic(name)])));
    assert.deepEqual(codes.flat().sort(), [0, 36, 36, 36]);
  }
});

test('kafka topics: deleting unknown settings does nothing, and concurrent changes of policy and retention both hold', async (context) => {
  const { port, operator } = await withUsers(SHARDS);
  const [one, other] = [await KafkaClient.connect(port), await KafkaClient.connect(port)];
  for (const client of [one, other]) context.after(() => client.close());
  await createTopics(one, [newTopic('mirrored', 1, { 'cleanup.policy': 'compact' })]);
  assert.equal(await alter(one, 'mirrored', [SET, 'segment.ms', '5000'], [DELETE, 'of.another.vendor', null]), ERROR.none);
  assert.equal((await settingsOf(one, 'mirrored'))['segment.ms'], '5000');
  assert.equal(await alter(one, 'absent', [SET, 'segment.ms', '0']), ERROR.invalidConfig, 'the value is checked before the topic');
  await eventually('the other shard knows the topic', async () => (await metadata(other, 'mirrored')).errorCode === ERROR.none);
  await Promise.all([alter(one, 'mirrored', [SET, 'retention.ms', '-1']), alter(other, 'mirrored', [SET, 'cleanup.policy', 'delete'])]);
  const { settings } = await operator.ask(STREAM_SHOW, { name: 'mirrored' });
  assert.deepEqual([settings.compact, settings.retention_time], [false, 0]);
});

test('kafka topics: DeleteRecords refuses a topic that is only compacted', async (context) => {
  const client = await KafkaClient.connect((await withUsers(SHARDS)).port);
  context.after(() => client.close());
  const cases = [
    ['only-compacted', 'compact', ERROR.policyViolation],
    ['windowed', 'compact,delete', ERROR.none],
  ] as const;
  for (const [name, policy, expected] of cases) {
    await createTopics(client, [newTopic(name, 1, { 'cleanup.policy': policy })]);
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }];
    assert.equal((await client.ask(DELETE_RECORDS, 2, { topics, timeoutMs: 30_000 })).topics[0].partitions[0].errorCode, expected);
  }
});

test('kafka topics: a topic created by writing has one partition, unless the settings say more or forbid it', async () => {
  const cases = [
    ['by-default', 'kafka.auto_create_topics=true', [ERROR.none, 1]],
    ['by-setting', 'kafka.default_partitions=5', [ERROR.none, 5]],
    ['forbidden', 'kafka.auto_create_topics=false', [ERROR.unknownTopicOrPartition, 0]],
  ] as const;
  for (const [name, setting, expected] of cases) {
    const client = await KafkaClient.connect((await withUsers(SHARDS, setting)).port);
    const { errorCode, partitions } = await metadata(client, name, true);
    const { topics } = await client.ask(CREATE_TOPICS, 7, { topics: [newTopic(`${name}-explicit`, -1)] });
    client.close();
    assert.deepEqual([errorCode, partitions.length], expected);
    assert.equal(topics[0].numPartitions, expected[1] || 1);
  }
});

test('kafka topics: a tenant creates, changes and deletes its own within its quota, and the audit log names the user', async (context) => {
  const { port, operator } = await withUsers(SHARDS);
  await operator.ask(TENANTS.put, { name: 'acme', quotas: { ...NO_QUOTAS, streams: 3 } });
  await operator.ask(USER_PUT, { tenant: 'acme', name: 'ann', password: 'secret' });
  const [ann, alice] = [await loggedIn(port, 'acme@ann'), await loggedIn(port, 'alice')];
  for (const client of [ann, alice]) context.after(() => client.close());
  const three = ['own-1', 'own-2', 'own-3'].map((name) => newTopic(name));
  for (const validateOnly of [true, false])
    assert.deepEqual(await createTopics(ann, three, validateOnly), [0, 0, ERROR.policyViolation], 'the stream mqtt counts too');
  assert.equal((await metadata(ann, 'own-3', true)).errorCode, ERROR.policyViolation);
  assert.deepEqual([await grow(ann, 'own-1', 4), await alter(ann, 'own-1', [SET, 'retention.ms', '9000'])], [0, 0]);
  const { partitions, settings } = await operator.ask(STREAM_SHOW, { tenant: 'acme', name: 'own-1' });
  assert.deepEqual([partitions, settings.retention_time], [4, 9000]);
  assert.equal((await ann.ask(PRODUCE, 9, produceOf('own-1', 3, batchOf('x')))).responses[0].partitionResponses[0].errorCode, 0);

  const { topicId } = await metadata(ann, 'own-2');
  assert.equal((await deleteTopic(alice, 'own-2')).errorCode, ERROR.unknownTopicOrPartition);
  assert.equal((await deleteTopic(alice, null, topicId)).errorCode, ERROR.unknownTopicId);
  assert.equal((await deleteTopic(ann, null, topicId)).errorCode, ERROR.none);
  assert.deepEqual(await createTopics(ann, [newTopic('mqtt.retained')]), [ERROR.invalidTopic]);
  assert.equal((await metadata(ann, 'own-3', true)).errorCode, ERROR.none);

  const audited = async (): Promise<string> => {
    const { items } = await operator.ask(AUDIT_LIST, { event: 'operator.done', match: 'kafka acme@ann' });
    return items.map(({ fields }) => fields.question).join();
  };
  const newestFirst = 'create-stream,delete-stream,change-stream,change-stream,create-stream,create-stream';
  await eventually('each change is audited with its author', async () => (await audited()) === newestFirst);
});

test('kafka topics: errors show neither the name nor the existence of a hidden topic', async (context) => {
  const { port, operator } = await withUsers(SHARDS);
  const alice = await loggedIn(port, 'alice');
  context.after(() => alice.close());
  const { topicId } = await metadata(alice, 'secret.plans', true);
  const principal = { kind: 'user', value: 'alice' } as const;
  const actions = ['create-stream', 'read-stream'] as const;
  await operator.ask(ACL_RULES.put, { name: 'own', permission: 'allow', principal, actions, filter: 'secret_plans' });
  await eventually('the topic is hidden', async () => (await metadata(alice, 'secret.plans')).errorCode === ERROR.topicAuthorizationFailed);

  const [colliding] = (await alice.ask(CREATE_TOPICS, 7, { topics: [newTopic('secret_plans')] })).topics;
  const byId = await deleteTopic(alice, null, topicId);
  assert.deepEqual([colliding.errorCode, byId.errorCode], [ERROR.invalidTopic, ERROR.topicAuthorizationFailed]);
  assert.doesNotMatch(JSON.stringify([colliding, byId]), /secret\.plans/);
  for (const name of ['secret.plans', 'secret.missing']) {
    const deleted = await deleteTopic(alice, name);
    const codes = [
      (await metadata(alice, name)).errorCode,
      ...(await createTopics(alice, [newTopic(name)])),
      await grow(alice, name, 9),
      await alter(alice, name, [SET, 'retention.ms', '1']),
      deleted.errorCode,
    ];
    assert.deepEqual([new Set(codes), deleted.topicId], [new Set([ERROR.topicAuthorizationFailed]), NO_ID], name);
  }
});

test('kafka topics: the limits of the node refuse more with a clear error, also in a validation', async (context) => {
  const settings = settingsFor(TRANSPORTS[0], 3);
  const kafka = { ...settings.kafka, tcp: { ...settings.kafka.tcp, enabled: true, port: 0 } };
  const node = await startNode({ ...settings, kafka, journal: { ...settings.journal, partitions_max: 5000 } }, SILENT_LOGGER);
  context.after(() => node.stop());
  const operator = new Operator(node);
  const client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
  for (const validateOnly of [true, false]) {
    const wanted = [newTopic('fits', 3000), newTopic('exceeds', 3000), newTopic('huge', 100_001)];
    const { topics } = await client.ask(CREATE_TOPICS, 7, { topics: wanted, validateOnly });
    const [fits, exceeds, huge] = topics.map(({ errorCode, errorMessage }) => `${errorCode} ${errorMessage}`);
    assert.deepEqual([fits, huge], ['0 null', '44 a topic can have at most 100000 partitions']);
    assert.match(exceeds, /^44 the node would have \d+ partitions, and journal.partitions_max allows 5000$/);
  }
  for (const validateOnly of [true, false]) assert.equal(await grow(client, 'fits', 6000, validateOnly), ERROR.policyViolation);
  await assert.rejects(operator.ask(STREAM_CREATE, { name: 'exceeds', partitions: 3000 }), /journal.partitions_max allows 5000/);
  const raced = await Promise.allSettled(['one', 'two'].map((name) => operator.ask(STREAM_CREATE, { name, partitions: 1200 })));
  assert.deepEqual(raced.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
  client.close();
});

test('kafka topics: a repeated name is answered once, and a full page ends at the next name of the request', async (context) => {
  const client = await KafkaClient.connect((await withUsers(SHARDS)).port);
  context.after(() => client.close());
  await createTopics(client, [newTopic('repeated', 2)]);
  const { topics } = await client.ask(METADATA, 12, metadataOf(new Array(60_000).fill('repeated')));
  assert.equal(topics.length, 1);
  assert.deepEqual(await createTopics(client, [newTopic('twice'), newTopic('twice')]), [ERROR.invalidRequest]);
  const wanted = ['unknown', 'repeated', 'repeated'].map((name) => ({ name }));
  const page = await client.ask(DESCRIBE_TOPIC_PARTITIONS, 0, { topics: wanted, responsePartitionLimit: 2 });
  const described = page.topics.map(({ name, topicAuthorizedOperations }) => [name, topicAuthorizedOperations]);
  assert.deepEqual([described, page.nextCursor], [[['repeated', 3576]], { topicName: 'unknown', partitionIndex: 0 }]);
});
