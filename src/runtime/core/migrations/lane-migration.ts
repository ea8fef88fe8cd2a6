import { SystemClock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { MOVED_TABLES, movedRows } from '../../../broker/topics/sessions/lane-rows.js';
import { BLOCK, footerPrefix } from '../../../journal/keeper.js';
import { formerGroupOfLane, groupsOfLane, type JournalShape } from '../../../journal/placement.js';
import type { GroupLog } from '../../../journal/ports.js';
import { ShardJournal } from '../../../journal/shard-journal.js';
import { isNoRoom } from '../../../storage/lmdb/files.js';
import { type SegmentStore, StoreError, type TableChange } from '../../../storage/ports.js';
import { commit } from '../data-directory/lane-store.js';

/*
  Format 9 has no lane groups. Their rows are copied to groups with records before any shard starts (broker/topics/sessions/lane-rows.ts):

    1. empty the tables that the copies go to. They have rows only if an earlier try was interrupted
    2. copy, in commits of a few MiB. The lane groups are only read
    3. note the new format. This one write is the switch: until then every start begins again at 1, and format 8 still opens the directory
    4. delete the checkpoints of the lane groups. Their entries go with their segments
*/

const COMMIT_BYTES = 4 * 1024 * 1024;
/** What a row counts beside its key and its value. */
const ROW_BYTES = 32;
const DELETIONS_MAX = 10_000;
const MEMORY_BYTES = 4 * 1024 * 1024;

export interface LaneMigration {
  readonly shape: JournalShape;
  /** @throws StoreError. */
  readonly openStore: (lane: number) => SegmentStore;
  readonly segmentBytes: number;
  /** Makes the new format durable. @throws BrokerError. */
  readonly noteFormat: () => void;
  readonly log: Logger;
  readonly commitBytes?: number;
}

/** @throws BrokerError RMQ-1019 on a full disk, otherwise RMQ-1018. Nothing is lost then, and the next start tries again. */
export async function migrateLanes(migration: LaneMigration): Promise<void> {
  const { shape, openStore, segmentBytes, noteFormat, log } = migration;
  const stores: SegmentStore[] = [];
  let journal: ShardJournal | null = null;
  try {
    for (let lane = 0; lane < shape.lanes; lane += 1) stores.push(openStore(lane));
    const limits = { segmentBytes, segmentAgeMs: Number.POSITIVE_INFINITY, tailBytes: MEMORY_BYTES, cacheBytes: MEMORY_BYTES };
    const lanes = stores.map((store, lane) => ({ store, groups: [...groupsOfLane(lane, shape), formerGroupOfLane(lane)], limits }));
    journal = new ShardJournal({ lanes, shape, shardCount: 1, intervalFlushMs: 0, freeSpaceMin: 0, clock: new SystemClock(), log });
    const rows = await copyRows(journal, migration);
    noteFormat();
    log.info('journal.migrated', 'the data directory was converted to format 9; older versions can no longer open it', { rows });
    for (const [lane, store] of stores.entries()) await deleteCheckpoint(store, lane);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    const detail = `while the data directory was converted to format 9 (${error.message}); nothing is lost, and the next start tries again`;
    if (error.fault !== 'disk-full' && !isNoRoom(error)) throw new BrokerError('RMQ-1018', detail, { cause: error });
    throw new BrokerError('RMQ-1019', detail, { cause: error, cure: 'Free some space on the disk of data_path, and start again' });
  } finally {
    if (journal !== null) await journal.close();
    else for (const store of stores) await store.close();
  }
}

/** @returns the number of rows, when all are durable. @throws StoreError. */
async function copyRows(journal: ShardJournal, { shape, log, commitBytes = COMMIT_BYTES }: LaneMigration): Promise<number> {
  const lanes = journal.lanes.map(({ groups }): GroupLog => groups[groups.length - 1]);
  const homes = journal.groups.filter(({ id }) => id < shape.groups);
  for (const home of homes) {
    for (const name of MOVED_TABLES) for (const [key] of [...home.table(name).entries()]) home.table(name).delete(key);
    await commit(journal);
  }
  const onSetAside = (table: string, key: string): void =>
    log.error('stored.set-aside', 'a stored row cannot be read; it is kept on the disk and not used', {
      kind: table,
      name: key.slice(0, 200),
    });
  let rows = 0;
  let bytes = 0;
  for (const [group, table, key, value] of movedRows(journal, lanes, onSetAside)) {
    homes[group]?.table(table).put(key, value);
    rows += 1;
    bytes += key.length + value.length + ROW_BYTES;
    if (bytes < commitBytes) continue;
    bytes = 0;
    await commit(journal);
  }
  await commit(journal);
  return rows;
}

/** Nothing reads these rows any more, so a failure only leaves them behind. */
async function deleteCheckpoint({ table }: SegmentStore, lane: number): Promise<void> {
  for (let isDeleted = true; isDeleted;) {
    const changes: TableChange[] = [];
    table.scan(
      footerPrefix(BLOCK.table, formerGroupOfLane(lane)),
      (key) => changes.push({ key: new Uint8Array(key), value: null }) < DELETIONS_MAX,
    );
    isDeleted = changes.length > 0 && (await new Promise<boolean>((resolve) => table.apply(changes, (error) => resolve(error === null))));
  }
}
