import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importDefinitions } from '../../../../src/admin/amqp/definitions.js';
import {
  AMQP_USER_DELETE,
  AMQP_USER_HASHES,
  AMQP_USER_PUT,
  TOPIC_PERMISSION_PUT,
  VHOST_PUT,
} from '../../../../src/admin/questions/amqp-access.js';
import { USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { REASON } from '../../../../src/protocols/mqtt/constants.js';
import { eventually } from '../../../resilience/deadline.js';
import { ALL, attempt, endOf, PASSWORD, Rig } from './rig.js';

test('administration: the same password keeps its hash and the connections, and another one ends them', async (context) => {
  const rig = await Rig.open(context);
  const name = 'provisioned';
  const hash = async (): Promise<string> => (await rig.ask(AMQP_USER_HASHES, { name })).items[0].passwordHash;
  await rig.addUser(name, { '/': ALL }, { passwordHash: null, password: PASSWORD });
  const connection = await rig.as(name).classic();
  const before = await hash();
  await rig.ask(AMQP_USER_PUT, { name, password: PASSWORD });
  await rig.ask(USER_PUT, { name, password: PASSWORD });
  assert.deepEqual([await hash(), await attempt(connection, (channel) => channel.checkExchange('amq.topic'))], [before, 'ok']);
  const ended = endOf(connection);
  await rig.ask(AMQP_USER_PUT, { name, password: 'another' });
  assert.match(await ended, /account was changed/);
});

test('administration: a new vhost does not take over the user whose mail address begins with its name', async (context) => {
  const rig = await Rig.open(context);
  const name = 'accounts@example.com';
  await rig.addUser(name, { '/': ALL });
  await rig.addVhost('accounts');
  assert.equal(await attempt(await rig.as(name).classic(), (channel) => channel.checkExchange('amq.topic')), 'ok');
  assert.equal((await rig.ask(AMQP_USER_PUT, { name, tags: ['management'] })).isNew, false);
  assert.equal((await rig.ask(AMQP_USER_HASHES, { name })).items[0].name, name);
});

test('administration: an import closes its new vhosts to anonymous clients, and names those that stay open', async (context) => {
  const rig = await Rig.open(context, 'auth.anonymous=true');
  await rig.ask(VHOST_PUT, { name: 'earlier', anonymous: 'allow' });
  const definitions = {
    users: [{ name: 'payer', password: PASSWORD, tags: [] }],
    vhosts: [{ name: 'earlier' }, { name: 'imported' }],
    permissions: [{ user: 'payer', vhost: 'imported', ...ALL }],
  };
  const { leftOpen } = await importDefinitions((question, ask) => rig.ask(question, ask), definitions, null);
  assert.deepEqual(leftOpen, ['earlier']);
  await rig.as('payer', 'imported').classic();
  await assert.rejects(rig.as('guest', 'imported', 'guest').classic());
  const codes = async (): Promise<number[]> => [(await rig.mqtt('earlier@payer')).code, (await rig.mqtt('imported@payer')).code];
  assert.deepEqual(await codes(), [0, REASON.notAuthorized]);
  await rig.ask(VHOST_PUT, { name: 'earlier', anonymous: 'deny' });
  await rig.ask(VHOST_PUT, { name: 'imported', anonymous: 'allow' });
  assert.deepEqual(await codes(), [REASON.notAuthorized, 0]);
});

test('MQTT as vhost:user: the device has its permissions in that vhost, and is disconnected with its user', async (context) => {
  const rig = await Rig.open(context);
  const vhost = '/site:1';
  for (const name of [vhost, 'foreign']) await rig.addVhost(name);
  await rig.addUser('sensor', { [vhost]: ALL });
  await rig.addUser('stranger', { [vhost]: ALL }, { passwordHash: null, password: 'another' });
  await rig.ask(TOPIC_PERMISSION_PUT, { vhost, user: 'sensor', exchange: 'amq.topic', write: '^{username}$', read: '.*' });
  assert.equal((await rig.mqtt('foreign:sensor')).code, REASON.notAuthorized);
  assert.equal((await rig.mqtt(`${vhost}:stranger`)).code, REASON.badUserNameOrPassword);
  await rig.addUser('foreign:sensor');
  assert.equal((await rig.mqtt('foreign:sensor')).code, 0);

  const channel = await (await rig.as('sensor', vhost).classic()).createChannel();
  await channel.assertQueue('readings');
  await channel.bindQueue('readings', 'amq.topic', '#');
  const { client } = await rig.mqtt(`${vhost}:sensor`);
  assert.equal(await client.publish({ topic: 'other' }, 1), REASON.notAuthorized);
  await client.publish({ topic: 'sensor' }, 2);
  await eventually('the reading arrives', async () => (await channel.checkQueue('readings')).messageCount === 1);
  await rig.ask(AMQP_USER_DELETE, { name: 'sensor' });
  assert.equal((await client.hear('disconnect')).reasonCode, REASON.notAuthorized);
});
