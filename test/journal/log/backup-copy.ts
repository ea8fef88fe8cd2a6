import assert from 'node:assert/strict';
import { decodeOperation } from '../../../src/journal/replication/operation.js';
import type { ShardJournal } from '../../../src/journal/shard-journal.js';
import { JournalSnapshot } from '../../../src/journal/snapshot/journal-snapshot.js';
import { LaneWriter } from '../../../src/runtime/restore/lane-writer.js';
import type { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { StoreError } from '../../../src/storage/ports.js';

export interface BusyJournal {
  readonly journal: ShardJournal;
  /** Writes, ticks and lets the store work. */
  work(): Promise<void>;
  onSnapshot(): void;
}

/** Backs a working journal up, and restores it onto the disk. @returns false if a full disk ended the backup. */
export async function copyByBackup({ journal, work, onSnapshot }: BusyJournal, disk: MemoryDisk): Promise<boolean> {
  const snapshot = new JournalSnapshot(journal, [0]);
  const writer = new LaneWriter(openMemoryStore(disk));
  try {
    while (!snapshot.isPinned) await work();
    snapshot.ensureOpen();
    snapshot.pause();
    onSnapshot();
    await work();
    assert.ok(snapshot.resume());
    for (let steps = 0; steps < 30 || !snapshot.isCommitted; steps += 1) await work();
    for (let item = await snapshot.next(); item !== null; item = await snapshot.next()) {
      assert.ok(item.kind === 'part');
      await writer.write(decodeOperation(item.part));
      for (let steps = 0; steps < 4; steps += 1) await work();
    }
    await writer.flush();
    return true;
  } catch (error) {
    if (error instanceof StoreError && error.fault === 'disk-full') return false;
    throw error;
  } finally {
    snapshot.release();
    await writer.close();
  }
}
