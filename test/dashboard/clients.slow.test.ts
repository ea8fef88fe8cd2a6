import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { ACL_RULES } from '../../src/admin/questions/mqtt-access.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { connectClient, urlOf } from '../clients/running-broker.js';
import { countOf } from '../durability/run-options.js';
import type { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { askOf } from '../runtime/operations/operators/answers/consumer-rig.js';
import { connectKafka, fetchFrom, joinAlone, produce, WITH_KAFKA } from '../runtime/operations/operators/answers/kafka-clients.js';
import { sharedNode } from '../runtime/shared-node.js';
import { connectCalm } from './flood.js';
import { accessFaults, NO_BROWSER, openDashboard } from './open-page.js';

/* Operators' jobs with clients, topics and rules, in Chromium, with MQTT and Kafka clients on three shards. */

const SETTINGS = ['http.enabled=true', ...WITH_KAFKA];
const CLICKS_MAX = 5;
/** Idle MQTT clients beside the active ones; `.ci/run` takes 5,000. */
const CALM_CLIENTS = countOf('CALM_CLIENTS', 20);
const SEND_EVERY_MS = 100;

/** Counts what an operator does with the mouse. Typing is free. */
class Clicks {
  #count = 0;

  async on(target: Locator): Promise<void> {
    this.#add();
    await target.click();
  }

  async choose(list: Locator, value: string): Promise<void> {
    this.#add();
    await list.selectOption(value);
  }

  #add(): void {
    this.#count += 1;
    assert.ok(this.#count <= CLICKS_MAX, `the job takes more than ${CLICKS_MAX} clicks`);
  }
}

/** Starts a device that sends 40 messages a second, and a Kafka producer that sends 400 to `topic`. */
async function startTraffic(context: TestContext, node: RunningNode, topic: string): Promise<KafkaClient> {
  let timer: NodeJS.Timeout | undefined;
  context.after(() => clearInterval(timer));
  const device = await connectClient(context, urlOf(node), { clientId: 'thermostat' });
  const producer = await connectKafka(context, node, 'order-service', topic);
  const send = (): Promise<void> => {
    for (let sent = 0; sent < 4; sent += 1) device.publish('home/hall/heat', '21.5');
    return produce(producer, topic, 0, 40);
  };
  await device.publishAsync('home/hall/heat', '21.5', { qos: 1 });
  await send();
  // The producer's last request fails when the test closes its socket.
  timer = setInterval(() => void send().catch(() => clearInterval(timer)), SEND_EVERY_MS);
  return producer;
}

function menuLink(page: Page, name: string): Locator {
  return page.locator('.side').getByRole('link', { name, exact: true });
}

test('dashboard: the busiest client is found when it is a Kafka producer', { skip: NO_BROWSER }, async (context) => {
  const node = await sharedNode(...SETTINGS);
  await connectCalm(context, node, CALM_CLIENTS);
  await startTraffic(context, node, 'carts');
  const { page } = await openDashboard(context, node);
  const clicks = new Clicks();
  const startedMs = performance.now();
  await clicks.on(menuLink(page, 'Clients'));
  await page.getByText(`of ${(CALM_CLIENTS + 2).toLocaleString('en-GB')}`).waitFor();
  context.diagnostic(`the list of ${CALM_CLIENTS + 2} clients took ${Math.round(performance.now() - startedMs)} ms`);
  const first = page.getByRole('group', { name: 'Clients' }).locator('tbody tr').first();
  await first.filter({ hasText: /order-service\s*Kafka/ }).waitFor();
  await clicks.on(first.getByRole('link'));
  await page.getByRole('heading', { name: 'order-service' }).waitFor();
  await page.getByRole('row', { name: /Produces to carts/ }).waitFor();
  await page.getByText('test-library 1.2').waitFor();
  assert.deepEqual(await accessFaults(page), []);

  await page.goto(page.url().replace(/#.*/, '#/clients?protocol=mqtt'));
  await first.filter({ hasText: /thermostat\s*MQTT/ }).waitFor();
  await menuLink(page, 'Overview').click();
  await page.getByRole('group', { name: 'Busiest clients' }).locator('tbody tr').first().getByText('order-service').waitFor();
});

test('dashboard: a rule that locks clients out is announced before it is saved or deleted', { skip: NO_BROWSER }, async (context) => {
  const node = await sharedNode(...SETTINGS);
  const producer = await startTraffic(context, node, 'invoices');
  const { page } = await openDashboard(context, node);
  const clicks = new Clicks();
  await clicks.on(menuLink(page, 'Access rules'));
  await clicks.on(page.getByRole('button', { name: 'New rule' }));
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name', { exact: true }).fill('no-guest');
  await clicks.choose(dialog.getByLabel('Effect', { exact: true }), 'deny');
  await dialog.getByLabel('User name').fill('guest');
  await dialog.getByLabel('Topic filter').fill('cmd/#');
  await dialog.getByText(/Without allowing the rest, this would cut off 2 of 2 connected clients \(1 MQTT, 1 Kafka\)/).waitFor();

  const rest = dialog.getByLabel('Allow all other topics');
  await rest.uncheck();
  await dialog.getByRole('row', { name: /order-service Kafka Producing to invoices/ }).waitFor();
  await dialog.getByRole('row', { name: /thermostat MQTT Publishing to home\/hall\/heat/ }).waitFor();
  assert.deepEqual(await accessFaults(page), []);
  await rest.check();
  await clicks.on(dialog.getByRole('button', { name: 'Create' }));
  const restRow = page.getByRole('row', { name: /the-rest / });
  await page.getByRole('row', { name: /no-guest/ }).waitFor();
  await produce(producer, 'invoices', 1, 1);

  await restRow.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByText(/This would cut off 2 of 2 connected clients/).waitFor();
  await dialog.getByRole('button', { name: 'Cancel' }).click();

  // A harmful rule that is submitted before its preview was shown is not saved.
  await page.getByRole('button', { name: 'New rule' }).click();
  await dialog.getByLabel('Name', { exact: true }).fill('no-invoices');
  await dialog.getByLabel('Effect', { exact: true }).selectOption('deny');
  await dialog.getByLabel('Principal').selectOption('any');
  await dialog.getByLabel('Resource').selectOption('stream');
  await dialog.getByLabel('Name or prefix').evaluate((field) => {
    const input = field as unknown as { value: string; form: { requestSubmit(): void } };
    input.value = 'invoices';
    input.form.requestSubmit();
  });
  await dialog.getByText('The rule was not saved yet').waitFor();
  await dialog.getByRole('row', { name: /order-service Kafka Producing to invoices/ }).waitFor();
  assert.deepEqual(
    (await askOf(node, ACL_RULES.list, {})).items.map(({ name }) => name),
    ['no-guest', 'the-rest', 'the-rest-of-exchanges', 'the-rest-of-queues'],
  );
});

test('dashboard: search, the topic tree and the page of a Kafka topic lead to its consumer', { skip: NO_BROWSER }, async (context) => {
  const node = await sharedNode(...SETTINGS);
  await startTraffic(context, node, 'bills');
  const consumer = await connectKafka(context, node, 'billing-1', 'bills');
  const leave = await joinAlone(consumer, 'billers', 'bills', [0, 1, 2, 3], 0);
  await fetchFrom(consumer, 'bills', 0, 0);
  const { page } = await openDashboard(context, node);
  await page.keyboard.press('/');
  await page.keyboard.type('bill');
  for (const name of [/^Client\s*billing-1/, /^Group\s*billers/, /^Stream\s*bills/, /^Topic\s*bills/])
    await page.getByRole('option', { name }).waitFor();
  await page.keyboard.press('Escape');

  await menuLink(page, 'Topics').click();
  await page.getByRole('link', { name: 'home/' }).click();
  await page.getByRole('link', { name: 'hall/' }).click();
  await page.getByRole('row', { name: /^heat/ }).waitFor();
  await page.getByRole('link', { name: 'All topics' }).click();
  await page.getByRole('link', { name: 'bills' }).click();
  await page.getByRole('group', { name: 'Latest messages' }).getByText('"order"').first().waitFor();
  await page.getByRole('group', { name: 'Consumer groups' }).getByRole('link', { name: 'billers' }).waitFor();
  await page.getByRole('region', { name: 'History' }).waitFor();
  await page.getByRole('button', { name: 'Publish' }).click();
  await page.locator('.way').getByRole('link', { name: 'billers' }).waitFor();
  assert.deepEqual(await accessFaults(page), []);

  await page.getByRole('link', { name: 'billing-1' }).click();
  await page.getByRole('heading', { name: 'billing-1' }).waitFor();
  await page.getByLabel('Topic', { exact: true }).fill('bills');
  await page.getByRole('button', { name: 'Explain' }).click();
  await page
    .locator('.verdict')
    .getByText(/"billers" has assigned it all partitions of "bills"/)
    .waitFor();
  await leave();
});
