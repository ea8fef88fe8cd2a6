import type { Offset } from '../ports.js';

/** So many times are remembered for the life of a tombstone. */
const MARKS = 16;

/** How far a partition was compacted since the start, and when. */
export class Cleaned {
  /** Before it no key is there twice. */
  end: Offset = 0;
  /** The oldest first. */
  readonly #marks: { readonly atMs: number; readonly end: Offset }[] = [];

  note(end: Offset, nowMs: number, tombstoneMs: number): void {
    this.end = end;
    const marks = this.#marks;
    if (nowMs - (marks.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) >= tombstoneMs / MARKS) marks.push({ atMs: nowMs, end });
    while (marks.length > 1 && marks[1].atMs <= nowMs - tombstoneMs) marks.shift();
  }

  /** How far it was by then, at least. */
  endAt(timeMs: number): Offset {
    return this.#marks.findLast(({ atMs }) => atMs <= timeMs)?.end ?? 0;
  }
}
