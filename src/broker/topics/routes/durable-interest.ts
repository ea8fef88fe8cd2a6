import { assert } from '../../../base/assert.js';
import type { ShardId } from '../../core/model.js';
import { isShape, patternOf } from '../filters/filter-shapes.js';
import type { FilterPlaces } from './filter-places.js';
import { Interest } from './interest.js';
import { TopicTrie } from './topic-trie.js';

export interface DurableInterestMessage {
  readonly kind: 'durable-interest';
  readonly filter: string;
  readonly isWanted: boolean;
  /** The sender has no reader with this very filter, which is the pattern of these shapes. Version 0.11 ignores the field. */
  readonly shapes?: readonly string[];
}

export interface DurableInterestParts {
  readonly self: ShardId;
  readonly seed: number;
  members(): readonly ShardId[];
  /** A message to this shard itself is handled within the call. */
  post(to: ShardId, message: DurableInterestMessage): void;
  /** The plans of the filter must be compiled again. */
  onChanged(filter: string): void;
}

/**
 * The filters of all persistent sessions and shared queues of the broker, as far as this shard needs them. It tells a shard that does not
 * lead a topic's log whether a Kafka record for that topic needs a copy there. Like all interest it is told again to a shard's successor.
 */
export class DurableInterest {
  /** Null while every shard is told every filter. */
  places: FilterPlaces | null = null;
  readonly #parts: DurableInterestParts;
  readonly #all: Interest;
  /** The shapes of each shard, by their patterns. */
  readonly #shapes: TopicTrie<Map<ShardId, readonly string[]>>;
  /** How many readers on this shard have each filter or shape. */
  readonly #own = new Map<string, number>();
  /** The shapes among those, by their patterns. */
  readonly #ownShapes = new Map<string, readonly string[]>();

  constructor(parts: DurableInterestParts) {
    this.#parts = parts;
    this.#all = new Interest(parts.seed);
    this.#shapes = new TopicTrie(parts.seed);
  }

  get isEmpty(): boolean {
    return this.#all.filterCount === 0 && this.#shapes.size === 0;
  }

  has(filter: string): boolean {
    return this.#all.has(filter) || this.#shapes.get(filter) !== undefined;
  }

  filters(): Iterable<string> {
    return [...this.#all.filters(), ...this.#shapes.filters()];
  }

  /** Shapes do not count here. */
  matches(routing: string): boolean {
    return this.#all.shardsOf(routing).length > 0;
  }

  /** Lists the shapes that a topic fits. One that several shards have is listed for each. */
  shapesOf(routing: string): string[] {
    const found: string[] = [];
    this.#shapes.match(routing, (byShard) => found.push(...[...byShard.values()].flat()));
    return found;
  }

  /** @param name a filter or a shape. */
  add(name: string): void {
    const count = this.#own.get(name) ?? 0;
    this.#own.set(name, count + 1);
    if (count > 0) return;
    const filter = patternOf(name);
    if (isShape(name)) this.#ownShapes.set(filter, [...(this.#ownShapes.get(filter) ?? []), name]);
    this.places?.add(filter);
    this.#tellOthers(filter);
  }

  remove(name: string): void {
    const count = this.#own.get(name);
    assert(count !== undefined, 'a filter is added before it is removed');
    if (count > 1) {
      this.#own.set(name, count - 1);
      return;
    }
    this.#own.delete(name);
    const filter = patternOf(name);
    const shapes = this.#ownShapes.get(filter)?.filter((shape) => shape !== name) ?? [];
    if (shapes.length > 0) this.#ownShapes.set(filter, shapes);
    else this.#ownShapes.delete(filter);
    this.#tellOthers(filter);
    this.places?.remove(filter);
  }

  onStreamsChanged(): void {
    this.places?.onStreamsChanged((lane, filter) => this.#parts.post(lane, this.#messageOf(filter)));
  }

  onMessage(from: ShardId, { filter, isWanted, shapes }: DurableInterestMessage): void {
    if (isWanted && shapes === undefined) this.#all.add(from, filter);
    else this.#all.remove(from, filter);
    if (shapes === undefined) this.#removeShapes(from, filter);
    else this.#shapes.set(filter, (this.#shapes.get(filter) ?? new Map<ShardId, readonly string[]>()).set(from, shapes));
    this.#parts.onChanged(filter);
  }

  onPeerReplaced(peer: ShardId): void {
    const patterns = [...this.#shapes.filters()].filter((pattern) => this.#removeShapes(peer, pattern));
    for (const filter of [...this.#all.forget(peer), ...patterns]) this.#parts.onChanged(filter);
    if (!this.#parts.members().includes(peer)) return;
    for (const name of this.#own.keys()) {
      const filter = patternOf(name);
      if (this.places?.concerns(filter, peer) !== false) this.#parts.post(peer, this.#messageOf(filter));
    }
  }

  /** @returns whether the shard had shapes with the pattern. */
  #removeShapes(shard: ShardId, pattern: string): boolean {
    const byShard = this.#shapes.size === 0 ? undefined : this.#shapes.get(pattern);
    if (byShard?.delete(shard) !== true) return false;
    if (byShard.size === 0) this.#shapes.delete(pattern);
    return true;
  }

  #messageOf(filter: string): DurableInterestMessage {
    const kind = 'durable-interest';
    const isWanted = this.#own.has(filter);
    const shapes = isWanted ? undefined : this.#ownShapes.get(filter);
    return shapes === undefined ? { kind, filter, isWanted } : { kind, filter, isWanted: true, shapes };
  }

  #tellOthers(filter: string): void {
    const { post } = this.#parts;
    const members = this.#parts.members();
    // A single shard leads every log, and its rows are exact.
    if (members.length === 1 && this.places === null) return;
    const message = this.#messageOf(filter);
    for (const shard of this.places?.lanesOf(filter) ?? members) post(shard, message);
  }
}
