import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { read, run, said } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { eventually } from '../../../resilience/deadline.js';
import { EMQX_EXPORT, folderWith, lines, passwordFile } from './folders.js';

const broker = new BrokerProcess({ settings: ['auth.backoff=0s'] });
before(() => broker.start());
after(() => broker.dispose());

type Action = (client: mqtt.MqttClient) => Promise<unknown>;

/** Whether the login and the action succeed. */
async function may(login: mqtt.IClientOptions, action?: Action, url = broker.url): Promise<boolean> {
  const client = await mqtt.connectAsync(url, { ...login, protocolVersion: 5, reconnectPeriod: 0 }).catch(() => null);
  if (client === null) return false;
  const [{ status }] = await Promise.allSettled([action?.(client)]);
  await client.endAsync(true);
  return status === 'fulfilled';
}

function publish(topic: string, options: mqtt.IClientPublishOptions = {}): Action {
  return (client) => client.publishAsync(topic, 'x', { qos: 1, ...options });
}

async function stateOf(tenant: string): Promise<unknown[]> {
  const lists = await Promise.all(['user', 'acl', 'ban'].map((noun) => read(broker, noun, 'list', '--tenant', tenant)));
  return lists.flatMap(({ items }) => items);
}

async function prepare(context: TestContext, tenant: string): Promise<{ folder: string; settings: string; args: string[] }> {
  await said(broker, 'tenant', 'set', tenant);
  const folder = folderWith(context, {
    'mosquitto.conf': lines('listener 1883 127.0.0.1', 'password_file passwd', 'acl_file acl'),
    passwd: passwordFile({ ann: 'one', bob: 'two' }),
    acl: lines('user ann', 'topic old'),
  });
  const settings = join(folder, 'imported.toml');
  return { folder, settings, args: ['import', 'mosquitto', folder, '--settings', settings, '--tenant', tenant] };
}

test('import: a dry run and a repetition change nothing, and --replace follows changed files', async (context) => {
  const { folder, settings, args } = await prepare(context, 'again');
  assert.equal((await read(broker, ...args, '--dry-run')).changes, 5);
  assert.deepEqual([await stateOf('again'), existsSync(settings)], [[], false]);
  await said(broker, ...args);
  assert.equal(statSync(settings).mode & 0o777, 0o600);
  const state = await stateOf('again');
  assert.equal((await read(broker, ...args)).changes, 0);
  writeFileSync(join(folder, 'acl'), lines('user ann', 'topic new'));
  writeFileSync(join(folder, 'passwd'), passwordFile({ ann: 'changed' }));
  const refused = await run(broker, ...args);
  assert.match(refused.out, /Conflicts \(2\)\n.*user "bob".*\n.*"old".*\n\nNothing was imported.*--replace/);
  assert.deepEqual([refused.code, await stateOf('again')], [1, state]);
  await said(broker, ...args, '--replace');
  const ann = { username: 'again@ann', password: 'changed' };
  await eventually('the new password and rule apply', () => may(ann, publish('new')));
  assert.deepEqual([await may(ann, publish('old')), await may({ username: 'again@bob', password: 'two' })], [false, false]);
});

test('import: existing users, rules and files stop it until the flags accept them', async (context) => {
  const { folder, settings, args } = await prepare(context, 'used');
  await said(broker, 'user', 'import', join(folder, 'passwd'), '--tenant', 'used');
  await said(broker, 'user', 'superuser', 'ann', 'yes', '--tenant', 'used');
  await said(broker, 'acl', 'add', 'mosquitto-mine', 'allow', 'mine', '--tenant', 'used', '--yes');
  writeFileSync(settings, '# mine');
  const state = await stateOf('used');
  for (const flags of [[], ['--replace'], ['--allow-wider']]) assert.equal((await run(broker, ...args, ...flags)).code, 1);
  const both = [...args, '--replace', '--allow-wider'];
  assert.match((await run(broker, ...both, '--settings', join(folder, 'missing/a.toml'))).err, /no such file or directory/);
  assert.match((await run(broker, ...both, '--tenant', 'missing')).err, /tenant "missing" does not exist/);
  assert.deepEqual([await stateOf('used'), readFileSync(settings, 'utf8')], [state, '# mine']);
  await said(broker, ...both);
  const ann = { username: 'used@ann', password: 'one' };
  await eventually('ann is no superuser any more', async () => !(await may(ann, publish('other'))));
  assert.equal(await may(ann, publish('mine')), true);
});

test('import emqx: users log in with their passwords, under the rules and bans of the export', async () => {
  assert.equal((await run(broker, 'import', 'emqx', EMQX_EXPORT)).code, 1);
  assert.deepEqual(await stateOf('default'), []);
  await said(broker, 'import', 'emqx', EMQX_EXPORT, '--allow-wider');
  // Each user has its own client id. The broker refuses another user's id until it has seen that user's connection close.
  const as = (username: string, clientId = `device-${username}`): mqtt.IClientOptions => ({
    username,
    password: `secret of ${username}`,
    clientId,
  });
  for (const name of ['ann', 'jörg', 'root', 'sam']) await eventually(`${name} logs in`, () => may(as(name)));
  const cases: [boolean, mqtt.IClientOptions, Action?][] = [
    [false, { ...as('ann'), password: 'wrong' }],
    [false, as('gateway')],
    [false, as('eve')],
    [false, as('ann', 'test-1')],
    [true, as('ann', 'forgiven')],
    [true, as('ann'), publish('plant/1/level')],
    [false, as('ann'), publish('plant/1/level', { qos: 2 })],
    [false, as('ann'), publish('plant/1/level', { retain: true })],
    [false, as('ann', 'kiosk'), publish('plant/1/level')],
    [false, as('ann'), publish('plant/valve')],
    [true, as('ann'), (client) => client.subscribeAsync('plant/1/#')],
    [false, as('ann'), (client) => client.subscribeAsync('plant/2/#')],
    [true, as('jörg'), publish('news/today')],
    [false, as('jörg'), publish('news/draft')],
    [false, as('jörg'), publish('plant/1')],
    [true, as('sam'), publish('own/sam')],
    [false, as('sam'), publish('own/ann')],
    [true, as('root'), publish('plant/valve')],
  ];
  for (const [index, [expected, login, action]] of cases.entries()) assert.equal(await may(login, action), expected, `case ${index}`);
  assert.equal((await read(broker, 'import', 'emqx', EMQX_EXPORT, '--allow-wider')).changes, 0);
});

test('unverified names: a client gets the rules of its name, but no superuser rights and no other tenant', async (context) => {
  const open = await BrokerProcess.start(context, 'auth.chain=unverified-name');
  await said(open, 'tenant', 'set', 'other');
  await said(open, 'import', 'emqx', EMQX_EXPORT, '--allow-wider');
  await eventually('the rules apply', async () => !(await may({ username: 'root' }, publish('plant/valve'), open.url)));
  assert.equal(await may({ username: 'root' }, publish('own/root'), open.url), true);
  assert.equal(await may({ username: 'other@root' }, undefined, open.url), false);
});
