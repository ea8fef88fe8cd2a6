import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectAsync } from 'mqtt';
import type { BackupRow } from '../../src/admin/questions/backups.js';
import { describeLanes } from '../../src/runtime/operations/operators/answers/lane-answers.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { copyOf, FakeClusterViews } from '../runtime/fake-cluster-view.js';
import { accessFaults, NO_BROWSER, openDashboard } from './open-page.js';
import { Visitor } from './visitor.js';

const SETTINGS = ['http.enabled=true', 'runtime.shards=3'];

test('dashboard: the cluster page shows who leads, who is behind and what has too few copies', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS));
  const views = new FakeClusterViews();
  views.down.add(3);
  views.change(0, { copies: [copyOf(1), copyOf(2, { state: 'behind', lagEntries: 1200 }), copyOf(3, { state: 'unreachable' })] });
  views.change(1, { copies: [copyOf(1, { state: 'filling', copiedBytes: 2 ** 20, totalBytes: 2 ** 22 }), copyOf(2)] });
  views.reports[2] = null;
  views.faults.set(1, 'disk-slow');
  const view = views.viewOf(1);
  const plan = { ...(view.plan ?? assert.fail()), drained: [2], pinned: [3] };
  await page.route(/\/cluster\/lanes/, (route) => route.fulfill({ json: describeLanes({ ...view, plan }) }));
  const alarm = {
    name: 'node-down',
    subject: 'n3',
    message: 'n3 is down',
    summary: 'A node is down.',
    advice: 'Start it.',
    activatedAtMs: 1,
  };
  await page.route(/\/alarms\?/, (route) => route.fulfill({ json: { items: [alarm], next: null, silent: [] } }));
  await page.getByRole('link', { name: 'Cluster', exact: true }).click();
  await page.getByRole('region', { name: 'Health checks' }).locator('.state.bad', { hasText: 'No link to n3' }).waitFor();
  await page.getByText('A node is down. Start it.').waitFor();
  const lanes = page.getByRole('table', { name: 'Lanes', exact: true }).locator('tbody tr');
  await lanes.first().waitFor();
  const rows = (await lanes.allInnerTexts()).map((text) => text.replace(/\s+/g, ' '));
  assert.match(rows[0], /^2 No leader/);
  assert.match(rows[1], /^0 Too few copies n1 n1: in sync n2: 1,200 entries behind n3: unreachable/);
  assert.match(rows[2], /^1 Too few copies n2 n1: filling, 25 ?% n2: in sync n3: planned/);
  assert.match(rows[3], /^3 Healthy n1 Pinned/);
  for (const state of ['Disk slow', 'Draining, 1 lane left']) await page.getByText(state).waitFor();
  assert.match(
    (await page.locator('.stats').allInnerTexts()).join().replace(/\s+/g, ' '),
    /2 of 3 No link to n3 .* 1 of 4 .* 3 of 4 .* 1 3(\.0)? MiB left/,
  );
  assert.deepEqual(await accessFaults(page), []);
  await page.setViewportSize({ width: 360, height: 700 });
  await page.waitForFunction('document.documentElement.scrollWidth <= 360');
});

test('dashboard: lists name the node of each row, and the nodes that do not answer', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(...SETTINGS));
  const row = { key: 'away', clientId: 'away', tenant: 'default', shard: 1, node: 'n2', state: 'away', waiting: 0, behindMs: null };
  const silence = { silent: [30_000, 30_001, 2], silentNames: ['node n3', 'node n3', 'lane 2'] };
  await page.route(/\/mqtt\/sessions\?/, (route) => route.fulfill({ json: { items: [row], next: null, total: 1, ...silence } }));
  await page.getByRole('link', { name: 'Sessions', exact: true }).click();
  await page.getByText('This page is incomplete, because node n3, lane 2 do not answer.').waitFor();
  assert.equal(await page.locator('td[data-label="Node"]').textContent(), 'n2');
});

test('dashboard: the backups page shows progress, results and the cause of a failure', { skip: NO_BROWSER }, async (context) => {
  const visitor = new Visitor((await openDashboard(context, await sharedBroker(...SETTINGS))).page);
  await visitor.open('Backups');
  await visitor.sees('No backups are recorded');
  const running: BackupRow = {
    id: 'c',
    kind: 'incremental',
    location: 's3://backups/tuesday',
    state: 'copying',
    startedAtMs: Date.now() - 60_000,
    endedAtMs: null,
    copiedBytes: 2 ** 30,
    expectedBytes: 2 ** 32,
    resumes: 1,
    error: '',
  };
  const saved: BackupRow = { ...running, id: 'a', kind: 'full', location: '-', state: 'saved', endedAtMs: Date.now(), resumes: 0 };
  const latest = [{ ...saved, id: 'b', state: 'failed', error: 'the disk is full' }, saved];
  await visitor.page.route(/\/api\/v1\/backups/, (route) => route.fulfill({ json: { running, latest, silent: [] } }));
  for (const text of ['1 GiB of about 4 GiB', 'the disk is full', 'Standard output', /^Verified$/]) await visitor.sees(text);
  await visitor.checkPage();
});

test('dashboard: a node is evacuated from its row, which shows the progress and ends it', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(...SETTINGS, 'node.id=evacuated');
  const device = await connectAsync(broker.listeners[0].url, { protocolVersion: 5, reconnectPeriod: 0 });
  const reasonCode = new Promise((resolve) => device.on('disconnect', (packet) => resolve(packet.reasonCode)));
  const { page } = await openDashboard(context, broker);
  await page.getByRole('link', { name: 'Cluster', exact: true }).click();
  await page.getByRole('button', { name: 'Evacuate' }).click();
  await page.getByLabel('Rate').fill('7');
  assert.deepEqual(await accessFaults(page), []);
  const response = page.waitForResponse(/\/node\/evacuation$/);
  await page.getByRole('dialog').getByRole('button', { name: 'Evacuate' }).click();
  assert.equal((await (await response).json()).rate, 7);
  assert.equal(await reasonCode, 0x9c);
  await page.getByText('Evacuated', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'End evacuation' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'End evacuation' }).click();
  await page.getByRole('button', { name: 'Evacuate', exact: true }).waitFor();
  await (await connectAsync(broker.listeners[0].url)).endAsync();
});
