import type { SegmentId } from '../../storage/ports.js';
import type { GroupId, StreamId } from '../ports.js';

/**
 * Damage, after which a file can be set aside:
 * - file: LMDB's own pages, or a footer or row of the table
 * - entry: its checksum or its form
 * - footer: it tells of something that is not there
 * - sum: bytes of a sealed file differ from what was sealed
 *
 * lost: entries, offsets or files are missing that neither retention nor compaction removed. Only a backup brings them back.
 *
 * Notes:
 * - unsummed: a segment is sealed, and its checksums were not stored yet
 * - gap: the table has checksums of a segment that is not there, and no loss can be shown
 * - again: the same index is in two segments, as after one was set aside
 * - quarantine, no-table: a segment or the table was set aside before
 */
export type FindingKind = 'file' | 'entry' | 'footer' | 'sum' | 'lost' | 'unsummed' | 'gap' | 'again' | 'quarantine' | 'no-table';

const DAMAGE: ReadonlySet<FindingKind> = new Set<FindingKind>(['file', 'entry', 'footer', 'sum', 'lost']);

/** The name of a stream that exists and is not compacted; null for any other. */
export type UncompactedName = (stream: StreamId) => string | null;

export interface Finding {
  readonly kind: FindingKind;
  /** Name in the lane's directory; empty if the finding is about the lane as a whole. */
  readonly file: string;
  /** 0: it is no segment. */
  readonly segment: SegmentId;
  readonly group?: GroupId;
  /** Of an entry. */
  readonly index?: number;
  /** A sentence, without full stop. */
  readonly what: string;
}

export type Report = (finding: Finding) => void;

/** Whether the lane is unsound. */
export function isDamage({ kind }: Finding): boolean {
  return DAMAGE.has(kind);
}

export interface LaneVerdict {
  readonly segments: number;
  readonly sealed: number;
  readonly entries: number;
  readonly footers: number;
  readonly bytes: number;
  /** Damaged files, by name, each with what was found in it first. */
  readonly damaged: ReadonlyMap<string, Finding>;
}
