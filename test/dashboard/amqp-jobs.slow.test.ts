import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { AMQP_USER_PUT, PERMISSION_LIST, TOPIC_PERMISSION_LIST, VHOST_PUT } from '../../src/admin/questions/amqp-access.js';
import { AMQP_QUEUE_SHOW } from '../../src/admin/questions/amqp-queues.js';
import { AMQP_EXCHANGE_SHOW } from '../../src/admin/questions/amqp-routing.js';
import { type AmqpBroker, amqpBroker } from '../protocols/amqp/broker.js';
import { eventually } from '../resilience/deadline.js';
import { askOf } from '../runtime/operations/operators/answers/consumer-rig.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { Visitor } from './visitor.js';

const MARKUP = '<img src=x onerror=globalThis.ran=1>';
const IN_BROWSER = { skip: NO_BROWSER };
const SETTINGS = ['node.id=amqp-jobs', 'http.enabled=true', 'auth.anonymous=true'];

async function visit(context: TestContext): Promise<AmqpBroker & { readonly visitor: Visitor; forgive(): void }> {
  const broker = await amqpBroker(...SETTINGS);
  const { page, forgive } = await openDashboard(context, broker.node);
  return { ...broker, visitor: new Visitor(page), forgive };
}

test('exchanges: messages are counted over all shards and bindings, apart for each vhost, and only until deletion', async (context) => {
  const broker = await amqpBroker(...SETTINGS);
  const totalsOf = async (name: string, tenant = 'busy'): Promise<unknown> =>
    (await askOf(broker.node, AMQP_EXCHANGE_SHOW, { name, tenant })).totals;
  for (const name of ['busy', 'idle']) await askOf(broker.node, VHOST_PUT, { name, anonymous: 'allow' });
  const channels = await Promise.all([1, 2, 3, 4].map(() => broker.channel(context, { vhost: 'busy' })));
  const [first] = channels;
  first.publish('', 'nowhere', Buffer.from('x'));
  await first.waitForConfirms();
  for (const name of ['outer', 'inner']) await first.assertExchange(name, 'direct');
  await first.assertQueue('counted');
  await first.bindExchange('inner', 'outer', 'known');
  await first.bindQueue('counted', 'inner', 'known');
  for (const channel of channels) {
    for (const key of ['known', 'known', 'unknown']) channel.publish('outer', key, Buffer.from('x'));
    await channel.waitForConfirms();
  }
  assert.deepEqual(await totalsOf('outer'), { incoming: 12, unroutable: 4 });
  assert.deepEqual(await totalsOf('inner'), { incoming: 8, unroutable: 0 });
  assert.deepEqual(await totalsOf(''), { incoming: 1, unroutable: 1 });
  assert.deepEqual(await totalsOf('', 'idle'), { incoming: 0, unroutable: 0 });
  await first.deleteExchange('outer');
  await first.assertExchange('outer', 'direct');
  assert.deepEqual(await totalsOf('outer'), { incoming: 0, unroutable: 0 });
});

test(
  'dashboard: dead letters are charted, explained and moved back, and a malformed x-death stays a header',
  IN_BROWSER,
  async (context) => {
    const { node, visitor, ...broker } = await visit(context);
    const channel = await broker.channel(context);
    const holds = (name: string, count: number): Promise<unknown> =>
      eventually(`${name} has ${count} messages`, async () => (await channel.checkQueue(name)).messageCount === count);
    await channel.assertExchange('failed', 'fanout');
    await channel.assertQueue('parked');
    await channel.bindQueue('parked', 'failed', '');
    await channel.assertQueue('jobs', { deadLetterExchange: 'failed', deadLetterRoutingKey: 'dead' });
    await channel.bindQueue('jobs', 'amq.direct', 'resize');
    for (const body of ['first', 'second']) {
      channel.publish('amq.direct', 'resize', Buffer.from(body), { headers: { trace: 7 } });
      await channel.waitForConfirms();
      channel.reject((await channel.get('jobs')) || assert.fail('no message'), false);
    }
    await holds('parked', 2);
    channel.sendToQueue('parked', Buffer.from('forged'), { headers: { 'x-death': [{ queue: MARKUP }, null] } });
    await holds('parked', 3);

    await visitor.open('Exchanges', '(default)');
    await visitor.sees('1 in total');
    await visitor.open('Exchanges', 'failed');
    await visitor.sees('2 in total');
    await visitor.seesInChart('Message rates', /Incoming\s*\d/);
    await visitor.checkPage();
    await visitor.open('Queues', 'parked', 'History');
    await visitor.seesInChart('Queued messages', /Ready\s*3/);
    await visitor.checkPage();
    await visitor.open('Messages');
    await visitor.press('Get messages');
    await visitor.sees(/Rejected in jobs.*Sent to amq.direct with the key resize/);
    assert.equal(await visitor.page.getByText(/x-death|x-first-death/).count(), 1);
    await visitor.checkPage();
    await visitor.submit('Move dead letters back');
    await visitor.sees('Messages moved: 2. Stopped with 1 left: the next message is not a dead letter');
    await holds('jobs', 2);
    for (const body of ['first', 'second']) {
      const { content, fields, properties } = (await channel.get('jobs', { noAck: true })) || assert.fail('no message');
      assert.deepEqual([String(content), fields.routingKey, properties.headers?.['trace']], [body, 'resize', 7]);
    }
    assert.equal((await askOf(node, AMQP_QUEUE_SHOW, { name: 'parked' })).ready, 1);
  },
);

test(
  'dashboard: a policy is created, keeps its values in an edit, is not replaced by a new one, and is deleted',
  IN_BROWSER,
  async (context) => {
    const { node, visitor, ...broker } = await visit(context);
    await (await broker.channel(context)).assertQueue('limited');
    const effect = async (): Promise<unknown> => (await askOf(node, AMQP_QUEUE_SHOW, { name: 'limited' })).effectivePolicy;
    const definition = { 'max-length': 5, 'dead-letter-exchange': '', 'dead-letter-routing-key': '17' };
    const policy = { Name: MARKUP, Pattern: '^other', Definition: 'max-length=5\ndead-letter-exchange=\ndead-letter-routing-key="17"' };
    await visitor.open('Policies');
    await visitor.submit('New policy', policy);
    await visitor.submit('Edit', { Pattern: '^limited' });
    assert.deepEqual(await effect(), definition);
    await visitor.checkPage();
    await visitor.press('New policy');
    await visitor.fill(policy);
    await visitor.press('Create');
    await visitor.sees(/policy '.*' already exists/s);
    broker.forgive(); // The server has refused it.
    await visitor.checkPage();
    await visitor.press('Cancel');
    assert.deepEqual(await effect(), definition);
    await visitor.submit('Delete');
    await visitor.sees('There are no policies');
    assert.deepEqual(await effect(), {});
  },
);

test('dashboard: permissions are set, edited and revoked, and a client is held to them', IN_BROWSER, async (context) => {
  const { node, visitor, ...broker } = await visit(context);
  const login = { username: 'worker', password: 'correct horse' };
  await askOf(node, AMQP_USER_PUT, { name: 'worker', password: login.password });
  const change = async (action: string, fields: Readonly<Record<string, string>> = {}): Promise<void> => {
    await visitor.page
      .getByRole('row', { name: /^worker/ })
      .getByRole('button', { name: action })
      .first()
      .click();
    await visitor.fill(fields);
    await visitor.confirm();
  };
  await visitor.open('Permissions');
  await visitor.submit('Set permission', { User: 'worker', Configure: '', Read: MARKUP });
  await change('Edit', { Configure: '^work-' });
  const [{ configure, write, read }] = (await askOf(node, PERMISSION_LIST, { user: 'worker' })).items;
  assert.deepEqual([configure, write, read], ['^work-', '.*', MARKUP]);
  const channel = await broker.channel(context, login);
  await channel.assertQueue('work-1');
  await assert.rejects(channel.assertQueue('other'), /ACCESS.REFUSED/);
  await visitor.submit('Set topic permission', { User: 'worker', Write: '^{username}', Read: '' });
  await visitor.sees('^{username}');
  await visitor.checkPage();
  await change('Delete');
  assert.deepEqual((await askOf(node, TOPIC_PERMISSION_LIST, { user: 'worker' })).items, []);
  await change('Revoke');
  await assert.rejects(broker.connect(context, login));
});

test('dashboard: the menu fits a laptop, values stay in their cells, and labels do not break on a phone', IN_BROWSER, async (context) => {
  const { visitor, ...broker } = await visit(context);
  const { page } = visitor;
  const overflowing = (selector: string): Promise<string[]> =>
    page.evaluate(`[...document.querySelectorAll('${selector}')]
      .filter((it) => it.scrollWidth > it.clientWidth + 1 || it.scrollHeight > it.clientHeight + 1).map((it) => it.textContent)`);
  await page.setViewportSize({ width: 1366, height: 625 }); // A browser's bars and the task bar take the rest of 768 px.
  await visitor.open('Settings');
  await page.locator('td .lines').first().waitFor();
  assert.deepEqual(await overflowing('.side, .side a, td .lines'), []);

  await (await broker.channel(context)).assertQueue('narrow');
  await visitor.open('Queues');
  await visitor.sees('narrow');
  await page.setViewportSize({ width: 375, height: 700 });
  const heightOf = (label: string): Promise<string> =>
    page.evaluate(`getComputedStyle(document.querySelector('td[data-label=${label}]'), '::before').height`);
  assert.equal(await heightOf('Unacknowledged'), await heightOf('Ready'));
  assert.deepEqual(await overflowing('td'), []);
  await visitor.checkPage();
});
