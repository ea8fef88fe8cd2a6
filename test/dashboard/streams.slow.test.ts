import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { GROUP_SHOW } from '../../src/admin/questions/groups.js';
import { HISTORY_READ } from '../../src/admin/questions/history.js';
import { STREAM_CREATE, STREAM_SHOW } from '../../src/admin/questions/streams.js';
import { TENANT_USAGE_LIST } from '../../src/admin/questions/tenant-usage.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { RETENTION_TIME_DEFAULT } from '../../src/settings/journal-schema.js';
import { connectClient, urlOf } from '../clients/running-broker.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { readPartition } from '../protocols/kafka/read-partition.js';
import { eventually } from '../resilience/deadline.js';
import { listenerOf } from '../runtime/listener-rig.js';
import { askOf, beginTransaction, commitOffsets, produceAged } from '../runtime/operations/operators/answers/consumer-rig.js';
import { busyShareGroup } from '../runtime/operations/operators/answers/share-rig.js';
import { accessFaults, NO_BROWSER, openDashboard } from './open-page.js';

/* Everyday jobs with streams and their consumers, on three shards. Each must take at most five clicks from the overview. */

const CLICKS_MAX = 5;
const HOUR_MS = 3_600_000;
/** A rate needs several samples, which are five seconds apart. */
const HISTORY_MS_MAX = 60_000;
const IN_BROWSER = { skip: NO_BROWSER };
let broker: RunningNode;
let kafka: KafkaClient;

before(async () => {
  broker = await sharedBroker('node.id=streams', 'http.enabled=true', 'runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0');
  kafka = await KafkaClient.connect(listenerOf(broker, 'kafka.tcp').port);
});
after(() => kafka.close());

/** Opens the overview. Every click of the job goes through `click`, also the one into a field. */
async function beginJob(context: TestContext): Promise<{ page: Page; click: (target: Locator) => Promise<void> }> {
  const { page } = await openDashboard(context, broker);
  let clicks = 0;
  const click = async (target: Locator): Promise<void> => {
    clicks += 1;
    assert.ok(clicks <= CLICKS_MAX, 'the job takes too many clicks');
    await target.click();
  };
  return { page, click };
}

const menuEntry = (page: Page, name: string): Locator => page.locator('.side').getByRole('link', { name, exact: true });
const rowsOf = (page: Page, table: string): Locator => page.getByRole('group', { name: table }).locator('tbody tr');

test('dashboard: the lagging group is found above MQTT sessions, and reset after a preview', IN_BROWSER, async (context) => {
  await askOf(broker, STREAM_CREATE, { name: 'orders', partitions: 4 });
  for (const partition of [0, 1, 2, 3]) await produceAged(kafka, 'orders', partition, 1000, HOUR_MS);
  await commitOffsets(kafka, 'analytics', 'orders', [1000, 1000, 1000, 990]);
  await commitOffsets(kafka, 'billing', 'orders', [100, 100, 100, 100]);
  const device = await connectClient(context, urlOf(broker), { clientId: 'a-device', clean: false });
  await device.subscribeAsync('commands/#', { qos: 1 });
  await device.endAsync();
  const publisher = await connectClient(context, urlOf(broker));
  await Promise.all(Array.from({ length: 30 }, () => publisher.publishAsync('commands/reboot', 'now', { qos: 1 })));

  const { page, click } = await beginJob(context);
  await click(menuEntry(page, 'Consumers'));
  const rows = rowsOf(page, 'Consumers');
  await rows.nth(2).waitFor();
  assert.match((await rows.allInnerTexts()).join('\n'), /^billing.*Kafka.*3,600\s+1 h.*\na-device.*MQTT.*\b30\b.*\nanalytics/s);
  assert.deepEqual(await accessFaults(page), []);
  await click(rows.first().getByRole('link', { name: 'billing' }));
  await click(page.getByRole('button', { name: 'Reset offsets' }));
  const dialog = page.getByRole('dialog');
  await dialog.getByText('In 4 partitions, 3,600 records will be skipped and 0 will be read again.').waitFor();
  assert.equal((await askOf(broker, GROUP_SHOW, { group: 'billing' })).group.lag, 3600, 'the preview changes nothing');
  // By keyboard: the dialog opens with the focus on its first field.
  await page.keyboard.press('End');
  await page.keyboard.press('Tab');
  await page.keyboard.type('800');
  await dialog.getByText('3,200 records will be skipped').waitFor();
  assert.deepEqual(await accessFaults(page), []);
  await click(dialog.getByRole('button', { name: 'Reset', exact: true }));
  await page.getByText('Reset 4 partitions.').waitFor();
  assert.equal((await askOf(broker, GROUP_SHOW, { group: 'billing' })).group.lag, 400);
  await page.locator('.stats').getByText('400', { exact: true }).waitFor();
  await eventually(
    'the charts have the new lag, and the rate of the stream',
    async () => {
      await produceAged(kafka, 'orders', 0, 1);
      const { lag, lagMs } = (await askOf(broker, HISTORY_READ, { kind: 'group', name: 'billing', seconds: 300 })).series;
      const { recordsIn } = (await askOf(broker, HISTORY_READ, { kind: 'stream', name: 'orders', seconds: 300 })).series;
      const hasLag = lag.some((records, at) => records !== null && records >= 400 && records < 3600 && (lagMs[at] ?? 0) >= HOUR_MS);
      return hasLag && recordsIn.some((rate) => rate !== null && rate > 0);
    },
    HISTORY_MS_MAX,
  );
});

test('dashboard: a consumer that stands still leads to the open transaction that blocks it', IN_BROWSER, async (context) => {
  await askOf(broker, STREAM_CREATE, { name: 'payments', partitions: 2 });
  await produceAged(kafka, 'payments', 0, 30);
  const open = await beginTransaction(kafka, 'payment-service-1', 'payments', [0]);
  await produceAged(kafka, 'payments', 0, 612);
  const { stableEnd } = await readPartition(kafka, 'payments', 0);
  await commitOffsets(kafka, 'ledger', 'payments', [stableEnd]);

  const { page, click } = await beginJob(context);
  await click(menuEntry(page, 'Consumers'));
  await click(rowsOf(page, 'Consumers').filter({ hasText: 'Blocked by a transaction' }).getByRole('link', { name: 'ledger' }));
  const notice = page.locator('.notice', { hasText: 'holds back 614 records. It blocks ledger.' });
  await click(notice.getByRole('link', { name: 'payment-service-1' }));
  const row = rowsOf(page, 'Transactions').first();
  assert.match((await row.textContent()) ?? '', new RegExp(`^payment-service-1.*614.*ledger.*payments / 0.*${open.producerId}`, 's'));
  assert.deepEqual(await accessFaults(page), []);
  await click(row.getByRole('link', { name: 'payments' }));
  await page.getByRole('heading', { name: 'payments' }).waitFor();
  await notice.waitFor();
  await open.commit();
});

test('dashboard: the retention of a stream is changed, with a warning, and its other settings stay', IN_BROWSER, async (context) => {
  await askOf(broker, STREAM_CREATE, { name: 'sensors', partitions: 3, filters: ['sensors/#'], retention_bytes: '1500MiB', qos0: false });
  const { settings: original } = await askOf(broker, STREAM_SHOW, { name: 'sensors' });

  const { page, click } = await beginJob(context);
  await click(menuEntry(page, 'Streams'));
  await click(rowsOf(page, 'Streams').getByRole('link', { name: 'sensors', exact: true }));
  await click(page.locator('.tabs').getByRole('link', { name: 'Settings' }));
  const field = page.getByLabel('Retention time', { exact: true });
  await click(field);
  await field.fill('2');
  await page.getByText('Saving a lower retention deletes the records beyond it.').waitFor();
  assert.deepEqual(await accessFaults(page), []);
  await click(page.getByRole('button', { name: 'Save' }));
  await page.locator('.stats').getByText('2 d', { exact: true }).waitFor();
  const { settings, filters, partitions } = await askOf(broker, STREAM_SHOW, { name: 'sensors' });
  assert.deepEqual([settings, filters, partitions], [{ ...original, retention_time: 48 * HOUR_MS }, ['sensors/#'], 3]);
});

test('dashboard: a retention time ends the default size limit of mqtt, and the form shows that', IN_BROWSER, async (context) => {
  const { page, click } = await beginJob(context);
  await click(menuEntry(page, 'Streams'));
  await click(rowsOf(page, 'Streams').getByRole('link', { name: 'mqtt', exact: true }));
  await click(page.locator('.tabs').getByRole('link', { name: 'Settings' }));
  const size = page.getByLabel('Retention size per partition', { exact: true });
  assert.notEqual(await size.inputValue(), '');
  await page.getByLabel('Retention time', { exact: true }).fill('30');
  await click(page.getByRole('button', { name: 'Save' }));
  await page.getByText(/the default size limit of .* no longer applies/).waitFor();
  assert.equal(await size.inputValue(), '');
  const { settings } = await askOf(broker, STREAM_SHOW, { name: 'mqtt' });
  assert.deepEqual([settings.retention_time, settings.retention_bytes], [720 * HOUR_MS, 0]);
});

test('dashboard: a stream is made to store who published', IN_BROWSER, async (context) => {
  await askOf(broker, STREAM_CREATE, { name: 'doors', partitions: 1, filters: ['doors/#'] });
  const { page } = await openDashboard(context, broker);
  await page.evaluate('location.hash = "#/streams/default/doors?tab=settings"');
  await page.getByLabel('Store who published each message').check();
  await page.getByRole('button', { name: 'Save' }).click();
  await eventually('the setting is saved', async () => (await askOf(broker, STREAM_SHOW, { name: 'doors' })).settings.store_origin);
});

test('dashboard: a hidden filter is shown until its stream gets a higher priority', IN_BROWSER, async (context) => {
  await askOf(broker, STREAM_CREATE, { name: 'readings', partitions: 1, filters: ['plant/#'] });
  await askOf(broker, STREAM_CREATE, { name: 'safety', partitions: 1, filters: ['plant/+/alarm'], priority: -1 });
  const { page } = await openDashboard(context, broker);
  await page.evaluate('location.hash = "#/streams/default/safety?tab=settings"');
  const warning = page.getByText('of stream "safety" is hidden by "plant/#" of stream "readings"');
  await warning.waitFor();
  await page.getByLabel('Priority', { exact: true }).fill('3');
  await page.getByRole('button', { name: 'Save' }).click();
  await warning.waitFor({ state: 'detached' });
  assert.equal((await askOf(broker, STREAM_SHOW, { name: 'safety' })).settings.priority, 3);
});

test('dashboard: a produced record is shown with its key and headers, and is readable on a phone', IN_BROWSER, async (context) => {
  await askOf(broker, STREAM_CREATE, { name: 'notes', partitions: 2 });
  await produceAged(kafka, 'notes', 0, 1, HOUR_MS);
  const { page } = await openDashboard(context, broker, { viewport: { width: 360, height: 740 } });
  await page.evaluate('location.hash = "#/streams/default/notes"');
  await page.getByRole('button', { name: 'Produce record' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Key').fill('<b>customer-7</b>');
  await dialog.getByLabel('Value').fill('a value that is long enough to need the whole width');
  await dialog.getByLabel('Headers').fill('trace=a=1\nflag');
  await dialog.getByLabel('Partition').fill('1');
  await dialog.getByRole('button', { name: 'Produce', exact: true }).click();
  await page.getByText('Produced to partition 1 at offset 0.').waitFor();
  const rows = rowsOf(page, 'Records');
  await rows.nth(1).waitFor();
  assert.deepEqual(await rows.locator('[data-label="Key"]').allInnerTexts(), ['<b>customer-7</b>', 'null']);
  await rows.first().getByText('2 headers').click();
  assert.deepEqual(await rows.first().locator('dl dt, dl dd').allInnerTexts(), ['trace', 'a=1', 'flag', '–']);
  const box = await rows.first().locator('[data-label="Value"]').boundingBox();
  assert.ok(box !== null && box.width > 250 && box.x + box.width <= 360, JSON.stringify(box));
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 360);
});

test('dashboard: a new tenant gets quotas with units, and a stream of its own counts against them', IN_BROWSER, async (context) => {
  const { page } = await openDashboard(context, broker);
  await menuEntry(page, 'Tenants').click();
  await page.getByRole('button', { name: 'New tenant' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name').fill('acme');
  await dialog.getByLabel('Storage', { exact: true }).fill('1.5');
  await dialog.getByLabel('Streams').fill('4');
  await dialog.getByRole('button', { name: 'Create' }).click();
  const row = rowsOf(page, 'Tenants').filter({ hasText: 'acme' });
  await row.getByText('0 B of 1.5 GiB').waitFor();
  const [{ quotas }] = (await askOf(broker, TENANT_USAGE_LIST, { tenant: 'acme' })).items;
  assert.deepEqual([quotas.storageBytes, quotas.streams, quotas.connections], [1.5 * 2 ** 30, 4, 0]);

  await menuEntry(page, 'Streams').click();
  await page.getByRole('button', { name: 'New stream' }).click();
  await dialog.getByLabel('Name').fill('invoices');
  await dialog.getByLabel('Tenant').fill('acme');
  await dialog.getByRole('button', { name: 'Create' }).click();
  await rowsOf(page, 'Streams').getByRole('link', { name: 'acme / invoices' }).waitFor();
  const { settings } = await askOf(broker, STREAM_SHOW, { tenant: 'acme', name: 'invoices' });
  assert.deepEqual([settings.retention_time, settings.retention_bytes], [RETENTION_TIME_DEFAULT, 0]);
  await menuEntry(page, 'Tenants').click();
  await row.getByText('2 of 4').waitFor();
});

test('dashboard: a share group shows its lag, its acquired records and the members of a partition', IN_BROWSER, async (context) => {
  await busyShareGroup(context, broker, 'thumbnails');
  const { page, click } = await beginJob(context);
  await click(menuEntry(page, 'Consumers'));
  await click(rowsOf(page, 'Consumers').getByRole('link', { name: 'thumbnails' }).first());
  await page.getByText('Kafka share group').waitFor();
  const row = rowsOf(page, 'Partitions').filter({ hasText: 'thumbnails' });
  await row.waitFor();
  assert.match((await row.allInnerTexts()).join('\n'), /^thumbnails \/ 0\s+9\s.*\s2\s+15\s+3\s+2$/s);
  assert.deepEqual(await accessFaults(page), []);
});
