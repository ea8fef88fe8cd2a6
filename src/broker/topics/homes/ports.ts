import type { GroupLog } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';

/** The session belongs to another user, or to a later holder. Nothing was changed. */
export const REFUSED = 'refused';

/** The rows of a session; sessions/rows.ts has their forms. */
export interface StoredSession {
  readonly session: Uint8Array;
  readonly progress: Uint8Array | null;
}

/** The sessions whose keys hash to the log groups that this shard leads. */
export interface Homes {
  rowsOf(home: GroupLog, key: string): StoredSession | null;
  /** Undefined if there is no such session, or while it passes from one front to the next. */
  frontOf(home: GroupLog, key: string): Front | undefined;
  /** Calls back when the holders of the home's sessions know where those start after a change of streams. */
  whenTold(home: GroupLog, done: () => void): void;
  /** Messages for the filters that are meant may go to other groups from now on. */
  relocate(isMeant: (filter: string) => boolean): void;
  /** @param mayBeAlive whether a front may have outlived the previous leader. */
  start(mayBeAlive: (front: Front) => boolean): void;
  onTick(nowMs: number): void;
}
