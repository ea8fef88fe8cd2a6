import assert from 'node:assert/strict';
import { before, type TestContext, test } from 'node:test';
import { ACL_RULES, BANS } from '../../src/admin/questions/mqtt-access.js';
import { PUBLISH, PUBLISH_BATCH } from '../../src/admin/questions/mqtt-messages.js';
import { SESSIONS } from '../../src/admin/questions/mqtt-sessions.js';
import { SCHEMA_BIND } from '../../src/admin/questions/schema-bindings.js';
import { SCHEMA_REGISTER } from '../../src/admin/questions/schemas.js';
import { STREAM_CREATE } from '../../src/admin/questions/streams.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { collect } from '../clients/past-messages.js';
import { RawClient } from '../clients/raw-client.js';
import { urlOf } from '../clients/running-broker.js';
import { amqpBroker } from '../protocols/amqp/broker.js';
import { eventually } from '../resilience/deadline.js';
import { askOf } from '../runtime/operations/operators/answers/consumer-rig.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { Visitor } from './visitor.js';

/* What the dashboard explains is what the clients get. */

const IN_BROWSER = { skip: NO_BROWSER };
const EVERYBODY = { order: 1000, permission: 'allow', filter: '#' } as const;
let node: RunningNode;

before(async () => {
  const settings = ['http.enabled=true', 'auth.anonymous=true', 'mqtt.sleep_after=0', 'mqtt.queue_messages_max=50'];
  ({ node } = await amqpBroker('node.id=true-answers', ...settings));
  await askOf(node, ACL_RULES.put, { name: 'everybody', ...EVERYBODY });
});

async function visit(context: TestContext, address: string): Promise<Visitor> {
  const { page } = await openDashboard(context, node);
  await page.evaluate(`location.hash = ${JSON.stringify(address)}`);
  return new Visitor(page);
}

function connect(context: TestContext, clientId: string): Promise<RawClient> {
  return RawClient.connect(context, urlOf(node), { clientId, clean: false, properties: { sessionExpiryInterval: 3600 } });
}

async function putToSleep(context: TestContext, clientId: string, filter: string): Promise<void> {
  const client = await connect(context, clientId);
  await client.subscribe(filter, 1);
  client.say({ cmd: 'disconnect' });
  await eventually('it is offline', async () => (await askOf(node, SESSIONS, { match: clientId, state: 'offline' })).total === 1);
}

test('dashboard: Explain and Follow name the rule that denies a sleeping session its topic', IN_BROWSER, async (context) => {
  await putToSleep(context, 'denied', 'valves/#');
  await askOf(node, ACL_RULES.put, { name: 'no-valve', order: 1, permission: 'deny', actions: ['subscribe'], filter: 'valves/1' });
  const visitor = await visit(context, '#/clients/default/denied?topic=valves/1');
  await visitor.sees('The client does not get messages of this topic.');
  await visitor.sees(/Access rules withhold the messages from it: .*no-valve/);
  await visitor.page.evaluate("location.hash = '#/topics/default/valves%2F1'");
  await visitor.press('Publish');
  await visitor.page.getByRole('row', { name: /denied Denied .*no-valve/ }).waitFor();
  await visitor.page.evaluate("location.hash = '#/topics/default/valves%2F2'");
  await visitor.page.getByRole('heading', { name: 'valves/2' }).waitFor();
  await visitor.press('Publish');
  await visitor.page.getByRole('row', { name: /denied Queued/ }).waitFor();
  const client = await connect(context, 'denied');
  assert.equal((await client.hear('publish')).topic, 'valves/2');
});

test('dashboard: an offline session over its limit shows what will not arrive, and later the loss once', IN_BROWSER, async (context) => {
  await putToSleep(context, 'full', 'pumps/#');
  await askOf(node, PUBLISH_BATCH, { messages: Array.from({ length: 80 }, (_, at) => ({ topic: 'pumps/1', payload: String(at) })) });
  const visitor = await visit(context, '#/clients/default/full?topic=pumps/1');
  const warning = visitor.page.getByText(
    'Its queue is over the limit of 50 messages (mqtt.queue_messages_max): 30 older messages will not arrive.',
  );
  await eventually('the backlog and Explain both say it', async () => (await warning.count()) === 2);
  const client = await RawClient.open(context, urlOf(node));
  const seen = collect(client);
  client.say({ cmd: 'connect', clientId: 'full', protocolVersion: 5, clean: false, properties: { sessionExpiryInterval: 3600 } });
  await client.until(() => seen.at(-1)?.payload.toString() === '79', 'the last message');
  assert.equal(seen.length, 50);
  await visitor.page.reload();
  await visitor.sees(/It lost 30 messages/);
  assert.equal((await visitor.page.locator('.verdict').innerText()).match(/\b30 /g)?.length, 1);
  await visitor.page.evaluate("location.hash = '#/overview'");
  await visitor.page
    .getByRole('row', { name: /queue-full/ })
    .getByRole('link', { name: 'Affected clients' })
    .click();
  await visitor.page.getByRole('row', { name: /^full Online .* 30 / }).waitFor();
});

test('dashboard: Test access takes a client ID and an address, and knows bans', IN_BROWSER, async (context) => {
  const fromLab = { kind: 'address', value: '10.9.0.0/16' } as const;
  await askOf(node, ACL_RULES.put, { name: 'not-from-lab', order: 1, permission: 'deny', principal: fromLab, filter: 'own/#' });
  await askOf(node, ACL_RULES.put, { name: 'own-topic', order: 2, permission: 'allow', filter: 'own/${clientid}' });
  await askOf(node, ACL_RULES.put, { name: 'no-others', order: 3, permission: 'deny', filter: 'own/#' });
  await askOf(node, BANS.put, { kind: 'client', value: 'stolen' });
  const visitor = await visit(context, '#/rules');
  const box = visitor.page.locator('section', { has: visitor.page.getByRole('heading', { name: 'Test access' }) });
  for (const [clientId, address, verdict] of [
    ['d1', '10.1.0.1', /Allowed.*own-topic/s],
    ['d1', '10.9.0.1', /Denied.*not-from-lab/s],
    ['stolen', '10.1.0.1', /Denied.*client ban "stolen"/s],
  ] as const) {
    await box.getByLabel('Client ID').fill(clientId);
    await box.getByLabel('Address').fill(address);
    await box.getByRole('textbox', { name: /^Topic/ }).fill(`own/${clientId}`);
    assert.equal(await box.getByRole('status').last().innerText(), '');
    await box.getByRole('button', { name: 'Test', exact: true }).click();
    await box.getByText(/^(Allowed|Denied)/).waitFor();
    assert.match(await box.locator('.verdict').innerText(), verdict);
  }
  assert.equal(await (await connect(context, 'd1')).publish({ topic: 'own/d1' }, 1), 0x10);
});

test(
  'dashboard: the offline devices are listed by when they were last seen, and a record leads to its receivers',
  IN_BROWSER,
  async (context) => {
    await askOf(node, STREAM_CREATE, { name: 'notices', partitions: 1, filters: ['notices/#'] });
    for (const clientId of ['dev-b', 'dev-a']) await putToSleep(context, clientId, 'notices/#');
    const online = await connect(context, 'dev-c');
    await online.subscribe('notices/#', 1);
    const seen = collect(online);
    const visitor = await visit(context, '#/sessions?match=dev-');
    await askOf(node, PUBLISH, { topic: 'notices/firmware', payload: 'update' });
    await online.until(() => seen.length === 1, 'the notice');
    await visitor.page.getByLabel('State').selectOption('offline');
    await visitor.press('Last seen');
    const names = (): Promise<string[]> => visitor.page.locator('main tbody tr a').allInnerTexts();
    await eventually('the longest offline is first', async () => (await names()).join() === 'dev-b,dev-a');
    await visitor.page.evaluate("location.hash = '#/streams/default/notices'");
    await visitor.page.getByRole('link', { name: '0 / 0' }).click();
    await visitor.page.getByRole('row', { name: 'dev-c Online Acknowledged' }).waitFor();
    await visitor.page.getByRole('row', { name: 'dev-a Offline Waiting' }).waitFor();
    await visitor.checkPage();
  },
);

test('dashboard: the page of a stream names its schema, and shows a payload that was only counted', IN_BROWSER, async (context) => {
  await askOf(node, STREAM_CREATE, { name: 'ovens', partitions: 1, filters: ['ovens/#'] });
  await askOf(node, SCHEMA_REGISTER, { subject: 'heat', type: 'json', schema: '{"type":"object","required":["celsius"]}' });
  await askOf(node, SCHEMA_BIND, { stream: 'ovens', subject: 'heat', action: 'count' });
  await askOf(node, PUBLISH, { topic: 'ovens/1', payload: '{"kelvin":300}' });
  const visitor = await visit(context, '#/streams/default/ovens');
  await visitor.page.getByRole('link', { name: 'Schema heat (count)' }).waitFor();
  await visitor.page
    .getByRole('table', { name: 'Invalid messages' })
    .getByRole('row', { name: /required property 'celsius'/ })
    .getByText('{"kelvin":300}')
    .waitFor();
});
