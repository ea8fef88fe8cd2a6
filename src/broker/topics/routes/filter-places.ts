import type { GroupId } from '../../../journal/ports.js';
import type { ShardId } from '../../core/model.js';

/** Says which log groups need to know an exact filter (cluster/topic-groups.ts). */
export interface FilterPlacement {
  /** Returns null for a filter that every shard is told. */
  homeOf(filter: string): GroupId | null;
  /** Returns the log groups that may deliver stored messages of the topic. */
  storesOf(filter: string): readonly GroupId[];
  ownerOf(group: GroupId): ShardId;
}

interface Place {
  readonly home: GroupId;
  /** The list only grows, because a log group may still have records to deliver when the topic has left it. */
  stores: readonly GroupId[];
}

/**
 * Remembers where this shard has announced each of its exact filters. It keeps log groups, because a split gives them other lanes. A filter
 * without an entry is announced to every shard.
 */
export class FilterPlaces {
  readonly #placement: FilterPlacement;
  readonly #places = new Map<string, Place>();

  constructor(placement: FilterPlacement) {
    this.#placement = placement;
  }

  add(filter: string): void {
    const home = this.#placement.homeOf(filter);
    if (home !== null) this.#places.set(filter, { home, stores: this.#placement.storesOf(filter) });
  }

  remove(filter: string): void {
    this.#places.delete(filter);
  }

  /** Returns null if every shard is told the filter. */
  groupsOf(filter: string): readonly GroupId[] | null {
    const place = this.#places.get(filter);
    return place === undefined ? null : [place.home, ...place.stores];
  }

  /** Like `groupsOf`, for a filter that this shard does not announce by its name. */
  groupsNeeding(filter: string): readonly GroupId[] | null {
    const home = this.#placement.homeOf(filter);
    return home === null ? null : [home, ...this.#placement.storesOf(filter)];
  }

  /** Returns null if every shard is told the filter. */
  lanesOf(filter: string): readonly ShardId[] | null {
    const groups = this.groupsOf(filter);
    return groups && this.#ownersOf(groups);
  }

  concerns(filter: string, shard: ShardId): boolean {
    const place = this.#places.get(filter);
    const isOwner = (group: GroupId): boolean => this.#placement.ownerOf(group) === shard;
    return place === undefined || isOwner(place.home) || place.stores.some(isOwner);
  }

  /** Calls `tell` for each lane that needs a filter because the streams have changed. */
  onStreamsChanged(tell: (lane: ShardId, filter: string) => void): void {
    for (const [filter, place] of this.#places) {
      const { stores } = place;
      const added = this.#placement.storesOf(filter).filter((group, at) => stores[at] !== group && !stores.includes(group));
      if (added.length === 0) continue;
      const lanes = this.#ownersOf(added).filter((lane) => !this.concerns(filter, lane));
      place.stores = [...stores, ...added];
      for (const lane of lanes) tell(lane, filter);
    }
  }

  #ownersOf(groups: readonly GroupId[]): ShardId[] {
    return [...new Set(groups.map((group) => this.#placement.ownerOf(group)))];
  }
}
