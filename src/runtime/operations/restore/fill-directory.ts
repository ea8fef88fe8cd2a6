import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { SystemClock } from '../../../base/clock.js';
import { flushPath, makeDurableDirectory, renameDurably } from '../../../base/durable-file.js';
import { SILENT_LOGGER } from '../../../base/logger.js';
import { type HistoryRow, writeHistoryRow } from '../../../journal/checkpoints/history-row.js';
import { seedGroup } from '../../../journal/checkpoints/seed-group.js';
import { groupsOfLane, type JournalShape } from '../../../journal/placement.js';
import type { GroupId } from '../../../journal/ports.js';
import { ShardJournal } from '../../../journal/shard-journal.js';
import { MetadataStore } from '../../../metadata/store/metadata-store.js';
import type { Settings } from '../../../settings/schema.js';
import { markAlone } from '../../core/data-directory/journal-shape.js';
import { keyFileOf } from '../../core/data-directory/key-file.js';
import { commit, openLaneStore } from '../../core/data-directory/lane-store.js';
import { refusal } from './find-checkpoints.js';
import type { RestorePlan } from './plan-restore.js';
import { RESTORED_NODE_ID, type RestoredCatalogue } from './restored-catalogue.js';

/*
  The directory is built in data_path/restoring. Then its journal moves up, and last its metadata. A server refuses a journal without
  metadata, so it never runs on half a restore, and the next restore knows that journal by the metadata that still waits.
*/
export const STAGE = 'restoring';
/** The lock of the directory writes the first, and a new file system has the second. */
const IGNORED: readonly string[] = ['server.pid', 'lost+found', STAGE];
const MEMORY_BYTES = 4 * 2 ** 20;
/** Parts and rows in one commit. */
const COMMIT_ITEMS = 20_000;

/** @throws BrokerError RMQ-1042. */
export function expectSingleNode(settings: Settings): void {
  const cure = 'Restore one node with all roles and without metadata.peers, and let the others join it with `robust-ctl cluster join`';
  if (settings.metadata.peers.length > 1) throw refusal('metadata.peers names other nodes', cure);
  if (!settings.roles.includes('journal')) throw refusal('this node does not have the role journal', cure);
}

/** Removes what an interrupted restore has left. @throws BrokerError RMQ-1042 if the directory has anything else. */
export function expectEmpty(dataPath: string): void {
  const stage = join(dataPath, STAGE);
  const isHalfMoved = existsSync(join(stage, 'metadata')) && !existsSync(join(stage, 'journal'));
  const found = readdirSync(dataPath).filter(
    (name) => !IGNORED.includes(name) && !(isHalfMoved && name === 'journal') && !hasOnlyKey(dataPath, name),
  );
  if (found.length > 0)
    throw refusal(
      `${dataPath} is not empty: it has ${found.sort().join(', ')}`,
      'Set data_path to an empty directory. Nothing was changed',
    );
  if (isHalfMoved) rmSync(join(dataPath, 'journal'), { recursive: true, force: true });
  rmSync(stage, { recursive: true, force: true });
}

/** An operator or an interrupted restore may have put the encryption key in place. */
function hasOnlyKey(dataPath: string, name: string): boolean {
  const [folder, keyFile] = [join(dataPath, name), keyFileOf(dataPath)];
  return folder === dirname(keyFile) && readdirSync(folder).every((file) => file.startsWith(basename(keyFile)));
}

/** @throws StoreError, BrokerError, and errors of the file system. */
export async function fillDirectory(settings: Settings, plan: RestorePlan, histories: ReadonlyMap<GroupId, HistoryRow>): Promise<void> {
  const { data_path: dataPath, runtime, journal } = settings;
  const stage = join(dataPath, STAGE);
  makeDurableDirectory(stage);
  const groups = plan.groupCount ?? journal.groups;
  const shape = { groups, groupLanes: Math.min(groups, runtime.shards), lanes: runtime.shards };
  markAlone({ ...settings, data_path: stage }, shape);
  for (let lane = 0; lane < shape.lanes; lane += 1) await fillLane(settings, shape, lane, plan, histories);
  await foundMetadata(settings, plan.cluster.id, plan.catalogue);
  moveIntoPlace(dataPath);
}

/** Writes the catalogue into the stage, as that of a cluster with one node. */
export async function foundMetadata({ data_path, journal }: Settings, clusterId: string, catalogue: RestoredCatalogue): Promise<void> {
  const store = MetadataStore.open(join(data_path, STAGE, 'metadata'), journal.flush_deadline);
  try {
    await store.found({
      kind: 'goes-on-alone',
      identity: { clusterId, nodeId: RESTORED_NODE_ID, uuid: randomUUID() },
      state: { index: catalogue.head.index, term: 1, chunks: catalogue.encode() },
    });
  } finally {
    await store.close();
  }
}

export function moveIntoPlace(dataPath: string): void {
  const stage = join(dataPath, STAGE);
  for (const name of ['journal', 'metadata']) renameDurably(join(stage, name), join(dataPath, name));
  rmSync(stage, { recursive: true });
  flushPath(dataPath);
}

async function fillLane(
  { data_path: dataPath, journal: { flush_deadline, segment_bytes } }: Settings,
  shape: JournalShape,
  lane: number,
  { groups }: RestorePlan,
  histories: ReadonlyMap<GroupId, HistoryRow>,
): Promise<void> {
  const log = SILENT_LOGGER;
  const store = openLaneStore(join(dataPath, STAGE, 'journal', `lane-${lane}`), flush_deadline, log);
  const limits = { segmentBytes: segment_bytes, segmentAgeMs: Number.POSITIVE_INFINITY, tailBytes: MEMORY_BYTES, cacheBytes: MEMORY_BYTES };
  const lanes = [{ store, groups: groupsOfLane(lane, shape), limits }];
  const journal = new ShardJournal({ lanes, shape, shardCount: 1, intervalFlushMs: 0, freeSpaceMin: 0, clock: new SystemClock(), log });
  try {
    for (const group of journal.groups) {
      const [checkpoint, history] = [groups.get(group.id)?.content, histories.get(group.id)];
      if (checkpoint === undefined || history === undefined) continue;
      writeHistoryRow(group, history);
      let items = 0;
      for (const more of seedGroup(group, checkpoint)) {
        items += more;
        if (items < COMMIT_ITEMS) continue;
        items = 0;
        await commit(journal);
      }
      await commit(journal);
    }
  } finally {
    await journal.close();
  }
}
