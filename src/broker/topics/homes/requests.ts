import { pack } from 'msgpackr';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { FrontKind, RequestKind } from '../../core/peers/ports.js';
import type { REFUSED, Sleep, StoredSession } from './ports.js';

/*
  A session lives in its home, the log group that its key hashes to. One front at a time holds it, and works on a copy in memory.

    claimant                  home                       holder
       |------- claim -------->|
       |                       |------- surrender -------->|     (left out if nobody holds the session)
       |                       |<-- last change, state ----|
       |<--- epoch, state -----|
       |-- changes with epoch->|     The home refuses any other epoch, and that front drops its copy.

  An offline session soon has no holder: it sleeps in its rows, and the next claimant gets those in place of a state.
  If a holder dies, the home restores the session from its rows. If the home's leader dies, the holders report to its successor.
  After a broken link the holder reports too. It loses its sessions only if it was away for so long that the home has restored them.
*/

/** One holding of a session by one front. */
export interface Hold {
  readonly key: string;
  readonly epoch: number;
}

export interface ReportedHold extends Hold {
  /** The home has had rows of this holding. If it has none now, it has taken the session back and ended it, and has sent its will. */
  readonly wasStored: boolean;
}

export interface RevocationCause {
  /** No other connection has the session. The home took it back because it lost its link to the holder. */
  readonly isTakenBack: boolean;
  /** A new leader does not know the grant, and knows of no later one. Nodes of 0.11 do not send it. */
  readonly mayClaimAgain?: boolean;
}

export type Revocation = Hold & RevocationCause;

export interface Claim {
  readonly key: string;
  /** The name of the user; empty for an anonymous client. */
  readonly owner: string;
  /** See `Tenants.numberToStore`. Nodes of 0.11 do not send it. */
  readonly tenantNumber?: number;
  /** An earlier session ends. */
  readonly discard: boolean;
}

export interface Grant {
  readonly epoch: number;
  /** The claimant held the session already, and goes on with the same epoch. */
  readonly isKept: boolean;
  /** The memory of the previous holder: what the rows have, and what they lack, such as queued QoS 0 messages. */
  readonly state: Uint8Array | null;
}

export interface Surrender extends Claim, Hold {
  /** The claim comes from the holder itself. */
  readonly isOwn: boolean;
}

/** `kept`: the holder is the claimant. `gone`: it no longer holds the session. Bytes: the session's state, for the next holder. */
export type Surrendered = typeof REFUSED | 'kept' | 'gone' | Uint8Array;

/** A message for the home's outbox: the target, the name of the kind, and the content. */
export type Outgoing = readonly [target: GroupId, kind: string, message: unknown];

/** What a holder has changed since its last change. The home writes it in one entry. */
export interface Change extends Hold {
  /** Counts the changes of the epoch, so that the home recognizes one that is repeated. */
  readonly serial: number;
  /** The new rows (sessions/rows.ts); null where a row is unchanged. */
  readonly session: Uint8Array | null;
  readonly progress: Uint8Array | null;
  /** All filters whose messages are kept for the session; null if they are unchanged. */
  readonly filters: readonly string[] | null;
  /** Takes the place of `session` and `filters` (sessions/row-changes.ts). It lists only the filters that have changed. */
  readonly amendment?: { readonly row: Uint8Array; readonly filters: readonly (readonly [filter: string, isKept: boolean])[] };
  /** PUBLISH packets of MQTT 5. Each is followed by its origin if its stream stores that (messages/origin.ts). */
  readonly wills: readonly Uint8Array[];
  /** With wills; see `Tenants.numberToStore`. */
  readonly tenantNumber?: number;
  readonly messages: readonly Outgoing[];
  /** `leaves`: the holder gives the session up, and its rows stay. `ends`: the session is over. */
  readonly last: 'leaves' | 'ends' | null;
  /** With `leaves`: no front needs to hold the session until its client returns. */
  readonly sleep?: Sleep;
}

export interface Follow extends Hold {
  readonly filters: readonly string[];
  /** The groups in which the session has a cursor. */
  readonly read: readonly GroupId[];
  /** `soon` and `now` ask for the positions. `committed` is answered without them, when the groups have committed their rows. */
  readonly when: 'soon' | 'now' | 'committed';
  /** See `DurableSession.newestLeadMs`. */
  readonly newestLeadMs: number;
}

export interface Followed {
  /** For each filter, the next sequences of the groups that index it. */
  readonly positions: readonly GroupPositions[];
  /** See `PLACE`. For `soon` they include the first sequences of the groups in memory that have begun since the session last asked. */
  readonly starts: GroupPositions;
  /** See `DurableSession.newestLeadMs`. */
  readonly newestLeadMs: number;
  /** For a group in `starts`: the filters, by their places in the request, that count only from a later sequence. */
  readonly later?: readonly (readonly [at: number, group: GroupId, first: Sequence])[];
  /** The revision of the streams for which the positions are complete. It is absent if a lane is down. */
  readonly revision?: number;
  /** The groups have committed the rows of the filters already. */
  readonly isCommitted?: boolean;
}

/** The rows of a session that has slept. */
export interface Woken extends StoredSession {
  /** See `DurableSession.placedRevision`. Null if the streams have changed, so that the session must follow its filters again. */
  readonly placedRevision: number | null;
  /** See `DurableSession.hasCommittedWatches`. */
  readonly hasCommittedWatches: boolean;
}

/** A grant carries the rows of a woken session as this array, and the state of a previous holder as a map (sessions/session-state.ts). */
export type PackedWoken = readonly [
  session: Uint8Array,
  progress: Uint8Array | null,
  placedRevision: number | null,
  hasCommittedWatches?: boolean,
];

export function encodeWoken({ session, progress, placedRevision, hasCommittedWatches }: Woken): Uint8Array {
  return pack([session, progress, placedRevision, hasCommittedWatches] satisfies PackedWoken);
}

export interface Restore extends Hold, StoredSession {
  /** Present if the session has slept. */
  readonly placedRevision?: number | null;
  /** The session's tenant was deleted, so the session must end. */
  readonly isOver?: boolean;
}

export const CLAIM: RequestKind<Claim, Grant | typeof REFUSED> = { name: 'claim-session', whenLeadEnds: 'ask-again', failsWhenDown: true };
/** The answer comes after the commit, and lists the places of the changes that were refused. */
export const SAVE: RequestKind<readonly Change[], readonly number[]> = { name: 'save-sessions', whenLeadEnds: 'ask-again' };
/** Gives up a session without a change of rows. */
export const RELEASE: RequestKind<Hold, never> = { name: 'release-session', whenLeadEnds: 'unknown' };
export const FOLLOW: RequestKind<Follow, Followed | typeof REFUSED> = { name: 'follow-filters', whenLeadEnds: 'ask-again' };
/** What a front holds, for a new leader. An empty list ends the report. */
export const REPORT: RequestKind<readonly ReportedHold[], never> = { name: 'report-sessions', whenLeadEnds: 'unknown' };

export const SURRENDER: FrontKind<Surrender, Surrendered> = { name: 'surrender-session' };
/** The epoch is over. The front drops its copy and saves nothing. */
export const REVOKE: FrontKind<Revocation, never> = { name: 'revoke-session' };
/** The front holds the session from now on, offline. The answer is false if the rows cannot be read. */
export const RESTORE: FrontKind<Restore, boolean> = { name: 'restore-session' };
/** Keeps a session awake for an operator's request. If the session has just fallen asleep, the answer comes after its last change. */
export const KEEP_AWAKE: FrontKind<string, true> = { name: 'keep-session-awake' };
/** A change of streams has brought topics of these sessions to groups in which they have no cursor. They start at these sequences. */
export const PLACE: FrontKind<readonly (readonly [key: string, starts: GroupPositions])[], true> = { name: 'place-sessions' };
