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

/** Lists and counts the sleeping sessions of one shard's homes, and indexes them by the times of their wills and expiries. */
export class Sleepers implements SleepingSessions {
  readonly total: Counts = { ...NOTHING };
  readonly #countInTenant: (tenant: string, gauge: keyof SessionCounts, amount: number) => void;
  readonly #homes = new Map<string, Pick<HomeRows, 'read' | 'sleepOf'>>();
  readonly #byTenant = new Map<string, Counts>();
  readonly #bySlot = new Map<number, Set<string>>();
  readonly #slots = new DeadlineHeap<number>();

  constructor(countInTenant: (tenant: string, gauge: keyof SessionCounts, amount: number) => void) {
    this.#countInTenant = countInTenant;
  }

  has(key: string): boolean {
    return this.#homes.has(key);
  }

  keys(): Iterable<string> {
    return this.#homes.keys();
  }

  tenants(): Iterable<string> {
    return this.#byTenant.keys();
  }

  countsOf(tenant: string): SessionCounts {
    return this.#byTenant.get(tenant) ?? NOTHING;
  }

  sleepOf(key: string): Sleep | null {
    return this.#homes.get(key)?.sleepOf(key) ?? null;
  }

  rowsOf(key: string): StoredSession | null {
    return this.#homes.get(key)?.read(key) ?? null;
  }

  add(key: string, sleep: Sleep, rows: Pick<HomeRows, 'read' | 'sleepOf'>): void {
    this.#homes.set(key, rows);
    this.#count(key, sleep, 1);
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
    this.#homes.delete(key);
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

  #count(key: string, { subscriptions }: Sleep, sign: 1 | -1): void {
    const { tenant } = splitSessionKey(key);
    // A tenant that is opened by this call counts what the shard has up to now.
    this.#countInTenant(tenant, 'sessions', sign);
    this.#countInTenant(tenant, 'subscriptions', sign * subscriptions);
    const counts = this.#byTenant.get(tenant) ?? { ...NOTHING };
    counts.sessions += sign;
    counts.subscriptions += sign * subscriptions;
    this.total.sessions += sign;
    this.total.subscriptions += sign * subscriptions;
    if (counts.sessions === 0) this.#byTenant.delete(tenant);
    else this.#byTenant.set(tenant, counts);
  }
}

function slotOf(dueMs: number): number {
  return Math.floor(dueMs / SLOT_MS);
}
