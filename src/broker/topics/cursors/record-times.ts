import type { GroupId, GroupLog, Sequence } from '../../../journal/ports.js';

/** Of the age of a record: so exact is what is said of it, but for a second. */
const TOLERANCE = 0.05;
const TOLERANCE_MS_MIN = 1000;
/** Enough for a year, as exact as that. */
const POINTS_MAX = 1024;

interface Points {
  /** Both rising. */
  readonly sequences: Sequence[];
  readonly times: number[];
}

/**
 * About when records came. A few are read, those between them are as old as their neighbours:
 *
 *   sequence   120 .... 9000 ............ 9950 . next
 *   time       09:00    11:40             11:59  now
 */
export class RecordTimes {
  readonly #groups: Map<GroupId, Points> = new Map();

  /** Milliseconds since the epoch. @throws StoreError busy: ask again later. */
  of(log: GroupLog, sequence: Sequence, nowMs: number): number {
    let points = this.#groups.get(log.id);
    if (points === undefined || points.times.length >= POINTS_MAX) {
      points = { sequences: [], times: [] };
      this.#groups.set(log.id, points);
    }
    const { sequences, times } = points;
    const after = placeAfter(sequences, sequence);
    const before = times[after - 1];
    if (before !== undefined) {
      const gapMs = (times[after] ?? nowMs) - before;
      if (sequences[after - 1] === sequence) return before;
      if (gapMs <= Math.max(TOLERANCE_MS_MIN, (nowMs - before) * TOLERANCE)) {
        if (after < sequences.length) return before;
        // A point closes the gap. Otherwise it would grow and change the answer, and a list that is sorted by it would repeat rows.
        const last = Math.max(sequence, log.nextSequence - 1);
        sequences.push(last);
        times.push(last === sequence ? before : nowMs);
        return before;
      }
    }
    let readMs = log.evictedTimeOf(sequence) ?? before ?? nowMs; // It is gone.
    log.sampleRecords(Float64Array.of(sequence), 0, 1, 1, (_sequence, _partition, { timestamp }) => {
      readMs = timestamp;
      return false;
    });
    // Producers of other protocols may say any time.
    const timeMs = Math.min(Math.max(readMs, before ?? 0), times[after] ?? nowMs);
    sequences.splice(after, 0, sequence);
    times.splice(after, 0, timeMs);
    return timeMs;
  }
}

/** How many are not behind it. */
function placeAfter(sequences: readonly Sequence[], sequence: Sequence): number {
  let low = 0;
  let high = sequences.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sequences[middle] <= sequence) low = middle + 1;
    else high = middle;
  }
  return low;
}
