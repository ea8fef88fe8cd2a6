import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from '../../../base/logger.js';
import type { JournalShape } from '../../../journal/placement.js';
import { lanesAfterSplit } from '../../../journal/split/lane-count.js';
import type { Settings } from '../../../settings/schema.js';
import { readShape, SPLIT_FOLDER } from './journal-shape.js';

/* Decides whether a start needs lane-split.ts. That file loads the journal and LMDB, which the main thread otherwise does without. */

/** Clears away a split that was interrupted. No shard may run. @throws BrokerError RMQ-1018. */
export async function clearInterruptedSplit(dataPath: string): Promise<void> {
  const shape = existsSync(join(dataPath, 'journal', SPLIT_FOLDER)) ? readShape(dataPath) : null;
  if (shape !== null && shape.member === undefined) (await import('./lane-split.js')).clearSplit(dataPath, shape);
}

/** Splits the lanes of a single node if some shards would have none. No shard may run. @throws BrokerError RMQ-1018 or RMQ-1019. */
export async function splitForShards(settings: Settings, shape: JournalShape, log: Logger): Promise<JournalShape> {
  const count = lanesAfterSplit(shape.groupLanes, shape.groups, settings.runtime.shards);
  if (count === shape.groupLanes || !settings.cluster.split_lanes) return shape;
  return await (await import('./lane-split.js')).splitJournal(settings, shape, count, log);
}
