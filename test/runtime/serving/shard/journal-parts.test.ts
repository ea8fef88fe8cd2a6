import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applySettings } from '../../../../src/runtime/serving/shard/journal-parts.js';
import { STREAM_SCHEMA } from '../../../../src/settings/journal-schema.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig } from '../../../journal/log/rig.js';
import { OneCatalogue } from '../../one-catalogue.js';

const PARTITIONS = [0, 1, 2, 3, 4, 5];

test('streams: what a topic of Kafka says of compaction holds for all that is on the disk, from the start on and when it changes', async () => {
  const catalogue = new OneCatalogue();
  const { streams, copy } = catalogue;
  const lag = (value: string) => [{ name: 'max.compaction.lag.ms', value }];
  const { id, settings } = await streams.create(STREAM_SCHEMA.parse({ name: 'orders', compact: true }));
  catalogue.setTopicConfigs('orders', lag('60000'));
  const disk = new MemoryDisk();
  const before = new JournalRig({ store: openMemoryStore(disk) });
  for (const value of ['old', 'new']) {
    for (const partition of PARTITIONS) before.append(id, partition, [value], 'key', settings);
    await before.settle();
  }
  await before.journal.close();

  const rig = new JournalRig({ store: openMemoryStore(disk) });
  applySettings(rig.journal, copy.streams);
  const found = (): string[] => PARTITIONS.map((partition) => rig.read(id, partition, 0, copy.find('orders')?.settings).join());
  await rig.elapse(40_000);
  assert.deepEqual(new Set(found()), new Set(['old,new']));
  catalogue.setTopicConfigs('orders', lag('30000'));
  applySettings(rig.journal, copy.streams);
  await rig.elapse(10_000);
  assert.deepEqual(new Set(found()), new Set(['new']));
  await rig.journal.close();
});
