import { assert } from '../../../base/assert.js';
import { matchesFilter } from '../../../base/filter-match.js';
import type { Receiver, SubscriptionOptions } from '../../core/model.js';
import { isShared } from '../shared/shared-keys.js';
import type { SharedGroups } from './shared-groups.js';
import { MergedReceiver, mergeReceivers, Subscription } from './subscription.js';
import { TopicTrie } from './topic-trie.js';

class ByFilter<S> extends Map<string, Subscription<S>> {
  /** The sum of the lengths of its filters. */
  characters = 0;

  add(subscription: Subscription<S>): this {
    this.characters += subscription.filter.length;
    return this.set(subscription.filter, subscription);
  }

  remove({ filter }: Subscription<S>): void {
    if (this.delete(filter)) this.characters -= filter.length;
  }
}

/** What one subscriber has: most have one subscription, and need no map for it. */
type Held<S> = Subscription<S> | ByFilter<S>;

/**
 * The subscriptions of one shard's subscribers, by filter and by subscriber. Those to `$share/...` filters are counted and
 * found here too, but their members live in the shared groups.
 */
export class Subscriptions<S> {
  /** Subscriptions of one subscriber. Those beyond it that it has already stay. */
  limit: number;
  readonly #groups: SharedGroups<S>;
  /** Each filter's ring, by any subscription in it. */
  readonly #rings: TopicTrie<Subscription<S>>;
  readonly #bySubscriber: Map<S, Held<S>> = new Map();
  readonly #matched: Subscription<S>[] = [];
  readonly #onMatch = (ring: Subscription<S>): void => {
    this.#matched.push(ring);
  };
  #count = 0;

  constructor(limit: number, groups: SharedGroups<S>, seed: number) {
    assert(limit >= 1, 'a subscriber may have at least one subscription');
    this.limit = limit;
    this.#groups = groups;
    this.#rings = new TopicTrie(seed);
  }

  get count(): number {
    return this.#count;
  }

  find(subscriber: S, filter: string): Subscription<S> | undefined {
    const held = this.#bySubscriber.get(subscriber);
    if (held instanceof Subscription) return held.filter === filter ? held : undefined;
    return held?.get(filter);
  }

  /** Null if the subscriber has as many as it may. It must not have this filter yet. */
  add(subscriber: S, filter: string, options: SubscriptionOptions, nowMs = 0): Subscription<S> | null {
    const held = this.#bySubscriber.get(subscriber);
    const subscription = new Subscription(subscriber, filter, options, nowMs);
    if (held === undefined) {
      this.#bySubscriber.set(subscriber, subscription);
    } else if (held instanceof Subscription) {
      assert(held.filter !== filter, 'a filter is added once per subscriber');
      if (this.limit < 2) return null;
      this.#bySubscriber.set(subscriber, new ByFilter<S>().add(held).add(subscription));
    } else {
      assert(!held.has(filter), 'a filter is added once per subscriber');
      if (held.size >= this.limit) return null;
      held.add(subscription);
    }
    this.#count += 1;
    if (isShared(filter)) this.#groups.join(subscription);
    else this.#enterRing(subscription);
    return subscription;
  }

  replaceOptions(subscription: Subscription<S>, options: SubscriptionOptions): void {
    subscription.replaceOptions(options);
    if (isShared(subscription.filter)) this.#groups.refresh(subscription);
  }

  remove(subscription: Subscription<S>): void {
    const held = this.#bySubscriber.get(subscription.subscriber);
    if (held instanceof ByFilter) held.remove(subscription);
    if (held === subscription || (held instanceof ByFilter && held.size === 0)) this.#bySubscriber.delete(subscription.subscriber);
    this.#count -= 1;
    assert(this.#count >= this.#bySubscriber.size, 'every subscriber in the index has a subscription');
    if (isShared(subscription.filter)) this.#groups.leave(subscription);
    else this.#leaveRing(subscription);
  }

  /** A copy: the caller may remove while it walks. */
  of(subscriber: S): Subscription<S>[] {
    const held = this.#bySubscriber.get(subscriber);
    if (held === undefined) return [];
    return held instanceof Subscription ? [held] : [...held.values()];
  }

  /** No copy, so the caller must not add or remove while it walks. */
  filtersOf(subscriber: S): Iterable<string> {
    const held = this.#bySubscriber.get(subscriber);
    return held instanceof Subscription ? [held.filter] : (held?.keys() ?? []);
  }

  countOf(subscriber: S): number {
    const held = this.#bySubscriber.get(subscriber);
    return held instanceof Subscription ? 1 : (held?.size ?? 0);
  }

  charactersOf(subscriber: S): number {
    const held = this.#bySubscriber.get(subscriber);
    return held instanceof Subscription ? held.filter.length : (held?.characters ?? 0);
  }

  /** True if somebody here has this filter; not for `$share/...`. */
  hasFilter(filter: string): boolean {
    return this.#rings.get(filter) !== undefined;
  }

  /** Every filter that somebody here has, once; without `$share/...`. */
  *filters(): Generator<string, void, undefined> {
    for (const ring of this.#rings.values()) yield ring.filter;
  }

  /** Returns the ring of a filter by one of its subscriptions; not for `$share/...`. */
  ringOf(filter: string): Subscription<S> | undefined {
    return this.#rings.get(filter);
  }

  /** Returns the rings of the filters that match a topic. */
  matching(topic: string): Subscription<S>[] {
    this.#rings.match(topic, this.#onMatch);
    return this.#matched.splice(0);
  }

  receiversOf(topic: string): readonly Receiver<S>[] {
    return mergeReceivers(this.matching(topic));
  }

  /** Of one subscriber, by those of its subscriptions that are meant; shared ones are not asked for. */
  receiverOf(subscriber: S, topic: string, isMeant: (subscription: Subscription<S>) => boolean): Receiver<S> | null {
    let receiver: MergedReceiver<S> | null = null;
    for (const subscription of this.of(subscriber)) {
      const { filter } = subscription;
      if (isShared(filter) || !matchesFilter(filter, topic) || !isMeant(subscription)) continue;
      if (receiver === null) receiver = new MergedReceiver(subscription);
      else receiver.merge(subscription);
    }
    return receiver;
  }

  #enterRing(subscription: Subscription<S>): void {
    const ring = this.#rings.get(subscription.filter);
    if (ring === undefined) this.#rings.set(subscription.filter, subscription);
    else ring.link(subscription);
  }

  #leaveRing(subscription: Subscription<S>): void {
    const filter = subscription.filter;
    if (subscription.next === subscription) {
      this.#rings.delete(filter);
      return;
    }
    if (this.#rings.get(filter) === subscription) this.#rings.set(filter, subscription.next);
    subscription.unlink();
  }
}
