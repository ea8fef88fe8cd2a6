import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'amqplib';
import { SignJWT } from 'jose';
import { PROTOCOL_NAMES } from '../../../src/base/protocols.js';
import { read, run, said } from '../../clients/run-ctl.js';
import { connectClient, connectInbox } from '../../clients/running-broker.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { ALL_PROTOCOLS, connectPublishers } from './publishers.js';

const SECRET = 'of a test and of nothing else, 32 bytes';
const TOKENS = { name: 'tokens', type: 'jwt', algorithms: ['HS256'], secret: SECRET, roles_claim: 'realm_access.roles' };
/** RocketMQ's clients sign their requests, and cannot present a token. */
const WITH_TOKENS = PROTOCOL_NAMES.filter((name) => name !== 'rocketmq');
const ANN = { username: 'ann', password: SECRET };
const ROOT = { username: 'root', password: SECRET };

function tokenOf(user: string, ...roles: string[]): Promise<string> {
  return new SignJWT({ realm_access: { roles } }).setProtectedHeader({ alg: 'HS256' }).setSubject(user).sign(Buffer.from(SECRET));
}

test('access in all protocols', async (suite) => {
  const broker = await BrokerProcess.start(suite, ...ALL_PROTOCOLS, 'auth.chain=tokens,users', `auth.sources=${JSON.stringify([TOKENS])}`);
  /** Shards get the changes of the catalogue before a later query. */
  const settle = () => broker.ask({ verb: 'ask', question: 'stream-list', ask: {} });
  const ctl = (line: string) => said(broker, ...line.split(' ')).finally(settle);
  const json = (line: string) => read(broker, ...line.split(' '));
  const ruleNames = async (): Promise<string[]> => (await json('acl list')).items.map(({ name }: { name: string }) => name);
  const clearRules = async (): Promise<void> => {
    // The second round deletes the closing rules.
    for (const _ of [1, 2]) for (const name of await ruleNames()) await ctl(`acl delete ${name} --yes`);
  };
  const putUser = (ask: object) => broker.ask({ verb: 'ask', question: 'mqtt-user-put', ask });
  await putUser({ name: 'ann', password: SECRET, hasSecretKey: true });
  await putUser({ name: 'root', password: SECRET, isSuperuser: true });
  await ctl('stream create orders');

  await suite.test('a preview counts the clients of every protocol, and --allow-rest locks none out', async (context) => {
    const ann = await connectPublishers(context, broker, 'ann', SECRET);
    await ann.untilAccepted(PROTOCOL_NAMES);
    const add = 'acl add no-commands deny cmd/# --user visitor';
    assert.deepEqual((await json(`${add} --dry-run`)).byProtocol, Object.fromEntries(PROTOCOL_NAMES.map((name) => [name, 1])));
    assert.match(await ctl(`${add} --dry-run --allow-rest`), /the-rest-of-queues[\s\S]*cuts off none of the 4 connected/);
    assert.notEqual((await run(broker, 'acl', 'add', 'bad', 'deny', 'a/#/b', '--allow-rest')).code, 0);
    assert.deepEqual(await ruleNames(), []);

    assert.match(await ctl(add), /AMQP clients without a vhost permission are denied/);
    assert.deepEqual(await ann.accepted(), []);
    await ctl(`${add} --allow-rest`);
    await ctl(`${add} --allow-rest`);
    assert.deepEqual(await ruleNames(), ['no-commands', 'the-rest', 'the-rest-of-exchanges', 'the-rest-of-queues']);
    assert.deepEqual(await ann.accepted(), PROTOCOL_NAMES);

    for (const action of ['publish', 'write-stream', 'use-group', 'use-transaction', 'read-queue', 'write-exchange']) {
      await clearRules();
      await ctl(`acl add first deny other --action ${action} --allow-rest`);
      assert.deepEqual(await ann.accepted(), PROTOCOL_NAMES, action);
    }
  });

  await suite.test('--allow-rest does not open what earlier rules have closed without asking', async () => {
    await clearRules();
    await ctl('acl add own allow own/#');
    await ctl('acl add second deny cmd/# --allow-rest');
    const { code, err } = await run(broker, ...'acl add third deny jobs --action read-queue --allow-rest'.split(' '));
    assert.notEqual(code, 0);
    assert.match(err, /also opens queues/);
    assert.deepEqual(await ruleNames(), ['own', 'second', 'the-rest']);
  });

  await clearRules();
  await ctl('acl add shop allow # --role shop');
  await ctl('acl add queues allow * --role shop --action configure-queue,write-queue,read-queue');
  await ctl('acl add exchanges allow * --role shop --action write-exchange,read-exchange');
  await ctl('acl add no-orders deny orders/# --role trainee --order 1');

  await suite.test('granting and revoking a role reaches connected clients', async (context) => {
    const ann = await connectPublishers(context, broker, 'ann', SECRET);
    assert.deepEqual(await ann.accepted(), []);
    await connectClient(context, broker.url, { ...ANN, clientId: 'device' });
    await ctl('role grant shop ann');
    await ctl('user update ann --comment keeps-its-roles');
    await ann.untilAccepted(PROTOCOL_NAMES);
    assert.equal((await json('acl add closed deny # --role shop --order 0 --dry-run')).affected, PROTOCOL_NAMES.length);
    await ctl('role grant trainee ann');
    await ann.untilAccepted([]);
    assert.match(await ctl('acl test publish orders --user ann'), /^deny \(rule "no-orders"\)[\s\S]*Roles: shop, trainee/);
    assert.match(await ctl('explain --client device --topic orders'), /rule "no-orders"/);
    await ctl('role revoke trainee ann --yes');
    await ann.untilAccepted(PROTOCOL_NAMES);
    assert.match((await run(broker, 'role', 'revoke', 'trainee', 'ann', '--yes')).err, /does not have the role/);
    assert.match(await ctl('role list'), /shop +default +ann +exchanges, queues, shop\ntrainee/);
    assert.deepEqual((await json('role show shop')).users, ['ann']);
    assert.equal((await json('acl test publish orders --role shop')).verdict, 'allow');
  });

  await suite.test('a token gives roles, which add to those of the catalogue', async (context) => {
    const accepted = async (user: string, ...roles: string[]) =>
      (await connectPublishers(context, broker, user, await tokenOf(user, ...roles), WITH_TOKENS)).accepted();
    assert.deepEqual(await accepted('bob', 'shop'), WITH_TOKENS);
    assert.deepEqual(await accepted('shop'), []);
    await ctl('user add cleo --no-password --role shop --role other');
    assert.deepEqual(await accepted('cleo'), WITH_TOKENS);
    await ctl('user update cleo --role=');
    assert.deepEqual(await accepted('cleo'), []);
    assert.deepEqual(await accepted('ann', 'other'), WITH_TOKENS);
    assert.deepEqual(await accepted('ann', 'trainee'), []);
  });

  await suite.test('an offline session does not get the messages that a new role denies', async (context) => {
    const session = { ...ANN, clientId: 'away', clean: false };
    const before = await connectClient(context, broker.url, session);
    await before.subscribeAsync(['orders/1', 'news'], { qos: 1 });
    await before.endAsync();
    const root = await connectClient(context, broker.url, ROOT);
    for (const topic of ['orders/1', 'news']) await root.publishAsync(topic, 'x', { qos: 1 });
    await ctl('role grant trainee ann');
    const { inbox } = await connectInbox(context, broker.url, session);
    assert.deepEqual(
      (await inbox.until(1)).map(({ topic }) => topic),
      ['news'],
    );
  });

  await suite.test('wills and queues keep their roles across a crash', async (context) => {
    const bob = { username: 'bob', password: await tokenOf('bob', 'shop') };
    const openChannel = async (login: typeof bob) => {
      const connection = await connect({ hostname: '127.0.0.1', port: broker.portOf('amqp.tcp'), ...login });
      connection.on('error', () => {});
      return await connection.createChannel();
    };
    const declarer = await openChannel(bob);
    await declarer.assertQueue('news');
    await declarer.bindQueue('news', 'amq.topic', 'news');
    for (const login of [ANN, bob]) {
      const will = { topic: `gone/${login.username}`, payload: Buffer.from('x'), qos: 1, retain: true } as const;
      const client = await connectClient(context, broker.url, { ...login, will, clientId: login.username, clean: false });
      await client.on('error', () => {}).subscribeAsync('stored', { qos: 1 });
    }
    await broker.kill();
    await broker.start();
    const { client, inbox } = await connectInbox(context, broker.url, ROOT);
    await client.subscribeAsync('gone/#');
    await eventually('both wills are published', () => new Set(inbox.messages.map(({ topic }) => topic)).size === 2, 60_000);
    await client.publishAsync('news', 'x', { qos: 1 });
    const reader = await openChannel(ROOT);
    await eventually('the queue gets the message', async () => (await reader.get('news')) !== false);
  });
});
