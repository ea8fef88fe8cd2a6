import type { ShardId } from '../../../core/model.js';
import type { FrontKind } from '../../../core/peers/ports.js';
import type { ExactInterest } from '../interest-scope.js';

/* These requests cross between nodes. Each belongs to one link, and is never repeated on the next. */

export interface Greeting {
  /** The lane has retained messages that a hash of their topic would not find, because their stream has got more partitions. */
  readonly hasMisplacedRetained: boolean;
}

export interface PeerReport {
  /** The peer has told the lane all filters that it needs by this revision of the streams. */
  readonly revision: number;
  readonly hasRetainedInFlight: boolean;
}

export interface CacheChange {
  readonly from: ShardId;
  /** Routing names. */
  readonly topics: readonly string[];
  /** `add-all` and `remove-all` concern every topic whose home the lane leads, and leave the single topics as they are. */
  readonly action: 'add' | 'remove' | 'add-all' | 'remove-all';
}

export type TopicUpdate = readonly [routing: string, interest: ExactInterest, awaitsRetained: boolean];

/** A lane sends this when a link begins. The answer proves that the peer has dropped what it had cached from an earlier link or leader. */
export const GREET: FrontKind<Greeting, PeerReport> = { name: 'route-greet' };

/** The peer answers when it has heard of this revision of the streams, or after a second. */
export const AWAIT_REVISION: FrontKind<number, PeerReport> = { name: 'route-await-revision' };

/** The peer answers when its retained messages so far are stored: those that match a filter, or with null all. */
export const AWAIT_RETAINED: FrontKind<string | null, true> = { name: 'route-await-retained' };

/** Asks the lane of some topics' homes to report their subscribers, or to stop that. The current subscribers arrive before the answer. */
export const CHANGE_CACHE: FrontKind<CacheChange, true> = { name: 'route-change-cache' };

export const UPDATE_CACHE: FrontKind<readonly TopicUpdate[], true> = { name: 'route-update-cache' };

/** A front says that it routes messages itself, so wildcard subscriptions must wait for it. The earlier ones arrive before the answer. */
export const ANNOUNCE_PUBLISHER: FrontKind<ShardId, true> = { name: 'route-announce-publisher' };
