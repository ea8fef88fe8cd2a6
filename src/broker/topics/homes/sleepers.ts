import { DeadlineHeap } from '../../../base/deadline-heap.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import type { HomeRows } from './home-rows.js';
import type { SessionCounts, Sleep, SleepingSessions, StoredSession } from './ports.js';

/** A session wakes up to this long before its deadline, and then keeps the exact time itself. Shorter slots would cost more memory. */
export const SLOT_MS = 8000;
const NOTHING: SessionCounts = { sessions: 0, subscriptions: 0 };

interface Counts {
  sessions: number;
  subscriptions: number;
}

type Rows = Pick<HomeRows, 'read' | 'sleepOf'>;

/** The sleeping sessions of one tenant in one home. */
interface Cohort {
  readonly rows: Rows;
  /** The tenant was deleted. The sessions are ended in steps, and meanwhile no client may resume them. */
  isOver: boolean;
}

interface TenantSleepers extends Counts {
  /** Where the next sessions go. A new tenant with the name of a deleted one gets new entries. */
  readonly cohorts: Map<Rows, Cohort>;
}

/** Lists and counts the sleeping sessions of one shard's homes, and indexes them by the times of their wills and expiries. */
export class Sleepers implements SleepingSessions {
  readonly total: Counts = { ...NOTHING };
  readonly #countInTenant: (tenant: string, gauge: keyof SessionCounts, amount: number) => void;
  readonly #cohorts = new Map<string, Cohort>();
  /** In memory, so that a list in this order reads no rows. */
  readonly #lastSeenMs = new Map<string, number>();
  readonly #byTenant = new Map<string, TenantSleepers>();
  readonly #bySlot = new Map<number, Set<string>>();
  readonly #slots = new DeadlineHeap<number>();

  constructor(countInTenant: (tenant: string, gauge: keyof SessionCounts, amount: number) => void) {
    this.#countInTenant = countInTenant;
  }

  has(key: string): boolean {
    return this.#cohorts.has(key);
  }

  keys(): Iterable<string> {
    return this.#cohorts.keys();
  }

  /** Whether the tenant of the session was deleted while it slept. */
  isOver(key: string): boolean {
    return this.#cohorts.get(key)?.isOver === true;
  }

  /** Marks the sessions of the tenants that are meant. @returns whether there are any, which the caller must then wake. */
  endTenants(isMeant: (tenant: string) => boolean): boolean {
    let hasEnded = false;
    for (const [tenant, { cohorts }] of this.#byTenant) {
      if (!isMeant(tenant)) continue;
      hasEnded ||= cohorts.size > 0;
      for (const cohort of cohorts.values()) cohort.isOver = true;
      cohorts.clear();
    }
    return hasEnded;
  }

  hasTenant(isMeant: (tenant: string) => boolean): boolean {
    return [...this.#byTenant.keys()].some(isMeant);
  }

  countsOf(tenant: string): SessionCounts {
    return this.#byTenant.get(tenant) ?? NOTHING;
  }

  sleepOf(key: string): Sleep | null {
    return this.#cohorts.get(key)?.rows.sleepOf(key) ?? null;
  }

  lastSeenMsOf(key: string): number | undefined {
    return this.#lastSeenMs.get(key);
  }

  rowsOf(key: string): StoredSession | null {
    return this.#cohorts.get(key)?.rows.read(key) ?? null;
  }

  add(key: string, sleep: Sleep, rows: Rows): void {
    const { cohorts } = this.#count(key, sleep, 1);
    const cohort = cohorts.get(rows) ?? { rows, isOver: false };
    cohorts.set(rows, cohort);
    this.#cohorts.set(key, cohort);
    if (sleep.lastSeenMs !== undefined) this.#lastSeenMs.set(key, sleep.lastSeenMs);
    if (!Number.isFinite(sleep.dueMs)) return;
    const slot = slotOf(sleep.dueMs);
    const keys = this.#bySlot.get(slot);
    if (keys !== undefined) keys.add(key);
    else {
      this.#bySlot.set(slot, new Set([key]));
      this.#slots.set(slot, slot * SLOT_MS);
    }
  }

  delete(key: string, sleep: Sleep): void {
    this.#cohorts.delete(key);
    this.#lastSeenMs.delete(key);
    this.#count(key, sleep, -1);
    const slot = slotOf(sleep.dueMs);
    const keys = this.#bySlot.get(slot);
    if (keys?.delete(key) !== true || keys.size > 0) return;
    this.#bySlot.delete(slot);
    this.#slots.delete(slot);
  }

  /** Hands over the sessions whose deadline is near. The caller must wake them. */
  takeDue(nowMs: number, take: (keys: Iterable<string>) => void): void {
    this.#slots.advance(nowMs, (slot) => {
      const keys = this.#bySlot.get(slot) ?? [];
      this.#bySlot.delete(slot);
      take(keys);
    });
  }

  #count(key: string, { subscriptions }: Sleep, sign: 1 | -1): TenantSleepers {
    const { tenant } = splitSessionKey(key);
    this.#countInTenant(tenant, 'sessions', sign);
    this.#countInTenant(tenant, 'subscriptions', sign * subscriptions);
    const counts = this.#byTenant.get(tenant) ?? { ...NOTHING, cohorts: new Map() };
    counts.sessions += sign;
    counts.subscriptions += sign * subscriptions;
    this.total.sessions += sign;
    this.total.subscriptions += sign * subscriptions;
    if (counts.sessions === 0) this.#byTenant.delete(tenant);
    else this.#byTenant.set(tenant, counts);
    return counts;
  }
}

function slotOf(dueMs: number): number {
  return Math.floor(dueMs / SLOT_MS);
}
