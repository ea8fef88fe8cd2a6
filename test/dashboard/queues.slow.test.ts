import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AMQP_QUEUE_DECLARE, AMQP_QUEUE_DELETE, AMQP_QUEUE_MOVE, AMQP_QUEUE_SHOW } from '../../src/admin/questions/amqp-queues.js';
import { amqpBroker } from '../protocols/amqp/broker.js';
import { askOf } from '../runtime/operations/operators/answers/consumer-rig.js';
import { accessFaults, NO_BROWSER, openDashboard } from './open-page.js';
import { intruders } from './read-back.js';

const MARKUP = '<img src=x onerror=globalThis.ran=1>';

test('dashboard: a queue is created, bound, filled, read and deleted, and its texts stay text', { skip: NO_BROWSER }, async (context) => {
  const { node } = await amqpBroker('node.id=queues', 'http.enabled=true');
  const { page } = await openDashboard(context, node);
  const name = `a/b?${MARKUP}`;
  const submit = async (action: string, fields: Readonly<Record<string, string>>): Promise<void> => {
    await page.getByRole('button', { name: action, exact: true }).first().click();
    const dialog = page.getByRole('dialog');
    for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label, { exact: true }).fill(text);
    await dialog.locator('button[type=submit]').click();
    await dialog.waitFor({ state: 'detached' });
  };
  const open = (link: string): Promise<void> => page.getByRole('link', { name: link, exact: true }).first().click();

  await open('Queues');
  await submit('New queue', { Name: name, Arguments: 'x-max-length=5' });
  assert.equal((await askOf(node, AMQP_QUEUE_SHOW, { name })).arguments['x-max-length'], 5);
  await open(name);
  await open('Bindings');
  await submit('Add binding', { 'From exchange': 'amq.direct', 'Routing key': MARKUP });
  await open('amq.direct');
  await submit('Publish a message', { 'Routing key': MARKUP, Payload: MARKUP, Headers: `h=${MARKUP}` });
  await page.getByLabel('Routing key').fill(MARKUP);
  await page.getByRole('button', { name: 'Explain' }).click();
  await page.getByText(`The message goes to the queue "${name}".`).waitFor();
  assert.deepEqual([...(await intruders(page)), ...(await accessFaults(page))], []);
  await submit('Unbind', {});
  await page.getByRole('link', { name }).waitFor({ state: 'detached' });

  await open('Queues');
  await open(name);
  await open('Messages');
  await page.getByRole('button', { name: 'Get messages' }).click();
  await page.locator('summary').getByText(MARKUP).waitFor();
  assert.deepEqual([...(await intruders(page)), ...(await accessFaults(page))], []);
  assert.equal((await askOf(node, AMQP_QUEUE_SHOW, { name })).ready, 1);
  await askOf(node, AMQP_QUEUE_DECLARE, { name: 'other' });
  await submit('Move messages', { 'Target queue': 'other' });
  assert.equal((await askOf(node, AMQP_QUEUE_MOVE, { name: 'other', target: name })).moved, 1);
  await askOf(node, AMQP_QUEUE_DELETE, { name: 'other' });
  await submit('Purge', {});
  assert.equal((await askOf(node, AMQP_QUEUE_SHOW, { name })).ready, 0);
  await submit('Delete', {});
  await page.getByText('There are no queues').waitFor();
});
