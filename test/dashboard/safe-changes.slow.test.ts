import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { before, type TestContext, test } from 'node:test';
import type { BrowserContextOptions } from 'playwright-core';
import { AMQP_QUEUE_DECLARE, AMQP_QUEUE_SHOW } from '../../src/admin/questions/amqp-queues.js';
import { AMQP_EXCHANGE_DECLARE } from '../../src/admin/questions/amqp-routing.js';
import { ACL_RULES, BANS, USER_LIST, USER_PUT } from '../../src/admin/questions/mqtt-access.js';
import { DELAYED_LIST } from '../../src/admin/questions/mqtt-delayed.js';
import { PUBLISH } from '../../src/admin/questions/mqtt-messages.js';
import { RETAINED_SHOW } from '../../src/admin/questions/mqtt-retained.js';
import { TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import { TRACE_START, TRACE_STOP } from '../../src/admin/questions/mqtt-traces.js';
import { OPERATOR_ADD, OPERATOR_LIST } from '../../src/admin/questions/operators.js';
import { STREAM_PRODUCE, STREAM_RECORDS } from '../../src/admin/questions/stream-records.js';
import { STREAM_CHANGE, STREAM_CREATE, STREAM_SHOW } from '../../src/admin/questions/streams.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { connectClient, urlOf } from '../clients/running-broker.js';
import { amqpBroker } from '../protocols/amqp/broker.js';
import { askOf } from '../runtime/operations/operators/answers/consumer-rig.js';
import { NO_BROWSER, openDashboard } from './open-page.js';
import { settlesAt } from './operator-tools.js';
import { Visitor } from './visitor.js';

/* Forms destroy nothing unasked, and pages show the present. Users and rules are in tenants of their own, so the default one stays open. */

const IN_BROWSER = { skip: NO_BROWSER };
let node: RunningNode;

before(async () => {
  ({ node } = await amqpBroker('node.id=safe-changes', 'http.enabled=true', 'auth.anonymous=true'));
});

interface Visit {
  readonly visitor: Visitor;
  /** Submits the open form, and returns the text of the refusal. */
  refusal(): Promise<string>;
}

async function visit(context: TestContext, address: string, options: BrowserContextOptions = {}): Promise<Visit> {
  const { page, forgive } = await openDashboard(context, node, options);
  await page.evaluate(`location.hash = ${JSON.stringify(address)}`);
  const refusal = async (): Promise<string> => {
    const open = page.locator((await page.locator('dialog').count()) > 0 ? 'dialog form' : 'main form');
    await open.locator('button[type=submit]').click();
    const text = await open.getByRole('alert').innerText();
    forgive();
    return text.replace(/\s+/g, ' ');
  };
  return { visitor: new Visitor(page), refusal };
}

async function rulesOf(tenant: string): Promise<string[]> {
  const { items } = await askOf(node, ACL_RULES.list, { tenant });
  return items.map(({ name, permission, filter }) => `${name}: ${permission} ${filter}`);
}

test('dashboard: granting access again keeps the earlier rules, and commas separate filters', IN_BROWSER, async (context) => {
  await askOf(node, TENANTS.put, { name: 'grants' });
  await askOf(node, USER_PUT, { tenant: 'grants', name: 'alice', grant: { publish: ['site/a/#'] } });
  const { visitor } = await visit(context, '#/users/grants/alice');
  await visitor.submit('Grant access', { 'May publish to': 'extra/#, b/1' });
  assert.deepEqual(await rulesOf('grants'), [
    'alice publish 1: allow site/a/#',
    'alice publish 2: allow extra/#',
    'alice publish 3: allow b/1',
  ]);
});

test('dashboard: a new rule or ban does not replace the one that exists', IN_BROWSER, async (context) => {
  await askOf(node, TENANTS.put, { name: 'taken' });
  await askOf(node, ACL_RULES.put, { tenant: 'taken', name: 'no-commands', permission: 'deny', filter: 'cmd/#' });
  await askOf(node, BANS.put, { kind: 'user', value: 'mallory', reason: 'for good' });
  const { visitor, refusal } = await visit(context, '#/rules');
  await visitor.page.getByRole('row', { name: /no-commands.*taken/ }).waitFor();
  await visitor.press('New rule');
  await visitor.page.getByRole('dialog').getByLabel('Tenant').fill('taken');
  await visitor.fill({ Name: 'no-commands', 'User name': 'ann', 'Topic filter': 'other/#' });
  assert.equal(await refusal(), 'the change is refused (rule "no-commands" already exists) Choose another name Error RMQ-1031');
  assert.deepEqual(await rulesOf('taken'), ['no-commands: deny cmd/#']);

  await visitor.press('Cancel');
  await visitor.open('Bans');
  await visitor.press('New ban');
  await visitor.fill({ 'Ban by': 'user', Value: 'mallory' });
  assert.match(await refusal(), /\(ban of user "mallory": already exists\)/);
  const { items } = await askOf(node, BANS.list, {});
  assert.deepEqual(
    items.map(({ untilMs, reason }) => [untilMs, reason]),
    [[0, 'for good']],
  );
});

test('dashboard: a new user with one bad filter leaves neither the user nor a rule', IN_BROWSER, async (context) => {
  await askOf(node, TENANTS.put, { name: 'whole' });
  const { visitor, refusal } = await visit(context, '#/users?tenant=whole');
  await visitor.press('New user');
  await visitor.page.getByLabel('Keep all topics open').waitFor();
  await visitor.fill({ Name: 'bob', Password: 'correct horse', 'May publish to': 'good/# bad/#/x' });
  assert.match(await refusal(), /the rule for "bad\/#\/x"/);
  assert.deepEqual([(await askOf(node, USER_LIST, { tenant: 'whole' })).items, await rulesOf('whole')], [[], []]);
});

test('dashboard: the stale form of a tenant or a stream gets a conflict, and the other change stays', IN_BROWSER, async (context) => {
  await askOf(node, TENANTS.put, { name: 'stale' });
  await askOf(node, STREAM_CREATE, { name: 'stale', partitions: 1, filters: ['stale/a'] });
  const { visitor, refusal } = await visit(context, '#/tenants?match=stale');
  await visitor.press('Edit');
  await askOf(node, TENANTS.put, { name: 'stale', quotas: { connections: 7 } });
  await visitor.page.getByText('0 of 7').waitFor(); // The list behind the dialog now has the new revision.
  await visitor.fill({ Comment: 'mine' });
  assert.match(await refusal(), /^revision conflict .* It was changed after this form was opened/);
  const [tenant] = (await askOf(node, TENANTS.list, { tenant: 'stale' })).items;
  assert.deepEqual([tenant.quotas.connections, tenant.comment], [7, '']);

  await visitor.page.evaluate('location.hash = "#/streams/default/stale?tab=settings"');
  await visitor.page.getByLabel('Compaction: keep').check();
  await visitor.sees('compaction deletes all but the latest of each key');
  await visitor.fill({ 'MQTT topic filters': 'stale/a\nstale/mine' });
  await askOf(node, STREAM_CHANGE, { name: 'stale', filters: ['stale/a', 'stale/theirs'] });
  assert.match(await refusal(), /^revision conflict/);
  assert.deepEqual((await askOf(node, STREAM_SHOW, { name: 'stale' })).filters, ['stale/a', 'stale/theirs']);
});

test('dashboard: a new queue warns of a missing dead-letter exchange, and deletions name what else goes', IN_BROWSER, async (context) => {
  const { visitor, refusal } = await visit(context, '#/queues');
  await visitor.press('New queue');
  await visitor.fill({ Name: 'jobs', Arguments: 'x-dead-letter-exchange: dlx' });
  assert.equal(await refusal(), 'The line "x-dead-letter-exchange: dlx" must have the form name=value.');
  await visitor.press('Cancel');
  await visitor.press('New queue');
  await visitor.fill({ Name: 'jobs', Arguments: 'x-message-ttl=-1' });
  assert.match(await refusal(), /'x-message-ttl' for queue 'jobs' in vhost '\/': value negative: -1\)/);
  await visitor.fill({ Arguments: 'max-length=5', 'Dead-letter exchange': 'dlx' });
  await visitor.confirm();
  assert.equal(
    await visitor.page.locator('.done.warned').innerText(),
    'created the queue "jobs". Warning: the argument max-length has no effect; its name is x-max-length; ' +
      'the x-dead-letter-exchange "dlx" does not exist, so messages for it are dropped until it is created',
  );
  assert.equal((await askOf(node, AMQP_QUEUE_SHOW, { name: 'jobs' })).arguments['x-dead-letter-exchange'], 'dlx');

  await askOf(node, AMQP_EXCHANGE_DECLARE, { name: 'dlx' });
  await askOf(node, AMQP_QUEUE_DECLARE, { name: 'log', arguments: { 'x-queue-type': 'stream' } });
  for (const [address, heading, loss] of [
    ['#/exchanges/default/dlx', 'dlx', 'These queues will drop their dead letters: jobs'],
    ['#/queues/default/log', 'log', 'This also deletes the Kafka topic log with its 0 records.'],
  ]) {
    await visitor.page.evaluate(`location.hash = "${address}"`);
    await visitor.page.getByRole('heading', { name: heading, exact: true }).waitFor();
    await visitor.press('Delete');
    await visitor.sees(loss);
    await visitor.press('Cancel');
  }
});

test('dashboard: searching again finds a new record, and a time is read in the zone of the table', IN_BROWSER, async (context) => {
  await askOf(node, STREAM_CREATE, { name: 'found', partitions: 1 });
  const { visitor } = await visit(context, '#/streams/default/found', { timezoneId: 'Asia/Tokyo' });
  await visitor.fill({ Contains: 'needle' });
  await visitor.press('Search');
  await visitor.sees('No record matches.');
  await askOf(node, STREAM_PRODUCE, { name: 'found', payload: 'a needle' });
  await visitor.press('Search');
  await visitor.sees('a needle');

  const shownTime = await visitor.page.locator('td[data-label="Time"]').innerText();
  const request = visitor.page.waitForRequest(/records\?.*from=\d/);
  await visitor.fill({ 'From time or offset': shownTime });
  await visitor.press('Search');
  const [{ timestampMs }] = (await askOf(node, STREAM_RECORDS, { name: 'found' })).items;
  assert.equal(new URL((await request).url()).searchParams.get('from'), new Date(timestampMs - (timestampMs % 1000)).toISOString());
  await visitor.sees('a needle');
});

test('dashboard: following a fast stream shows the newest records, and counts the skipped ones', IN_BROWSER, async (context) => {
  await askOf(node, STREAM_CREATE, { name: 'fast', partitions: 1, filters: ['fast/#'] });
  const client = await connectClient(context, urlOf(node));
  await client.publishAsync('fast/a', 'first', { qos: 1 });
  const { visitor } = await visit(context, '#/streams/default/fast');
  await visitor.sees('first');
  await Promise.all(Array.from({ length: 1000 }, (_, number) => client.publishAsync('fast/a', `number ${number}`, { qos: 1 })));
  await visitor.page.getByLabel('Follow new records').check();
  await visitor.sees('Skipped 750 records to show the newest ones.');
  assert.equal(await visitor.page.locator('tbody th').first().innerText(), '0 / 1000');
});

test('dashboard: a retained value follows its topic, and Delete spares a newer one', IN_BROWSER, async (context) => {
  const client = await connectClient(context, urlOf(node));
  await client.publishAsync('door', 'open', { qos: 1, retain: true });
  const { visitor, refusal } = await visit(context, '#/topics/default/door');
  const retained = visitor.page.getByRole('region', { name: 'Retained message' });
  await retained.getByText('open', { exact: true }).waitFor();
  await visitor.press('Delete');
  await client.publishAsync('door', 'closed', { qos: 1, retain: true });
  await retained.getByText('closed', { exact: true }).waitFor();
  assert.match(await refusal(), /the topic door has a newer retained message/);
  assert.equal((await askOf(node, RETAINED_SHOW, { topic: 'door' })).message.payload, 'closed');
});

test('dashboard: a long trace has pages of whole lines and a download, and keeps its target', IN_BROWSER, async (context) => {
  await askOf(node, TRACE_START, { name: 'long', kind: 'topic', value: 'traced/#' });
  const client = await connectClient(context, urlOf(node));
  await Promise.all(Array.from({ length: 1500 }, (_, number) => client.publishAsync(`traced/${number}`, '', { qos: 1 })));
  await askOf(node, TRACE_STOP, { name: 'long' });
  const { visitor } = await visit(context, '#/traces');
  await visitor.sees('topic traced/#');
  await visitor.open('long');
  await visitor.sees('end: it was stopped');
  const [download] = await Promise.all([visitor.page.waitForEvent('download'), visitor.press('Download')]);
  const whole = readFileSync(await download.path(), 'utf8');
  assert.equal(new Set(whole.match(/traced\/\d+/g)).size, 1500);
  const shown = async (): Promise<string> => (await visitor.page.locator('pre.trace').textContent()) ?? '';
  const linesFrom = (offset: number): string => whole.slice(whole.indexOf('\n', offset - 1) + 1);
  assert.equal(await shown(), linesFrom(whole.length - 60_000));
  await visitor.press('Previous page');
  await settlesAt(shown, linesFrom(whole.length - 120_000).slice(0, -linesFrom(whole.length - 60_000).length));
});

test('dashboard: delayed messages show their payloads, so the right one is cancelled', IN_BROWSER, async (context) => {
  const client = await connectClient(context, urlOf(node));
  for (const payload of ['keep me', 'drop me']) await client.publishAsync('$delayed/3600/later', payload, { qos: 1 });
  const { visitor } = await visit(context, '#/topics?tab=delayed');
  await visitor.page.locator('tr', { hasText: 'drop me' }).getByRole('button', { name: 'Cancel message' }).click();
  await visitor.confirm();
  assert.deepEqual(
    (await askOf(node, DELAYED_LIST, {})).items.map(({ payload }) => payload),
    ['keep me'],
  );
});

test('dashboard: a link signs in on the sign-in form, and does not undo signing out', IN_BROWSER, async (context) => {
  const linkHash = (): string => new URL(node.dashboardUrl()).hash;
  const { visitor } = await visit(context, linkHash());
  const { page } = visitor;
  await page.getByRole('button', { name: /^Account/ }).click();
  await visitor.press('Sign out');
  await page.getByLabel('Password').waitFor();
  await page.evaluate(`location.hash = "${linkHash()}"`);
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
});

test('dashboard: an old password is kept, shown and ended', IN_BROWSER, async (context) => {
  await askOf(node, TENANTS.put, { name: 'rotation' });
  await askOf(node, USER_PUT, { tenant: 'rotation', name: 'cam', password: 'first' });
  const hasOld = async (): Promise<boolean> => 'oldPasswordUntilMs' in (await askOf(node, USER_LIST, { tenant: 'rotation' })).items[0];
  const { visitor } = await visit(context, '#/users/rotation/cam');
  await visitor.submit('Change password', { 'New password': 'second', 'Keep the current one for': '2' });
  await visitor.sees('Old password valid until');
  assert.equal(await hasOld(), true);
  await visitor.submit('End old password');
  assert.equal(await hasOld(), false);
});

test('dashboard: a filter ignores case and blanks, and its text goes when a link drops it', IN_BROWSER, async (context) => {
  await askOf(node, STREAM_CREATE, { name: 'MixedCase', partitions: 1 });
  const { visitor } = await visit(context, '#/streams');
  await visitor.fill({ 'Filter by name': 'mixedc ' });
  await settlesAt(() => visitor.page.locator('tbody th a').allInnerTexts(), ['MixedCase']);
  await visitor.open('Streams');
  await settlesAt(() => visitor.page.getByLabel('Filter by name').inputValue(), '');
});

test('dashboard: with all tenants selected, Enter in the search opens a topic in its own tenant', IN_BROWSER, async (context) => {
  await askOf(node, TENANTS.put, { name: 'far' });
  await askOf(node, PUBLISH, { tenant: 'far', topic: 'far/away', payload: 'x', qos: 1 });
  const { page } = (await visit(context, '#/users')).visitor;
  await page.locator('search input').fill('far/away');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'far/away' }).waitFor();
  assert.equal(new URL(page.url()).hash, '#/topics/far/far%2Faway');
});

test('dashboard: with large text no entry of the menu overlaps another', IN_BROWSER, async (context) => {
  const { page } = (await visit(context, '#/users')).visitor;
  const cut = await page.evaluate(`(() => {
    for (const list of document.querySelectorAll('.side ul')) list.style.fontSize = '22px';
    return [...document.querySelectorAll('.side a')].filter((link) => link.scrollWidth > link.clientWidth).map((link) => link.textContent);
  })()`);
  assert.deepEqual(cut, []);
});

// This is the last test, because once there is an operator, the dashboard's address no longer signs in.
test('dashboard: a role changes, and the audit log is searched by the words that it shows', IN_BROWSER, async (context) => {
  const { visitor } = await visit(context, '#/');
  await askOf(node, OPERATOR_ADD, { name: 'olga', password: 'correct horse' });
  await visitor.open('Operators');
  await visitor.submit('Change role', { Role: 'operator' });
  assert.deepEqual(
    (await askOf(node, OPERATOR_LIST, {})).items.map(({ role, tenant }) => [role, tenant]),
    [['operator', null]],
  );
  await visitor.open('Audit log');
  await visitor.fill({ Contains: 'Change operator olga ' });
  await settlesAt(() => visitor.page.locator('td[data-label="Action"]').allInnerTexts(), ['Change operator']);
});
