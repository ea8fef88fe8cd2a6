/*
  A rate says how fast a broker is only if the generator could have done more. This file decides whether it could.

  A thread is busy unless it waits for the broker or for the next message that is due. Unlike CPU time, this includes the time in which
  the thread had work but no core. The busiest thread decides: one saturated subscriber thread holds back the whole load, however idle
  the other threads are.
*/

const BUSY_SHARE_MAX = 0.9;
/** A load with a given rate has kept its pace if it reached this share of the rate. */
const PACE_SHARE_MIN = 0.95;

/** The time of one thread since it started, as `eventLoopUtilization()` gives it, in milliseconds. */
export interface ThreadTime {
  readonly active: number;
  readonly idle: number;
}

/** The part of an outcome that says whether the generator was the limit. */
export interface GeneratorVerdict {
  /** The share of the measured time in which the busiest thread of the generator had work, from 0 to 1. */
  readonly generatorBusyShare: number;
  /** A sentence for the user if the generator was the limit, and otherwise null. */
  readonly generatorLimit: string | null;
}

/** Counts as idle the time that a thread spent waiting outside the event loop's poll, by spinning or by a nap. */
export function withWaiting({ active, idle }: ThreadTime, waitedMs: number): ThreadTime {
  return { active: active - waitedMs, idle: idle + waitedMs };
}

export function busyShareOf(from: ThreadTime, to: ThreadTime): number {
  const activeMs = to.active - from.active;
  const elapsedMs = activeMs + to.idle - from.idle;
  return elapsedMs > 0 ? Math.min(1, Math.max(0, activeMs / elapsedMs)) : 0;
}

/**
 * A generator that keeps the given rate is not the limit, however busy it is.
 * @param busyShares one for each thread. @param plannedRate per second; 0 means full speed.
 */
export function judgeGenerator(busyShares: readonly number[], plannedRate: number, reachedRate: number): GeneratorVerdict {
  const generatorBusyShare = Math.max(0, ...busyShares);
  const hasKeptPace = plannedRate > 0 && reachedRate >= PACE_SHARE_MIN * plannedRate;
  if (hasKeptPace || generatorBusyShare < BUSY_SHARE_MAX) return { generatorBusyShare, generatorLimit: null };
  const busy = `its busiest thread was busy ${Math.round(generatorBusyShare * 100)}% of the time`;
  return { generatorBusyShare, generatorLimit: `The load generator was the limit: ${busy}, so the broker may be faster than this.` };
}

/** Returns the sentence of a limited round if at least half of the rounds were limited, since the median then is too. Otherwise null. */
export function limitOfRounds(rounds: readonly GeneratorVerdict[]): string | null {
  const limits = rounds.flatMap(({ generatorLimit }) => generatorLimit ?? []);
  return limits.length > 0 && 2 * limits.length >= rounds.length ? limits[0] : null;
}

/** Says what a limited generator means for the ratio of the first broker's rate to the second's. Returns null if it limited neither. */
export function caveatOfRatio(isFirstLimited: boolean, isSecondLimited: boolean): string | null {
  if (isFirstLimited && isSecondLimited) return 'The load generator was the limit for both brokers, so the ratio says little.';
  if (isFirstLimited) return 'The load generator was the limit for the first broker, so the true ratio of the rates may be higher.';
  if (isSecondLimited) return 'The load generator was the limit for the second broker, so the true ratio of the rates may be lower.';
  return null;
}
