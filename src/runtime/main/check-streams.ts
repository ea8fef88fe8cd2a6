import { join } from 'node:path';
import { CATCH_ALL, RETAINED, type StreamDefinition } from '../../broker/topics/streams/definition.js';
import { type JournalShape, shapeOfLanes } from '../../journal/placement.js';
import { lanesAfterSplit } from '../../journal/split/lane-count.js';
import { RECORDS_MAX } from '../../metadata/catalogue/limits.js';
import { type ResourceRecord, TENANT_DEFAULT } from '../../metadata/catalogue/resources.js';
import { tierOf } from '../../metadata/catalogue/stream-tier.js';
import { fixedPartitionsText } from '../../metadata/retained-partitions.js';
import { readStoredCatalogue } from '../../metadata/store/stored-catalogue.js';
import type { Settings } from '../../settings/schema.js';
import { faultOfOverlap, hiddenFilters, type RoutedStream, routingWarnings } from '../../settings/stream-routing.js';
import { formatSize } from '../../settings/units.js';
import { diskOf, mibText } from '../core/data-directory/free-space.js';
import { lanesOnDisk } from '../core/data-directory/journal-check.js';
import { readShape } from '../core/data-directory/journal-shape.js';
import {
  evenPartitions,
  fittingBytes,
  imbalanceOf,
  type JournalSpace,
  overheadBytesOf,
  partitionsByWriter,
  type Writers,
} from '../core/data-directory/stream-fit.js';
import { definitionOf } from '../core/threads/thread-catalogue.js';
import { routedStreams } from '../operations/operators/routing-warnings.js';

/*
  Tells where the built-in streams of an existing data directory do not fit its machine, and where the streams of the settings would route
  topics unexpectedly. It only reads files, so no server has to run.
*/

/** Uneven partitions are reported if another number would lower the load of the busiest writer by this factor. */
const GAIN_MIN = 1.1;

type Stream = ResourceRecord<'stream'>;
type Warning = readonly [path: string, what: string];

interface StoredDirectory {
  readonly shape: JournalShape;
  readonly isMember: boolean;
  /** The lanes that have a copy in this directory. */
  readonly lanes: number;
  readonly catchAll: Stream | null;
  readonly retained: Stream | null;
  /** The streams of all tenants. */
  readonly streams: readonly StreamDefinition[];
}

export function warningsOfStreams(settings: Settings): Warning[] {
  const stored = readDirectory(settings.data_path);
  const warnings = [...warningsOfRouting(settings, stored?.streams ?? []), ...warningsOfOtherTenants(stored?.streams ?? [])];
  if (stored === null) return warnings;
  const { catchAll } = stored;
  const writers = writersOf(settings, stored);
  const noun = stored.isMember ? 'lanes' : 'shards';
  if (catchAll !== null && isUneven(catchAll, writers)) {
    const better = evenPartitions(catchAll.id, catchAll.partitions, writers);
    const cure = `\`robust-ctl stream change ${CATCH_ALL} --partitions ${better}\` spreads it better`;
    warnings.push(['data_path', `${spreadText(catchAll, writers, noun)}; ${cure}`]);
  }
  return [...warnings, ...warningsOfDisk(settings, stored, writers.shape)];
}

/** Finds the streams of the settings that a start would refuse. */
export function faultsOfStreams(settings: Settings): Warning[] {
  const stored = readDirectory(settings.data_path);
  const streams = stored?.streams ?? [];
  const pathOf = (stream: string, key: string): string => `streams.${settings.streams.findIndex(({ name }) => name === stream)}.${key}`;
  const faults: Warning[] = [];
  const overlap = faultOfOverlap(routedStreams(streams, TENANT_DEFAULT), streamsAfterStart(settings, streams));
  if (overlap !== null) faults.push([pathOf(overlap.stream, 'filters'), `${pathOf(overlap.stream, 'filters')}: ${overlap.text}`]);
  // The partitions of a built-in stream are a minimum in the settings.
  const partitions = stored?.retained?.partitions ?? Number.POSITIVE_INFINITY;
  if (settings.streams.some((stream) => stream.name === RETAINED && stream.partitions > partitions))
    faults.push([pathOf(RETAINED, 'partitions'), `${RETAINED}: ${fixedPartitionsText(partitions)}`]);
  return faults;
}

/** Predicts the streams as `StreamCatalogue.takeSettings` leaves them: one that the settings no longer name loses its filters. */
function streamsAfterStart({ streams }: Settings, stored: readonly StreamDefinition[]): RoutedStream[] {
  const names = new Set(streams.map(({ name }) => name));
  const others = stored
    .filter(({ name }) => !names.has(name))
    .map((stream) => (stream.origin === 'settings' ? { ...stream, filters: [] } : stream));
  return [...routedStreams(others, TENANT_DEFAULT), ...streams];
}

function warningsOfRouting(settings: Settings, stored: readonly StreamDefinition[]): Warning[] {
  const indexes = new Map(settings.streams.map(({ name }, index) => [name, index]));
  const after = streamsAfterStart(settings, stored);
  const warnings = [...hiddenFilters(after), ...routingWarnings(routedStreams(stored, TENANT_DEFAULT), after)];
  const streamByText = new Map(warnings.map(({ stream, text }) => [text, stream]));
  return [...streamByText].map(([text, stream]) => [indexes.has(stream) ? `streams.${indexes.get(stream)}.filters` : 'streams', text]);
}

function warningsOfOtherTenants(stored: readonly StreamDefinition[]): Warning[] {
  const filtered = stored.filter(({ tenant, filters }) => tenant !== TENANT_DEFAULT && filters.length > 0);
  return [...Map.groupBy(filtered, ({ tenant }) => tenant)].flatMap(([tenant, streams]) =>
    hiddenFilters(routedStreams(streams, tenant)).map(({ text }): Warning => ['data_path', `tenant "${tenant}": ${text}`]),
  );
}

/** @returns null if the directory is new or unreadable. A start reports what is wrong with it. */
function readDirectory(dataPath: string): StoredDirectory | null {
  try {
    const shape = readShape(dataPath);
    if (shape === null) return null;
    const catalogue = readStoredCatalogue(join(dataPath, 'metadata'));
    return {
      shape,
      isMember: shape.member !== undefined,
      lanes: lanesOnDisk(dataPath).length,
      catchAll: catalogue.get('stream', { tenant: TENANT_DEFAULT, name: CATCH_ALL }),
      retained: catalogue.get('stream', { tenant: TENANT_DEFAULT, name: RETAINED }),
      streams: catalogue.list('stream', { limit: RECORDS_MAX.stream }).map(definitionOf),
    };
  } catch {
    return null;
  }
}

/** The writers after a start with these settings, which may split the lanes of a single node. */
function writersOf({ runtime, cluster }: Settings, { shape, isMember }: StoredDirectory): Writers {
  if (isMember) return { shape, count: shape.groupLanes };
  const lanes = cluster.split_lanes ? lanesAfterSplit(shape.groupLanes, shape.groups, runtime.shards) : shape.groupLanes;
  return { shape: shapeOfLanes(shape.groups, lanes), count: runtime.shards };
}

function isUneven({ id, partitions }: Stream, writers: Writers): boolean {
  return imbalanceOf(id, partitions, writers) >= GAIN_MIN * imbalanceOf(id, evenPartitions(id, partitions, writers), writers);
}

function spreadText({ id, name, partitions }: Stream, writers: Writers, noun: string): string {
  const counts = partitionsByWriter(id, partitions, writers);
  const used = counts.filter((count) => count > 0).length;
  const stream = `the stream ${name} has ${partitions} partitions`;
  if (used < counts.length) return `${stream}, so only ${used} of ${counts.length} ${noun} write it`;
  return `${stream}, so the ${counts.length} ${noun} have between ${Math.min(...counts)} and ${Math.max(...counts)} each`;
}

function warningsOfDisk({ data_path, journal }: Settings, stored: StoredDirectory, { groupLanes }: JournalShape): Warning[] {
  const diskBytes = diskOf(data_path)?.totalBytes ?? 0;
  const lanes = stored.isMember ? stored.lanes : groupLanes;
  if (diskBytes === 0 || lanes === 0) return [];
  const space: JournalSpace = { diskBytes, lanes, segmentBytes: journal.segment_bytes, freeBytesMin: journal.free_space_min };
  const overheadBytes = overheadBytesOf(space);
  const disk = `the disk has ${mibText(diskBytes)}`;
  if (overheadBytes >= diskBytes) {
    const need = `one segment for each lane and journal.free_space_min take ${mibText(overheadBytes)}`;
    return [['journal.segment_bytes', `${need}, but ${disk}, so it can fill up before retention frees space; lower journal.segment_bytes`]];
  }
  const { catchAll } = stored;
  if (catchAll === null || catchAll.settings.retention.bytes === 0 || tierOf(catchAll).mode !== 'off') return [];
  const partitions = Math.ceil((catchAll.partitions * lanes) / groupLanes);
  const streamBytes = partitions * catchAll.settings.retention.bytes;
  if (streamBytes + overheadBytes <= diskBytes) return [];
  const need = `the stream ${CATCH_ALL} may keep ${mibText(streamBytes)}, and the journal needs ${mibText(overheadBytes)} more`;
  const fitting = fittingBytes(partitions, space);
  const cure =
    partitions * fitting + overheadBytes <= diskBytes
      ? `\`robust-ctl stream change ${CATCH_ALL} --retention-bytes ${formatSize(fitting)}\` makes it fit`
      : 'lower journal.segment_bytes';
  return [['data_path', `${need}, but ${disk}; ${cure}`]];
}
