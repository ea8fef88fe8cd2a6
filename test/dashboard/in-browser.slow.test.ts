import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { OPERATOR_ADD, OPERATOR_DELETE } from '../../src/admin/questions/operators.js';
import { connectClient, connectInbox, urlOf } from '../clients/running-broker.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { countOf } from '../durability/run-options.js';
import { eventually } from '../resilience/deadline.js';
import { connectCalm, flood } from './flood.js';
import { NO_BROWSER, openDashboard, signInAs } from './open-page.js';

/* The dashboard in a browser: what people open it for, done as they do it. */

const HTTP = 'http.enabled=true';
/** Beside the one that floods; `.ci/run` takes 5,000. */
const CALM_CLIENTS = countOf('CALM_CLIENTS', 20);

/** Types into the one search field, and takes what it finds. */
async function find(page: Page, text: string, kind: string): Promise<void> {
  await page.keyboard.press('/');
  await page.keyboard.type(text);
  await page
    .getByRole('option', { name: new RegExp(`^${kind}`) })
    .first()
    .click();
}

async function why(page: Page, clientId: string, topic: string): Promise<string> {
  await find(page, clientId, 'Client');
  await page.getByRole('heading', { name: clientId }).waitFor();
  await page.getByRole('main').getByLabel('Topic', { exact: true }).fill(topic);
  await page.getByRole('button', { name: 'Explain' }).click();
  const verdict = page.locator('.verdict');
  await verdict.waitFor();
  return (await verdict.textContent()) ?? '';
}

test('dashboard: the client that sends most stands first, and a ban keeps it out', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  await connectCalm(context, broker, CALM_CLIENTS);
  const { isClosed } = await flood(context, broker, 'floods');
  const { page } = await openDashboard(context, broker);
  await page.getByRole('group', { name: 'Busiest clients' }).getByRole('link').first().press('Enter');
  await page.getByRole('heading', { name: 'floods' }).waitFor();
  await page.getByRole('button', { name: 'Ban' }).press('Enter');
  await page.getByRole('dialog').getByRole('button', { name: 'Ban' }).press('Enter');
  await page.locator('.title').getByText('Banned').waitFor();
  await eventually('it is disconnected', isClosed);
  await assert.rejects(connectClient(context, urlOf(broker), { clientId: 'floods' }));
  assert.match(await why(page, 'floods', 'news'), /does not get messages of this topic[\s\S]*is banned/);
});

test('dashboard: why a client gets nothing is told in words, whatever the cause', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const { page } = await openDashboard(context, broker);
  const { client } = await connectInbox(context, urlOf(broker), { clientId: 'dash-1' });
  assert.match(await why(page, 'dash-1', 'news'), /does not get messages of this topic[\s\S]*no subscription/);
  await client.subscribeAsync('other/#', { qos: 1 });
  assert.match(await why(page, 'dash-1', 'news'), /Its subscription does not match "news": it has "other\/#"/);
  await client.subscribeAsync('news', { qos: 1 });
  await page.getByText('The client gets messages of this topic.').waitFor();
  await client.endAsync();
  const hangs = await connectClient(context, urlOf(broker), { clientId: 'hangs', protocolVersion: 5, customHandleAcks: () => {} });
  await hangs.subscribeAsync('news', { qos: 1 });
  await (await connectClient(context, urlOf(broker))).publishAsync('news', 'x', { qos: 1 });
  await eventually('it is seen that it acknowledges nothing', async () => /acknowledges none/.test(await why(page, 'hangs', 'news')));
});

test('dashboard: the page of a client that is away says what waits for it', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const kept = { clientId: 'billing', clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 7200 } } as const;
  const away = await connectClient(context, urlOf(broker), kept);
  await away.subscribeAsync('bills', { qos: 1 });
  await away.endAsync();
  const publisher = await connectClient(context, urlOf(broker));
  for (const bill of ['a', 'b', 'c']) await publisher.publishAsync('bills', bill, { qos: 1 });
  const { page } = await openDashboard(context, broker);
  await page.getByRole('link', { name: 'billing' }).first().click();
  await page.getByText('Session expiry', { exact: true }).waitFor();
  assert.match((await page.locator('main').textContent()) ?? '', /Backlog3Oldest: \d.*Total3Session expiryIn [12] h/);
});

test('dashboard: a new user with rights gets in, and may do what it was allowed', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP, 'node.id=61');
  const { page } = await openDashboard(context, broker);
  await page.getByRole('link', { name: 'Users', exact: true }).click();
  await page.getByRole('button', { name: 'New user' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name').fill('meter');
  await dialog.getByLabel('Password').fill('correct horse');
  await dialog.getByLabel('May subscribe to').fill('meters/#');
  await dialog.getByLabel('Keep all topics open').uncheck();
  await dialog.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('link', { name: 'meter' }).waitFor();
  const client = await connectClient(context, urlOf(broker), { username: 'meter', password: 'correct horse', protocolVersion: 5 });
  assert.equal((await client.subscribeAsync('meters/1', { qos: 1 }))[0].qos, 1);
  await assert.rejects(client.subscribeAsync('secret', { qos: 1 }));
  await assert.rejects(connectClient(context, urlOf(broker), { username: 'meter', password: 'wrong' }));
  assert.match(await why(page, client.options.clientId ?? '', 'secret'), /does not get messages of this topic[\s\S]*was refused/);
});

test('dashboard: records are found by their text, and new ones come by themselves', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const client = await connectClient(context, urlOf(broker));
  const { page } = await openDashboard(context, broker);
  await page.getByRole('link', { name: 'Streams', exact: true }).click();
  await page.getByRole('link', { name: 'mqtt', exact: true }).click();
  await page.getByLabel('Contains').waitFor();
  for (let number = 0; number < 30; number += 1) await client.publishAsync('sought', `needle ${number}.`, { qos: 1 });
  await page.getByLabel('Contains').fill('needle 7.');
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByText(/^1 shown/).waitFor();
  await page.getByLabel('Follow').check();
  await client.publishAsync('sought', '{"again":"needle 7."}', { qos: 1 });
  await page.getByText(/^2 shown/).waitFor();
  await page.getByText('{"again":"needle 7."}').click();
  await page.getByText('"again": "needle 7."').waitFor();
});

test('dashboard: records that are shown follow each other, however far one goes back and forth', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const client = await connectClient(context, urlOf(broker));
  await Promise.all(Array.from({ length: 600 }, (_, number) => client.publishAsync('many', `row ${number}.`, { qos: 1 })));
  const { page } = await openDashboard(context, broker);
  await page.goto(`http://${broker.httpAddress}/dashboard/#/streams/default/mqtt?key=many`);
  const step = async (name: string, shown: number): Promise<void> => {
    await page.getByRole('button', { name, disabled: false }).click();
    await page.getByText(`row ${shown}.`).waitFor();
  };
  for (let oldest = 500; oldest >= 0; oldest -= 50) await step('Older', oldest);
  await step('Newer', 549);
  const rows = (await page.getByText(/^row \d+\.$/).allTextContents()).map((text) => Number.parseInt(text.slice(4), 10));
  assert.deepEqual(
    rows,
    Array.from({ length: 500 }, (_, i) => 549 - i),
  );
});

test('dashboard: a message is followed to each of its receivers', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const topic = 'followed'; // No other test uses it: the shared broker's stream keeps what they publish.
  for (const clientId of ['near', 'far'])
    await (await connectClient(context, urlOf(broker), { clientId })).subscribeAsync(topic, { qos: 1 });
  const { page } = await openDashboard(context, broker);
  await find(page, topic, 'Topic');
  await page.getByLabel('Payload').fill('hello');
  await page.getByRole('button', { name: 'Publish' }).click();
  const way = page.getByRole('group', { name: 'Receivers' });
  for (const clientId of ['near', 'far']) await way.getByRole('row', { name: clientId }).getByText('acknowledged').waitFor();
  await page.getByText(/In stream mqtt, partition \d+, offset \d+/).waitFor();
  await page.getByRole('group', { name: 'Latest messages' }).getByText('hello').waitFor();
});

test('dashboard: a viewer gives the account another password, and goes on', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const { page, forgive } = await openDashboard(context, broker); // Its link signs in as long as there is no operator.
  const ask = { name: 'vic', password: 'correct horse', role: 'viewer' };
  await broker.query({ verb: 'ask', question: OPERATOR_ADD.name, ask });
  context.after(() => broker.query({ verb: 'ask', question: OPERATOR_DELETE.name, ask: { name: 'vic' } }));
  await signInAs(page, 'vic', 'correct horse');
  await page.getByRole('button', { name: /^Account/ }).click();
  await page.getByRole('button', { name: 'Change password' }).click();
  const dialog = page.getByRole('dialog');
  const take = async (current: string, again: string): Promise<void> => {
    await dialog.getByLabel('Current password').fill(current);
    await dialog.getByLabel('New password', { exact: true }).fill('battery staple');
    await dialog.getByLabel('Repeat new password').fill(again);
    await dialog.getByRole('button', { name: 'Change password' }).click();
  };
  await take('correct horse', 'battery stable');
  await dialog.getByText('do not match').waitFor();
  await take('wrong', 'battery staple');
  await dialog.getByText('current password is wrong').waitFor();
  forgive();
  await take('correct horse', 'battery staple');
  await page.getByText('changed your password').waitFor();
  await page.getByRole('link', { name: 'Clients', exact: true }).click();
  await page.getByRole('heading', { name: 'Clients' }).waitFor();
});

test('dashboard: the page says when the server is away, and goes on by itself', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const { page, forgive } = await openDashboard(context, broker);
  await page.context().setOffline(true);
  await page.getByText('The server has not answered').waitFor();
  await page.context().setOffline(false);
  await page.getByText('The server has not answered').waitFor({ state: 'detached' });
  forgive();
  const client = await connectClient(context, urlOf(broker), { clientId: 'came-later' });
  await client.subscribeAsync('a', { qos: 1 });
  await page.getByRole('link', { name: 'Clients', exact: true }).click();
  await page.getByRole('link', { name: 'came-later' }).waitFor();
});
