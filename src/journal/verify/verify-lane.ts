import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { differenceOf, type FileSums, sumFile } from '../../storage/lmdb/file-sums.js';
import {
  AHEAD_FILE,
  dataName,
  QUARANTINE_FILE,
  QUARANTINE_TABLE_FILE,
  SEGMENT_FILE,
  segmentName,
  TABLE_FILE,
} from '../../storage/lmdb/names.js';
import type { SegmentId } from '../../storage/ports.js';
import { isInLane } from '../placement.js';
import type { GroupId } from '../ports.js';
import { joinRuns, readAheadFile } from './ahead-file.js';
import { type Finding, isDamage, type LaneVerdict, type Report, type UncompactedName } from './findings.js';
import { readLaneTable } from './lane-table.js';
import { LogExtents } from './log-extents.js';
import { findLosses, type PlacedRun } from './losses.js';
import { type EntryVisitor, readSegmentFile, type SegmentContent, type SegmentReport } from './segment-file.js';

const NO_CONTENT: SegmentContent = { isSealed: false, entries: 0, footers: 0, runs: [] };

export interface LanePlace {
  readonly lane: number;
  /** This value comes from shape.json. In a cluster, the lane's table has the later splits. */
  readonly laneCount: number;
}

/**
 * Reads everything in a lane's directory and reports what is not as it was written, or is missing. Nothing is written, nothing is mapped.
 * The server must not run: a file that is written meanwhile looks damaged.
 * @param nameOf without it, a sealed segment that is missing as a whole is only noted.
 * @param place says which log groups belong to the lane. Only these can have losses. Without it, all do.
 */
export async function verifyLane(
  directory: string,
  report: Report,
  nameOf: UncompactedName = () => null,
  place: LanePlace | null = null,
): Promise<LaneVerdict> {
  const damaged = new Map<string, Finding>();
  const tell = (finding: Finding): void => {
    if (isDamage(finding) && !damaged.has(finding.file)) damaged.set(finding.file, finding);
    report(finding);
  };
  const names = readdirSync(directory).sort();
  const quarantined = checkNames(names, report);
  const extents = new LogExtents();
  const { sums, rewrite, splitLanes } = readLaneTable(directory, extents, tell);
  const ahead = readAheadFile(
    join(directory, AHEAD_FILE),
    (id) => sums.has(id),
    (finding) => tell({ ...finding, file: AHEAD_FILE }),
  );
  const files = new Map(segmentsOf(names));
  const newest = [...files.keys()].at(-1) ?? 0;
  // A start creates a new segment again if only the write-ahead log has it.
  const ids = [...files.keys(), ...[...ahead.keys()].filter((id) => id > newest).sort((a, b) => a - b)];
  const segments = new Map<SegmentId, boolean>();
  const placed: PlacedRun[] = [];
  let [sealed, entries, footers, bytes] = [0, 0, 0, 0];
  for (const id of ids) {
    const file = files.get(id) ?? segmentName(id);
    const path = join(directory, file);
    const tellOfFile: SegmentReport = (finding) => (files.has(id) ? tell : report)({ ...finding, file, segment: id });
    const visit: EntryVisitor = (group, index, entry) => extents.addEntry(id, group, index, entry);
    const content = files.has(id) ? readSegmentFile(path, tellOfFile, visit) : NO_CONTENT;
    for (const each of [path, dataName(path)]) bytes += statSync(each, { throwIfNoEntry: false })?.size ?? 0;
    // A mark that was hit does not hide that the file was sealed: then it has sums.
    if (files.has(id) && (content?.isSealed === true || sums.has(id)))
      await compare(path, sums.get(id), (kind, what) => tellOfFile({ kind, what }));
    if (content === null) continue;
    const runs = joinRuns(content.runs, ahead.get(id) ?? [], tellOfFile, visit);
    entries += content.entries + runs.length - content.runs.length; // Each that is ahead is a run of its own.
    footers += content.footers;
    if (content.isSealed) sealed += 1;
    segments.set(id, content.isSealed);
    for (const run of runs) placed.push({ ...run, segment: id });
  }
  // A start removes one of the two segments of an interrupted rewrite.
  const removed = rewrite === null ? 0 : segments.get(rewrite.to) === true ? rewrite.from : rewrite.to;
  segments.delete(removed);
  const lane = {
    segments,
    quarantined,
    runs: placed.filter(({ segment }) => segment !== removed),
    extents,
    isOwn: (group: GroupId) => place === null || isInLane(group, place.lane, Math.max(place.laneCount, splitLanes)),
    sums: new Map([...sums].filter(([id]) => id !== removed)),
    hasAheadFile: names.includes(AHEAD_FILE),
  };
  // What a damaged file has is not known, so it would be reported a second time, as missing.
  if (damaged.size === 0) findLosses(lane, nameOf, report);
  return { segments: files.size, sealed, entries, footers, bytes, damaged };
}

/** Reports a missing table and the files that were set aside. @returns the ids of the segments among these. */
function checkNames(names: readonly string[], report: Report): Set<SegmentId> {
  if (!names.includes(TABLE_FILE)) {
    const kind = names.some((name) => QUARANTINE_TABLE_FILE.test(name)) ? 'no-table' : 'lost';
    const what = 'is not there: the checkpoints of tables and the sums of sealed segments are missing';
    report({ kind, file: TABLE_FILE, segment: 0, what });
  }
  const quarantined = new Set<SegmentId>();
  for (const file of names) {
    const match = QUARANTINE_FILE.exec(file);
    if (match === null) continue;
    quarantined.add(Number(match[1]));
    report({ kind: 'quarantine', file, segment: Number(match[1]), what: 'was set aside before; its records are missing' });
  }
  return quarantined;
}

/** Segments by number, and their files. */
function segmentsOf(names: readonly string[]): [SegmentId, string][] {
  return names
    .flatMap((name): [SegmentId, string][] => {
      const match = SEGMENT_FILE.exec(name);
      return match === null ? [] : [[Number(match[1]), name]];
    })
    .sort(([a], [b]) => a - b);
}

async function compare(
  path: string,
  stored: FileSums | undefined,
  report: (kind: 'sum' | 'unsummed', what: string) => void,
): Promise<void> {
  if (stored === undefined) {
    report('unsummed', 'is sealed and has no sums: entries and footers were checked, unused bytes of pages were not');
    return;
  }
  const found = await sumFile(path);
  const difference = found === null ? null : differenceOf(stored, found);
  if (difference !== null) report('sum', difference);
}
