import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { SystemClock } from '../../src/base/clock.js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { formerGroupOfLane, groupsOfLane } from '../../src/journal/placement.js';
import { ShardJournal } from '../../src/journal/shard-journal.js';
import { openLmdbStore } from '../../src/storage/lmdb/lmdb-store.js';

const SHAPE = z.object({ groups: z.int(), groupLanes: z.int(), lanes: z.int() });

/** Changes what a broker that does not run has in its journal, as if an earlier process had written it. The lane groups of format 8 are open too. */
export async function changeJournal(dataPath: string, change: (journal: ShardJournal) => void): Promise<void> {
  const shape = SHAPE.parse(JSON.parse(readFileSync(join(dataPath, 'journal/shape.json'), 'utf8')));
  const limits = { segmentBytes: 1 << 26, segmentAgeMs: 1e9, tailBytes: 1 << 20, cacheBytes: 1 << 20 };
  const lanes = Array.from({ length: shape.lanes }, (_, lane) => {
    const store = openLmdbStore({ directory: join(dataPath, `journal/lane-${lane}`), flushDeadlineMs: 10_000 });
    return { store, groups: [...groupsOfLane(lane, shape), formerGroupOfLane(lane)], limits };
  });
  const clock = new SystemClock();
  const journal = new ShardJournal({ lanes, shape, shardCount: 1, intervalFlushMs: 50, freeSpaceMin: 0, clock, log: SILENT_LOGGER });
  change(journal);
  await journal.close();
}
