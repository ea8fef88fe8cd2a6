import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPERATOR_ADD, OPERATOR_DELETE } from '../../src/admin/questions/operators.js';
import { connectClient, connectInbox, urlOf } from '../clients/running-broker.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { eventually } from '../resilience/deadline.js';
import { flood } from './flood.js';
import { Keyboard } from './keyboard.js';
import { NO_BROWSER, openDashboard } from './open-page.js';

/* What people open the dashboard for, done without a mouse. */

const HTTP = 'http.enabled=true';

test('keyboard: one signs in, changes the password and signs out', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const { page } = await openDashboard(context, broker); // Its link signs in as long as there is no operator.
  const ask = { name: 'kim', password: 'correct horse', role: 'viewer' };
  await broker.query({ verb: 'ask', question: OPERATOR_ADD.name, ask });
  context.after(() => broker.query({ verb: 'ask', question: OPERATOR_DELETE.name, ask: { name: 'kim' } }));
  const keys = new Keyboard(page);
  const openAccount = async (): Promise<void> => {
    await keys.goTo('button', /^Account/, 'Shift+Tab');
    await keys.press('Enter');
  };
  const signIn = async (password: string): Promise<void> => {
    await keys.goTo('button', 'Sign out');
    await keys.press('Enter');
    await keys.fill('Name', 'kim');
    await keys.press('Tab');
    await keys.type(password);
    await keys.press('Enter');
    await keys.heading('Overview');
  };
  await openAccount();
  await signIn('correct horse');
  await openAccount();
  await keys.goTo('button', 'Change password');
  await keys.press('Enter');
  for (const password of ['correct horse', 'battery staple', 'battery staple']) {
    await keys.type(password);
    await keys.press('Tab');
  }
  await keys.goTo('button', 'Change password');
  await keys.press('Enter');
  await page.getByText('changed your password').waitFor();
  await signIn('battery staple');
});

test('keyboard: the client that sends most is found and banned', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const { isClosed } = await flood(context, broker, 'pours');
  const { page } = await openDashboard(context, broker);
  const keys = new Keyboard(page);
  await keys.heading('Overview');
  await keys.goTo('link', 'pours');
  await keys.press('Enter');
  await keys.heading('pours');
  await keys.goTo('button', 'Ban');
  await keys.press('Enter');
  await keys.goTo('combobox', 'Duration');
  await keys.press('ArrowDown');
  await keys.fill('Reason', 'floods us');
  await keys.press('Enter');
  await eventually('it is disconnected', isClosed);
  await keys.goTo('button', 'Lift ban');
  await keys.press('Enter', 'Escape');
  await keys.goTo('button', 'Lift ban');
});

test('keyboard: why a client gets nothing is asked and told', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  await connectInbox(context, urlOf(broker), { clientId: 'dash-1' });
  const { page } = await openDashboard(context, broker);
  const keys = new Keyboard(page);
  await keys.find('dash-1', 'Client');
  await keys.fill('Topic', 'news', 'combobox');
  await keys.press('Enter');
  await page.getByRole('status').getByText('The client does not get messages of this topic.').waitFor();
});

test('keyboard: Enter opens the whole text of a search, also before the page has been painted', { skip: NO_BROWSER }, async (context) => {
  const { page } = await openDashboard(context, await sharedBroker(HTTP));
  const keys = new Keyboard(page);
  await keys.press('/');
  await keys.type('quick-');
  await page.getByRole('option').first().waitFor();
  await page.evaluate(`(async () => {
    const field = document.activeElement;
    field.value = 'quick-1';
    field.dispatchEvent(new Event('input'));
    await new Promise((resolve) => queueMicrotask(resolve));
    field.dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter' }));
  })()`);
  await keys.heading('quick-1');
});

test('keyboard: a user is added, with rights', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP, 'node.id=62');
  const { page } = await openDashboard(context, broker);
  const keys = new Keyboard(page);
  await keys.find('Users', 'Page');
  await keys.goTo('button', 'New user');
  await keys.press('Enter');
  await keys.type('meter');
  await keys.fill('Password', 'correct horse');
  await keys.fill('May subscribe to', 'meters/#');
  await keys.goTo('checkbox', /^Keep all topics open/);
  await keys.press('Space', 'Enter');
  await page.getByRole('link', { name: 'meter' }).waitFor();
  await keys.goTo('link', 'meter');
  await keys.press('Enter');
  await keys.heading('meter');
  const client = await connectClient(context, urlOf(broker), { username: 'meter', password: 'correct horse', protocolVersion: 5 });
  assert.equal((await client.subscribeAsync('meters/1', { qos: 1 }))[0].qos, 1);
});

test('keyboard: records are looked through, found and followed', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  const client = await connectClient(context, urlOf(broker));
  await Promise.all([...Array(150).keys()].map((number) => client.publishAsync('sought', `straw ${number}.`, { qos: 1 })));
  await client.publishAsync('sought', 'a needle', { qos: 1 });
  const { page } = await openDashboard(context, broker);
  const keys = new Keyboard(page);
  const openStream = async (): Promise<void> => {
    await keys.find('Streams', 'Page');
    await keys.goTo('link', 'mqtt');
    await keys.press('Enter');
    await keys.heading('mqtt');
  };
  await openStream();
  await keys.goTo('button', 'Skip the rows');
  await keys.press('Enter');
  await keys.goTo('button', 'Older');
  for (const rows of [100, 150]) {
    await keys.press('Enter'); // The focus is where it was.
    await page.getByText(new RegExp(`^${rows} shown, [\\d,]+ scanned$`)).waitFor();
  }

  await openStream();
  await keys.fill('Contains', 'needle', 'searchbox');
  await keys.press('Enter');
  await page.getByText(/^1 shown/).waitFor();
  await keys.goTo('checkbox', 'Follow new records', 'Shift+Tab');
  await keys.press('Space');
  await client.publishAsync('sought', '{"again":"a needle"}', { qos: 1 });
  await page.getByText(/^2 shown/).waitFor();
  await keys.goTo('group', 'Records');
  await keys.press('Tab', 'Tab', 'Enter'); // The first stop is the link to the record's receivers.
  await page.getByText('"again": "a needle"').waitFor();
});

test('keyboard: a message is published, and followed to its receiver', { skip: NO_BROWSER }, async (context) => {
  const broker = await sharedBroker(HTTP);
  await (await connectClient(context, urlOf(broker), { clientId: 'near' })).subscribeAsync('parcel', { qos: 1 });
  const { page } = await openDashboard(context, broker);
  const keys = new Keyboard(page);
  await keys.find('parcel', 'Topic');
  await keys.fill('Payload', 'hello');
  await keys.goTo('button', 'Publish');
  await keys.press('Enter');
  const way = page.getByRole('group', { name: 'Receivers' });
  await way.getByText('acknowledged').waitFor();
  await keys.goTo('link', 'near');
  await keys.press('Enter');
  await keys.heading('near');
});
