import { assert } from '../../../base/assert.js';
import { eachInSteps, type Task } from '../../../base/task.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import type { GroupLog } from '../../../journal/ports.js';
import type { Call, Front } from '../../core/peers/ports.js';
import type { TaskQueue } from '../../core/task-queue.js';
import type { ShardContext } from '../context.js';
import { keptFiltersIn, type SessionRow, sessionRowOf } from '../sessions/rows.js';
import { Holders, type HomeSleep } from './holders.js';
import { HomeFilters } from './home-filters.js';
import { HomeRows, type StoredSleep } from './home-rows.js';
import { HomeWills } from './home-wills.js';
import type { StoredSession } from './ports.js';
import type { Change, Claim, Woken } from './requests.js';
import type { Sleepers } from './sleepers.js';

const LOAD_STEP = 256;

export interface SharedByHomes {
  readonly sleepers: Sleepers;
  readonly restores: TaskQueue;
}

interface Sleeping {
  readonly sleep: StoredSleep;
  readonly stored: StoredSession;
  /** Null if it is damaged. */
  readonly row: SessionRow | null;
}

/** The sessions whose keys hash to one log group that this shard leads. requests.ts shows what fronts ask of it. */
export class SessionHome {
  readonly rows: HomeRows;
  readonly holders: Holders;
  readonly filters: HomeFilters;
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #wills: HomeWills;
  /** Which changes of a request were refused. After a lost commit the request comes again, and gets the same answer. */
  readonly #verdicts = new WeakMap<readonly Change[], readonly number[]>();

  readonly #shared: SharedByHomes;

  constructor(context: ShardContext, log: GroupLog, shared: SharedByHomes) {
    const { peers: fronts, leadership: leads, watches } = context;
    this.#context = context;
    this.#log = log;
    this.#shared = shared;
    this.rows = new HomeRows(log);
    this.#wills = new HomeWills(context, log);
    this.holders = new Holders({
      rows: this.rows,
      fronts,
      sleep: {
        has: (key) => shared.sleepers.has(key),
        resume: (claim) => this.#resume(claim),
        wake: (key) => this.#wake(key, this.#readSleeping(key)),
      },
      restores: shared.restores,
      nowMs: () => context.nowMs,
      later: (run) => context.later(run),
      whenWillsArrived: (key, done) => this.#wills.whenArrived(key, done),
    });
    this.filters = new HomeFilters({
      log,
      rows: this.rows,
      watches,
      leads,
      fronts,
      versions: context.broker.filters.versions,
      frontOf: (key) => this.holders.frontOf(key),
      onUntold: (front) => this.holders.takeBackFrom(front),
    });
  }

  /** Reads the wants of the home. Those of all homes come before any session, so that the shard knows its shapes. */
  loadWants(): Task {
    return this.#context.watches.wants.load(this.#log);
  }

  *loadSessions(): Task {
    yield* eachInSteps(this.rows.keys(), LOAD_STEP, (key) => {
      const sleep = this.rows.sleepOf(key);
      if (sleep === null) {
        this.holders.inherit(key, this.rows.holderOf(key));
        this.filters.load(key);
      } else {
        this.filters.loadSleeping(key, sleep);
        this.#shared.sleepers.add(key, sleep, this.rows);
      }
    });
  }

  /** @param mayBeAlive whether a front may have outlived the previous leader. */
  start(mayBeAlive: (front: Front) => boolean): void {
    this.#wills.start();
    this.holders.start(mayBeAlive);
  }

  save(changes: readonly Change[], call: Call<readonly number[]>): void {
    const refused = this.#verdicts.get(changes) ?? this.#accept(call.from, changes);
    const remember = (): void => void this.#verdicts.set(changes, refused);
    const answer = (): void => {
      // A SUBACK may wait for this answer alone.
      this.filters.whenHeard(() => call.answer(refused));
      if (call.isOpen) remember();
    };
    // After a lost commit this call is closed, and the request comes again.
    if (refused.length === changes.length) answer();
    else this.#context.leadership.whenCommitted(this.#log, answer, remember);
  }

  /** @returns the places of the changes that are refused. */
  #accept(from: Front, changes: readonly Change[]): readonly number[] {
    const refused = changes.flatMap((change, at) => (this.holders.isCurrent(from, change) ? [] : [at]));
    const accepted = refused.length === 0 ? changes : changes.filter((_, at) => !refused.includes(at));
    const sleeps = accepted.map((change) => this.#sleepOf(change));
    const areNew = this.#write(from, accepted, sleeps);
    for (const [at, change] of accepted.entries()) this.#note(from, change, areNew[at], sleeps[at]);
    return refused;
  }

  /**
   * The next holder may build on an accepted change when its sender has died, so after a lost commit the home writes it again by itself.
   * @returns for each change whether it was new to the rows.
   */
  #write(from: Front, changes: readonly Change[], sleeps: readonly (StoredSleep | null)[]): boolean[] {
    const { outbox, leadership } = this.#context;
    const again = (): void => void this.#write(from, changes, sleeps);
    leadership.whenCommitted(this.#log, () => {}, again);
    return changes.map((change, at) => {
      if (!this.rows.write(from, change, sleeps[at])) return false;
      for (const will of change.wills) this.#wills.send(change.key, will, change.tenantNumber);
      for (const [target, name, message] of change.messages) outbox.send(this.#log, target, { name }, message);
      return true;
    });
  }

  /** Hands the filters of a session that falls asleep over to its wants. @returns null if it stays awake. */
  #sleepOf({ key, sleep, filters, progress }: Change): StoredSleep | null {
    if (sleep === undefined || filters === null || progress === null) return null;
    const wants = this.filters.sleep(key, filters, progress);
    return wants === null ? null : { ...sleep, wants };
  }

  #resume({ key, owner, discard }: Claim): Woken | null {
    if (discard || this.#shared.sleepers.isOver(key)) return null;
    const sleeping = this.#readSleeping(key);
    const { sleep, row } = sleeping;
    const isOwn = row?.owner === owner && this.#context.tenants.owns(splitSessionKey(key).tenant, row.tenantNumber);
    return isOwn && sleep.dueMs > this.#context.nowMs ? this.#wake(key, sleeping) : null;
  }

  #readSleeping(key: string): Sleeping {
    const sleep = this.rows.sleepOf(key);
    const stored = this.rows.read(key);
    assert(sleep !== null && stored !== null, 'a sleeping session has its rows');
    return { sleep, stored, row: sessionRowOf(stored.session) };
  }

  /** Whether a stored session belongs to a deleted tenant. Its row is read only if a later tenant has that name. */
  isOfDeletedTenant(key: string): boolean {
    const { tenants } = this.#context;
    const { tenant } = splitSessionKey(key);
    if (tenants.owns(tenant)) return false;
    const stored = tenants.facts.has(tenant) ? this.rows.read(key) : null;
    return !tenants.owns(tenant, stored === null ? undefined : sessionRowOf(stored.session)?.tenantNumber);
  }

  /** The rows go on saying that the session sleeps until its new holder saves a change. */
  #wake(key: string, { sleep, stored, row }: Sleeping): ReturnType<HomeSleep['wake']> {
    const { sleepers } = this.#shared;
    const isOver = sleepers.isOver(key);
    sleepers.delete(key, sleep);
    this.#context.cursors.survey.forget(key);
    const placedRevision = this.filters.wake(key, stored, keptFiltersIn(row), sleep) ? sleep.placedRevision : null;
    const hasCommittedWatches = placedRevision !== null && this.filters.areCommitted(key);
    return { session: stored.session, progress: stored.progress, placedRevision, hasCommittedWatches, isOver };
  }

  /** The effects of a change on memory, which a lost commit does not take back. */
  #note(from: Front, change: Change, isNew: boolean, sleep: StoredSleep | null): void {
    const { key, session, progress, filters, amendment, last } = change;
    if (last === 'ends') this.filters.onEnded(key);
    else if (sleep !== null) {
      this.holders.onSaved(key);
      this.#shared.sleepers.add(key, sleep, this.rows);
    } else if (isNew) {
      if (session !== null) this.holders.onSaved(key);
      if (filters !== null) this.filters.set(key, filters);
      if (amendment !== undefined) this.filters.change(key, filtersWith(amendment, true), filtersWith(amendment, false));
      if (progress !== null) this.filters.onProgress(key, progress);
    }
    if (last !== null) this.holders.release(from, change);
    // The tenant may have been deleted while the change was on its way. A restored session of such a tenant ends.
    if (sleep !== null && this.isOfDeletedTenant(key)) this.holders.wake(key);
  }
}

function filtersWith({ filters }: Required<Change>['amendment'], isKept: boolean): string[] {
  return filters.filter((changed) => changed[1] === isKept).map(([filter]) => filter);
}
