import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { SnapshotSources } from '../../../../src/runtime/operations/backup/broker-snapshot.js';
import { BrokerSnapshot } from '../../../../src/runtime/operations/backup/broker-snapshot.js';
import { BrokerShards } from '../../../../src/runtime/operations/operators/broker-shards.js';
import type { BackupStep } from '../../../../src/runtime/serving/shard/backup-steps.js';
import { takeBackupStep } from '../../../../src/runtime/serving/shard/backup-steps.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig } from '../../../journal/log/rig.js';

test('backup: a slow shard holds the commits of the others only briefly, and the snapshot is taken again', async () => {
  const rigs = [0, 1].map(() => new JournalRig({ store: openMemoryStore(new MemoryDisk()) }));
  let pauses = 0;
  const ask = async (shard: number, { id, step }: { id: string; step: BackupStep }) => {
    if (shard === 1 && step === 'pause' && ++pauses === 1) {
      rigs[0].append(1, 0, ['the cause']);
      await rigs[0].settle();
      assert.deepEqual(rigs[0].committed, [], 'the first shard has paused');
      while (rigs[0].committed.length === 0) await delay(10);
      rigs[1].append(1, 0, ['the effect']);
    }
    const { journal } = rigs[shard];
    return { body: await takeBackupStep({ shard: 0, shardCount: 1, journal, inTurn: () => journal.flush() }, { id, step }) };
  };
  const snapshot = new BrokerSnapshot({
    shards: new BrokerShards(2, () => rigs[0].journal.shape, null),
    enquiries: { ask } as SnapshotSources['enquiries'],
    catalogue: async () => ({ clusterId: '', revision: 0, chunks: [] }),
  });
  await snapshot.take();
  rigs[0].append(1, 0, ['the sequel']);
  await rigs[0].settle();
  let text = '';
  for await (const item of snapshot.items()) if (item.kind === 'part') text += Buffer.from(item.part).toString('latin1');
  await snapshot.release();
  assert.deepEqual([pauses, text.match(/the (cause|effect|sequel)/g)?.sort()], [2, ['the cause', 'the effect']]);
});
