import type { ShardId } from '../../core/model.js';
import type { PeerMessage } from '../peer-messages.js';
import type { PeerLinks } from '../ports.js';
import { isShared } from '../shared/shared-keys.js';
import { type FilterPlacement, FilterPlaces } from './filter-places.js';
import { InterestBatches } from './interest-batches.js';
import type { SharedGroups } from './shared-groups.js';
import { NO_ANSWER } from './subscribe-rounds.js';
import type { Subscriptions } from './subscriptions.js';

/** Tells the other shards of this shard's subscriptions (interest.ts). */
export class Announcements<S> {
  readonly #subscriptions: Subscriptions<S>;
  readonly #groups: SharedGroups<S>;
  readonly #links: PeerLinks;
  /** Null while every shard is told every filter. */
  #places: FilterPlaces | null = null;
  /** Null until the shard ends its turns with `endTurn`. */
  #batches: InterestBatches | null = null;

  constructor(subscriptions: Subscriptions<S>, groups: SharedGroups<S>, links: PeerLinks) {
    this.#links = links;
    this.#subscriptions = subscriptions;
    this.#groups = groups;
  }

  /** Null: nobody here wants the filter. */
  of(filter: string, ticket: number): PeerMessage | null {
    if (!isShared(filter)) {
      return this.#subscriptions.hasFilter(filter)
        ? { kind: 'interest-add', ticket, filter, wantsRetained: false, members: 0, group: 0 }
        : null;
    }
    const group = this.#groups.get(filter);
    if (group === undefined || group.members.length === 0) return null;
    const members = group.members.length;
    return { kind: 'interest-add', ticket, filter, wantsRetained: false, members, group: group.number };
  }

  usePlacement(placement: FilterPlacement): void {
    this.#places = new FilterPlaces(placement);
    this.useBatches();
  }

  useBatches(): void {
    this.#batches = new InterestBatches((to, message) => this.#links.send(to, message));
  }

  /** Returns the shards that are told a filter. */
  shardsOf(filter: string): readonly ShardId[] {
    return this.#places?.lanesOf(filter) ?? this.#links.members;
  }

  onFirstSubscription(filter: string): void {
    this.#places?.add(filter);
  }

  /** Other subscribers may still have the filter. The peers hear how many members a shared subscription has left. */
  onWithdrawn(filter: string): void {
    if (this.#links.members.length === 1 && this.#places === null) return;
    const announcement = this.of(filter, NO_ANSWER);
    if (announcement === null) {
      this.sendToPeers(this.shardsOf(filter), { kind: 'interest-remove', filter });
      this.#places?.remove(filter);
    } else if (isShared(filter)) this.sendToPeers(this.#links.members, announcement);
  }

  onStreamsChanged(): void {
    this.#places?.onStreamsChanged((lane, filter) => {
      const announcement = this.of(filter, NO_ANSWER);
      if (announcement !== null) this.sendToPeers([lane], announcement);
    });
  }

  /** All messages of the broker pass here, so that none overtakes a batch of filters. */
  send(to: ShardId, message: PeerMessage): void {
    if (this.#batches === null) this.#links.send(to, message);
    else this.#batches.send(to, message);
  }

  sendToPeers(shards: readonly ShardId[], message: PeerMessage): void {
    for (const shard of shards) if (shard !== this.#links.self) this.send(shard, message);
  }

  sendBatches(): void {
    this.#batches?.endTurn();
  }

  discardBatch(to: ShardId): void {
    this.#batches?.discard(to);
  }

  /** Lists the filters that a peer needs. */
  *filtersFor(peer: ShardId): Generator<string, void, undefined> {
    for (const filter of this.#subscriptions.filters()) if (this.#places?.concerns(filter, peer) !== false) yield filter;
    for (const group of this.#groups.values()) if (group.members.length > 0) yield group.key;
  }
}
