import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { SignJWT } from 'jose';
import { USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../../src/admin/questions/mqtt-rules.js';
import { API_VERSIONS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../src/protocols/kafka/messages/connection.js';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../src/protocols/kafka/messages/consumer-groups.js';
import { LIST_GROUPS } from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT } from '../../../src/protocols/kafka/messages/offsets.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, DELETE_TOPICS, METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, metadataOf, NO_ID, produceOf } from './requests.js';
import { loggedIn, login, plain, withUsers } from './users.js';

/* Who may come in by Kafka's protocol, and what it may do there. */

const NOT_AUTHORIZED = 29;
const WRONG_PASSWORD = 58;

const ALL_TOPICS = metadataOf(null);

test('kafka login: who must say who it is does, by PLAIN with and without headers, and a wrong password ends it', async () => {
  const { port } = await withUsers('auth.anonymous=false');
  const alice = await loggedIn(port, 'alice');
  assert.ok((await alice.ask(METADATA, 12, ALL_TOPICS)).topics.some(({ name }) => name === 'mqtt'));
  assert.equal(await login(alice, 'alice'), 0, 'it may say so again');
  assert.equal(await login(alice, 'bob'), WRONG_PASSWORD, 'but not be somebody else');
  await alice.closed;

  const nobody = await KafkaClient.connect(port);
  await nobody.ask(API_VERSIONS, 0, { clientSoftwareName: '', clientSoftwareVersion: '' });
  await assert.rejects(nobody.ask(METADATA, 12, ALL_TOPICS), /closed/);
  const wrong = await KafkaClient.connect(port);
  assert.equal(await login(wrong, 'alice', 'wrong'), WRONG_PASSWORD);
  await wrong.closed;
  const unsure = await KafkaClient.connect(port);
  const { errorCode, mechanisms } = await unsure.ask(SASL_HANDSHAKE, 1, { mechanism: 'GSSAPI' });
  assert.deepEqual([errorCode, mechanisms], [33, ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER']]);
  assert.equal((await unsure.ask(SASL_AUTHENTICATE, 1, { authBytes: plain('alice', 'secret') })).errorCode, WRONG_PASSWORD);

  const old = await KafkaClient.connect(port);
  await old.ask(SASL_HANDSHAKE, 0, { mechanism: 'PLAIN' });
  const word = plain('alice', 'secret');
  const length = Buffer.alloc(4);
  length.writeUInt32BE(word.length);
  assert.equal((await old.say(Buffer.concat([length, word]).toString('hex'))).length, 0);
  assert.ok((await old.ask(METADATA, 4, ALL_TOPICS)).topics.length > 0);
  old.close();
});

test('kafka login: a signed token is as good as a password for as long as it lasts, and a bad one is told of', async () => {
  const secret = 'of a test and of nothing else, 32 bytes';
  const source = JSON.stringify([{ name: 'tokens', type: 'jwt', algorithms: ['HS256'], secret }]);
  const { port } = await withUsers(`auth.sources=${source}`, 'auth.chain=tokens', 'auth.anonymous=false');
  const tokenOf = (lifetime: string): Promise<string> =>
    new SignJWT().setProtectedHeader({ alg: 'HS256' }).setSubject('carol').setExpirationTime(lifetime).sign(Buffer.from(secret));
  const say = async (client: KafkaClient, token: string, head = 'n,,\x01auth=Bearer') => {
    assert.equal((await client.ask(SASL_HANDSHAKE, 1, { mechanism: 'OAUTHBEARER' })).errorCode, 0);
    return client.ask(SASL_AUTHENTICATE, 2, { authBytes: Buffer.from(`${head} ${token}\x01\x01`) });
  };
  const carol = await KafkaClient.connect(port);
  const { errorCode, sessionLifetimeMs } = await say(carol, await tokenOf('1h'));
  assert.ok(errorCode === 0 && sessionLifetimeMs > 3_000_000 && sessionLifetimeMs < 3_700_000, `${errorCode} ${sessionLifetimeMs}`);
  assert.equal((await carol.ask(METADATA, 12, ALL_TOPICS)).errorCode, 0);
  carol.close();

  for (const [head, isIn] of [
    ['n,a=carol,\x01auth=bearer', true],
    ['n,a=alice,\x01auth=Bearer', false],
  ] as const) {
    const client = await KafkaClient.connect(port);
    const answer = await say(client, await tokenOf('1h'), head);
    assert.equal(answer.errorCode === 0 && answer.authBytes.length === 0, isIn, 'an authorization identity must be the user of the token');
    client.close();
  }

  const late = await KafkaClient.connect(port);
  assert.equal(Buffer.from((await say(late, await tokenOf('-1h'))).authBytes).toString(), '{"status":"invalid_token"}');
  assert.equal((await late.ask(SASL_AUTHENTICATE, 2, { authBytes: Buffer.of(1) })).errorCode, WRONG_PASSWORD);
  await late.closed;
});

const hasKcat = spawnSync('kcat', ['-V']).status === 0;
test('kafka login: kcat comes in by each mechanism', { skip: hasKcat ? false : 'kcat is not installed' }, async () => {
  const { port } = await withUsers('auth.anonymous=false');
  (await loggedIn(port, 'alice')).close();
  /** What it says, whatever becomes of it. */
  const kcat = (mechanism: string, password: string): Promise<string> => {
    const args = [
      '-b',
      `127.0.0.1:${port}`,
      '-L',
      '-m',
      '5',
      '-X',
      'security.protocol=SASL_PLAINTEXT',
      '-X',
      `sasl.mechanism=${mechanism}`,
    ];
    return promisify(execFile)('kcat', [...args, '-X', 'sasl.username=alice', '-X', `sasl.password=${password}`]).then(
      ({ stdout }) => stdout,
      ({ stderr }) => stderr,
    );
  };
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'])
    assert.match(await kcat(mechanism, 'secret'), /topic "mqtt" with 18 partitions/, mechanism);
  assert.match(await kcat('SCRAM-SHA-256', 'wrong'), /bad user name or password/);
});

test('kafka rights: what a client may do with a topic is what it may do with the MQTT topics in it', async () => {
  const { operator, port } = await withUsers();
  const admin = await loggedIn(port, 'bob');
  const created = await admin.ask(CREATE_TOPICS, 7, {
    ...{ timeoutMs: 30_000, validateOnly: false },
    topics: ['orders', 'site.a'].map((name) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] })),
  });
  assert.deepEqual(
    created.topics.map(({ errorCode }) => errorCode),
    [0, 0],
  );
  await operator.allow('orders', 'orders', { actions: ['subscribe'], principal: { kind: 'user', value: 'alice' } });
  await operator.allow('site', 'site/#', { actions: ['publish'], principal: { kind: 'user', value: 'alice' } });
  await operator.allow('dotted', 'site.a', { actions: ['publish'], principal: { kind: 'user', value: 'alice' } });
  const alice = await loggedIn(port, 'alice');
  const namesOf = async (): Promise<(string | null)[]> => (await alice.ask(METADATA, 12, ALL_TOPICS)).topics.map(({ name }) => name);
  await eventually('the rules count', async () => (await namesOf()).length === 2);
  assert.deepEqual(await namesOf(), ['orders', 'site.a']);
  assert.equal((await alice.ask(METADATA, 12, metadataOf(['mqtt'], true))).topics[0].errorCode, NOT_AUTHORIZED);

  const produce = async (topic: string): Promise<number> =>
    (await alice.ask(PRODUCE, 9, produceOf(topic, 0, batchOf('x')))).responses[0].partitionResponses[0].errorCode;
  const fetch = async (topic: string): Promise<number> =>
    (await alice.ask(FETCH, 11, fetchOf(topic, 0, 0))).responses[0].partitions[0].errorCode;
  assert.deepEqual([await produce('orders'), await fetch('orders')], [NOT_AUTHORIZED, 0]);
  assert.deepEqual([await produce('site.a'), await fetch('site.a')], [0, NOT_AUTHORIZED]);
  assert.deepEqual([await produce('mqtt'), await fetch('mqtt')], [NOT_AUTHORIZED, NOT_AUTHORIZED]);
  const place = { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' };
  const committed = await alice.ask(OFFSET_COMMIT, 8, {
    ...{ groupId: 'g', generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
    topics: ['orders', 'site.a'].map((name) => ({ name, topicId: NO_ID, partitions: [place] })),
  });
  assert.deepEqual(
    committed.topics.map(({ partitions }) => partitions[0].errorCode),
    [0, NOT_AUTHORIZED],
  );
  const subscribe = async (subscribedTopicNames: readonly string[] | null, subscribedTopicRegex: string | null) => {
    const member = { memberId: 'm', memberEpoch: 0, instanceId: null, rackId: null, rebalanceTimeoutMs: 1000, serverAssignor: null };
    const said = { groupId: 'subscribers', ...member, subscribedTopicNames, subscribedTopicRegex, topicPartitions: [] };
    const { errorCode, assignment } = await alice.ask(CONSUMER_GROUP_HEARTBEAT, 1, said);
    return [errorCode, assignment?.topicPartitions.length];
  };
  assert.deepEqual(await Promise.all([subscribe(['orders'], null), subscribe(['site.a'], null), subscribe(null, '.*')]), [
    [0, 1],
    [NOT_AUTHORIZED, undefined],
    [0, 1],
  ]);
  const deleted = await alice.ask(DELETE_TOPICS, 5, { topics: [], topicNames: ['orders'], timeoutMs: 30_000 });
  assert.equal(deleted.responses[0].errorCode, NOT_AUTHORIZED);
  for (const name of ['orders', 'site', 'dotted']) await operator.erase(name);
  await eventually('without rules it may', async () => (await namesOf()).includes('mqtt'));
  const deleteBoth = async (client: KafkaClient): Promise<number[]> => {
    const { responses } = await client.ask(DELETE_TOPICS, 5, { topics: [], topicNames: ['orders', 'site.a'], timeoutMs: 30_000 });
    return responses.map(({ errorCode }) => errorCode);
  };
  assert.deepEqual(await deleteBoth(alice), [NOT_AUTHORIZED, NOT_AUTHORIZED]);
  assert.deepEqual(await deleteBoth(admin), [0, 0], 'their creator may');
  for (const client of [admin, alice]) client.close();
});

test('kafka login: a ban and another password end connections', async () => {
  const { operator, port } = await withUsers('auth.anonymous=false');
  const [alice, bob] = [await loggedIn(port, 'alice'), await loggedIn(port, 'bob')];
  await operator.ban('user', 'alice');
  await alice.closed;
  const banned = await KafkaClient.connect(port);
  assert.equal(await login(banned, 'alice'), WRONG_PASSWORD);
  await operator.ask(USER_PUT, { name: 'bob', password: 'other' });
  await bob.closed;
  await operator.unban('user', 'alice');
});

test('kafka tenants: each has topics and groups of its own', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(TENANTS.put, { name: 'acme' });
  await operator.ask(USER_PUT, { tenant: 'acme', name: 'carol', password: 'secret' });
  const [alice, carol] = [await loggedIn(port, 'alice'), await loggedIn(port, 'acme@carol')];
  const place = { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' };
  await alice.ask(OFFSET_COMMIT, 8, {
    ...{ groupId: 'ours', generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
    topics: [{ name: 'mqtt', topicId: NO_ID, partitions: [place] }],
  });
  const groupsOf = async (client: KafkaClient): Promise<string[]> =>
    (await client.ask(LIST_GROUPS, 4, { statesFilter: [], typesFilter: [] })).groups.map(({ groupId }) => groupId);
  assert.ok((await groupsOf(alice)).includes('ours'));
  assert.deepEqual(await groupsOf(carol), []);
  assert.equal(
    (await alice.ask(METADATA, 12, metadataOf(['mqtt.retained']))).topics[0].errorCode,
    NOT_AUTHORIZED,
    'messages of all tenants are in it',
  );
  for (const client of [alice, carol]) client.close();
});
