import type { GroupId } from '../../../journal/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { RequestKind } from '../../core/peers/ports.js';

/* What a home asks of the log groups on disk. Every request is safe to repeat. */

/** Filters in one request or answer, and the characters of their names. */
export const PAGE_FILTERS_MAX = 1024;
export const PAGE_CHARACTERS_MAX: number = 1024 * 1024;

export interface Watch {
  readonly home: GroupId;
  /** The group indexes these filters from now on. */
  readonly filters: readonly string[];
  /** Lists for each of `filters` the homes that watch it, in place of `home`. */
  readonly homes?: readonly (readonly GroupId[])[];
  /**
   * The group keeps the indexes of these filters if it has any: their topics have moved away, and a session may not have read all. Only nodes
   * of 0.11 fill it, for subscriptions from before their own upgrade, and they read it without a default.
   */
  readonly formerFilters: readonly string[];
  /** Shared queues that get a part in the group or in its sibling. */
  readonly queues: readonly (readonly [key: string, group: GroupId])[];
  /** The answer waits until the group has committed this and everything before it. */
  readonly awaitsCommit: boolean;
  /** It also waits for what the leader holds for direct streams. Only a change of streams asks for that. */
  readonly awaitsUploads?: boolean;
}

export interface Watched {
  /** The next sequences of the group and of its sibling. */
  readonly positions: GroupPositions;
  /** The former filters that the group has indexes of. */
  readonly kept: readonly string[];
  readonly isCommitted: boolean;
  /** When the leader began, and with it the sequences of the sibling in memory. Milliseconds since the epoch. */
  readonly leadBeganMs: number;
}

/** Asks the leader of several groups on disk where they and their siblings are. It changes nothing. */
export interface Locate {
  readonly groups: readonly GroupId[];
  readonly filters: readonly string[];
}

export interface Located extends Pick<Watched, 'positions' | 'leadBeganMs'> {
  /** The groups that have an index for a filter, which is named by its place in the request. */
  readonly indexed: readonly (readonly [at: number, group: GroupId])[];
}

interface Unwatch {
  readonly home: GroupId;
  readonly filters: readonly string[];
}

export interface ListWatched {
  /** The first of `homes`. */
  readonly home: GroupId;
  /** Asks for the filters of all these homes. */
  readonly homes: readonly GroupId[];
  readonly skip: number;
}

export interface WatchedPage {
  readonly filters: readonly string[];
  /** Lists for each filter the requested homes that watch it. */
  readonly homes: readonly (readonly GroupId[])[];
  /** The number of rows to skip for the next page; null after the last page. */
  readonly next: number | null;
}

export const WATCH: RequestKind<Watch, Watched> = { name: 'watch', whenLeadEnds: 'ask-again', failsWhenDown: true };
export const LOCATE: RequestKind<Locate, Located> = { name: 'locate', whenLeadEnds: 'ask-again', failsWhenDown: true };
export const UNWATCH: RequestKind<Unwatch, true> = { name: 'unwatch', whenLeadEnds: 'ask-again', failsWhenDown: true };
export const LIST_WATCHED: RequestKind<ListWatched, WatchedPage> = { name: 'list-watched', whenLeadEnds: 'ask-again', failsWhenDown: true };
