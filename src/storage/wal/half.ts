import type { SegmentEntry, SegmentId } from '../ports.js';
import type { PlacedEntry } from './frame.js';
import type { HalfContent } from './read-frames.js';

/** Null: its entries are in their segments. */
export type SettleDone = (error: Error | null) => void;

/** Writes entries to their segment and flushes them. */
export type Settle = (segment: SegmentId, entries: readonly SegmentEntry[], done: SettleDone) => void;

/**
 * This is a class because V8 moves an object literal to the old generation for good once most of its objects have survived a scavenge.
 * These views are made a thousand at a time and dropped soon after, so that would only bring full collections.
 */
class EntryView implements SegmentEntry {
  readonly group: number;
  readonly index: number;
  readonly bytes: Uint8Array;

  constructor(group: number, index: number, bytes: Uint8Array) {
    this.group = group;
    this.index = index;
    this.bytes = bytes;
  }
}

/** One half of the write-ahead log: frames are added to it until it is full, and it is used again when their entries are in their segments. */
export class Half {
  readonly from: number;
  end: number;
  /** Of the last frame. */
  number: number;
  /** Those that are not in their segments yet. */
  entries: PlacedEntry[];
  /** Of the whole file. */
  readonly #memory: Buffer;
  /** Who is told when they are; null: they are not on their way. */
  #settling: SettleDone[] | null = null;

  constructor(memory: Buffer, from: number, { end, number, entries }: HalfContent) {
    this.#memory = memory;
    this.from = from;
    this.end = end;
    this.number = number;
    this.entries = [...entries];
  }

  get isSettling(): boolean {
    return this.#settling !== null;
  }

  /** Its bytes are good until it is in its segment. */
  read({ group, index, from, length, bytes }: PlacedEntry): SegmentEntry {
    return new EntryView(group, index, bytes ?? this.#memory.subarray(from, from + length));
  }

  /** Hands its entries to their segments. @param sealing segments that get theirs from whoever seals them. */
  settle(settle: Settle, sealing: ReadonlySet<SegmentId>, done: SettleDone): void {
    if (this.#settling !== null) {
      this.#settling.push(done);
      return;
    }
    const handed = new Set<PlacedEntry>();
    const bySegment = new Map<SegmentId, SegmentEntry[]>();
    for (const entry of this.entries) {
      if (sealing.has(entry.segment)) continue;
      handed.add(entry);
      const own = bySegment.get(entry.segment);
      if (own === undefined) bySegment.set(entry.segment, [this.read(entry)]);
      else own.push(this.read(entry));
    }
    let open = bySegment.size;
    if (open === 0) {
      done(null);
      return;
    }
    const waiting = [done];
    this.#settling = waiting;
    let fault: Error | null = null;
    for (const [segment, entries] of bySegment)
      settle(segment, entries, (error) => {
        open -= 1;
        fault ??= error;
        if (open > 0) return;
        this.#settling = null;
        // Whoever seals a segment has its entries in hand still, and may have had them when this began.
        if (fault === null) this.entries = this.entries.filter((entry) => !handed.has(entry) || sealing.has(entry.segment));
        for (const tell of waiting) tell(fault);
      });
  }
}
