import { murmur2 } from '../../../base/murmur2.js';
import type { GroupId, GroupLog, Journal } from '../../../journal/ports.js';
import type { Call } from '../peers/ports.js';

/**
 * What one feature keeps in memory for one log group while this shard leads the group. It is built from the group's committed tables
 * when the lead begins, and dropped when the lead ends. It never repairs itself after a lost commit: its successor starts afresh.
 */
export interface GroupRole {
  /** The lead has ended. The role answers or drops what waits for it, and must not write to the group again. */
  end(): void;
}

/** All groups with records, or only those on the disk. The latter are the homes of keys. */
export type GroupScope = 'all' | 'on-disk';

/** The log groups that this shard leads. Only their roles and services, and the servers of their requests, get their logs. */
export interface Leads {
  /**
   * Gives each group a role now, and a new one whenever its lead begins again.
   * @returns the current roles by group.
   */
  add<Role extends GroupRole>(begin: (log: GroupLog) => Role, scope?: GroupScope): ReadonlyMap<GroupId, Role>;
  /** Like `add`, for a service that outlives a lost commit, because it keeps nothing that it has derived from uncommitted rows. */
  addLasting<Lasting>(open: (log: GroupLog) => Lasting, scope?: GroupScope): ReadonlyMap<GroupId, Lasting>;
  /**
   * Calls `done` when everything that is written to the group up to the end of this turn is committed, or `lost` if the lead ends first.
   * Then the changes do not exist, and the group's new roles have begun. Callbacks of one group come in order, and never within this call.
   * An entry without records is kept while the disk is full, so the wait may be long.
   */
  whenCommitted(log: GroupLog, done: () => void, lost: () => void): void;
}

const NO_STREAM = 0;
const ENCODER = new TextEncoder();

/**
 * The log group on disk that keeps the facts about a key, for good: a session, a consumer group, a transactional id or an exclusive filter.
 * The hash is part of the data format.
 */
export function homeOf(journal: Pick<Journal, 'groupOf'>, key: string): GroupId {
  return journal.groupOf(NO_STREAM, murmur2(ENCODER.encode(key)) & 0x7fff_ffff);
}

/** Answers when this turn's changes to the call's log group are committed. In a cluster that also proves that this node still leads it. */
export function answerWhenCommitted<Answer>(leads: Leads, call: Call<Answer>, answer: Answer): void {
  call.log.confirmLead();
  leads.whenCommitted(
    call.log,
    () => call.answer(answer),
    () => {},
  );
}
