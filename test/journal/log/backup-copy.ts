import assert from 'node:assert/strict';
import type { ShardJournal } from '../../../src/journal/shard-journal.js';
import { JournalSnapshot } from '../../../src/journal/snapshot/journal-snapshot.js';
import { type BackupContent, contentOfPart } from '../../../src/runtime/operations/backup/archive.js';
import { Holdings } from '../../../src/runtime/operations/backup/holdings.js';
import { JournalWriter } from '../../../src/runtime/operations/restore/journal-writer.js';
import type { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { StoreError } from '../../../src/storage/ports.js';

export interface BusyJournal {
  readonly journal: ShardJournal;
  /** Writes, ticks and lets the store work. */
  work(): Promise<void>;
  onSnapshot(): void;
  /** The content of earlier backups. The new one builds on them, and is added. */
  readonly chain?: BackupContent[];
  /** A first pass ends after this number of appends. */
  readonly interruptAfter?: number;
}

/** Backs a working journal up, and restores it onto the disk. @returns false if a full disk ended the backup. */
export async function copyByBackup(busy: BusyJournal, disk: MemoryDisk): Promise<boolean> {
  const { chain = [], interruptAfter = 0 } = busy;
  const last = chain.at(-1);
  const holdings = new Holdings(last?.kind === 'manifest' ? last.manifest : null);
  try {
    const interrupted = interruptAfter > 0 ? await copyPass(busy, holdings, interruptAfter) : [];
    chain.push(...interrupted, ...(await copyPass(busy, holdings, Number.POSITIVE_INFINITY)));
  } catch (error) {
    if (error instanceof StoreError && error.fault === 'disk-full') return false;
    throw error;
  }
  const manifest = holdings.manifest({ id: '', cluster: { id: '' }, takenAtMs: 0 });
  chain.push({ kind: 'manifest', manifest });
  const writer = new JournalWriter(() => openMemoryStore(disk), last === undefined ? null : manifest);
  for (const content of chain)
    await (content.kind === 'header' ? writer.beginPass({ groups: 1, groupLanes: 1, lanes: 1 }) : writer.take(content));
  await writer.finish(manifest);
  await writer.close();
  return true;
}

async function copyPass({ journal, work, onSnapshot }: BusyJournal, holdings: Holdings, appendsMax: number): Promise<BackupContent[]> {
  const snapshot = new JournalSnapshot(journal, [0]);
  const stored: BackupContent[] = [{ kind: 'header' }];
  try {
    while (!snapshot.isPinned) await work();
    snapshot.ensureOpen();
    holdings.beginPass(1);
    snapshot.noteHeld({ segments: structuredClone(holdings.held.segments), newestObjects: [] });
    snapshot.pause();
    onSnapshot();
    await work();
    assert.ok(snapshot.resume());
    for (let steps = 0; steps < 30 || !snapshot.isCommitted; steps += 1) await work();
    for (let appends = 0, item = await snapshot.next(); item !== null && appends < appendsMax; item = await snapshot.next()) {
      assert.ok(item.kind === 'part' || item.kind === 'kept');
      const content: BackupContent = item.kind === 'part' ? contentOfPart(0, item.part) : { ...item, kind: 'kept-segment' };
      if (holdings.take(content)) stored.push(content);
      if (content.kind === 'part' && content.operation.kind === 'append') appends += 1;
      for (let steps = 0; steps < 4; steps += 1) await work();
    }
    return stored;
  } finally {
    snapshot.release();
  }
}
