import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { scanMessages } from '../../../../src/broker/topics/replay/scan-messages.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from '../../../journal/log/rig.js';

/** The offsets that each turn visits. @param between runs after each turn. */
function scanAll(rig: JournalRig, turnBytes: number, between = () => {}): number[][] {
  const source = {
    log: rig.journal.partition(1, 0, SETTINGS),
    tenant: 'default',
    isForDevices: true,
    topicOf: (named: string | null) => named,
  };
  const place = { next: 0 };
  const turns: number[][] = [];
  for (let isAtEnd = false; !isAtEnd;) {
    const offsets: number[] = [];
    isAtEnd = scanMessages({ log: SILENT_LOGGER }, source, place, { bytes: turnBytes }, (_topic, { offset }) => offsets.push(offset) > 0);
    turns.push(offsets);
    between();
  }
  return turns;
}

test('scan of messages: a batch of many records is read in several turns, also by a second reader', async () => {
  const rig = new JournalRig({ store: openMemoryStore(new MemoryDisk()) });
  rig.append(1, 0, Array(10_000).fill('v'));
  await rig.settle();
  for (const turns of [scanAll(rig, 130_000), scanAll(rig, 130_000)]) {
    assert.deepEqual(turns.flat(), [...Array(10_000).keys()]);
    assert.ok(turns.length >= 10 && turns.every(({ length }) => length <= 1000));
  }
});

test('scan of messages: a reader of a long batch takes no more turns if others read it meanwhile', async () => {
  const rig = new JournalRig({ store: openMemoryStore(new MemoryDisk()) });
  rig.append(1, 0, Array(3000).fill('v'));
  await rig.settle();
  const alone = scanAll(rig, 130_000);
  assert.deepEqual(
    scanAll(rig, 130_000, () => scanAll(rig, 1_000_000)),
    alone,
  );
});

test('scan of messages: only the records of a damaged entry are left out', async () => {
  const disk = new MemoryDisk();
  const rig = new JournalRig({ store: openMemoryStore(disk), tailBytes: 1 });
  for (let commit = 0; commit < 4; commit += 1) {
    rig.append(1, 0, ['a', 'b']);
    await rig.settle();
  }
  const [segment] = disk.segments.values();
  const [{ bytes }] = segment.groups.values();
  bytes[1][60] ^= 1;
  assert.deepEqual(scanAll(rig, 130_000).flat(), [0, 1, 4, 5, 6, 7]);
});
