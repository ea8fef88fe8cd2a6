import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { reachOf } from '../../../src/connectors/reach/allow-list.js';

/* Names are resolved by a table, and nothing connects. */

const CASES: readonly (readonly [entry: string, host: string, address: string, isAllowed: boolean])[] = [
  ['10.1.0.0/16', 'db.example', '10.1.2.3', true],
  ['10.1.0.0/16', 'db.example', '10.2.2.3', false],
  ['10.1.2.3:5432', '10.1.2.3', '10.1.2.3', true],
  ['10.1.2.3:5433', '10.1.2.3', '10.1.2.3', false],
  ['[2001:db8::1]:5432', '[2001:db8::1]', '2001:db8::1', true],
  ['db.example', 'DB.example.', '10.1.2.3', true],
  ['db.example', 'db.example', '127.0.0.1', false],
  ['db.example', 'db.example', '::ffff:127.0.0.1', false],
  ['db.example', 'db.example', '::1', false],
  ['db.example', 'db.example', '169.254.0.7', false],
  ['localhost', 'localhost', '127.0.0.1', true],
  ['*.hooks.example', 'a.hooks.example', '203.0.113.7', true],
  ['*.hooks.example', 'a.hooks.example', '192.168.0.7', false],
  ['*.hooks.example', 'ahooks.example', '203.0.113.7', false],
  ['file:///', 'db.example', '203.0.113.7', false],
];

test('allow list: the resolved address decides', async () => {
  for (const [entry, host, address, isAllowed] of CASES) {
    const resolving = reachOf(
      () => [entry],
      async () => [address],
    ).resolve(host, 5432);
    if (isAllowed) assert.equal(await resolving, address);
    else await assert.rejects(resolving, /is not allowed/, `${entry}, ${host}, ${address}`);
  }
});

test('allow list: an empty list allows nothing, and an operator needs none', async () => {
  await assert.rejects(
    reachOf(
      () => [],
      () => assert.fail('the name is not looked up'),
    ).resolve('db.example', 80),
    /connectors\.allow/,
  );
  assert.equal(await reachOf(null, async () => ['127.0.0.1']).resolve('db.example', 80), '127.0.0.1');
});

test('allow list: neither a link nor a similar name leads out of a folder', async (context) => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'robustmq-reach-')));
  context.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'out'));
  symlinkSync(root, join(root, 'out/up'));
  const reach = reachOf(() => [`file://${root}/out`]);
  assert.equal(await reach.folder(`${root}/out/new/folder`), `${root}/out/new/folder`);
  for (const path of ['out/../other', 'outer', 'out/up/other']) await assert.rejects(reach.folder(`${root}/${path}`), /is not allowed/);
});
