import assert from 'node:assert/strict';
import { test } from 'node:test';
import { USER_DELETE, USER_IMPORT } from '../../../../src/admin/questions/mqtt-access.js';
import { STATE_READ, STATE_REHEARSE } from '../../../../src/admin/questions/state.js';
import { scramKeysText } from '../../../../src/base/scram-keys.js';
import { Operator } from '../../../auth/operator.js';
import { sharedNode } from '../../shared-node.js';

test('state: thousands of users are read in bounded pages, and a rehearsal knows the last of them', async () => {
  const operator = new Operator(await sharedNode('runtime.shards=3'));
  const passwordHash = scramKeysText('SCRAM-SHA-256', new Uint8Array(32), new Uint8Array(16), 4096);
  const names = Array.from({ length: 2500 }, (_, at) => `device-${at}`).sort();
  for (let at = 0; at < names.length; at += 500)
    await operator.ask(USER_IMPORT, { users: names.slice(at, at + 500).map((name) => ({ name, passwordHash })) });
  await operator.write('all', '#');

  const pages = [await operator.ask(STATE_READ, { page: '' })];
  for (let page = pages[0].nextPage; page !== undefined; page = pages.at(-1)?.nextPage)
    pages.push(await operator.ask(STATE_READ, { page }));
  assert.deepEqual(
    pages.slice(1).map(({ entries }) => entries.length),
    [1000, 1000, 500, 1, 0],
  );
  const entries = pages.flatMap((page) => page.entries);
  assert.deepEqual(
    entries.filter(({ kind }) => kind === 'users' || kind === 'access_rules').map(({ name }) => name),
    [...names, 'all'],
  );
  assert.deepEqual(await operator.ask(STATE_READ, {}), { entries });

  const step = { operation: USER_DELETE.name, fields: { name: names.at(-1) } };
  const { faults } = await operator.ask(STATE_REHEARSE, { steps: [step, step] });
  assert.equal(faults[0], null);
  assert.match(faults[1] ?? '', /does not exist/);
});
