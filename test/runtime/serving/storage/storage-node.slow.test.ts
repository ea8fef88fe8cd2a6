import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { startNode } from '../../../../src/runtime/main/node.js';
import type { Settings } from '../../../../src/settings/schema.js';
import type { RemoteSettings } from '../../../../src/settings/storage-schema.js';
import { eventually } from '../../../resilience/deadline.js';
import { DEADLINE_MS, settingsFor, settingsWithAllPorts, TRANSPORTS, withNode } from '../../running-node.js';

function withRemote(settings: Settings, changes: Partial<RemoteSettings>): Settings {
  return { ...settings, storage: { remote: { ...settings.storage.remote, ...changes } } };
}

function formatOf({ data_path }: Settings): number {
  return JSON.parse(readFileSync(join(data_path, 'journal', 'shape.json'), 'utf8')).format;
}

test('storage thread: it serves a folder, is replaced when it dies, and marks the data directory for good', {
  timeout: DEADLINE_MS,
}, async () => {
  const local = settingsFor(TRANSPORTS[0], 3);
  const folder = join(local.data_path, 'store');
  mkdirSync(folder);
  await withNode(withRemote(local, { url: `file://${folder}` }), async ({ storage }, log) => {
    assert.ok(storage !== null);
    const piece = new Uint8Array(100_000).fill(7);
    const object = await storage.remote.upload('test/a', [piece]);
    assert.equal(piece.length, 0, 'the memory was transferred');
    assert.equal(storage.remote.settleMs, 0);
    assert.match(readFileSync(join(folder, 'identity/00000001'), 'utf8'), /^\{"format":1,"cluster":"[0-9a-f-]{36}"\}$/);
    const range = { name: 'test/a', offset: 0, length: object.bytes, checksum: object.checksum, aheadTo: 0 };
    assert.deepEqual(await storage.remote.load(range), new Uint8Array(100_000).fill(7));
    await assert.rejects(storage.remote.load({ ...range, name: 'test/b' }), { name: 'ObjectError', fault: 'missing' });
    assert.deepEqual(new Set((await storage.probe()).map(({ outcome }) => outcome)), new Set(['ok']));
    await eventually('the status has the upload', () => storage.status.state === 'ok' && storage.status.requests.put > 0);

    storage.failThread();
    await eventually('the death is noticed', () => log.records.some(({ event }) => event === 'storage.died'));
    await storage.remote.verify(object);
    await storage.remote.remove('test/a');
    assert.equal(await storage.remote.read('test/a'), null);
  });
  assert.equal(formatOf(local), 22);
  await withNode(local, async ({ storage }) => assert.equal(storage, null));
  assert.equal(formatOf(local), 22);
});

test('storage thread: a store that is away raises an alarm, which ends by itself', { timeout: DEADLINE_MS }, async () => {
  const local = settingsWithAllPorts(TRANSPORTS[0], 3);
  const folder = join(local.data_path, 'store');
  const settings = withRemote({ ...local, alarms: { ...local.alarms, hold: 0 } }, { url: `file://${folder}` });
  await withNode(settings, async (node, log) => {
    const serves = async (line: string): Promise<boolean> =>
      (await (await fetch(`http://${node.httpAddress}/metrics`)).text()).includes(`\nrobustmq_${line}\n`);
    await eventually('the alarm is raised', () => serves('alarms_active{alarm="store-failing"} 1'));
    assert.ok(log.records.some(({ event, sentence }) => event === 'alarm.activated' && sentence.includes('(no-bucket)')));
    assert.ok(await serves('store_up 0'));
    mkdirSync(folder);
    await eventually('the alarm has ended', () => serves('alarms_active{alarm="store-failing"} 0'));

    const remote = node.storage?.remote ?? assert.fail('the node has a store');
    const { name, bytes, checksum } = await remote.upload('test/a', [new Uint8Array(5000)]);
    await remote.load({ name, offset: 0, length: bytes, checksum, aheadTo: bytes });
    await eventually('the object is cached', () => serves('store_cache_bytes 5000'));
    await node.takeSettings(withRemote(settings, { cache_bytes: 0, user: 'another' }), new Set(['main', 'shards']));
    await eventually('the new limit holds', () => serves('store_cache_bytes 0'));
    await remote.verify({ name, bytes, checksum });
  });
});

test('storage thread: a URL or a file of authorities that cannot be used stops the start with its reason', async () => {
  const local = settingsFor(TRANSPORTS[0], 3);
  await assert.rejects(startNode(withRemote(local, { url: 'ftp://host/a' }), SILENT_LOGGER), /RMQ-1002 .*storage\.remote\.url: .*s3:\/\//);
  const lacking = withRemote(local, { url: `file://${local.data_path}`, ca_file: join(local.data_path, 'none.pem') });
  await assert.rejects(startNode(lacking, SILENT_LOGGER), /RMQ-1002 .*ca_file: cannot read/);
});
