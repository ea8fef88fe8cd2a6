import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { CLIENT_DETAILS, CLIENTS, DISCONNECT } from '../../../src/admin/questions/clients.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { startNode } from '../../../src/runtime/main/node.js';
import { spawnShard } from '../../../src/runtime/serving/shard/spawn.js';
import { loadSettings } from '../../../src/settings/parse.js';
import { LISTENERS } from '../../clients/shared-broker.js';
import { askOf } from '../../runtime/operations/operators/answers/consumer-rig.js';
import { LineClient } from './line-client.js';

test('line protocol: a protocol that only names itself is listed, shown and disconnected like the others', async (context) => {
  const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-line-'));
  // One shard: the sample protocol has no requests between shards.
  const assignments = ['runtime.shards=1', `data_path=${dataPath}`, ...LISTENERS];
  const { settings } = loadSettings({ configPath: null, environment: {}, assignments });
  const entry = new URL('./line-shard.js', import.meta.url);
  const node = await startNode(settings, SILENT_LOGGER, { spawn: (handOver, events) => spawnShard(handOver, events, entry) });
  context.after(async () => {
    await node.stop();
    rmSync(dataPath, { recursive: true, force: true });
  });
  const client = await LineClient.connect(join(dataPath, 'line-0.sock'), 'ann', () => {});
  context.after(() => client.close());
  await client.ask('subscribe 1 news/#');
  await client.ask('publish 1 0 weather', 'rain');

  const { items } = await askOf(node, CLIENTS, { protocol: 'line' });
  assert.deepEqual(
    items.map(({ clientId, protocol }) => [clientId, protocol]),
    [['line-ann', 'line']],
  );
  const { uses } = await askOf(node, CLIENT_DETAILS, { clientId: 'line-ann' });
  assert.deepEqual(
    uses.map(({ action, name }) => `${action} ${name}`),
    ['publish weather', 'subscribe news/#'],
  );
  await askOf(node, DISCONNECT, { clientId: 'line-ann', protocol: 'line' });
  assert.equal((await askOf(node, CLIENTS, {})).total, 0);
});
