import { existsSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { flushPath, renameDurably } from '../../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { LEVEL_MIN } from '../../../base/features.js';
import type { Logger } from '../../../base/logger.js';
import { isFormerLaneGroup, type JournalShape } from '../../../journal/placement.js';
import { forkStore } from '../../../journal/split/fork-store.js';
import type { Settings } from '../../../settings/schema.js';
import { isNoRoom } from '../../../storage/lmdb/files.js';
import { QUARANTINE_FILE } from '../../../storage/lmdb/names.js';
import { linkSegmentFiles } from '../../../storage/lmdb/shared-files.js';
import { type SegmentStore, StoreError } from '../../../storage/ports.js';
import { markAlone, markLevel, SPLIT_FOLDER } from './journal-shape.js';
import { openLaneStore } from './lane-store.js';
import { findMissingFiles } from './segment-inventory.js';

/*
  Splits the lanes of a directory that no shard has open:

    1. build the new lanes in journal/split/building. The former lanes are only read
    2. rename that folder to journal/split/built, and move its lanes into place. Lanes that had these numbers had no log groups
    3. write the new shape. This one write is the switch: until then a start discards the new lanes
    4. remove journal/split
*/

export interface LaneFork {
  /** The numbers of lanes with log groups before and after the split. */
  readonly from: number;
  readonly to: number;
  /** The new lanes to build. Lane N comes from lane N mod `from`. */
  readonly lanes: readonly number[];
}

/**
 * Splits the journal of a single node. If the new lanes cannot be built, it logs why, and the next start tries again.
 * @returns the shape that the directory has now. @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk. Nothing is lost then.
 */
export async function splitJournal(settings: Settings, shape: JournalShape, to: number, log: Logger): Promise<JournalShape> {
  const from = shape.groupLanes;
  markLevel(settings.data_path, LEVEL_MIN);
  try {
    await forkLanes(settings, { from, to, lanes: Array.from({ length: to - from }, (_, at) => from + at) }, log);
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    clearSplit(settings.data_path, shape);
    log.warn('journal.split-postponed', 'the lanes could not be split, so some shards do not write; the next start tries again', {
      why: error.message,
    });
    return shape;
  }
  const split = { groups: shape.groups, groupLanes: to, lanes: Math.max(shape.lanes, to) };
  markAlone(settings, split);
  clearSplit(settings.data_path, split);
  log.info('journal.split', 'the lanes of the journal were split, so that more shards write', { from, to });
  return split;
}

/**
 * Does steps 1 and 2, and replaces whatever the directories of the new lanes have. Each new lane appears whole or not at all.
 * It can be repeated until a journal opens the former lanes with the new shape. @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk.
 */
export async function forkLanes(settings: Settings, { from, to, lanes }: LaneFork, log: Logger): Promise<void> {
  const journal = join(settings.data_path, 'journal');
  const [building, built] = ['building', 'built'].map((name) => join(journal, SPLIT_FOLDER, name));
  const withStore = async (directory: string, use: (store: SegmentStore) => Promise<void>): Promise<void> => {
    const store = openLaneStore(directory, settings.journal.flush_deadline, log);
    await use(store).finally(() => store.close());
  };
  if (lanes.length === 0) return;
  try {
    rmSync(join(journal, SPLIT_FOLDER), { recursive: true, force: true });
    checkOneFileSystem(journal, from);
    for (const lane of lanes) checkInventory(laneIn(journal, lane % from));
    for (const former of new Set(lanes.map((lane) => lane % from)))
      await withStore(laneIn(journal, former), async (source) => {
        checkActiveSegment(source);
        for (const lane of lanes.filter((each) => each % from === former)) {
          await withStore(laneIn(building, lane), (target) =>
            forkStore(source, target, (group) => !isFormerLaneGroup(group) && group % to === lane),
          );
          // These files keep a lane from reusing the offsets of lost records, and from deleting their remote objects.
          await linkSegmentFiles(filesIn(laneIn(journal, former), QUARANTINE_FILE), laneIn(building, lane));
        }
      });
    renameDurably(building, built);
    for (const lane of lanes) {
      discardLane(journal, laneIn(journal, lane));
      renameSync(laneIn(built, lane), laneIn(journal, lane));
    }
    flushPath(built);
    flushPath(journal);
  } catch (error) {
    throw splitError(error);
  }
}

/** Removes what a split has left behind, whether it reached its switch or not. @param shape as it is stored. @throws BrokerError. */
export function clearSplit(dataPath: string, { groups, groupLanes }: JournalShape): void {
  const journal = join(dataPath, 'journal');
  try {
    if (existsSync(join(journal, SPLIT_FOLDER, 'built'))) {
      for (let lane = groupLanes; lane < groups; lane += 1) discardLane(journal, laneIn(journal, lane));
      flushPath(journal);
    }
    rmSync(join(journal, SPLIT_FOLDER), { recursive: true, force: true });
    flushPath(journal);
  } catch (error) {
    throw splitError(error);
  }
}

/** A lane without log groups cannot be replaced if an operator has put it on a disk of its own. @throws StoreError. */
function checkOneFileSystem(journal: string, fromLane: number): void {
  for (let lane = fromLane; existsSync(laneIn(journal, lane)); lane += 1)
    if (statSync(laneIn(journal, lane)).dev !== statSync(journal).dev)
      throw new StoreError('io-error', `${laneIn(journal, lane)} is on another file system; it has no messages, so remove it`);
}

/** Opening a lane deletes its inventory, so the split must wait until a start has reported what is missing. @throws StoreError corrupt. */
function checkInventory(lane: string): void {
  const [missing] = findMissingFiles(lane);
  if (missing !== undefined) throw new StoreError('corrupt', `${join(lane, missing)} is missing`);
}

/**
 * An unreadable active segment is listed as sealed. The split must wait until a start has set it aside, because a link would lack the
 * entries in the write-ahead log. @throws StoreError corrupt.
 */
function checkActiveSegment(store: SegmentStore): void {
  const segments = store.list().filter(({ isQuarantined }) => !isQuarantined);
  if (segments.every(({ isSealed }) => isSealed)) for (const { id } of segments) store.open(id).close();
}

/** Removes a lane without log groups. Files that were set aside are never deleted, so they move to the journal's folder. */
function discardLane(journal: string, lane: string): void {
  if (!existsSync(lane)) return;
  for (const file of filesIn(lane, /^quarantine-/)) renameSync(file, join(journal, `${basename(file)}.${basename(lane)}`));
  rmSync(lane, { recursive: true });
}

function filesIn(directory: string, pattern: RegExp): string[] {
  return readdirSync(directory).flatMap((name) => (pattern.test(name) ? [join(directory, name)] : []));
}

function laneIn(folder: string, lane: number): string {
  return join(folder, `lane-${lane}`);
}

function splitError(cause: unknown): unknown {
  if (!(cause instanceof StoreError) && systemCodeOf(cause) === '') return cause;
  const detail = `while its lanes were split (${String(cause)}); nothing is lost`;
  const isFull = isNoRoom(cause) || (cause instanceof StoreError && cause.fault === 'disk-full');
  return new BrokerError(isFull ? 'RMQ-1019' : 'RMQ-1018', detail, { cause });
}
