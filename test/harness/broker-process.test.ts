import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { loadSettings } from '../../src/settings/parse.js';
import { BrokerProcess } from './broker-process.js';

test('harness: the free ports cover every port of the settings but the one between nodes, which gives way by itself', () => {
  const { sources } = loadSettings({ configPath: null, environment: {}, assignments: FREE_PORTS });
  const unset = [...sources].filter(([path, { kind }]) => path.endsWith('.port') && kind !== 'set').map(([path]) => path);
  assert.deepEqual(unset, ['cluster.port']);
});

test("harness: a refused start fails with the broker's error, counts as a crash, and leaves no directory", async () => {
  const broker = new BrokerProcess({ settings: ['runtime.shards=many'] });
  await assert.rejects(broker.start(), /ended with [1-9].*RMQ-1002.*runtime\.shards/s).finally(() => broker.dispose());
  assert.match(broker.crash ?? '', /RMQ-1002/);
  assert.equal(existsSync(broker.dataPath), false);
});
