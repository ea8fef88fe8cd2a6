import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { BrokerError, systemCodeOf } from '../../base/errors.js';
import type { JournalShape } from '../../journal/placement.js';
import type { Settings } from '../../settings/schema.js';
import { readJsonFile, writeJsonFile } from './json-file.js';

/*
  data_path/journal/shape.json: groups, and the lanes they are in. It decides where a partition is, so it stays as it was when the directory was
  made; only lanes may be added. It belongs to the files beside it, not to the cluster.

  It also has their format, which older versions refuse: they would misread what is new, such as entries with a term, and go on without it.
*/

const FILE = 'shape.json';
const NO_ROOM = /^(ENOSPC|EDQUOT)$/;
const LANE = /^lane-\d+$/;

/** See src/ARCHITECTURE.md. */
const FORMAT = 9;
/** The first that said its number. */
const FORMAT_SAID_FIRST = 7;

const COUNT = z.int().min(1);
const SHAPE = z.strictObject({
  format: z.int().min(FORMAT_SAID_FIRST).max(FORMAT).optional(),
  groups: COUNT,
  groupLanes: COUNT,
  lanes: COUNT,
});

/**
 * Reads the shape of the journal in the data directory, or makes it, and brings it up to the settings.
 * @param legacy what streams.json says, of a directory that has no shape.json yet. @throws BrokerError RMQ-1018.
 */
export function openShape({ data_path, journal, runtime }: Settings, legacy: JournalShape | null): JournalShape {
  const directory = join(data_path, 'journal');
  const path = join(directory, FILE);
  const stored = readJsonFile(path, SHAPE);
  const { groups, groupLanes, lanes } = stored ?? legacy ?? { groups: journal.groups, groupLanes: runtime.shards, lanes: runtime.shards };
  const shape = { groups, groupLanes, lanes: Math.max(lanes, runtime.shards) };
  if (stored === null || shape.lanes !== lanes) writeJsonFile(path, { format: FORMAT, ...shape });
  else if (stored.format !== FORMAT) noteFormat(path, shape);
  return shape;
}

/** A disk that is full opens all the same, and the next start notes it. */
function noteFormat(path: string, shape: JournalShape): void {
  try {
    writeJsonFile(path, { format: FORMAT, ...shape });
  } catch (error) {
    if (!(error instanceof BrokerError && NO_ROOM.test(systemCodeOf(error.cause)))) throw error;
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
