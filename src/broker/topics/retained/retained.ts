import { assert } from '../../../base/assert.js';
import { matchesFilter } from '../../../base/filter-match.js';
import { tenantOf } from '../../../base/tenant-names.js';
import type { StoredMessage } from '../../core/model.js';
import { LevelTree, NO_NODE, ROOT } from '../routes/level-tree.js';
import { matchingNodes } from '../routes/matching-nodes.js';
import { type BorrowedMessage, PackedMessages } from './packed-messages.js';
import { RetainedUsage } from './retained-usage.js';

/** A topic may have 65,536 levels, each of them a node that takes more memory than the level has bytes: few filters can tell so many apart. */
const LEVELS_MAX = 256;
/** Nodes looked at per tick. A million topics are swept in 25 s at ten ticks per second, a tick costs well under a millisecond. */
export const SWEEP_NODES = 4096;

/** 0: no limit, but of messages: then none is kept. */
export interface RetainedLimits {
  readonly messagesMax: number;
  /** Of their PUBLISH packets. */
  readonly bytesMax: number;
  /** Of one packet. */
  readonly payloadBytesMax: number;
  /** How long a message is kept that does not say so itself, or says longer. */
  readonly expiryMs: number;
}

export interface PageLimits {
  readonly messages: number;
  readonly bytes: number;
  /** Nodes of the tree that are looked at. */
  readonly nodes: number;
  /** Asked of a topic before anything else, where there are many: others may be left out. */
  readonly isWanted?: ((topic: string) => boolean) | undefined;
}

/**
 * The last retained message of each topic of one log group, found by topic filter (MQTT 5.0 §3.3.1.3, §4.7).
 *
 * Expired messages are never given out. They leave the memory when they are met, or at the latest when the sweep comes by.
 */
export class RetainedStore {
  /** Called for each message that a sweep removes, with the node that it had. */
  onExpired: (topic: string, node: number) => void = () => {};
  /** The value of a node is its topic. */
  readonly #tree: LevelTree<string>;
  readonly #messages = new PackedMessages();
  readonly #topicAt = (node: number): string => this.#tree.valueOf(node) ?? '';
  #limits: RetainedLimits;
  /** Looks up the limits of a topic's tenant. */
  readonly limitsOf: (topic: string) => RetainedLimits | null;
  /** The usage of all stores that share the limits, and this store's part of it. */
  readonly #usage: RetainedUsage;
  readonly #ownUsage: RetainedUsage;
  /**
   * The deleted tenants whose messages `purge` has yet to remove. Those messages are neither read nor counted. The set has the nodes that a
   * new tenant of the same name has written since.
   */
  readonly #deletedTenants = new Map<string, Set<number>>();
  /** The node at which `purge` goes on. */
  #purgeAt: number = ROOT + 1;
  /** When a message last found the store full, and caused a sweep. */
  #sweptForRoomAtMs = 0;
  /** Where the sweep goes on, a node number. */
  #sweepAt: number = ROOT + 1;

  /**
   * @param limits a message beyond them is refused.
   * @param limitsOf what the tenant of a topic may have here, beside that; null: nothing is said.
   * @param levelsMax of the tree.
   * @param usage is held to the limits. Stores that share it share the limits.
   */
  constructor(
    limits: RetainedLimits,
    seed: number,
    limitsOf: (topic: string) => RetainedLimits | null = () => null,
    levelsMax: number = LEVELS_MAX,
    usage: RetainedUsage = new RetainedUsage(),
  ) {
    assert(limits.messagesMax >= 0, 'a limit is not negative');
    this.#limits = limits;
    this.limitsOf = limitsOf;
    this.#tree = new LevelTree<string>(seed, levelsMax);
    this.#usage = usage;
    this.#ownUsage = new RetainedUsage(usage);
  }

  /** Other limits from now on. What is kept stays, and expires when it was to. */
  take(limits: RetainedLimits): void {
    this.#limits = limits;
  }

  /** Messages held, expired ones that were not swept yet included. */
  get count(): number {
    return this.#ownUsage.total.messages;
  }

  /** The bytes of all frames that count for the limits. */
  get bytes(): number {
    return this.#usage.total.bytes;
  }

  /** Those of a tenant. */
  bytesOf(tenant: string): number {
    return this.#usage.of(tenant).bytes;
  }

  /** The store is dropped, so its messages count no longer. */
  end(): void {
    this.#ownUsage.clear();
  }

  /** Keeps a copy of the message as the last of its topic. False if that would be too many or too much: then the one before stays. */
  put(message: StoredMessage, nowMs: number): boolean {
    return this.putCopy(message.topic, borrowed(message), this.limitsOf(message.topic), nowMs);
  }

  /**
   * Like `put`, for a message in borrowed memory. Replacing a message takes one lookup, and usually no new memory.
   * @param own the result of `limitsOf` for the topic.
   * @param node the result of `nodeOf` for the topic, if the caller has it.
   */
  putCopy(topic: string, message: BorrowedMessage, own: RetainedLimits | null, nowMs: number, node: number = this.nodeOf(topic)): boolean {
    if (this.#hasRoom(topic, message.length, node, own)) {
      this.#set(topic, message, own, node);
      return true;
    }
    // A sweep for each message of a large batch would stall the shard.
    if (nowMs === this.#sweptForRoomAtMs) return false;
    this.#sweptForRoomAtMs = nowMs;
    this.sweep(nowMs, () => {});
    return this.putCopy(topic, message, own, nowMs);
  }

  hasRoomFor(topic: string, frameBytes: number): boolean {
    return this.#hasRoom(topic, frameBytes, this.nodeOf(topic), this.limitsOf(topic));
  }

  /** Returns a number that the topic keeps while it has a message, or NO_NODE if it has none. */
  nodeOf(topic: string): number {
    const node = this.#tree.find(topic);
    return this.hasAt(node, null) ? node : NO_NODE;
  }

  /** Whether the node has a message, and of this topic if one is given. */
  hasAt(node: number, topic: string | null): boolean {
    const own = node === NO_NODE ? undefined : this.#tree.valueOf(node);
    return own !== undefined && (topic === null || own === topic) && !this.#isOfDeletedTenant(node, own);
  }

  /** At the start: what was kept once is kept, whatever the limits are now. Its age counts. @returns the node of the message. */
  restore(message: StoredMessage): number {
    const { topic } = message;
    return this.#set(topic, borrowed(message), this.limitsOf(topic), this.nodeOf(topic));
  }

  /** False if the topic had no message. */
  remove(topic: string): boolean {
    const node = this.nodeOf(topic);
    if (node !== NO_NODE) this.#removeAt(node, topic);
    return node !== NO_NODE;
  }

  /** Hides all messages of a tenant at once. `purge` removes them. */
  forgetTenant(tenant: string): void {
    if (this.#ownUsage.of(tenant).messages === 0) return;
    this.#ownUsage.clearTenant(tenant);
    this.#deletedTenants.set(tenant, new Set());
    this.#purgeAt = ROOT + 1;
  }

  get needsPurge(): boolean {
    return this.#deletedTenants.size > 0;
  }

  /** Removes the messages of deleted tenants among the next `nodesMax` nodes. */
  purge(onRemoved: (topic: string) => void, nodesMax: number): void {
    const tree = this.#tree;
    for (const end = this.#purgeAt + nodesMax; this.#purgeAt < Math.min(end, tree.nodeLimit); this.#purgeAt += 1) {
      const topic = tree.valueOf(this.#purgeAt);
      if (topic === undefined || !this.#isOfDeletedTenant(this.#purgeAt, topic)) continue;
      this.#messages.delete(this.#purgeAt);
      tree.deleteAt(this.#purgeAt);
      onRemoved(topic);
    }
    if (this.#purgeAt >= tree.nodeLimit) this.#deletedTenants.clear();
  }

  /** @param known the result of `nodeOf` for the topic. @returns the node of the message. */
  #set(topic: string, message: BorrowedMessage, own: RetainedLimits | null, known: number): number {
    let node = known;
    if (node === NO_NODE) {
      const tenant = tenantOf(topic);
      node = this.#tree.set(topic, topic);
      this.#ownUsage.add(tenant, 1, message.length);
      this.#deletedTenants.get(tenant)?.add(node);
    } else {
      const growth = message.length - this.#messages.lengthOf(node);
      if (growth !== 0) this.#ownUsage.add(tenantOf(topic), 0, growth);
    }
    const expiryMs = shorter(this.#limits.expiryMs, own?.expiryMs ?? 0);
    this.#messages.set(node, message, shorter(message.expiresAtMs, expiryMs === 0 ? 0 : message.receivedAtMs + expiryMs));
    return node;
  }

  #removeAt(node: number, topic: string): void {
    this.#ownUsage.add(tenantOf(topic), -1, -this.#messages.lengthOf(node));
    this.#messages.delete(node);
    this.#tree.deleteAt(node);
  }

  #isOfDeletedTenant(node: number, topic: string): boolean {
    return this.#deletedTenants.size > 0 && this.#deletedTenants.get(tenantOf(topic))?.has(node) === false;
  }

  #hasExpired(node: number, nowMs: number): boolean {
    const expiresAtMs = this.#messages.expiryOf(node);
    return expiresAtMs !== 0 && expiresAtMs <= nowMs;
  }

  #isReadable(node: number, nowMs: number): boolean {
    return this.hasAt(node, null) && !this.#hasExpired(node, nowMs);
  }

  #hasRoom(topic: string, length: number, node: number, own: RetainedLimits | null): boolean {
    const oldLength = node === NO_NODE ? null : this.#messages.lengthOf(node);
    return this.#fits(this.#limits, null, length, oldLength) && (own === null || this.#fits(own, tenantOf(topic), length, oldLength));
  }

  /** @param oldLength the length of the message that would be replaced; null if there is none. */
  #fits(
    { messagesMax, bytesMax, payloadBytesMax }: RetainedLimits,
    tenant: string | null,
    length: number,
    oldLength: number | null,
  ): boolean {
    if (payloadBytesMax > 0 && length > payloadBytesMax) return false;
    if (oldLength === null && this.#usage.countedMessages(tenant) >= messagesMax) return false;
    const growth = length - (oldLength ?? 0);
    return bytesMax === 0 || growth <= 0 || this.#usage.countedBytes(tenant) + growth <= bytesMax;
  }

  get(topic: string, nowMs: number): StoredMessage | undefined {
    const node = this.#tree.find(topic);
    if (!this.#isReadable(node, nowMs)) return undefined;
    const found: StoredMessage[] = [];
    this.#messages.read([node], this.#topicAt, found);
    return found[0];
  }

  /** Appends the living messages whose topics match the filter. */
  match(filter: string, nowMs: number, into: StoredMessage[]): void {
    const all = { messages: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY, nodes: Number.POSITIVE_INFINITY };
    this.page(filter, 0, nowMs, all, into);
  }

  /**
   * Appends a page of those messages, beginning at `from`: 0, or what the page before returned. What is stored or removed between two pages may be in
   * one of them, or not. @returns where the next page begins; 0: there is none.
   */
  page(filter: string, from: number, nowMs: number, limits: PageLimits, into: StoredMessage[]): number {
    if (from === 0 && !filter.includes('+') && !filter.includes('#')) {
      const message = this.get(filter, nowMs);
      if (message !== undefined) into.push(message);
      return 0;
    }
    // Few: by the branches of the tree. Many: node by node, which can be interrupted whatever happens to the tree.
    const matching = from === 0 ? matchingNodes(this.#tree, filter, limits.messages) : null;
    const nodes = matching?.filter((node) => this.#isReadable(node, nowMs)) ?? [];
    const next = matching !== null ? 0 : this.#scan(filter, Math.max(from, ROOT + 1), nowMs, limits, nodes);
    this.#messages.read(nodes, this.#topicAt, into);
    return next;
  }

  /** Fills `nodes` with a page in the order of their numbers. @returns where the next page begins; 0: there is none. */
  #scan(filter: string, from: number, nowMs: number, limits: PageLimits, nodes: number[]): number {
    const tree = this.#tree;
    const end = Math.min(tree.nodeLimit, from + limits.nodes);
    let bytes = 0;
    let node = from;
    for (; node < end && nodes.length < limits.messages && bytes < limits.bytes; node += 1) {
      const topic = tree.valueOf(node);
      if (topic === undefined || limits.isWanted?.(topic) === false) continue;
      if (!matchesFilter(filter, topic) || !this.#isReadable(node, nowMs)) continue;
      nodes.push(node);
      bytes += this.#messages.lengthOf(node);
    }
    return node < tree.nodeLimit ? node : 0;
  }

  /** Drops expired messages among the next few thousand nodes: bounded work, called on every tick. */
  sweep(nowMs: number, onSwept: (topic: string) => void, nodesMax: number = SWEEP_NODES): void {
    const tree = this.#tree;
    const nodes = Math.min(nodesMax, tree.nodeLimit);
    for (let seen = 0; seen < nodes; seen += 1) {
      if (this.#sweepAt >= tree.nodeLimit) this.#sweepAt = ROOT + 1;
      if (this.hasAt(this.#sweepAt, null) && this.#hasExpired(this.#sweepAt, nowMs)) {
        const topic = this.#topicAt(this.#sweepAt);
        this.#removeAt(this.#sweepAt, topic);
        this.onExpired(topic, this.#sweepAt);
        onSwept(topic);
      }
      this.#sweepAt += 1;
    }
  }
}

function borrowed({ frame, version, receivedAtMs, expiresAtMs }: StoredMessage): BorrowedMessage {
  return { bytes: frame, offset: 0, length: frame.length, version, receivedAtMs, expiresAtMs };
}

/** Of two times of which 0 means never. */
function shorter(a: number, b: number): number {
  if (a === 0 || b === 0) return a + b;
  return Math.min(a, b);
}
