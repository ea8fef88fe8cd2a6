import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { ObjectError } from '../../../storage/objects/ports.js';
import { BAD_OBJECTS_MAX, type BadObject, type StoreFault } from './status.js';

/**
 * Each activity is judged by itself, because a store may serve reads and refuse writes. `check` reads the store's identity, and `claim`
 * reads and writes its claims.
 */
export type Activity = 'check' | 'claim' | 'upload' | 'read' | 'list' | 'remove';

/** The failure of an activity that was not tried again for this long no longer counts. */
const FAILURE_STAYS_MS = 2 * 60_000;
const BAD_OBJECT_STAYS_MS = 10 * 60_000;

interface Noted<Fault> {
  readonly fault: Fault;
  readonly monotonicMs: number;
}

/** Remembers what is wrong with the store now: activities that fail, and objects that are missing or damaged. */
export class StoreHealth {
  lastFault: StoreFault | null = null;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #failing = new Map<Activity, Noted<StoreFault>>();
  /** `offset` is that of the range that failed, or null for the whole object. */
  readonly #bad = new Map<string, Noted<BadObject> & { readonly offset: number | null }>();

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  /** The latest fault among the activities that fail; null if none does. */
  get failure(): StoreFault | null {
    return [...this.#failing.values()].at(-1)?.fault ?? null;
  }

  get badObjects(): BadObject[] {
    return Array.from(this.#bad.values(), ({ fault }) => fault);
  }

  isFailing(activity: Activity): boolean {
    return this.#failing.has(activity);
  }

  onFailure(activity: Activity, { fault, message }: ObjectError): void {
    if (this.#failing.size === 0) this.#log.warn('storage.failing', 'a request to the remote store failed', { fault, why: message });
    this.lastFault = { fault, message, atMs: this.#clock.nowMs() };
    this.#failing.delete(activity);
    this.#failing.set(activity, { fault: this.lastFault, monotonicMs: this.#clock.monotonicMs() });
  }

  onSuccess(activity: Activity): void {
    if (!this.#failing.delete(activity)) return;
    // The whole store was away, which explains the other failures too. One that has another cause comes back with its next attempt.
    if (activity === 'check') this.#failing.clear();
    if (this.#failing.size === 0) this.#log.info('storage.working', 'the remote store works again');
  }

  onBadObject(name: string, offset: number | null, { fault, message }: ObjectError): void {
    const bad = { name, fault, message, atMs: this.#clock.nowMs() };
    this.lastFault = { fault, message, atMs: bad.atMs };
    if (!this.#bad.has(name)) {
      if (this.#bad.size >= BAD_OBJECTS_MAX) return;
      this.#log.error('storage.bad-object', `an object in the remote store is ${fault}`, { object: name, why: message });
    }
    this.#bad.set(name, { fault: bad, offset, monotonicMs: this.#clock.monotonicMs() });
  }

  /** The store has sent bytes of the object, so it is not missing. */
  onObjectFound(name: string): void {
    if (this.#bad.get(name)?.fault.fault === 'missing') this.#bad.delete(name);
  }

  /** A good range says nothing about the other ranges of a damaged object. */
  onRangeLoaded(name: string, offset: number): void {
    if (this.#bad.get(name)?.offset === offset) this.#bad.delete(name);
  }

  /** The object was verified or removed. */
  forget(name: string): void {
    this.#bad.delete(name);
  }

  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [activity, { monotonicMs }] of this.#failing)
      if (activity !== 'check' && nowMs - monotonicMs >= FAILURE_STAYS_MS) this.#failing.delete(activity);
    for (const [name, { monotonicMs }] of this.#bad) if (nowMs - monotonicMs >= BAD_OBJECT_STAYS_MS) this.#bad.delete(name);
  }
}
