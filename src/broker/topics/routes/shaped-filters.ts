import type { ShardId } from '../../core/model.js';
import { hashOfFilter } from '../filters/filter-shapes.js';
import { HashOwners } from './hash-owners.js';

/** The number of changes in one message. */
const PAGE_CHANGES = 8192;

/** The hashes of filters that a shard has gained, and the negated hashes of those that it has lost. They cross between nodes. */
export type ShapedChanges = readonly number[];

export interface ShapedFiltersParts {
  readonly self: ShardId;
  readonly seed: number;
  members(): readonly ShardId[];
  /** Keeps its order with all other messages and requests to that shard. */
  postShaped(to: ShardId, changes: ShapedChanges): void;
  /** Some topics have another plan now. */
  onShapedAdded(): void;
}

/**
 * The filters that the homes of all shards watch by a shape, as hashes. A shape's row makes a log group index every topic that fits it. With
 * this set, a topic that no session has subscribed to costs nothing. The set is not stored, and each shard tells its part to every other.
 */
export class ShapedFilters {
  readonly #parts: ShapedFiltersParts;
  readonly #all: HashOwners;
  /** The number of further subscriptions on this shard, for the hashes that have more than one. */
  readonly #repeats = new Map<number, number>();
  #untold: number[] = [];

  constructor(parts: ShapedFiltersParts) {
    this.#parts = parts;
    this.#all = new HashOwners(parts.seed);
  }

  /** A filter counts once for each shard that has it. */
  get size(): number {
    return this.#all.size;
  }

  has(hash: number): boolean {
    return this.#all.has(hash);
  }

  /** One more session of this shard's homes has the filter. */
  add(filter: string): void {
    const hash = hashOfFilter(filter);
    if (this.#all.add(hash, this.#parts.self)) {
      this.#untold.push(hash);
      this.#parts.onShapedAdded();
    } else this.#repeats.set(hash, (this.#repeats.get(hash) ?? 0) + 1);
  }

  remove(filter: string): void {
    const hash = hashOfFilter(filter);
    const repeats = this.#repeats.get(hash) ?? 0;
    if (repeats > 1) this.#repeats.set(hash, repeats - 1);
    else if (repeats === 1) this.#repeats.delete(hash);
    else {
      this.#all.delete(hash, this.#parts.self);
      this.#untold.push(-hash);
    }
  }

  /** Sends the changes since the last call. A shard that answers a later request has heard them. */
  tell(): void {
    const changes = this.#untold;
    if (changes.length === 0) return;
    this.#untold = [];
    for (const shard of this.#parts.members()) if (shard !== this.#parts.self) this.#post(shard, changes);
  }

  onMessage(from: ShardId, changes: ShapedChanges): void {
    for (const change of changes) {
      if (change > 0) this.#all.add(change, from);
      else this.#all.delete(-change, from);
    }
    this.#parts.onShapedAdded();
  }

  /** The successor may hear the untold changes too, which leads to the same set. */
  onPeerReplaced(peer: ShardId): void {
    this.#all.deleteOwner(peer);
    if (this.#parts.members().includes(peer)) this.#post(peer, this.#all.hashesOf(this.#parts.self));
  }

  #post(to: ShardId, changes: ShapedChanges): void {
    for (let at = 0; at < changes.length; at += PAGE_CHANGES) this.#parts.postShaped(to, changes.slice(at, at + PAGE_CHANGES));
  }
}
