import type { Task } from '../../../base/task.js';
import type { GroupLog } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';

/** The session belongs to another user, or to a later holder. Nothing was changed. */
export const REFUSED = 'refused';

/** The rows of a session; sessions/rows.ts has their forms. */
export interface StoredSession {
  readonly session: Uint8Array;
  readonly progress: Uint8Array | null;
}

/** What is known of a sleeping session without reading its rows. */
export interface Sleep {
  /** When its will is due or it expires, whichever is earlier: milliseconds since the epoch, or Infinity. */
  readonly dueMs: number;
  readonly subscriptions: number;
  /** The number of filters whose messages are kept for it. */
  readonly keptFilters: number;
  readonly drops: number;
  /** See `DurableSession.placedRevision`. */
  readonly placedRevision: number;
  /** See `DurableSession.lastSeenMs`. Since format 22. */
  readonly lastSeenMs?: number | undefined;
}

export interface SessionCounts {
  readonly sessions: number;
  readonly subscriptions: number;
}

/** The sessions that exist only as rows of the homes that this shard leads. */
export interface SleepingSessions {
  readonly total: SessionCounts;
  countsOf(tenant: string): SessionCounts;
  /** Sessions may wake and fall asleep while the caller iterates. */
  keys(): Iterable<string>;
  /** `sleepOf` and `rowsOf` return null unless the session sleeps on this shard. */
  sleepOf(key: string): Sleep | null;
  lastSeenMsOf(key: string): number | undefined;
  rowsOf(key: string): StoredSession | null;
}

/** The sessions whose keys hash to the log groups that this shard leads. */
export interface Homes {
  readonly sleeping: SleepingSessions;
  rowsOf(home: GroupLog, key: string): StoredSession | null;
  /** A time at which the session's home, which is led here, was running: at most half a minute before it last stopped. 0 if unknown. */
  lastRunningMs(key: string): number;
  /** Undefined if there is no such session, or while it passes from one front to the next. */
  frontOf(home: GroupLog, key: string): Front | undefined;
  /**
   * Calls back when the session, if it exists and its home is here, is in some front's memory, and will stay there for a few seconds.
   * For any other session it calls back at once.
   */
  whenAwake(key: string, done: () => void): void;
  /** Ends the sleeping sessions of the tenants that `isMeant` selects. */
  endSleeping(isMeant: (tenant: string) => boolean): void;
  /** Calls back when the holders of the home's sessions know where those start after a change of streams. */
  whenTold(home: GroupLog, done: () => void): void;
  /** Messages for the filters that are meant may go to other groups from now on. */
  relocate(isMeant: (filter: string) => boolean): void;
  /** Reads what the homes have stored. Nothing else may use the shard until `start`. */
  load(): Task;
  /** @param mayBeAlive whether a front may have outlived the previous leader. */
  start(mayBeAlive: (front: Front) => boolean): void;
  onTick(nowMs: number): void;
}
