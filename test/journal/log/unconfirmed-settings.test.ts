import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from './rig.js';

const POLICIES = {
  retention: { ...SETTINGS, retention: { timeMs: 0, bytes: 10_000, records: 0 } },
  compaction: { ...SETTINGS, isCompacted: true },
};

for (const [name, settings] of Object.entries(POLICIES))
  test(`unconfirmed settings: ${name} deletes nothing until they are confirmed`, async (t) => {
    const rig = new JournalRig({ store: openMemoryStore(), segmentBytes: 1 << 14, tailBytes: 1, cacheBytes: 1 });
    t.after(() => rig.journal.close());
    rig.areSettingsConfirmed = false;
    const values = Array.from({ length: 40 }, (_, number) => String(number).padEnd(4000));
    for (const value of values) {
      rig.append(1, 0, [value], 'key', settings);
      await rig.settle();
    }
    const stored = (): string[] => rig.read(1, 0, rig.journal.partition(1, 0, settings).logStart, settings);
    await rig.elapse(120_000);
    assert.deepEqual(stored(), values);
    rig.areSettingsConfirmed = true;
    await rig.elapse(120_000);
    assert.ok(stored().length < values.length);
  });
