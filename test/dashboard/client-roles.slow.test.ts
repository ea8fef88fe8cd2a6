import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACL_RULES, USER_LIST } from '../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import { Operator } from '../auth/operator.js';
import { sharedNode } from '../runtime/shared-node.js';
import { accessFaults, NO_BROWSER, openDashboard } from './open-page.js';

test('dashboard: a new user gets roles and a RocketMQ key, and its first rule keeps AMQP open', { skip: NO_BROWSER }, async (context) => {
  const node = await sharedNode('runtime.shards=3', 'http.enabled=true');
  const operator = new Operator(node);
  const { page } = await openDashboard(context, node);
  const dialog = page.getByRole('dialog');
  const createUser = async (name: string, filter: string): Promise<void> => {
    await page.getByRole('button', { name: 'New user' }).click();
    await dialog.getByLabel('Name', { exact: true }).fill(name);
    await dialog.getByLabel('Password').fill('correct horse');
    await dialog.getByLabel('Allow RocketMQ clients').check();
    await dialog.getByLabel('Roles').fill('shop, billing');
    await dialog.getByLabel('May publish to').fill(filter);
    await dialog.getByLabel('Keep all topics open').check();
    await dialog.getByRole('button', { name: 'Create' }).click();
    await page.getByRole('row', { name: new RegExp(`${name}.*billing, shop.*RocketMQ key`) }).waitFor();
  };
  await page.goto(new URL('#/users', page.url()).href);
  await page.getByText('no access rules yet').waitFor();
  await operator.ask(TENANTS.put, { name: 'acme' });
  await operator.write('of-acme', '#', {}, 'acme');
  await createUser('ann', '');
  await page.getByText('no access rules yet').waitFor({ state: 'hidden' });

  await createUser('bob', 'shop/#');
  await page.getByRole('row', { name: /^billing.*ann, bob/ }).waitFor();
  assert.deepEqual(await accessFaults(page), []);
  const { items } = await operator.ask(ACL_RULES.list, { tenant: 'default' });
  assert.deepEqual(
    items.map(({ name }) => name),
    ['bob publish 1', 'the-rest', 'the-rest-of-exchanges', 'the-rest-of-queues'],
  );

  await operator.deny('no-commands', 'cmd/#', { principal: { kind: 'role', value: 'guests' } });
  await page.getByRole('link', { name: 'ann', exact: true }).click();
  await page.getByRole('button', { name: 'Change roles' }).click();
  await dialog.getByRole('textbox', { name: 'Roles' }).fill('guests');
  await dialog.getByRole('button', { name: 'Change roles' }).click();
  await page.getByRole('row', { name: /no-commands Deny Role guests/ }).waitFor();
  const [ann] = (await operator.ask(USER_LIST, {})).items;
  assert.deepEqual([ann.roles, ann.hasSecretKey], [['guests'], true]);
});
