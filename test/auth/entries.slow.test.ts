import assert from 'node:assert/strict';
import { suite, type TestContext, test } from 'node:test';
import { setTimeout as pass } from 'node:timers/promises';
import { AMQP_USER_PUT, PERMISSION_PUT } from '../../src/admin/questions/amqp-access.js';
import { DELAYED_CLEAR } from '../../src/admin/questions/mqtt-delayed.js';
import { TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import { TENANT_USAGE_LIST } from '../../src/admin/questions/tenant-usage.js';
import type { AccessAction } from '../../src/base/access-actions.js';
import { CHECKS, type Check, ENTRIES, type EntryName, takesCheck } from '../../src/base/entries.js';
import { PROTOCOL_NAMES } from '../../src/base/protocols.js';
import { NO_QUOTAS } from '../../src/metadata/catalogue/resources.js';
import { FETCH } from '../../src/protocols/kafka/messages/records.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { loadSettings } from '../../src/settings/parse.js';
import { ManagementClient, WITH_MANAGEMENT } from '../admin/amqp/management-client.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { publishAll } from '../protocols/amqp/crossing/clients.js';
import { fetchOf } from '../protocols/kafka/requests.js';
import { ok, ROLLBACK } from '../protocols/rocketmq/remoting-client.js';
import { sentPosition } from '../protocols/rocketmq/remoting-frames.js';
import { eventually } from '../resilience/deadline.js';
import { FORWARDED_FOR, ROWS, STALLED, type Stage, TOKEN } from './entries/rows.js';
import { QUOTA_COLUMNS } from './operations/columns.js';
import { hasHeard, SCENE_SETTINGS, Scene, subscribe } from './operations/scene.js';

/*
  Every entry of src/base/entries.ts against every check, on one broker. Each check has a tenant of its own. All rows must first pass.
  Then the check is imposed: each row must be refused in its own way, or still pass if its entry skips that check.
*/

const SETTINGS = [
  ...SCENE_SETTINGS,
  ...WITH_MANAGEMENT,
  'node.id=entries',
  'http.enabled=true',
  'http.behind_proxy=true',
  'grpc.enabled=true',
  `metadata.token=${TOKEN}`,
  'connectors.allow=127.0.0.1',
];
/** Only the nodes of the cluster are admitted there. */
const OTHER_PORTS = ['cluster'];
const NAMES = Object.keys(ENTRIES) as EntryName[];
const PASSED = 'passed';
const ANSWER_MS_MAX = 40_000;
/** The time that an attempt which must stall gets after all others have ended. */
const STALL_MS = 500;
const BODY = 'x'.repeat(100_000);

let broker: Promise<RunningNode> | null = null;

async function openStage(context: TestContext, tenant: string): Promise<Stage> {
  broker ??= sharedBroker(...SETTINGS);
  const node = await broker;
  const scene = await Scene.open(context, node, tenant, false);
  await scene.operator.ask(AMQP_USER_PUT, { name: `${tenant}@user`, tags: ['policymaker'] });
  const root = await scene.amqp('root').channel();
  await root.assertQueue('jobs');
  await root.assertExchange('later', 'x-delayed-message', { arguments: { 'x-delayed-type': 'direct' } });
  await root.bindQueue('jobs', 'later', 'jobs');
  return { context, node, scene, root, lacksRights: false };
}

/** Adds a rule for the user, after those that it has. */
async function addRule(scene: Scene, permission: 'allow' | 'deny', action: AccessAction, filter: string): Promise<void> {
  const principal = { kind: 'user', value: 'user' } as const;
  await scene.operator.write(scene.newName('rule-'), filter, { permission, actions: [action], principal }, scene.tenant);
  await scene.settle();
}

const IMPOSE: Readonly<Record<Check, (stage: Stage) => Promise<void>>> = {
  async rights(stage) {
    stage.lacksRights = true;
    await addRule(stage.scene, 'deny', 'publish', '#');
    for (const action of ['write-stream', 'write-exchange', 'use-group'] as const) await addRule(stage.scene, 'deny', action, '*');
  },
  async bans({ scene }) {
    await scene.operator.ban('user', 'user', { tenant: scene.tenant });
    await scene.operator.ban('address', FORWARDED_FOR, { tenant: scene.tenant });
    await scene.settle();
  },
  rates: ({ scene }) => QUOTA_COLUMNS.messagesPerSecond(scene),
  storage: ({ scene }) => QUOTA_COLUMNS.storageBytes(scene),
};

/** The sections of the settings that have a port. */
function listenersIn(section: unknown, path: readonly string[] = []): string[] {
  if (typeof section !== 'object' || section === null) return [];
  return Object.entries(section).flatMap(([key, value]) => (key === 'port' ? [path.join('.')] : listenersIn(value, [...path, key])));
}

/** @param imposed null before any check is imposed. */
async function assertColumn(attempts: readonly (() => Promise<unknown>)[], imposed: Check | null): Promise<void> {
  const cells = NAMES.flatMap((name) =>
    ROWS[name].map(({ refusals }) => ({ name, expected: (imposed && refusals[imposed]) ?? new RegExp(`^${PASSED}$`), result: STALLED })),
  );
  for (const [at, attempt] of attempts.entries())
    void attempt()
      .then(
        () => PASSED,
        (error: Error) => error.message,
      )
      .then((result) => Object.assign(cells[at], { result }));
  const hasEnded = (): boolean => cells.every(({ expected, result }) => result !== STALLED || expected.test(STALLED));
  await eventually('the attempts have ended', hasEnded, ANSWER_MS_MAX).catch(() => {}); // The assertion names the others.
  if (cells.some(({ result }) => result === STALLED)) await pass(STALL_MS);
  assert.deepEqual(
    cells.filter(({ expected, result }) => !expected.test(result)),
    [],
  );
}

test('entries: every protocol and listener has an entry, and every entry has a refusal for each check that it takes', () => {
  const { settings } = loadSettings({ configPath: null, environment: {}, assignments: [] });
  const named = new Set([...OTHER_PORTS, ...NAMES.flatMap((name) => ENTRIES[name].listeners)]);
  assert.deepEqual(listenersIn(settings).sort(), [...named].sort());
  for (const protocol of PROTOCOL_NAMES) assert.ok(NAMES.includes(protocol), protocol);
  assert.deepEqual(Object.keys(ROWS), NAMES);
  for (const name of NAMES)
    for (const { refusals } of ROWS[name])
      assert.deepEqual([name, Object.keys(refusals)], [name, CHECKS.filter((check) => takesCheck(name, check))]);
});

suite('entries', { concurrency: 3 }, () => {
  for (const check of CHECKS)
    test(`entries: the check of ${check} stops every entry that takes it, and no other`, async (context) => {
      const stage = await openStage(context, check);
      const attempts = [];
      for (const row of NAMES.flatMap((name) => ROWS[name])) attempts.push(await row.prepare(stage));
      await assertColumn(attempts, null);
      await IMPOSE[check](stage);
      await assertColumn(attempts, check);
    });

  test('entries: a held message counts to the storage of its tenant once, until it is cancelled or delivered', async (context) => {
    const { scene, root } = await openStage(context, 'held');
    const expectBodies = (count: number): Promise<void> =>
      eventually(`the tenant stores ${count} bodies`, async () => {
        const { items } = await scene.operator.ask(TENANT_USAGE_LIST, {});
        return Math.round((items.find(({ name }) => name === 'held')?.usage.storageBytes ?? 0) / BODY.length) === count;
      });
    const [mqtt, rocket] = [await scene.mqtt('user'), scene.remoting('user')];
    const delayInEachProtocol = async (seconds: number): Promise<void> => {
      assert.equal(await mqtt.publish({ topic: `$delayed/${seconds}/data/1`, payload: BODY }, scene.newPacketId()), 0);
      await ok(rocket.send('t|data', BODY, { TIMER_DELAY_SEC: seconds }));
      await publishAll(root, 'later', 'jobs', [BODY], { headers: { 'x-delay': seconds * 1000 } });
    };
    await delayInEachProtocol(3600);
    const prepared = sentPosition(await ok(rocket.send('t|data', BODY, { TRAN_MSG: 'true', PGROUP: 'producers' }, { f: 4 })));
    await expectBodies(4);
    await ok(rocket.endTransaction(prepared, ROLLBACK));
    await scene.operator.ask(DELAYED_CLEAR, { tenant: 'held', filter: '#' });
    await expectBodies(2);
    await delayInEachProtocol(1);
    await ok(rocket.pull('readers', 't|data', 0, { suspendTimeoutMillis: 20_000 }));
    await ok(rocket.pull('readers', 't|data', 1, { suspendTimeoutMillis: 20_000 }));
    await eventually('the queue has its message', async () => (await root.checkQueue('jobs')).messageCount === 1);
    await expectBodies(5);
    // Deleting the topic frees its two records, and the delayed one that is not due yet.
    await ok(scene.remoting('root').ask(215, { topic: 't|data' }));
    await expectBodies(2);
  });

  test('entries: a delayed message that fills the storage quota still reaches its stream', async (context) => {
    const { scene, root } = await openStage(context, 'filled');
    await root.assertQueue('t.late', { arguments: { 'x-queue-type': 'stream' } });
    await root.bindQueue('t.late', 'later', 'late');
    await scene.operator.ask(TENANTS.put, { name: 'filled', quotas: { ...NO_QUOTAS, storageBytes: BODY.length / 2 } });
    await publishAll(root, 'later', 'late', [BODY], { headers: { 'x-delay': 3000 } });
    const probe = await scene.mqtt('user');
    await eventually('the quota is used up', async () => (await probe.publish({ topic: 'probe' }, scene.newPacketId())) === 0x97);
    await eventually('the stream has the message', async () => (await root.checkQueue('t.late')).messageCount === 1);
  });

  test('entries: a ban in one vhost closes it to a visitor of the management API, and leaves the others open', async (context) => {
    const { scene, node } = await openStage(context, 'home');
    await openStage(context, 'visited');
    for (const vhost of ['home', 'visited'])
      await scene.operator.ask(PERMISSION_PUT, { vhost, user: 'home@user', configure: '.*', write: '.*', read: '.*' });
    await scene.settle();
    const client = new ManagementClient(node, 'home@user', scene.amqp('user').password);
    const take = { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' };
    await client.expect(200, 'POST', '/queues/visited/jobs/get', take);
    await scene.operator.ban('user', 'home@user', { tenant: 'visited' });
    await scene.settle();
    await client.expect(401, 'POST', '/queues/visited/jobs/get', take);
    await client.expect(401, 'PUT', '/policies/visited/short', { pattern: '.*', definition: { 'max-length': 1 } });
    await client.expect(200, 'POST', '/queues/home/jobs/get', take);
  });

  test('entries: the management API shares the rates of its user with other protocols, in each direction', async (context) => {
    const { scene, node } = await openStage(context, 'metered');
    const client = new ManagementClient(node, 'metered@user', scene.amqp('user').password);
    const message = { routing_key: 'jobs', payload: 'x', payload_encoding: 'string', properties: {} };
    await QUOTA_COLUMNS.consumer_byte_rate(scene);
    await client.expect(200, 'POST', '/exchanges/metered/amq.default/publish', message);
    await client.expect(429, 'POST', '/queues/metered/jobs/get', { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' });
    await QUOTA_COLUMNS.producer_byte_rate(scene);
    await client.expect(429, 'POST', '/exchanges/metered/amq.default/publish', message);
  });

  test('entries: a reader cannot invent a retry for a consumer group, and a refused retry creates no stream', async (context) => {
    const { scene, node } = await openStage(context, 'retries');
    await addRule(scene, 'allow', 'read-stream', scene.stream);
    const client = scene.remoting('user');
    const retry = (retries: number) => client.send('%RETRY%billing', 'invented', { RETRY_TOPIC: 't|data' }, { j: retries });
    for (const retries of [1, 99]) assert.match((await retry(retries)).remark, /needs the right write-stream/);
    assert.doesNotMatch(JSON.stringify(await node.query({ verb: 'ask', question: 'stream-list', ask: { tenant: 'retries' } })), /billing/);
    await ok(client.join('member', 'billing', { topic: 't|data' }));
    assert.match((await retry(1)).remark, /needs the right write-stream/);
    await ok(retry(99)); // An orderly consumer gives up on a message in this way.
    await addRule(scene, 'allow', 'use-group', 'billing');
    await ok(retry(1));
  });

  for (const [action, denied, rest, named] of [
    ['subscribe', 'data/#', '#', 'dead-letters/sums'],
    ['read-stream', 't.data', '*', 'dead-letters.*'],
  ] as const)
    test(`entries: a client that is denied ${action} ${denied} reads copies only by a rule that names them`, async (context) => {
      const { scene } = await openStage(context, action);
      await addRule(scene, 'deny', action, denied);
      await addRule(scene, 'allow', action, rest);
      const [kafka, mqtt] = [await scene.kafka('user'), await scene.mqtt('user')];
      assert.equal(await subscribe(scene, mqtt, '+/sums'), 1);
      const streams = ['open', 'invalid.open', 'invalid.t.data', 'dead-letters.sums', 'rocketmq.dlq.billing', 'rocketmq.retry.billing'];
      for (const name of streams) await scene.createStream(name);
      const codeOf = async (name: string) => (await kafka.ask(FETCH, 11, fetchOf(name, 0, 0))).responses[0].partitions[0].errorCode;
      for (const name of streams) assert.equal(await codeOf(name), name.endsWith('open') ? 0 : 29, name);
      assert.equal(await subscribe(scene, mqtt, 'rocketmq/dlq/billing'), 0x87);
      for (const topic of ['dead-letters/sums', 'invalid/sums']) await scene.publish(topic);
      await eventually('a topic that is no stream of copies arrives', () => hasHeard(mqtt, 'invalid/sums'));
      assert.equal(hasHeard(mqtt, 'dead-letters/sums'), false);
      await addRule(scene, 'allow', action, named);
      assert.equal(await codeOf('dead-letters.sums'), 0);
    });
});
