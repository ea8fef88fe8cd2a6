import { assert } from '../../../base/assert.js';
import { eachInSteps, siftInSteps, type Task } from '../../../base/task.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { homeOf } from '../../core/leadership/ports.js';
import type { Front } from '../../core/peers/ports.js';
import { TaskQueue } from '../../core/task-queue.js';
import type { ShardContext } from '../context.js';
import { countInTenant } from '../gate/connections.js';
import type { Homes, StoredSession } from './ports.js';
import { REFUSED } from './ports.js';
import { CLAIM, FOLLOW, KEEP_AWAKE, RELEASE, REPORT, SAVE } from './requests.js';
import { SessionHome, type SharedByHomes } from './session-home.js';
import { Sleepers } from './sleepers.js';

const WAKE_STEP = 16;
/** The accuracy of the time at which a crash has ended the connections. */
const RUNNING_NOTE_MS = 30_000;

/** The homes that this shard leads: one for each of its log groups on disk. */
export class SessionHomes implements Homes {
  readonly sleeping: Sleepers;
  readonly #context: ShardContext;
  readonly #homes: ReadonlyMap<GroupId, SessionHome>;
  readonly #shared: SharedByHomes;
  /** Follows changes of streams. It is a queue of its own, because publishes wait for it. */
  readonly #relocations: TaskQueue;
  /** By the monotonic clock. */
  #nextNoteMs = Number.POSITIVE_INFINITY;

  constructor(context: ShardContext) {
    const { leadership, peers } = context;
    const later = (run: () => void): void => context.later(run);
    this.#context = context;
    this.sleeping = new Sleepers((tenant, gauge, amount) => countInTenant(context, tenant, gauge, amount));
    this.#shared = { sleepers: this.sleeping, restores: new TaskQueue({ later }) };
    this.#relocations = new TaskQueue({ later });
    this.#homes = leadership.addLasting((log) => new SessionHome(context, log, this.#shared), 'on-disk');
    peers.serve(CLAIM, (claim, call) => this.#of(call.log).holders.claim(claim, call));
    peers.serve(SAVE, (changes, call) => {
      context.watches.noteSave(call.from);
      this.#of(call.log).save(changes, call);
    });
    peers.serve(RELEASE, (hold, { log, from }) => this.#of(log).holders.release(from, hold));
    peers.serve(REPORT, (holds, { log, from }) => this.#of(log).holders.onReport(from, holds));
    peers.serve(FOLLOW, (follow, call) => {
      const { holders, filters } = this.#of(call.log);
      if (holders.isCurrent(call.from, follow)) filters.follow(follow, (followed) => call.answer(followed));
      else call.answer(REFUSED);
    });
    peers.onFrontLost((front) => {
      for (const { holders } of this.#homes.values()) holders.onFrontLost(front);
    });
  }

  rowsOf(log: GroupLog, key: string): StoredSession | null {
    return this.#of(log).rows.read(key);
  }

  lastRunningMs(key: string): number {
    return this.#homeOf(key)?.rows.lastRunningMs ?? 0;
  }

  frontOf(log: GroupLog, key: string): Front | undefined {
    return this.#of(log).holders.frontOf(key);
  }

  whenAwake(key: string, done: () => void): void {
    const { peers } = this.#context;
    const holders = this.#homeOf(key)?.holders;
    const front = holders?.frontOf(key);
    const wake = (): void => {
      holders?.wake(key);
      done();
    };
    if (front === undefined) wake();
    else peers.askFront(KEEP_AWAKE, front, key, wake);
  }

  endSleeping(isMeant: (tenant: string) => boolean): void {
    if (this.sleeping.endTenants(isMeant)) this.#shared.restores.add(this.#wakeEnded());
  }

  whenTold(log: GroupLog, done: () => void): void {
    this.#relocations.after(() => this.#context.watches.whenAllCommitted(() => this.#of(log).filters.whenTold(done)));
  }

  *load(): Task {
    for (const home of this.#homes.values()) yield* home.loadWants();
    for (const home of this.#homes.values()) {
      yield* home.loadSessions();
      yield;
    }
  }

  start(mayBeAlive: (front: Front) => boolean): void {
    this.#nextNoteMs = this.#context.clock.monotonicMs() + RUNNING_NOTE_MS;
    this.relocate(() => true);
    for (const home of this.#homes.values()) home.start(mayBeAlive);
    // A tenant may have been deleted while this shard was not running.
    const { tenants } = this.#context;
    this.sleeping.endTenants((tenant) => !tenants.facts.has(tenant));
    if (this.sleeping.hasTenant((tenant) => !tenants.owns(tenant))) this.#shared.restores.add(this.#wakeEnded());
  }

  relocate(isMeant: (filter: string) => boolean): void {
    for (const { filters } of this.#homes.values()) this.#relocations.add(filters.relocate(isMeant));
  }

  onTick(nowMs: number): void {
    for (const { holders } of this.#homes.values()) holders.onTick(nowMs);
    this.sleeping.takeDue(nowMs, (keys) => this.#wakeAll(keys));
    this.#maybeNoteRunning(nowMs);
  }

  /** One row for each home spares each connected session a row of its own. Sessions that are still to be restored need the old time. */
  #maybeNoteRunning(nowMs: number): void {
    const { clock, features, journal } = this.#context;
    if (clock.monotonicMs() < this.#nextNoteMs || !this.#shared.restores.isIdle) return;
    this.#nextNoteMs = clock.monotonicMs() + RUNNING_NOTE_MS;
    if (!features.has('last-seen') || journal.state !== 'writable') return;
    for (const { holders, rows } of this.#homes.values()) if (!holders.isEmpty) rows.noteRunning(nowMs);
  }

  #wakeAll(keys: Iterable<string>): void {
    const wake = (key: string): void => {
      if (this.sleeping.has(key)) this.#homeOf(key)?.holders.wake(key);
    };
    this.#shared.restores.add(eachInSteps(keys, WAKE_STEP, wake));
  }

  /** Restores the sleeping sessions of deleted tenants, which then end. */
  #wakeEnded(): Task {
    return siftInSteps(this.sleeping.keys(), WAKE_STEP, (key) => {
      const home = this.#homeOf(key);
      const isOver = this.sleeping.isOver(key) || home?.isOfDeletedTenant(key) === true;
      if (isOver) home?.holders.wake(key);
      return isOver;
    });
  }

  #homeOf(key: string): SessionHome | undefined {
    return this.#homes.get(homeOf(this.#context.journal, key));
  }

  #of(log: GroupLog): SessionHome {
    const home = this.#homes.get(log.id);
    assert(home !== undefined, 'a home is a group on disk that this shard leads');
    return home;
  }
}
