import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectClient, urlOf } from '../clients/running-broker.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { connectOf, openTenant } from '../clients/tenant-client.js';
import { eventually } from '../resilience/deadline.js';
import { accessFaults, NO_BROWSER, openDashboard } from './open-page.js';
import { show } from './tour.js';

const SETTINGS = ['http.enabled=true', 'runtime.shards=3'];

test('dashboard: the overview shrinks with the window', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS), { viewport: { width: 1440, height: 900 } });
  await page.locator('.chart canvas').first().waitFor();
  await page.setViewportSize({ width: 800, height: 900 });
  await eventually('the page fits', async () => (await page.evaluate('document.documentElement.scrollWidth <= 800')) === true);
});

test('dashboard: charts have a line for each protocol, and ask for the period that is chosen', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS));
  const chart = page.getByRole('figure', { name: 'Messages in' });
  for (const legend of [/^MQTT [\d,.]+\/s$/, /^Kafka 0\/s$/]) await chart.getByRole('listitem').filter({ hasText: legend }).waitFor();
  const answer = page.waitForResponse(/\/rates\?seconds=86400/);
  await page.getByRole('button', { name: '24 h' }).click();
  const { stepSeconds, series } = await (await answer).json();
  assert.equal(stepSeconds * series['kafka.messagesIn'].length, 86_400);
});

test('dashboard: the overview marks a backlog that was not counted to its end', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS));
  const consumer = { kind: 'session', protocol: 'mqtt', tenant: 'default', name: 'away', filter: '', streams: [], state: 'Offline' };
  const row = { ...consumer, members: 0, lag: 7848, lagMs: 5000, isLowerBound: true, blockedMs: 5000 };
  const json = { items: [row], next: null, total: 1, totalLag: 7848, isTotalLowerBound: true, isPartial: false, silent: [] };
  await page.route(/\/consumers\?/, (route) => route.fulfill({ json }));
  await page.reload();
  await page.getByRole('group', { name: 'Lagging consumers' }).getByText('at least 7,848').waitFor();
  await page.locator('.stats').getByText('≥ 7,848').waitFor();
  await page.setViewportSize({ width: 360, height: 700 });
  const table = `document.querySelector('.table[aria-label="Lagging consumers"]')`;
  assert.equal(await page.evaluate(`${table}.scrollWidth - ${table}.clientWidth`), 0, 'its longest texts fit a phone');
});

test('dashboard: a disk that fills up is marked with the time until it is full', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS));
  const disk = { freeBytes: 2 ** 30, totalBytes: 10 * 2 ** 30, reservedBytes: 0, fillBytesPerSecond: 2 ** 20, fullInMs: 1_020_000 };
  const overview = await page.evaluate<object>(`fetch('../api/v1/overview').then((answer) => answer.json())`);
  await page.route(/\/api\/v1\/overview/, (route) => route.fulfill({ json: { ...overview, disk: { ...disk, observedMs: 600_000 } } }));
  await page.locator('.stats > .bad', { hasText: 'Disk used90 %Full in 17 min' }).getByRole('link').click();
  await page.getByRole('heading', { level: 1, name: 'Streams' }).waitFor();
  await page.locator('th[aria-sort=descending]', { hasText: 'Size' }).waitFor();
});

test('dashboard: when a rule locks publishers out, drops and an alarm lead to them and to the change', {
  skip: NO_BROWSER,
}, async (context) => {
  const broker = await sharedBroker(...SETTINGS, 'alarms.hold=0s');
  await openTenant(context, broker, 'plant');
  await connectClient(context, urlOf(broker), { clientId: 'bystander' });
  const rule = { tenant: 'plant', name: 'no-guests', permission: 'deny', principal: { kind: 'user', value: 'guest' }, filter: 'cmd/#' };
  await broker.query({ verb: 'ask', question: 'mqtt-acl-rule-put', ask: rule });
  const client = await connectOf(context, broker, 'plant', { clientId: 'locked-out' });
  const timer = setInterval(() => client.publish('readings', 'x'), 20);
  context.after(() => clearInterval(timer));
  const { page } = await openDashboard(context, broker);

  await page.locator('.stats > .bad', { hasText: 'Drops' }).waitFor();
  const alarms = page.getByRole('region', { name: 'Active alarms' });
  await alarms.getByText('Publishes are being refused').waitFor();
  assert.deepEqual(await accessFaults(page), []);
  await page.getByRole('row', { name: 'publisher-denied' }).getByRole('link', { name: 'Refused clients' }).click();
  await page.getByRole('heading', { level: 1, name: 'Clients' }).waitFor();
  await page.locator('tbody tr:first-child', { hasText: 'locked-out' }).waitFor();

  await page.getByRole('link', { name: /^Broker health: \d+ alarms?$/ }).click();
  await page.getByRole('heading', { level: 1, name: 'Alarms' }).waitFor();
  await page.locator('.notice', { hasText: 'publishes-refused' }).getByRole('link', { name: 'Recent changes' }).click();
  const change = page.getByRole('row', { name: 'no-guests' });
  await change.getByText('Done', { exact: true }).waitFor();
  assert.match((await change.textContent()) ?? '', /Save access ruleno-guests of tenant plantDone/);
});

test('dashboard: an empty list shows the address of the broker and a command to copy', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(...SETTINGS);
  const { page } = await openDashboard(context, broker, { permissions: ['clipboard-read', 'clipboard-write'] });
  await show(page, '#/clients');
  const { port } = new URL(urlOf(broker));
  await page.getByText(`MQTT clients connect to 127.0.0.1:${port}`).waitFor();
  await page.getByRole('button', { name: 'Copy' }).first().click();
  await page.getByRole('button', { name: 'Copied' }).waitFor();
  assert.match(await page.evaluate<string>('navigator.clipboard.readText()'), new RegExp(`^mosquitto_[ps]ub -h 127.0.0.1 -p ${port} `));
});
