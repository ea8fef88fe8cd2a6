import type { GroupId } from '../../../journal/ports.js';

/**
 * A time in which some log groups may not have pushed their records to this shard. The gaps of a shard form a list. Each persistent session
 * refers to the last gap that it has applied, so adding a gap takes no work for each session, and old gaps are collected as garbage.
 */
export interface PushGap {
  readonly groups: readonly GroupId[];
  /** The groups in memory among them whose sequences have begun again. */
  readonly restarted: readonly GroupId[];
  next: PushGap | null;
}

export function startOfGaps(): PushGap {
  return { groups: [], restarted: [], next: null };
}
