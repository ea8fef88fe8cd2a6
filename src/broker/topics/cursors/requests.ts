import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { FilterPositions } from '../ports.js';
import type { Gap } from './counted-losses.js';

/*
  What a persistent session asks of the log groups that it reads. A request names all groups that have one leader (`Peers.byLeader`), so a
  wildcard costs one request for each leader. Requests with positions are not repeated for a new leader, because the sequences of a group in
  memory begin anew. Answers travel in order with the pushes of their groups.
*/

/** A request of a session that has no answer yet. */
export interface OpenPull {
  /** For `Peers.forget`; 0 until it is sent. */
  ticket: number;
}

export interface PullRequest {
  /** The session that asks. Records that are not for it are passed over. */
  readonly session: number;
  /** The indexes to read, and from where on if that is further than the group's own position. */
  readonly filters: FilterPositions;
  readonly from: GroupPositions;
  /** The limits apply to each group. */
  readonly messagesMax: number;
  readonly bytesMax: number;
  /** Asks for large records as references. */
  readonly takesReferences?: boolean;
  /** Where the count of lost records begins, for the groups in which that is not the position in `from`. */
  readonly lossesFrom?: GroupPositions;
}

/** A reference to a large record. `order` and `isOwn` are as `orders` and `own` of `Pulled`. */
export type LargeRecord = readonly [group: GroupId, sequence: Sequence, order: number, isOwn: boolean];

export interface Pulled {
  /** In the order of the frames: how many are of this group, the position behind them, and whether nothing was left when it was read. */
  readonly groups: readonly (readonly [group: GroupId, count: number, next: Sequence, isCaughtUp: boolean])[];
  /** A 64-bit float, little-endian, for each frame: its sequence, and when it was published (base/arrival-clock.ts). */
  readonly sequences: Uint8Array;
  readonly orders: Uint8Array;
  /** The numbers of frames that the session published itself, and gets only by its subscriptions without No Local. */
  readonly own: readonly number[];
  /** How many records are left out because they had expired. */
  readonly expired: number;
  /** The records of the filters that have left the log, up to the new positions. Only groups with losses are listed. */
  readonly losses?: readonly (readonly [group: GroupId, gaps: readonly Gap[]])[];
  /** PUBLISH packets of MQTT 5, one behind the other. */
  readonly frames: Uint8Array;
  /** The large records that were left out. In a pull each is the next record of its group, which is then not caught up. */
  readonly large?: readonly LargeRecord[];
}

export interface InFlightRequest {
  readonly sequences: readonly Sequence[];
  readonly takesReferences: boolean;
}

export interface DeliveredRequest {
  /** They must rise. */
  readonly sequences: readonly Sequence[];
  /** For each sequence the hash of the topic under which it was pushed, as a signed 32-bit integer. */
  readonly topicHashes: readonly number[];
}

export interface CountRequest extends Pick<PullRequest, 'filters' | 'from'> {
  /** Asks to list the groups without a waiting record too, which saves pulling from them. */
  readonly listsEmpty?: boolean;
  /** The number of resting groups (cursors.ts) at the end of `from`. With `listsEmpty`, the empty ones may be listed as `RESTING_GROUPS`. */
  readonly resting?: number;
  /** Asks for an exact count. A record that several filters match then counts once, unless the backlog is very long. */
  readonly isExact?: boolean;
  /** Asks not to estimate the bytes, for which records would have to be read. */
  readonly skipsBytes?: boolean;
}

/** The group of an answer's last entry, if that stands for all resting groups that the answer does not list. */
export const RESTING_GROUPS: GroupId = -1;

/** A record that several filters match counts several times, and bytes are estimated. The next record gets at least the sequence `end`. */
export type CountedGroup = readonly [group: GroupId, count: number, bytes: number, end: Sequence, lost?: number];

export interface WeighRequest extends Omit<PullRequest, 'from'> {
  /** Each ends where the count ended. Later messages did not wait, because the client is there. */
  readonly stretches: readonly (readonly [group: GroupId, from: Sequence, end: Sequence])[];
  /** When the client left, in microseconds since the epoch. */
  readonly leftUs: number;
}

/** The messages of a group that wait for a session: their number, and stretches of the newest, from the newest back. */
export interface WeighedGroup {
  readonly group: GroupId;
  readonly count: number;
  readonly stretches: readonly WeighedStretch[];
  /** The part of these stretches that was published after the client had left. */
  readonly sinceLeft: readonly [messages: number, bytes: number];
}

export interface WeighedStretch {
  /** The sequence of the first message, and when it was published. */
  readonly first: Sequence;
  readonly order: number;
  readonly messages: number;
  readonly bytes: number;
}

/** `at` is the place of the session in the asker's list. */
export type SurveyedSession = readonly [at: number, filters: FilterPositions, from: GroupPositions];
/** `oldestMs` is in milliseconds since the epoch. */
export type SurveyFinding = readonly [at: number, waiting: number, oldestMs: number];

/** Asks for what the indexes of the filters have. */
export const PULL: RequestKind<PullRequest, Pulled> = { name: 'pull', whenLeadEnds: 'unknown', failsWhenDown: true };

/** Asks for the records with exactly these sequences, which must rise. */
export const FETCH_RECORDS: RequestKind<readonly Sequence[], Pulled> = { name: 'fetch-records', whenLeadEnds: 'ask-again' };

/** Like `FETCH_RECORDS`, but includes expired messages, because their delivery has begun (MQTT-4.3.3-7). */
export const FETCH_IN_FLIGHT: RequestKind<InFlightRequest, Pulled> = { name: 'fetch-in-flight', whenLeadEnds: 'ask-again' };

/** Like `FETCH_RECORDS`, for records that were pushed before and may not name their topics. */
export const FETCH_DELIVERED: RequestKind<DeliveredRequest, Pulled> = { name: 'fetch-delivered', whenLeadEnds: 'ask-again' };

/** Asks how much waits at most. */
export const COUNT_WAITING: RequestKind<CountRequest, readonly CountedGroup[]> = {
  name: 'count-waiting',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};

/** Asks exactly how much waits, and how large the newest messages are, up to the limits. */
export const WEIGH_WAITING: RequestKind<WeighRequest, readonly WeighedGroup[]> = {
  name: 'weigh-waiting',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};

/** Asks about how much waits for several sessions, and since when. The answer has those for which something does. */
export const SURVEY: RequestKind<readonly SurveyedSession[], readonly SurveyFinding[]> = {
  name: 'survey',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};
