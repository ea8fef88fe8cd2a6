import type { DeadlineHeap } from '../../../base/deadline-heap.js';
import type { GroupId } from '../../../journal/ports.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { Session } from '../clients/session.js';
import type { REFUSED, Sleep } from '../homes/ports.js';
import type { Change, Claim, Hold, RevocationCause } from '../homes/requests.js';
import type { Holding, Unsaved } from './holding.js';

/** The state of an earlier session that another front held; null if there is none, or if it is here already. */
export type ClaimOutcome = Uint8Array | null | typeof REFUSED | 'unavailable';

/** Sends the changes of sessions to their homes. */
export interface SessionSaves {
  /** Whether the homes have answered every change that was noted. */
  readonly isIdle: boolean;
  noteChanged(session: Session): void;
  /** Sends what was noted. Called at the end of each turn. */
  flush(): void;
  /** Sends the session's change ahead of whatever this front tells its home next. */
  sendNow(holding: Holding<Session>, session: Session, last: Change['last'], sleep?: Sleep): void;
}

/** Puts the offline sessions of this front to sleep: their rows stay in their homes, and their memory is freed. */
export interface OfflineSessions {
  /** The client has gone, or the session was restored without it. */
  add(session: Session): void;
  /** The client has gone. Has the session's rows say so, now or soon, and adds it. */
  onLeft(session: Session): void;
  /** The client is back, or the session has left this front. */
  delete(session: Session): void;
  /** An operator is asking for the session, so it stays in memory for a few seconds. */
  keepAwake(session: Session): void;
  /** The node is stopping, so no session waits for its client any more. The next start then has nothing to restore. */
  beginStop(): void;
  /** No session is about to fall asleep. */
  readonly isIdle: boolean;
  /** Called before the changes of the turn are saved. */
  endTurn(): void;
  onTick(): void;
}

/** Tells the other fronts of a node where a session is, so that they can send its client's next connection there. It is only a hint. */
export interface SessionPlaces {
  note(key: string, subscriptions: number): void;
  forget(key: string): void;
}

/** The sessions that this front holds for their homes. homes/requests.ts shows the conversation. */
export interface Holder {
  /** Set once: the home has ended the epoch of this session, and nothing of it is saved any more. */
  onFenced: (session: Session, cause?: RevocationCause) => void;
  readonly saves: SessionSaves;
  readonly offline: OfflineSessions;
  /** The offline sessions, by the time of their will or expiry. */
  readonly deadlines: DeadlineHeap<Session>;
  /** See hold-reports.ts. */
  readonly reports: { beforeRequest(holding: Holding<Session>): void };
  /**
   * Calls `done` when no other connection has the session any more. Unless the claim is refused, this front holds the session then, and the
   * caller binds a session to it or calls `release` before it returns.
   * @param isWanted if this is false when the home's leader is replaced, the claim ends without a call of `done`.
   * @param done gets `unavailable` if the lane of the home is down.
   */
  claim(claim: Claim, isWanted: () => boolean, done: (outcome: ClaimOutcome) => void): void;
  /** The home has given this front a session. An earlier epoch of it is over. */
  take(hold: Hold, hasRows: boolean): void;
  /** The protocol has made the session that was claimed or restored. */
  bind(session: Session): void;
  /** A persistent session is here, and its client may soon connect again. */
  notePlace(session: Session): void;
  find(hold: Hold): Holding<Session> | undefined;
  /** Gives a claim back if no session was made for it. */
  release(key: string): void;
  /** Sends the last change of a session that ends, or leaves for another front, or falls asleep. */
  giveUp(session: Session, last: 'leaves' | 'ends', sleep?: Sleep): void;
  /** Drops a holding without a word to its home. */
  abandon(hold: Hold): void;
  /** Drops a holding that its home no longer accepts, and the session's copy with it. */
  fence(hold: Hold, cause?: RevocationCause): void;
  /** Puts a message into the outbox of the session's home exactly once, in the entry that has the session's next change. */
  send<Message>(session: Session, target: GroupId, kind: OutboxKind<Message>, message: Message): void;
  /** What is added to the result goes to the home with the session's next change. Null if this front no longer holds the session. */
  unsavedOf(session: Session): Unsaved | null;
  /** Tells the homes among these groups that this front holds nothing besides what it has reported. */
  endReport(groups: readonly GroupId[]): void;
}
