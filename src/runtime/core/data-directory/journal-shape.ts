import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { formatOfLevel, LEVEL_MAX } from '../../../base/features.js';
import type { Logger } from '../../../base/logger.js';
import type { JournalShape } from '../../../journal/placement.js';
import type { Settings } from '../../../settings/schema.js';
import { readJsonFile, writeJsonFile } from './json-file.js';

/*
  data_path/journal/shape.json: groups, and the lanes they are in. The number of groups decides where a partition is, so it never changes.
  Lanes may be added or split. It belongs to the files beside it, not to the cluster.

  It also has their format, which older versions refuse: they would misread what is new, such as entries with a term, and go on without it.
*/

const FILE = 'shape.json';
/** It exists in the journal's folder while lanes are split (lane-split.ts). */
export const SPLIT_FOLDER = 'split';
const NO_ROOM = /^(ENOSPC|EDQUOT)$/;
const NO_ROOM_CURE = 'Free some space on the disk of data_path, and start again';
const LANE = /^lane-\d+$/;

/** See ../migrations/README.md. */
const FORMAT = 9;
/** Format 9 with the Raft logs of a cluster. Only a member has it, so an older version still opens the directory of a node that is alone. */
const FORMAT_OF_MEMBER = 10;
/** Format 9 or 10 whose history may be in a remote store. A directory gets it when it is opened with `storage.remote.url`, and keeps it. */
const FORMAT_WITH_REMOTE = 11;
/** Later formats belong to feature levels (base/features.ts). A directory gets one when its node may use the level, and keeps it. */
export const FORMAT_NEWEST: number = formatOfLevel(LEVEL_MAX);
const FORMAT_WITH_LANE_GROUPS = 8;
/** The first that said its number. */
const FORMAT_SAID_FIRST = 7;

const COUNT = z.int().min(1);
const SHAPE = z
  .strictObject({
    format: z.int().min(FORMAT_SAID_FIRST).max(FORMAT_NEWEST).optional(),
    groups: COUNT,
    groupLanes: COUNT,
    lanes: COUNT,
    member: z.strictObject({ cluster: z.string(), node: z.string() }).optional(),
  })
  .refine(({ format, member }) => (format ?? 0) >= FORMAT_WITH_REMOTE || (format === FORMAT_OF_MEMBER) === (member !== undefined));

/** The id of the cluster whose copies a journal has, and the UUID of the node in it. */
export interface MemberMark {
  readonly cluster: string;
  readonly node: string;
}

/** @returns null if the directory has no shape yet. @throws BrokerError RMQ-1018. */
export function readShape(dataPath: string): (JournalShape & { readonly member?: MemberMark | undefined }) | null {
  return readJsonFile(pathOf(dataPath), SHAPE);
}

/** The shape of a new journal. */
export function shapeOfSettings({ journal, runtime }: Settings): JournalShape {
  return { groups: journal.groups, groupLanes: runtime.shards, lanes: runtime.shards };
}

/** @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk. */
export function markMember(settings: Settings, shape: JournalShape, member: MemberMark): void {
  writeShape(settings.data_path, formatOf(settings, FORMAT_OF_MEMBER), { ...shape, member });
}

/** @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk. */
export function markAlone(settings: Settings, shape: JournalShape): void {
  writeShape(settings.data_path, formatOf(settings, FORMAT), shape);
}

/**
 * Notes the format of a feature level. That keeps out older versions, which would drop the messages that only this level has.
 * @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk.
 */
export function markLevel(dataPath: string, level: number): void {
  const format = formatOfLevel(level);
  const stored = readJsonFile(pathOf(dataPath), SHAPE);
  if (stored === null || (stored.format ?? 0) >= format) return;
  const { groups, groupLanes, lanes, member } = stored;
  writeShape(dataPath, format, { groups, groupLanes, lanes, ...(member === undefined ? {} : { member }) });
}

/**
 * Reads the shape of the journal in the data directory, or makes it, and brings it up to the settings. A directory of an older format is
 * marked as format 8 until `migrateJournal` has converted it. The shape of a member is the cluster's, and stays as it is.
 * @param legacy what streams.json says, of a directory that has no shape.json yet. @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk.
 */
export function openShape(settings: Settings, legacy: JournalShape | null): JournalShape {
  const { data_path, runtime } = settings;
  const stored = readJsonFile(pathOf(data_path), SHAPE);
  const { groups, groupLanes, lanes } = stored ?? legacy ?? shapeOfSettings(settings);
  if (stored?.member !== undefined) {
    if (stored.format !== formatOf(settings, FORMAT_OF_MEMBER)) markMember(settings, { groups, groupLanes, lanes }, stored.member);
    return { groups, groupLanes, lanes };
  }
  const shape = { groups, groupLanes, lanes: Math.max(lanes, runtime.shards) };
  const isOld = stored === null ? legacy !== null && hasLanes(data_path) : (stored.format ?? 0) < FORMAT;
  const format = isOld ? FORMAT_WITH_LANE_GROUPS : formatOf(settings, FORMAT);
  if (stored?.format !== format || shape.lanes !== lanes) writeShape(data_path, format, shape);
  return shape;
}

/** Converts a directory of an older format. No shard may have started. @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk. */
export async function migrateJournal(settings: Settings, shape: JournalShape, log: Logger): Promise<void> {
  const { data_path, journal } = settings;
  if ((readJsonFile(pathOf(data_path), SHAPE)?.format ?? 0) >= FORMAT) return;
  const { migrateLanes } = await import('../migrations/lane-migration.js');
  const { openLaneStore } = await import('./lane-store.js');
  await migrateLanes({
    shape,
    openStore: (lane) => openLaneStore(join(data_path, 'journal', `lane-${lane}`), journal.flush_deadline, log),
    segmentBytes: journal.segment_bytes,
    noteFormat: () => markAlone(settings, shape),
    log,
  });
}

/** @param local the format of a directory that never had a remote store or AMQP. */
function formatOf({ data_path, storage }: Settings, local: number): number {
  const stored = readJsonFile(pathOf(data_path), SHAPE)?.format ?? 0;
  if (stored >= FORMAT_WITH_REMOTE) return stored;
  return storage.remote.url === '' ? local : FORMAT_WITH_REMOTE;
}

function pathOf(dataPath: string): string {
  return join(dataPath, 'journal', FILE);
}

/** @throws BrokerError RMQ-1018, or RMQ-1019 on a full disk. */
export function writeShape(dataPath: string, format: number, shape: JournalShape & { readonly member?: MemberMark }): void {
  try {
    writeJsonFile(pathOf(dataPath), { format, ...shape });
  } catch (error) {
    if (!(error instanceof BrokerError && NO_ROOM.test(systemCodeOf(error.cause)))) throw error;
    throw new BrokerError('RMQ-1019', `at ${pathOf(dataPath)}; nothing is lost`, { cause: error, cure: NO_ROOM_CURE });
  }
}

/** Whether there are records, which need their streams. */
export function hasLanes(dataPath: string): boolean {
  try {
    return readdirSync(join(dataPath, 'journal')).some((name) => LANE.test(name));
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return false;
    throw new BrokerError('RMQ-1018', `at ${join(dataPath, 'journal')}: ${systemCodeOf(error)}`, { cause: error });
  }
}
