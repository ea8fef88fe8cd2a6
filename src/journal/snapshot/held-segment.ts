import { checksum } from '../../storage/checksum.js';
import type { ReadableSegment, SegmentId } from '../../storage/ports.js';
import type { FooterRow } from '../keeper.js';
import { spanOf, storedChecksumOf } from '../log/entry.js';
import { partsPrefix } from '../log/record-footers.js';
import type { GroupId } from '../ports.js';
import type { Operation } from '../replication/operation.js';

/*
  What a backup already has of a segment. These types are stored in backups, and cross between nodes.

  Segments only grow, and their numbers are not reused. But a lane's history can go back: after a forced recovery, or when an earlier copy
  of the data directory is started. The same numbers then name other entries, so a shard compares samples before it leaves anything out.
*/

export type EntrySample = readonly [index: number, checksum: number, length: number];

/** The entries of one log group in the segment. */
export interface HeldRun {
  readonly group: GroupId;
  last: EntrySample;
  /** Until the segment is sealed: the first entry, and the last later one with records, whose timestamps tell two histories apart. */
  samples: EntrySample[];
  /** The checksum of the footers with each partition's offsets, size and newest timestamp; 0 until the segment is sealed. */
  summary: number;
}

export interface HeldSegment {
  readonly lane: number;
  readonly id: SegmentId;
  /** `partial`: its copy was interrupted. `open`: it was copied up to a snapshot. */
  state: 'partial' | 'open' | 'sealed';
  bytes: number;
  readonly runs: HeldRun[];
}

/** A longer last entry of a sealed segment is not read, or every increment would read a noticeable share of the old data. */
const SAMPLE_BYTES_MAX = 32 * 1024;

/** Notes that the backup has stored an operation on the segment. */
export function noteOperation(held: HeldSegment, operation: Operation): void {
  if (operation.kind === 'seal') {
    held.state = 'sealed';
    for (const run of held.runs) {
      run.summary = summaryOfRows(operation.footers, run.group);
      run.samples = [];
    }
  }
  if (operation.kind !== 'append') return;
  held.state = 'partial';
  for (const { group, index, bytes } of operation.entries) {
    const sample: EntrySample = [index, storedChecksumOf(bytes), bytes.length];
    const run = runOf(held, group);
    held.bytes += bytes.length;
    if (run === undefined) held.runs.push({ group, last: sample, samples: [sample], summary: 0 });
    else if (index > run.last[0]) {
      run.last = sample;
      if (spanOf(bytes) > 0) run.samples[1] = sample;
    }
  }
}

export function runOf({ runs }: HeldSegment, group: GroupId): HeldRun | undefined {
  return runs.find((run) => run.group === group);
}

/** Whether the segment begins with the log group's held entries. If they are sealed, it must have no others. @throws StoreError. */
export function agreesWith(segment: ReadableSegment, held: HeldSegment, group: GroupId): boolean {
  const run = runOf(held, group);
  const isStored = ([index, sum, length]: EntrySample): boolean => {
    const bytes = segment.read(group, index);
    return bytes?.length === length && storedChecksumOf(bytes) === sum;
  };
  if (held.state !== 'sealed') return run === undefined || [...run.samples, run.last].every(isStored);
  if (run === undefined) return segment.lastIndexOf(group) === 0;
  const [lastIndex, , lastLength] = run.last;
  if (segment.lastIndexOf(group) !== lastIndex || summaryOfSegment(segment, group) !== run.summary) return false;
  return (run.summary !== 0 && lastLength > SAMPLE_BYTES_MAX) || isStored(run.last);
}

function summaryOfRows(footers: readonly FooterRow[], group: GroupId): number {
  const prefix = partsPrefix(group);
  return footers
    .filter(([key]) => prefix.every((byte, at) => key[at] === byte))
    .reduce((sum, [, value]) => checksum(value, 0, value.length, sum), 0);
}

function summaryOfSegment(segment: ReadableSegment, group: GroupId): number {
  let sum = 0;
  segment.scanFooters(partsPrefix(group), (_key, value) => {
    sum = checksum(value, 0, value.length, sum);
    return true;
  });
  return sum;
}
