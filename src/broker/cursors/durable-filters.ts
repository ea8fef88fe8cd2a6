import { assert } from '../../base/assert.js';
import type { GroupId, Sequence } from '../../journal/ports.js';
import type { GroupPositions, ShardId } from '../model.js';
import { Interest } from '../routes/interest.js';
import { TopicTrie } from '../routes/topic-trie.js';
import { type LogChoice, type MovingHost, MovingTopics } from './moving-topics.js';

interface Add {
  readonly kind: 'durable-add';
  readonly ticket: number;
  readonly filter: string;
  /** As the asker knows the streams: the owner may not yet. */
  readonly logs: LogChoice;
  /** The filter is not new, and its topic has moved. */
  readonly isFollowing: boolean;
}

export type DurableFilterMessage =
  | Add
  | { readonly kind: 'durable-added'; readonly ticket: number; readonly positions: GroupPositions }
  | { readonly kind: 'durable-remove'; readonly filter: string }
  | { readonly kind: 'durable-followed'; readonly revision: number }
  | { readonly kind: 'durable-unclaimed'; readonly filter: string }
  | { readonly kind: 'durable-queued'; readonly filter: string; readonly isQueued: boolean };

export interface DurableHost extends MovingHost {
  readonly self: ShardId;
  /** To a peer, or to this shard itself: then it is handled before the call returns. */
  post(to: ShardId, message: DurableFilterMessage): void;
  /** Owner of the only log that has messages for the filter; -1 if any log may have some. */
  ownerOf(filter: string): ShardId;
  /** Nobody wants the filter any more. */
  onUnwanted(filter: string): void;
  /** Routes are compiled anew. */
  onChanged(): void;
}

/** A filter as the owner of logs sees it. */
interface OwnedFilter {
  readonly filter: string;
  readonly shards: Set<ShardId>;
  /** Queues of this shard that read it (shared/shared-queues.ts). */
  queues: number;
  /** A successor of this shard would know of it. */
  isStored: boolean;
}

interface Round {
  readonly question: Add;
  readonly awaited: Set<ShardId>;
  readonly positions: (readonly [GroupId, Sequence])[];
  readonly done: (positions: GroupPositions) => void;
}

/*
  Filters of sessions that outlive their connection. The owner of a log keeps an index for each of them:

    shard of the session                          owners of logs (all of them, or the one that has an exact filter's topic)
      add --------------- durable-add ---------->   from now on each record that matches is in the index
      done(positions) <-- durable-added ---------   from these sequences on
      remove ------------ durable-remove ------->   the index ends with the last shard that wants it

  A queue may have no members, and so no subscription that other shards know of. They hear of its filter by durable-queued.
  When streams change, sessions follow their topics by another durable-add each, and durable-followed says that all have (moving-topics.ts).
*/
export class DurableFilters {
  /** Set once by the engine: keeps a filter that another shard wants, for a successor of this one. */
  store: (filter: string, done: (isStored: boolean) => void) => void = (_filter, done) => done(true);
  readonly #host: DurableHost;
  /** How many subscriptions of this shard want a filter. */
  readonly #wanted = new Map<string, number>();
  readonly #owned: TopicTrie<OwnedFilter>;
  readonly #moving: MovingTopics;
  readonly #rounds = new Map<number, Round>();
  /** Filters of the queues of other shards. */
  readonly #queued: Interest;
  /** How often each peer was replaced: a successor did not ask what its predecessor asked. */
  readonly #lives: Uint32Array;
  #ticketLast = 0;
  /** Soon after the start somebody may want a filter and not have said so yet. */
  #areAllHeard = false;

  constructor(host: DurableHost, hashSeed: number) {
    this.#host = host;
    this.#owned = new TopicTrie(hashSeed);
    this.#moving = new MovingTopics(host);
    this.#queued = new Interest(host.shardCount, hashSeed);
    this.#lives = new Uint32Array(host.shardCount);
  }

  /** Nobody keeps a filter on the logs of this shard, and no other has a queue. */
  get isEmpty(): boolean {
    return this.#owned.size === 0 && this.#queued.filterCount === 0;
  }

  get waitingCount(): number {
    return this.#rounds.size;
  }

  /** Filters that are on the disk, with an index or without. Who wants them will say so. */
  restore(filters: Iterable<string>): void {
    for (const filter of filters)
      if (this.#owned.get(filter) === undefined) this.#owned.set(filter, { filter, shards: new Set(), queues: 0, isStored: true });
    this.#host.onChanged();
  }

  /** Those that a topic matches, of this shard's logs. @param isHeardElsewhere another shard has subscribers to it. */
  matching(topic: string, isHeardElsewhere: boolean): readonly string[] {
    const isExpected = isHeardElsewhere && this.#moving.hasMoved(topic) && this.#owned.get(topic) === undefined;
    if (this.#owned.size === 0 && !isExpected) return NO_FILTERS;
    if (isExpected) this.#moving.provisional.add(topic);
    const filters: string[] = isExpected ? [topic] : [];
    this.#owned.match(topic, ({ filter }) => filters.push(filter));
    return filters;
  }

  /** Whether a queue of another shard reads the topic. */
  isQueuedOn(shard: ShardId, topic: string): boolean {
    return this.#queued.shardsOf(topic).includes(shard);
  }

  /** A subscription more. `done` when every owner indexes the filter. */
  add(filter: string, done: (positions: GroupPositions) => void): void {
    this.#wanted.set(filter, (this.#wanted.get(filter) ?? 0) + 1);
    this.#ask(filter, false, done);
  }

  /** Streams are other than before, by this revision of the catalogue. @param relocate calls `follow` for each filter that `hasMoved`. */
  onStreamsChanged(revision: number, relocate: () => void): void {
    this.#moving.onChange(revision);
    this.#host.onChanged();
    relocate();
    for (let shard = 0; shard < this.#host.shardCount; shard += 1) this.#host.post(shard, { kind: 'durable-followed', revision });
  }

  hasMoved(filter: string): boolean {
    return this.#moving.hasMoved(filter);
  }

  /** A filter that was added: `done` when every owner indexes it, also those that have become one since. */
  follow(filter: string, done: (positions: GroupPositions) => void): void {
    this.#ask(filter, this.hasMoved(filter), done);
  }

  /** Provisional indexes that nobody has asked for end. */
  onTick(): void {
    const moving = this.#moving;
    moving.prune();
    if (!moving.isSettled || moving.provisional.size === 0) return;
    for (const filter of moving.provisional) if (this.#owned.get(filter) === undefined) this.#host.onUnwanted(filter);
    moving.provisional.clear();
    this.#host.onChanged();
  }

  /** A subscription less. */
  remove(filter: string): void {
    const count = this.#wanted.get(filter);
    assert(count !== undefined, 'what is removed was added');
    if (count > 1) {
      this.#wanted.set(filter, count - 1);
      return;
    }
    this.#wanted.delete(filter);
    for (const owner of this.#ownersOf(filter)) this.#host.post(owner, { kind: 'durable-remove', filter });
  }

  onMessage(from: ShardId, message: DurableFilterMessage): void {
    switch (message.kind) {
      case 'durable-add':
        this.#onAdd(from, message);
        return;
      case 'durable-added':
        this.onAdded(from, message.ticket, message.positions);
        return;
      case 'durable-remove':
        this.onRemove(from, message.filter);
        return;
      case 'durable-followed':
        this.#moving.onFollowed(from, message.revision);
        return;
      case 'durable-unclaimed':
        if (this.#wanted.has(message.filter)) this.#host.post(from, this.#questionOf(NO_ANSWER, message.filter, false));
        return;
      case 'durable-queued':
        if (message.isQueued) this.#queued.add(from, message.filter);
        else this.#queued.remove(from, message.filter);
        this.#host.onChanged();
        return;
    }
  }

  #onAdd(from: ShardId, { ticket, filter, logs, isFollowing }: Add): void {
    const owned = this.#own(filter);
    const life = this.#lives[from];
    const positions = isFollowing ? this.#moving.positionsSince(logs) : this.#host.positions(logs);
    const answer = (): void => {
      if (ticket !== NO_ANSWER && this.#lives[from] === life) this.#host.post(from, { kind: 'durable-added', ticket, positions });
    };
    owned.shards.add(from);
    // A successor restores its own sessions before it takes appends.
    if (owned.isStored || from === this.#host.self) answer();
    else
      this.store(filter, (isStored) => {
        owned.isStored ||= isStored;
        answer();
      });
  }

  onAdded(from: ShardId, ticket: number, positions: GroupPositions): void {
    const round = this.#rounds.get(ticket);
    if (round === undefined) return;
    round.awaited.delete(from);
    round.positions.push(...positions);
    if (round.awaited.size > 0) return;
    this.#rounds.delete(ticket);
    round.done(round.positions);
  }

  onRemove(from: ShardId, filter: string): void {
    const owned = this.#owned.get(filter);
    if (owned === undefined) return;
    owned.shards.delete(from);
    if (owned.shards.size === 0 && owned.queues === 0 && this.#areAllHeard) this.#drop(filter);
  }

  /** A queue of this shard reads the filter's index from now on. */
  keep(filter: string): void {
    const owned = this.#own(filter);
    owned.queues += 1;
    if (owned.queues === 1) this.#tellQueued(filter, true);
    this.#host.onChanged();
  }

  /** And no longer. */
  letGo(filter: string): void {
    const owned = this.#owned.get(filter);
    assert(owned !== undefined && owned.queues > 0, 'what is let go was kept');
    owned.queues -= 1;
    if (owned.queues === 0) this.#tellQueued(filter, false);
    if (owned.queues === 0 && owned.shards.size === 0 && this.#areAllHeard) this.#drop(filter);
    else this.#host.onChanged();
  }

  /** After the start, before `dropUnwanted`. An exact filter is told to the owner of its topic's log, and that may have been this shard once. */
  offerUnwanted(): void {
    for (const filter of this.#unwanted())
      for (let shard = 0; shard < this.#host.shardCount; shard += 1) this.#host.post(shard, { kind: 'durable-unclaimed', filter });
  }

  /** Indexes that were on the disk and that no shard has asked for since the start. */
  dropUnwanted(): void {
    this.#areAllHeard = true;
    for (const filter of this.#unwanted()) this.#drop(filter);
  }

  /** The successor has its indexes from the disk; it learns who wants them, and is asked again what waited. */
  onPeerReplaced(peer: ShardId): void {
    this.#lives[peer] += 1;
    this.#queued.forget(peer);
    for (const { filter, queues } of this.#owned.values())
      if (queues > 0) this.#host.post(peer, { kind: 'durable-queued', filter, isQueued: true });
    for (const filter of this.#wanted.keys())
      if (this.#ownersOf(filter).includes(peer)) this.#host.post(peer, this.#questionOf(NO_ANSWER, filter, false));
    for (const { question, awaited } of this.#rounds.values()) if (awaited.has(peer)) this.#host.post(peer, question);
  }

  #ask(filter: string, isFollowing: boolean, done: (positions: GroupPositions) => void): void {
    this.#ticketLast += 1;
    const question = this.#questionOf(this.#ticketLast, filter, isFollowing);
    const owners = this.#ownersOf(filter);
    this.#rounds.set(question.ticket, { question, awaited: new Set(owners), positions: [], done });
    for (const owner of owners) this.#host.post(owner, question);
  }

  #questionOf(ticket: number, filter: string, isFollowing: boolean): Add {
    return { kind: 'durable-add', ticket, filter, logs: this.#moving.logsOf(filter), isFollowing };
  }

  #unwanted(): string[] {
    return [...this.#owned.values()].filter(({ shards, queues }) => shards.size === 0 && queues === 0).map(({ filter }) => filter);
  }

  #own(filter: string): OwnedFilter {
    const known = this.#owned.get(filter);
    if (known !== undefined) return known;
    const owned: OwnedFilter = { filter, shards: new Set(), queues: 0, isStored: false };
    this.#owned.set(filter, owned);
    this.#host.onChanged();
    return owned;
  }

  #tellQueued(filter: string, isQueued: boolean): void {
    const { self, shardCount } = this.#host;
    for (let peer = 0; peer < shardCount; peer += 1) if (peer !== self) this.#host.post(peer, { kind: 'durable-queued', filter, isQueued });
  }

  #drop(filter: string): void {
    this.#owned.delete(filter);
    if (!this.#moving.provisional.has(filter)) this.#host.onUnwanted(filter);
    this.#host.onChanged();
  }

  #ownersOf(filter: string): readonly ShardId[] {
    const { self, shardCount, ownerOf } = this.#host;
    const owner = ownerOf(filter);
    if (owner >= 0) return [owner];
    // Itself last: its answer may come within the call.
    const owners: ShardId[] = [];
    for (let shard = 0; shard < shardCount; shard += 1) if (shard !== self) owners.push(shard);
    owners.push(self);
    return owners;
  }
}

const NO_ANSWER = 0;
const NO_FILTERS: readonly string[] = [];
