import type { PeerMessage } from '../peer-messages.js';
import { isShared } from '../shared/shared-keys.js';
import type { SharedGroups } from './shared-groups.js';
import type { Subscriptions } from './subscriptions.js';

/** What a shard tells the others of its subscriptions (interest.ts). */
export class Announcements<S> {
  readonly #subscriptions: Subscriptions<S>;
  readonly #groups: SharedGroups<S>;

  constructor(subscriptions: Subscriptions<S>, groups: SharedGroups<S>) {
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

  *filters(): Generator<string, void, undefined> {
    yield* this.#subscriptions.filters();
    for (const group of this.#groups.values()) if (group.members.length > 0) yield group.key;
  }
}
