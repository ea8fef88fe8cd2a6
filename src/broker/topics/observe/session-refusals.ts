import type { DropName } from '../../../telemetry/metrics/drops.js';

/** Topics, and filters, of one session. The one that was refused longest ago makes room. */
const NAMES_MAX = 8;
/** Longer names are not remembered: eight of 64 KiB for each session would be too much. */
const NAME_LENGTH_MAX = 512;

/** Why a filter of a SUBSCRIBE was not granted. `limit`: of filters, or somebody else has it alone. */
export type SubscribeRefusal = 'denied' | 'invalid' | 'limit';

/** A topic that the client could not publish to, or a filter that it did not get. */
export interface RefusalFacts<Why> {
  readonly name: string;
  readonly why: Why;
  readonly count: number;
  readonly lastAtMs: number;
}

/** Part of the row of a sleeping session. */
export type StoredRefusals<Why> = readonly [total: number, names: readonly RefusalFacts<Why>[]];

/** What a client wanted and did not get: made when the first of it is refused, gone with the session object. */
export class SessionRefusals {
  readonly publishes: RefusedNames<DropName> = new RefusedNames();
  readonly filters: RefusedNames<SubscribeRefusal> = new RefusedNames();
}

export class RefusedNames<Why> {
  /** All refusals, also those whose names are forgotten. */
  total = 0;
  /** The latest last. */
  readonly #names: Map<string, { why: Why; count: number; lastAtMs: number }> = new Map();

  /** Allocates for a new name alone: a client may repeat what is refused as fast as it can. */
  note(name: string, why: Why, count: number, nowMs: number): void {
    this.total += count;
    const known = this.#names.get(name);
    if (known !== undefined) {
      known.why = why;
      known.count += count;
      known.lastAtMs = nowMs;
      return;
    }
    if (name.length > NAME_LENGTH_MAX) return;
    if (this.#names.size === NAMES_MAX) this.#forgetOldest();
    this.#names.set(name, { why, count, lastAtMs: nowMs });
  }

  /** It was granted since. */
  forget(name: string): void {
    this.#names.delete(name);
  }

  /** The latest first. */
  list(): RefusalFacts<Why>[] {
    return [...this.#names].map(([name, facts]) => ({ name, ...facts })).sort((left, right) => right.lastAtMs - left.lastAtMs);
  }

  toStored(): StoredRefusals<Why> {
    return [this.total, this.list()];
  }

  restore([total, names]: StoredRefusals<Why>): void {
    for (const { name, why, count, lastAtMs } of names) this.note(name, why, count, lastAtMs);
    this.total = total;
  }

  #forgetOldest(): void {
    let [oldest, oldestMs] = ['', Number.POSITIVE_INFINITY];
    for (const [name, { lastAtMs }] of this.#names) if (lastAtMs < oldestMs) [oldest, oldestMs] = [name, lastAtMs];
    this.#names.delete(oldest);
  }
}
