import { SeededRandom } from '../../../../src/base/random.js';
import type { Plan } from '../plan.js';

/** With segments of at most this size, a shard merges them at once, and saves its last values after every few records. */
export const HISTORY_SEGMENT_BYTES_MAX: number = 2 ** 13;

/** Makes a plan close and merge segments all the time, and adds viewers that replay the history. */
export function withHistory(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed ^ 0x415707);
  const segmentBytes = HISTORY_SEGMENT_BYTES_MAX >> random.below(3);
  // At the lower rates a merge lasts long enough to meet the faults.
  const mergeRate = [2 ** 15, 2 ** 17, 2 ** 23][random.below(3)];
  return { ...plan, setup: { ...plan.setup, segmentBytes, mergeRate, hasViewers: true } };
}
