import { DROP, DROP_REASONS, type DropName } from '../../../telemetry/metrics/drops.js';
import { DROPS_MAX, keysOf } from '../../../telemetry/metrics/slots.js';

const FIRST_SLOT = Math.min(...Object.values(DROP));

/** What one session did not get, by reason: made when the first message of it is dropped, gone with the session object. */
export class SessionDrops {
  /** By slot of DROP, from the first one. */
  readonly counts: Float64Array = new Float64Array(DROPS_MAX);
  readonly lastAtMs: Float64Array = new Float64Array(DROPS_MAX);

  add(slot: number, count: number, nowMs: number): void {
    this.counts[slot - FIRST_SLOT] += count;
    this.lastAtMs[slot - FIRST_SLOT] = nowMs;
  }
}

/** Messages that it did not get, for whatever reason. */
export function dropCountOf({ drops }: { readonly drops: SessionDrops | null }): number {
  return drops === null ? 0 : drops.counts.reduce((sum, count) => sum + count, 0);
}

export interface DropFacts {
  readonly name: DropName;
  readonly reason: string;
  readonly sentence: string;
  readonly settings: readonly string[];
  readonly count: number;
  readonly lastAtMs: number;
}

/** Messages that a shared subscription has given to none of its members. */
export interface SharedDropFacts extends DropFacts {
  readonly filter: string;
}

/** The most recent first. */
export function dropsOf({ drops }: { readonly drops: SessionDrops | null }): DropFacts[] {
  if (drops === null) return [];
  const facts = keysOf(DROP).map((name): DropFacts => {
    const { reason, sentence, settings } = DROP_REASONS[name];
    const at = DROP[name] - FIRST_SLOT;
    return { name, reason, sentence, settings, count: drops.counts[at], lastAtMs: drops.lastAtMs[at] };
  });
  return facts.filter(({ count }) => count > 0).sort((left, right) => right.lastAtMs - left.lastAtMs);
}
