import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RemoteStatus } from '../../src/admin/questions/remote-storage.js';
import { askControl } from '../../src/launcher/control-client.js';
import { kcat, runRestore, untilCheckpointed } from '../durability/restore-runs.js';
import { eventually } from '../resilience/deadline.js';
import { HAS_KCAT } from './faults/kcat-load.js';
import { DEADLINE_MS, LocalNode } from './local-node.js';

const skip = !HAS_KCAT && 'kcat is not installed';
const KEYS = 12;

async function statusOf({ dataPath }: LocalNode): Promise<RemoteStatus> {
  const answer = await askControl(dataPath, { verb: 'ask', question: 'storage-status', ask: {} }, DEADLINE_MS);
  return answer?.body as RemoteStatus;
}

async function kafkaPortOf(node: LocalNode): Promise<number> {
  await eventually('the node is ready', () => node.isReady(), DEADLINE_MS);
  return Number(new URL((await node.status()).listeners.find(({ name }) => name === 'kafka.tcp')?.url ?? '').port);
}

test('restore: three erased nodes become one with other shards, which grows into a cluster again', { skip }, async (context) => {
  const store = mkdtempSync(join(tmpdir(), 'robustmq-store-'));
  const remote = [`url=file://${store}`, 'upload_interval=1s', 'checkpoint_interval=1s'].map((it) => `storage.remote.${it}`);
  const start = (name: string, ...settings: string[]): Promise<LocalNode> => LocalNode.start(context, name, ...remote, ...settings);
  const [first, second, third, fresh, other] = await Promise.all([
    start('n1', 'runtime.shards=3'),
    start('n2'),
    start('n3'),
    // Two shards: the restored node has another number than the lost one.
    LocalNode.prepare(context, 'm1', ...remote, 'runtime.shards=2'),
    LocalNode.prepare(context, 'm2', ...remote),
  ]);
  context.after(() => rmSync(store, { recursive: true, force: true }));
  const written: string[] = [];
  const produce = async (node: LocalNode): Promise<void> => {
    const lines = Array.from({ length: 5 * KEYS }, (_, at) => `${at % KEYS}:${written.length + at}`);
    await kcat(await kafkaPortOf(node), ['-P', '-t', 'events', '-K', ':', '-X', 'enable.idempotence=true'], lines);
    written.push(...lines);
  };
  await second.join(first);
  await third.join(first);
  await first.ctl('stream', 'create', 'events', '--partitions', '6', '--tier', 'behind');
  await produce(second);
  await untilCheckpointed(() => statusOf(third));
  await Promise.all([first, second, third].map((node) => node.stop('SIGKILL')));

  // Two shards: the restored node has another number than the lost one.
  const { code, err } = await runRestore([...remote, `data_path=${fresh.dataPath}`, 'runtime.shards=2']);
  assert.equal(code, 0, err);
  await Promise.all([fresh.start(), other.start()]);
  await other.join(fresh);
  await produce(other);
  await untilCheckpointed(() => statusOf(other));
  const fetched = await kcat(await kafkaPortOf(other), ['-C', '-t', 'events', '-K', ':', '-e']);
  assert.deepEqual(fetched.sort(), written.sort());
  const again = await runRestore([...remote, `data_path=${fresh.dataPath}`], '--dry-run', '-o', 'json');
  assert.equal(JSON.parse(again.out).streams[0].records, written.length, 'the new cluster writes checkpoints');
});
