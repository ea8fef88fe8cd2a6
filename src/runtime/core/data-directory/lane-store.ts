import type { Logger } from '../../../base/logger.js';
import { checkEntry } from '../../../journal/log/entry.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import { openLmdbStore } from '../../../storage/lmdb/lmdb-store.js';
import { type SegmentStore, StoreError } from '../../../storage/ports.js';

/* Access to the files of a lane while no shard runs, for migrations, splits and restores. */

/** @throws StoreError. */
export function openLaneStore(directory: string, flushDeadlineMs: number, log: Logger): SegmentStore {
  return openLmdbStore({ directory, flushDeadlineMs, log, isEntry: ({ group, index, bytes }) => checkEntry(bytes, group, index) === null });
}

/** Resolves when all that was written is durable. @throws StoreError. */
export async function commit(journal: ShardJournal): Promise<void> {
  while (!journal.isDurable) {
    if (journal.state !== 'writable') throw journal.fault ?? new StoreError('disk-full', 'the disk refused a write');
    await new Promise<void>((resolve) => {
      journal.onCommitted = () => resolve();
      journal.onFailed = () => resolve();
      journal.flush();
    });
  }
}
