import type { SegmentId, SegmentListing } from '../../storage/ports.js';
import type { Lane } from './lane.js';
import { readParts } from './record-footers.js';
import type { Survey } from './segment-survey.js';

/** A segment is rewritten when less than this share of it is needed. On a low disk a smaller gain is worth the work. */
const LIVE_SHARE_MIN = 0.5;
const LOW_DISK_LIVE_SHARE_MIN = 0.9;
/** Footers do not count table rows, or records that were deleted before the seal. A file with so few live bytes is surveyed for them. */
const FILE_SHARE_MIN = 1 / 8;
const UNEXPLAINED_BYTES_MIN = 4 * 2 ** 20;
/** A segment that keeps less than this share of its live bytes from one round to the next is being consumed, and will soon go as a whole. */
const STEADY_SHARE_MIN = 7 / 8;
/** These limit the surveys that the estimate does not call for: the pause for one segment, and the rate of fruitless reading in a lane. */
const SURVEY_PAUSE_MS = 60_000;
const SURVEY_BYTES_PER_MS = 4096;

export interface SegmentUse {
  readonly id: SegmentId;
  readonly fileBytes: number;
  /** An estimate if `hasDiscards` is set: it takes records to be of equal length, and leaves out shared values. */
  liveBytes: number;
  /** The segment has records of a partition whose owner discards single records. */
  hasDiscards: boolean;
}

interface Notes {
  /** The bytes of the lane's own batches when the segment was sealed. */
  readonly atSeal: number;
  /** The live bytes in the previous round. */
  liveBefore: number;
  survey: (Omit<Survey, 'linked'> & { readonly liveBytes: number; readonly atMs: number }) | null;
}

/** Decides which sealed segments of one lane are worth rewriting for their space. */
export class SparseSegments {
  /** The segments that could not be read or rewritten. */
  readonly givenUp: Set<SegmentId> = new Set();
  readonly #lane: Lane;
  readonly #notes = new Map<SegmentId, Notes>();
  /** The latest survey that found too little to free. */
  #fruitless = { atMs: 0, bytes: 0 };

  constructor(lane: Lane) {
    this.#lane = lane;
  }

  /** Begins a round. Segments without live records are listed too. */
  list(sealed: readonly SegmentListing[]): SegmentUse[] {
    const uses = new Map(sealed.map(({ id, bytes }) => [id, { id, fileBytes: bytes, liveBytes: 0, hasDiscards: false }]));
    for (const id of this.#notes.keys()) if (!uses.has(id)) this.#notes.delete(id);
    for (const group of this.#lane.groups)
      for (const partition of group.partitions())
        for (const part of partition.sealed) {
          const use = uses.get(part.segment);
          if (use === undefined) continue;
          use.liveBytes += partition.liveBytesOf(part);
          use.hasDiscards ||= partition.discarded !== null;
        }
    return [...uses.values()].filter(({ id }) => !this.givenUp.has(id));
  }

  /** False if the first look at the segment has yet to read its footers. */
  knows(id: SegmentId): boolean {
    return this.#notes.has(id);
  }

  /** Whether the footers alone prove that the segment is mostly empty. @throws StoreError busy. */
  isPlainlySparse({ id, liveBytes, hasDiscards }: SegmentUse): boolean {
    return !hasDiscards && (liveBytes < this.#notesOf(id).atSeal * LIVE_SHARE_MIN || this.#lane.foreign.outweighs(id, liveBytes));
  }

  /** Call it once in a round for each segment. @throws StoreError busy. */
  needsSurvey(use: SegmentUse, isDiskLow: boolean, nowMs: number): boolean {
    const { liveBytes } = use;
    const notes = this.#notesOf(use.id);
    const { atSeal, liveBefore, survey } = notes;
    notes.liveBefore = liveBytes;
    if (liveBytes === 0 || liveBytes === survey?.liveBytes) return false;
    if (!isDiskLow && liveBytes < liveBefore * STEADY_SHARE_MIN) return false;
    if (liveBytes < (survey?.liveBytes ?? atSeal) * shareOf(isDiskLow)) return true;
    if (!this.#mayHideGarbage(use, atSeal, isDiskLow)) return false;
    if (survey !== null && Math.abs(nowMs - survey.atMs) < SURVEY_PAUSE_MS) return false;
    return isDiskLow || Math.abs(nowMs - this.#fruitless.atMs) * SURVEY_BYTES_PER_MS >= this.#fruitless.bytes;
  }

  onSurveyed({ id, liveBytes }: SegmentUse, { bytes, keptBytes }: Survey, nowMs: number): void {
    this.#notesOf(id).survey = { bytes, keptBytes, liveBytes, atMs: nowMs };
    if (this.bytesToRewrite(id, false) === null) this.#fruitless = { atMs: nowMs, bytes };
  }

  /** @returns the bytes that a rewrite would write at most, or null unless a survey has shown that it is worth the work. */
  bytesToRewrite(id: SegmentId, isDiskLow: boolean): number | null {
    const survey = this.#notes.get(id)?.survey ?? null;
    if (survey === null) return null;
    const limit = survey.bytes * shareOf(isDiskLow);
    // After a split, several lanes have the file, and its space is free only when all have rewritten their parts.
    const isWorthIt = survey.keptBytes < limit && survey.keptBytes * (this.#lane.store.linksOf?.(id) ?? 1) < limit;
    return isWorthIt ? survey.keptBytes : null;
  }

  #mayHideGarbage({ id, liveBytes, fileBytes, hasDiscards }: SegmentUse, atSeal: number, isDiskLow: boolean): boolean {
    if (hasDiscards && (liveBytes < atSeal || this.#lane.foreign.outweighs(id, liveBytes))) return true;
    return fileBytes - liveBytes >= UNEXPLAINED_BYTES_MIN && liveBytes < fileBytes * (hasDiscards ? shareOf(isDiskLow) : FILE_SHARE_MIN);
  }

  #notesOf(id: SegmentId): Notes {
    const known = this.#notes.get(id);
    if (known !== undefined) return known;
    const { segments, groups } = this.#lane;
    let atSeal = 0;
    for (const { id: group } of groups) {
      const addParts = (): void =>
        readParts(segments.reader(id), group, (_key, { bytes }) => {
          atSeal += bytes;
        });
      segments.guarded(id, group, addParts, undefined);
    }
    const notes = { atSeal, liveBefore: Number.POSITIVE_INFINITY, survey: null };
    this.#notes.set(id, notes);
    return notes;
  }
}

function shareOf(isDiskLow: boolean): number {
  return isDiskLow ? LOW_DISK_LIVE_SHARE_MIN : LIVE_SHARE_MIN;
}
