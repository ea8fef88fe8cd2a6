import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { FREE_PORTS } from '../../../bench/robust-bench/free-ports.js';
import { faultsOfWorld } from '../../../src/runtime/main/settings-check.js';
import { loadSettings } from '../../../src/settings/parse.js';

const folder = mkdtempSync(join(tmpdir(), 'robustmq-check-'));
after(() => rmSync(folder, { recursive: true }));

/** By setting. */
async function faultsOf(assignments: readonly string[], running: number | null = null): Promise<Record<string, string>> {
  const own = [`data_path=${join(folder, 'data')}`, ...FREE_PORTS, ...assignments];
  const { settings } = loadSettings({ configPath: null, assignments: own, environment: {} });
  return Object.fromEntries(await faultsOfWorld(settings, running));
}

test('settings check: nothing is wrong with defaults, and nothing is made', async () => {
  assert.deepEqual(await faultsOf([]), {});
  assert.deepEqual(readdirSync(folder), []);
});

test('settings check: a port of somebody else is named with its owner, one of the running broker is its own', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const at = `mqtt.tcp.port=${port}`;
  const inUse = { 'mqtt.tcp.port': `mqtt.tcp.port = ${port}: 127.0.0.1:${port} is in use by pid ${process.pid}` };
  assert.deepEqual(await faultsOf([at]), inUse);
  assert.deepEqual(await faultsOf([at], 1), inUse, 'another broker runs on the directory');
  assert.deepEqual(await faultsOf([at], process.pid), {});
  assert.deepEqual(await faultsOf([at, 'mqtt.tcp.host=127.0.0.2']), {}, 'the same port of another address');
  assert.match((await faultsOf([at, 'mqtt.tcp.host=0.0.0.0', 'auth.anonymous=false']))['mqtt.tcp.port'], /in use/);
  assert.match((await faultsOf(['mqtt.ws.host=192.0.2.7', 'auth.anonymous=false']))['mqtt.ws.port'], /not an address of this machine/);
  server.close();
});

test('settings check: files that are missing, no files, or not what they should be are named by their setting', async () => {
  const path = (name: string): string => join(folder, name);
  mkdirSync(path('folder'));
  writeFileSync(path('nonsense.pem'), 'nonsense');
  writeFileSync(path('staff.txt'), 'alice:not-a-hash\n');
  writeFileSync(path('keys.txt'), 'pump-7:xyz\n');
  const source = (name: string, file: string): object => ({ name, type: 'password-file', path: path(file) });
  const faults = await faultsOf([
    `mqtt.tls.cert=${path('none.pem')}`,
    `mqtt.tls.key=${path('folder')}`,
    `mqtt.wss.cert=${path('nonsense.pem')}`,
    `mqtt.wss.key=${path('nonsense.pem')}`,
    `mqtt.listeners=${JSON.stringify([{ name: 'pumps', kind: 'tls', psk_file: path('keys.txt') }])}`,
    `auth.sources=${JSON.stringify([source('a', 'staff.txt'), source('b', 'none.txt')])}`,
  ]);
  assert.match(faults['mqtt.tls.cert'], /^mqtt\.tls\.cert = ".*none\.pem": the file does not exist$/);
  assert.match(faults['mqtt.tls.key'], /not a regular file$/);
  assert.match(faults['mqtt.wss.cert'], /^mqtt\.wss/);
  assert.match(faults['mqtt.listeners.0.cert'], /keys\.txt:1/);
  assert.match(faults['auth.sources.0.path'], /staff\.txt", line 1: /);
  assert.match(faults['auth.sources.1.path'], /the file does not exist$/);
  assert.equal(Object.keys(faults).length, 6, JSON.stringify(faults));
  rmSync(path('folder'), { recursive: true });
});

test('settings check: a data directory that cannot be made is named with what is in its way', async () => {
  writeFileSync(join(folder, 'file'), '');
  assert.match((await faultsOf([`data_path=${join(folder, 'file', 'data')}`])).data_path, /file is not a directory|no permission to write/);
});
