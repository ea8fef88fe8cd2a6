import type { Sequence } from '../../../journal/ports.js';
import type { TakenSequences } from './taken-sequences.js';

/*
  A session reads a part of the log again when it has given messages back, has slept or has moved. It must not count the losses in that part
  twice. So its cursor marks one sequence for each counted loss, at the end of the gap. The marks are settled stretches without any record,
  and therefore stay with the cursor wherever it goes.
*/

/** Records that the log has lost directly before the sequence `end`. */
export type Gap = readonly [end: Sequence, count: number];

/**
 * Marks the losses of one read of the log.
 * @param found the sequences that the read has returned, rising.
 * @param from the sequence at which the read began to count.
 * @returns the number of losses that the session has neither counted before, nor taken while the log still had them.
 */
export function markLosses(taken: TakenSequences, gaps: readonly Gap[], found: Float64Array, from: Sequence): number {
  let fresh = 0;
  let start = from;
  let at = 0;
  for (const [end, count] of gaps.toSorted(([left], [right]) => left - right)) {
    for (; at < found.length && found[at] < end; at += 1) start = Math.max(start, found[at] + 1);
    const own = taken.between(start, end);
    const lost = count - own.length - taken.countMarks(start, end);
    if (lost > 0) {
      fresh += lost;
      addMarks(taken, lost, Math.max(start, (own.at(-1) ?? -1) + 1), end);
    }
    start = Math.max(start, end);
  }
  return fresh;
}

/** Marks the last `count` sequences before `end` that have no mark yet, but none below `start`. */
function addMarks(taken: TakenSequences, count: number, start: Sequence, end: Sequence): void {
  let first = end;
  for (let left = count; left > 0 && first > start;) {
    const below = Math.max(start, first - left);
    left = taken.countMarks(below, first);
    first = below;
  }
  taken.mark(first, end);
}
