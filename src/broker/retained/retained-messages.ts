import { routingFilter, tenantOf } from '../../base/tenant-names.js';
import type { RetainStatus, ShardId, StoredMessage } from '../model.js';
import type { PeerMessage } from '../peer-messages.js';
import type { RetainedFound } from '../routes/subscribe-rounds.js';
import { type RetainedLimits, RetainedStore } from './retained.js';
import { RetainedPages } from './retained-pages.js';
import { type RelayLinks, RetainedRelay } from './retained-relay.js';

const NOTHING: RetainedFound = { messages: [], next: null };

/** What a tenant may retain, over all shards; null: what everybody may. 0: no limit. */
export type RetainedLimitsOf = (tenant: string) => RetainedLimits | null;

/** The retained messages as one shard's broker sees them: those that it owns, and the ways to those of others. */
export class RetainedMessages {
  readonly #store: RetainedStore;
  readonly #relay: RetainedRelay;
  readonly #pages: RetainedPages;
  readonly #links: RelayLinks;

  /** @param messagesMax of this shard. */
  constructor(links: RelayLinks, limits: RetainedLimits, limitsOf: RetainedLimitsOf, seed: number) {
    const { shardCount } = links;
    this.#links = links;
    this.#store = new RetainedStore(shareOf(limits, shardCount), seed, (topic) => {
      const own = limitsOf(tenantOf(topic));
      return own === null ? null : shareOf(own, shardCount);
    });
    this.#relay = new RetainedRelay(links, this.#store);
    this.#pages = new RetainedPages(links, this.#store);
  }

  /** Of the node, from now on. */
  take(limits: RetainedLimits): void {
    this.#store.take(shareOf(limits, this.#links.shardCount));
  }

  /** Of the topics that this shard owns. */
  get count(): number {
    return this.#store.count;
  }

  get bytes(): number {
    return this.#store.bytes;
  }

  bytesOf(tenant: string): number {
    return this.#store.bytesOf(tenant);
  }

  countOf(tenant: string): number {
    return this.#store.countOf(tenant);
  }

  /** What waits for an answer of another shard. */
  get waitingCount(): number {
    return this.#relay.waitingCount + this.#pages.waitingCount;
  }

  retain(topic: string, message: StoredMessage | null, done: (status: RetainStatus) => void): void {
    this.#relay.retain(topic, message, done);
  }

  restore(message: StoredMessage): void {
    this.#store.restore(message);
  }

  /** The first page of what this shard has. */
  first(filter: string): RetainedFound {
    return this.#store.count === 0 ? NOTHING : this.#pages.first(filter);
  }

  next: RetainedPages['next'] = (...question) => this.#pages.next(...question);

  /** Runs when everything that was published here so far is stored with its owners. */
  afterStored(to: ShardId, run: () => void): void {
    this.#relay.afterStored(to, run);
  }

  /** The tenant is gone: the next one of its name begins with nothing. From the log too. */
  forgetTenant(tenant: string): void {
    this.#store.removeMatching(routingFilter(tenant, '#'), (topic) => this.#links.persist(topic, null, () => {}));
  }

  /** What has expired leaves the memory, and the log too. */
  sweep(nowMs: number): void {
    this.#store.sweep(nowMs, (topic) => this.#links.persist(topic, null, () => {}));
  }

  onMessage(from: ShardId, message: Extract<PeerMessage, { kind: 'retain' | 'retained' | 'retained-page' | 'retained-paged' }>): void {
    switch (message.kind) {
      case 'retain':
        this.#relay.onRetain(from, message.ticket, message.topic, message.message);
        return;
      case 'retained':
        this.#relay.onRetained(from, message.ticket, message.status);
        return;
      case 'retained-page':
        this.#pages.onAsked(from, message);
        return;
      case 'retained-paged':
        this.#pages.onPaged(message);
        return;
    }
  }

  onPeerReplaced(peer: ShardId): void {
    this.#relay.onPeerReplaced(peer);
    this.#pages.onPeerReplaced(peer);
  }
}

/** Topics are spread over the shards by hash, and so are the limits. */
function shareOf({ messagesMax, bytesMax, payloadBytesMax, expiryMs }: RetainedLimits, shardCount: number): RetainedLimits {
  return { messagesMax: Math.ceil(messagesMax / shardCount), bytesMax: Math.ceil(bytesMax / shardCount), payloadBytesMax, expiryMs };
}
