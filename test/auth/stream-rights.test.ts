import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { USER_PUT } from '../../src/admin/questions/mqtt-access.js';
import { ACCESS_TEST } from '../../src/admin/questions/mqtt-access-test.js';
import { TENANT_CLEAR } from '../../src/admin/questions/mqtt-rules.js';
import { STREAM_CHANGE } from '../../src/admin/questions/streams.js';
import type { AccessRule } from '../../src/auth/ports.js';
import { CREATE_ACLS, DELETE_ACLS } from '../../src/protocols/kafka/messages/access.js';
import { FETCH, PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import type { RawClient } from '../clients/raw-client.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { batchOf, fetchOf, produceOf } from '../protocols/kafka/requests.js';
import { sharedNode } from '../runtime/shared-node.js';
import { hasHeard, SCENE_SETTINGS, Scene, subscribe } from './operations/scene.js';
import { Operator } from './operator.js';

/* Stream rules and MQTT clients: what changes while clients are connected, and who keeps access. operations.slow.test.ts has the rest. */

const NOT_AUTHORIZED = 0x87;
const TOPIC_AUTHORIZATION_FAILED = 29;
const OTHER_READS: Partial<AccessRule> = { actions: ['read-stream'], principal: { kind: 'user', value: 'other' } };

let scenes = 0;

async function openScene(context: TestContext): Promise<Scene> {
  scenes += 1;
  return Scene.open(context, await sharedBroker(...SCENE_SETTINGS, 'node.id=66'), `streams-${scenes}`, false);
}

async function write(scene: Scene, name: string, filter: string, fields: Partial<AccessRule> = {}): Promise<void> {
  await scene.operator.write(name, filter, fields, scene.tenant);
  await scene.settle();
}

function publish(scene: Scene, client: RawClient, topic: string): Promise<number> {
  return client.publish({ topic }, scene.newPacketId()).then((code) => (code < 0x80 ? 0 : code));
}

/** Returns when the client has a message that was published after everything before was acknowledged. */
async function caughtUp(scene: Scene, client: RawClient): Promise<void> {
  const topic = scene.newName('free/end');
  await scene.publish(topic);
  await client.until(() => hasHeard(client, topic), 'last message');
}

async function fetchCode(scene: Scene, stream: string): Promise<number> {
  return (await (await scene.sharedKafka('user')).ask(FETCH, 11, fetchOf(stream, 0, 0))).responses[0].partitions[0].errorCode;
}

test('stream rights: a new rule holds for earlier subscriptions, waiting messages and wills, and other topics go on', async (context) => {
  const scene = await openScene(context);
  const session = { clientId: 'away', clean: false, properties: { sessionExpiryInterval: 600 } };
  const [live, away, witness] = [await scene.mqtt('user'), await scene.mqtt('user', session), await scene.mqtt('root')];
  const dying = await scene.mqtt('user', { will: { topic: 'data/will', payload: 'x', qos: 1 } });
  for (const filter of ['data/exact', '#', '$share/g/#', '$replay/earliest/#']) assert.equal(await subscribe(scene, live, filter), 1);
  for (const client of [away, witness]) await subscribe(scene, client, '#');
  away.say({ cmd: 'disconnect' });
  await away.closed();
  await scene.publish('data/waiting');
  assert.equal(await publish(scene, live, 'data/own'), 0);

  await write(scene, 'other', scene.stream, OTHER_READS);
  dying.say({ cmd: 'disconnect', reasonCode: 0x04 });
  await dying.closed();
  await scene.publish('data/exact');
  assert.deepEqual([await publish(scene, live, 'data/own'), await publish(scene, live, 'free/own')], [NOT_AUTHORIZED, 0]);
  const back = await scene.mqtt('user', session);
  for (const client of [live, back, witness]) await caughtUp(scene, client);
  const heard = [hasHeard(live, 'data/exact'), hasHeard(back, 'data/waiting'), hasHeard(witness, 'data/will')];
  assert.deepEqual([...heard, hasHeard(witness, 'data/exact')], [false, false, false, true]);
});

test('stream rights: protection follows the streams as they are created and bound to other topics', async (context) => {
  const scene = await openScene(context);
  await write(scene, 'other', 't.later*', OTHER_READS);
  const client = await scene.mqtt('user');
  await subscribe(scene, client, '#');
  assert.deepEqual([await publish(scene, client, 'later/1'), await publish(scene, client, 'data/1')], [0, 0]);

  await scene.createStream('t.later', ['later/#']);
  assert.equal(await publish(scene, client, 'later/1'), NOT_AUTHORIZED);
  await scene.publish('later/secret');

  await scene.operator.ask(STREAM_CHANGE, { tenant: scene.tenant, name: 't.later', filters: [] });
  await scene.settle();
  assert.equal(await publish(scene, client, 'later/1'), 0, 'the topic belongs to the catch-all stream again');
  const witness = await scene.mqtt('root');
  for (const each of [client, witness]) await subscribe(scene, each, '$replay/earliest/#');
  await witness.until(() => hasHeard(witness, 'later/secret'), 'replayed message');

  await scene.operator.ask(STREAM_CHANGE, { tenant: scene.tenant, name: scene.stream, filters: ['data/#', 't/later'] });
  await scene.settle();
  await (await scene.admin()).ask(PRODUCE, 9, produceOf('t.later', 0, batchOf('x')));
  await witness.until(() => hasHeard(witness, 't/later'), 'record under the name of its stream');
  await caughtUp(scene, client);
  assert.deepEqual([hasHeard(client, 'later/secret'), hasHeard(client, 't/later')], [false, false]);
});

test('stream rights: a device keeps the topics that a rule names, and does not get the whole stream', async (context) => {
  const scene = await openScene(context);
  await write(scene, 'own', 'data/${clientid}/#');
  await write(scene, 'any-own', '${clientid}/#');
  await write(scene, 'the-rest', '#');
  await scene.createStream('t.unnamed', ['unnamed/#']);
  assert.equal(await fetchCode(scene, 't.unnamed'), 0);
  await write(scene, 'other', scene.stream, OTHER_READS);
  const [device, posing] = [await scene.mqtt('user', { clientId: 'd1' }), await scene.mqtt('user', { clientId: 'data' })];
  const codes = async (): Promise<number[]> => [
    await publish(scene, device, 'data/d1/x'),
    await publish(scene, device, 'data/d2/x'),
    await publish(scene, posing, 'data/d1/x'),
    await publish(scene, device, 'unnamed/x'),
  ];
  assert.deepEqual(await codes(), [0, NOT_AUTHORIZED, NOT_AUTHORIZED, 0]);
  assert.deepEqual([await subscribe(scene, device, 'data/d1/x'), await subscribe(scene, device, 'data/d2/x')], [1, NOT_AUTHORIZED]);
  for (const stream of [scene.stream, 't.unnamed', 'mqtt'])
    assert.equal(await fetchCode(scene, stream), TOPIC_AUTHORIZATION_FAILED, stream);

  const tested = async (action: 'publish' | 'subscribe', topic: string): Promise<string> => {
    const { verdict, sentence } = await scene.operator.ask(ACCESS_TEST, {
      tenant: scene.tenant,
      user: 'user',
      clientId: 'd1',
      action,
      topic,
    });
    return `${verdict}: ${sentence}`;
  };
  assert.match(await tested('publish', 'data/d2/x'), /^deny: data\/d2\/x belongs to the stream t\.data: rule "other" protects it/);
  assert.match(await tested('subscribe', '#'), /^partly: # includes topics of the stream t\.data/);
  for (const filter of ['unnamed/#', 'data/d1/#']) assert.match(await tested('subscribe', filter), /^allow/);

  await write(scene, 'deny', scene.stream, { permission: 'deny', actions: ['write-stream'] });
  assert.equal((await codes())[0], NOT_AUTHORIZED, 'no topic rule overrides a stream rule that denies');
});

test('stream rights: a rule for * leaves the catch-all stream open, and one with its name does not', async (context) => {
  const scene = await openScene(context);
  const device = await scene.mqtt('user');
  await write(scene, 'all', '*', OTHER_READS);
  assert.deepEqual([await publish(scene, device, 'free/x'), await publish(scene, device, 'data/x')], [0, NOT_AUTHORIZED]);
  await write(scene, 'named', 'mqtt', OTHER_READS);
  assert.equal(await publish(scene, device, 'free/x'), NOT_AUTHORIZED);
});

test('stream rights: deleting the last ACL opens its stream to nobody, and locks no device out of another', async (context) => {
  const scene = await openScene(context);
  await scene.createStream('t.unnamed', ['unnamed/#']);
  const [admin, device] = [await scene.admin(), await scene.mqtt('user')];
  const acl = { resourceType: 2, resourceName: scene.stream, principal: 'User:user', host: '*', operation: 2, permissionType: 3 };
  await admin.ask(CREATE_ACLS, 2, { creations: [acl] });
  await scene.settle();
  assert.equal(await publish(scene, device, 'data/x'), 0);
  await admin.ask(DELETE_ACLS, 2, { filters: [{ resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }] });
  await scene.settle();
  assert.deepEqual([await publish(scene, device, 'data/x'), await publish(scene, device, 'unnamed/x')], [NOT_AUTHORIZED, 0]);
  for (const stream of [scene.stream, 't.unnamed']) assert.equal(await fetchCode(scene, stream), TOPIC_AUTHORIZATION_FAILED, stream);
});

test('stream rights: the Kafka connections of a deleted tenant end, so the next tenant of that name does not inherit them', async (context) => {
  const scene = await openScene(context);
  const client = await scene.kafka('user');
  await scene.operator.ask(TENANT_CLEAR, { name: scene.tenant });
  await client.closed;
});

test('stream rights: no rule opens the stream of retained messages, which has those of all tenants', async () => {
  const operator = new Operator(await sharedNode(...SCENE_SETTINGS));
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const actions = ['read-stream', 'describe-stream', 'configure-stream', 'alter-stream', 'delete-stream'] as const;
  await operator.allow('all', '*', { actions: [...actions], order: 1 });
  const verdicts = (topic: string, user: string): Promise<string[]> =>
    Promise.all(actions.map(async (action) => (await operator.ask(ACCESS_TEST, { action, topic, user })).verdict));
  for (const user of ['alice', 'root']) {
    assert.deepEqual(await verdicts('mqtt', user), new Array(actions.length).fill('allow'));
    assert.deepEqual(await verdicts('mqtt.retained', user), new Array(actions.length).fill('deny'));
  }
});
