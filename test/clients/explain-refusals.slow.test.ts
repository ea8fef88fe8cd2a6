import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt, { type IClientOptions } from 'mqtt';
import { EXPLAIN, type ExplainAnswer } from '../../src/admin/questions/mqtt-explain.js';
import type { RunningNode } from '../../src/launcher/ports.js';
import { eventually } from '../resilience/deadline.js';
import { settle, urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';
import { connectOf, openTenant } from './tenant-client.js';

/* What the broker refused a client, told to whoever asks for the client afterwards. In a tenant of its own, which goes with its users, rules and bans. */

const TENANT = 'explained';

interface Scene {
  readonly broker: RunningNode;
  ask(question: string, ask: object): Promise<object>;
  explain(clientId: string, topic: string): Promise<ExplainAnswer>;
}

async function openScene(context: TestContext, ...assignments: readonly string[]): Promise<Scene> {
  const broker = await sharedBroker(...assignments);
  const ask = (question: string, body: object): Promise<object> => broker.query({ verb: 'ask', question, ask: body });
  await openTenant(context, broker, TENANT);
  await ask('mqtt-user-put', { tenant: TENANT, name: 'ann', password: 'right' });
  return {
    broker,
    ask,
    explain: async (clientId, topic) => {
      const answer = await ask(EXPLAIN.name, { tenant: TENANT, clientId, topic });
      return EXPLAIN.answers.parse(JSON.parse(JSON.stringify(answer)));
    },
  };
}

function ann(clientId: string, password = 'right'): IClientOptions {
  return { clientId, username: 'ann', password, protocolVersion: 5, properties: { userProperties: { tenant: TENANT } } };
}

async function refusalOf({ broker }: Scene, options: IClientOptions): Promise<string> {
  const client = mqtt.connect(urlOf(broker), { reconnectPeriod: 0, ...options });
  const error = await new Promise<Error>((resolve, reject) =>
    client.once('error', resolve).once('connect', () => reject(new Error('it was let in'))),
  );
  await client.endAsync(true);
  return error.message;
}

test('explain: names the rule that refused a SUBSCRIBE, and says when it would be granted now', async (context) => {
  const scene = await openScene(context);
  await scene.ask('mqtt-acl-rule-put', { tenant: TENANT, name: 'open', permission: 'allow', filter: 'open/#' });
  const client = await connectOf(context, scene.broker, TENANT, ann('reader'));
  await assert.rejects(client.subscribeAsync('shut/+'));
  const refused = await scene.explain('reader', 'shut/door');
  assert.equal(refused.verdict, 'no');
  assert.match(refused.sentences.join(' '), /It subscribed to "shut\/\+" at .* refused by the rules: .*It has no subscription/);

  await scene.ask('mqtt-acl-rule-put', { tenant: TENANT, name: 'shut', permission: 'allow', filter: 'shut/#' });
  assert.match((await scene.explain('reader', 'shut/door')).sentences.join(' '), /it has to subscribe again/);
  await client.subscribeAsync('shut/+', { qos: 1 });
  const granted = await scene.explain('reader', 'shut/door');
  assert.deepEqual([granted.verdict, granted.session?.['refused']], ['yes', []], granted.sentences.join(' '));
});

test('explain: a publisher hears which rule refuses its messages, and how many were refused', async (context) => {
  const scene = await openScene(context);
  await scene.ask('mqtt-acl-rule-put', { tenant: TENANT, name: 'open', permission: 'allow', filter: 'open/#', retain: 'plain' });
  const client = await connectOf(context, scene.broker, TENANT, ann('writer'));
  const isRefused = (topic: string): Promise<boolean> =>
    client.publishAsync(topic, 'x', { qos: 1 }).then(
      () => false,
      () => true,
    );
  assert.equal(await isRefused('shut/door'), true);
  assert.equal(await isRefused('shut/door'), true);
  const { publishing } = await scene.explain('writer', 'shut/door');
  assert.equal(publishing?.verdict, 'no');
  assert.match(publishing.sentences.join(' '), /no rule allows it.* 2 messages from it to "shut\/door" were refused/);

  const open = await scene.explain('writer', 'open/door');
  assert.equal(open.publishing?.verdict, 'partly');
  assert.match(open.publishing.sentences.join(' '), /do not allow it RETAIN there.*It also publishes to "shut\/door"/);
  await scene.ask('mqtt-acl-rule-delete', { tenant: TENANT, name: 'open' });
});

test('explain: of a client that is not there it says why it was refused, and which ban keeps it out', async (context) => {
  const scene = await openScene(context);
  await connectOf(context, scene.broker, TENANT, ann('inside'));
  const words = /tried to connect from 127\.0\.0\.1 as user "ann", and was refused \d+ times, the last at .*: wrong password/;
  const isTold = async (): Promise<boolean> => {
    await refusalOf(scene, ann('outside', 'wrong'));
    return words.test((await scene.explain('outside', 't')).sentences.join(' '));
  };
  await eventually('its refusals are told', isTold, 20_000);

  const ban = { tenant: TENANT, kind: 'user-pattern', value: 'a*', reason: 'moves house', by: 'tess', untilMs: Date.now() + 3_600_000 };
  await scene.ask('mqtt-ban-put', ban);
  assert.match((await scene.explain('outside', 't')).sentences[0], /is banned/);
  const banned = await scene.explain('outside', 't');
  assert.match(
    banned.sentences[0],
    /^Its user is banned \(a\*\) until 20.*, by tess: moves house\. `robust-ctl ban delete user-pattern a\*`/,
  );
  assert.match(await refusalOf(scene, ann('outside')), /Banned/);
});

test('explain: knows since when a client has acknowledged nothing', async (context) => {
  const scene = await openScene(context);
  const client = await connectOf(context, scene.broker, TENANT, ann('hangs'));
  let acknowledge = (): void => {};
  client.handleMessage = (_packet, done) => {
    acknowledge = done;
  };
  await client.subscribeAsync('t', { qos: 1 });
  const publisher = await connectOf(context, scene.broker, TENANT, ann('publisher'));
  const before = Date.now();
  for (const text of ['1', '2', '3']) await publisher.publishAsync('t', text, { qos: 1 });
  let session: ExplainAnswer['session'] = null;
  await eventually(
    'all are in flight',
    async () => {
      ({ session } = await scene.explain('hangs', 't'));
      return session?.['inFlight'] === 3;
    },
    20_000,
  );
  assert.ok(Number(session?.['silentSinceMs']) >= before - 1000);

  client.handleMessage = (_packet, done) => done();
  acknowledge();
  await settle(client);
  const awake = async (): Promise<boolean> => (await scene.explain('hangs', 't')).session?.['silentSinceMs'] === null;
  await eventually('nothing is in flight any more', awake, 20_000);
});
