import { isMemoryGroup } from '../../../journal/placement.js';
import type { CommitNumber, GroupId, GroupLog } from '../../../journal/ports.js';
import type { GroupRole, GroupScope, Leads } from './ports.js';

/** The commit of a waiter is known at the end of its turn, because some rows are written only then. */
const THIS_TURN: CommitNumber = Number.POSITIVE_INFINITY;

interface Waiter {
  commit: CommitNumber;
  readonly done: () => void;
  readonly lost: () => void;
}

interface Feature {
  readonly begin: (log: GroupLog) => GroupRole;
  readonly roles: Map<GroupId, GroupRole>;
}

/** Begins and ends the roles of the groups that this shard leads, and calls back those who wait for a group's commit. */
export class Leadership implements Leads {
  readonly #groups: readonly GroupLog[];
  readonly #features: Feature[] = [];
  /** The waiters of each group, oldest first. A group without waiters has no entry. */
  readonly #waiters = new Map<GroupLog, Waiter[]>();
  #hasNewWaiters = false;

  /** @param groups the groups with records. */
  constructor(groups: readonly GroupLog[]) {
    this.#groups = groups;
  }

  add<Role extends GroupRole>(begin: (log: GroupLog) => Role, scope: GroupScope = 'all'): ReadonlyMap<GroupId, Role> {
    const roles = new Map<GroupId, Role>();
    this.#features.push({ begin, roles });
    for (const log of this.#logsIn(scope)) roles.set(log.id, begin(log));
    return roles;
  }

  addLasting<Lasting>(open: (log: GroupLog) => Lasting, scope: GroupScope = 'all'): ReadonlyMap<GroupId, Lasting> {
    return new Map(this.#logsIn(scope).map((log) => [log.id, open(log)]));
  }

  whenCommitted(log: GroupLog, done: () => void, lost: () => void): void {
    const waiter: Waiter = { commit: THIS_TURN, done, lost };
    const waiters = this.#waiters.get(log);
    if (waiters === undefined) this.#waiters.set(log, [waiter]);
    else waiters.push(waiter);
    this.#hasNewWaiters = true;
  }

  /** The turn has written all its rows. @returns whether a waiter was called, which may have caused more work. */
  endTurn(): boolean {
    if (!this.#hasNewWaiters) return false;
    this.#hasNewWaiters = false;
    for (const [log, waiters] of this.#waiters) {
      const commit = log.writtenCommit;
      for (let at = waiters.length - 1; at >= 0 && waiters[at].commit === THIS_TURN; at -= 1) waiters[at].commit = commit;
    }
    return this.onCommitted();
  }

  /** Some groups have committed. @returns whether a waiter was called. */
  onCommitted(): boolean {
    let wasAnyCalled = false;
    for (const [log, waiters] of this.#waiters) {
      let count = 0;
      while (count < waiters.length && waiters[count].commit <= log.durableCommit) count += 1;
      if (count === 0) continue;
      const ready = waiters.splice(0, count);
      if (waiters.length === 0) this.#waiters.delete(log);
      for (const { done } of ready) done();
      wasAnyCalled = true;
    }
    return wasAnyCalled;
  }

  /** The groups have dropped what they had not committed. Their roles end and begin again, and then their waiters hear of the loss. */
  reopen(logs: readonly GroupLog[]): void {
    const waiters = logs.flatMap((log) => this.#waiters.get(log) ?? []);
    for (const log of logs) this.#waiters.delete(log);
    for (const { roles } of this.#features) for (const log of logs) roles.get(log.id)?.end();
    for (const { begin, roles } of this.#features) for (const log of logs) if (roles.has(log.id)) roles.set(log.id, begin(log));
    for (const { lost } of waiters) lost();
  }

  #logsIn(scope: GroupScope): readonly GroupLog[] {
    return scope === 'all' ? this.#groups : this.#groups.filter(({ id }) => !isMemoryGroup(id));
  }
}
