import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { kcat, runRestore } from '../durability/restore-runs.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually, pass } from '../resilience/deadline.js';
import { HAS_KCAT } from './faults/kcat-load.js';

const skip = !HAS_KCAT && 'kcat is not installed';
const KEYS = 12;
/** Each dry run is a process, so they are spaced out. */
const PAUSE_MS = 2000;

async function kafkaPortOf(node: ClusterNode): Promise<number> {
  await eventually('the node is ready', () => node.isReady(), DEADLINE_MS);
  return Number(new URL((await node.status()).listeners.find(({ name }) => name === 'kafka.tcp')?.url ?? '').port);
}

test('restore: three erased nodes become one with other shards, which grows into a cluster again', { skip }, async (context) => {
  const store = mkdtempSync(join(tmpdir(), 'robustmq-store-'));
  const remote = [`url=file://${store}`, 'upload_interval=1s', 'checkpoint_interval=1s'].map((it) => `storage.remote.${it}`);
  const start = (name: string, ...settings: string[]): Promise<ClusterNode> =>
    ClusterNode.startAlone(context, name, ...remote, ...settings);
  const [first, second, third, fresh, other] = await Promise.all([
    start('n1', 'runtime.shards=3'),
    start('n2'),
    start('n3'),
    // Two shards: the restored node has another number than the lost one.
    ClusterNode.prepareAlone(context, 'm1', ...remote, 'runtime.shards=2'),
    ClusterNode.prepareAlone(context, 'm2', ...remote),
  ]);
  context.after(() => rmSync(store, { recursive: true, force: true }));
  const written: string[] = [];
  const produce = async (node: ClusterNode): Promise<void> => {
    const lines = Array.from({ length: 5 * KEYS }, (_, at) => `${at % KEYS}:${written.length + at}`);
    await kcat(await kafkaPortOf(node), ['-P', '-t', 'events', '-K', ':', '-X', 'enable.idempotence=true'], lines);
    written.push(...lines);
  };
  // Leaders move while a cluster forms, so only the store can tell what it has.
  const isRestorable = async (): Promise<boolean> => {
    await pass(PAUSE_MS);
    const { code, out } = await runRestore([...remote, `data_path=${fresh.dataPath}`], '--dry-run', '-o', 'json');
    return code === 0 && JSON.parse(out).streams[0]?.records === written.length;
  };
  await second.join(first);
  await third.join(first);
  await first.ctl('stream', 'create', 'events', '--partitions', '6', '--tier', 'behind');
  await produce(second);
  await eventually('the checkpoints have all records', isRestorable, DEADLINE_MS);
  await Promise.all([first, second, third].map((node) => node.kill()));

  // Two shards: the restored node has another number than the lost one.
  const { code, err } = await runRestore([...remote, `data_path=${fresh.dataPath}`, 'runtime.shards=2']);
  assert.equal(code, 0, err);
  await Promise.all([fresh.start(), other.start()]);
  await other.join(fresh);
  await produce(other);
  await eventually('the new cluster writes checkpoints', isRestorable, DEADLINE_MS);
  const fetched = await kcat(await kafkaPortOf(other), ['-C', '-t', 'events', '-K', ':', '-e']);
  assert.deepEqual(fetched.sort(), written.sort());
});
