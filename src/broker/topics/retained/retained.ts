import { assert } from '../../../base/assert.js';
import { matchesFilter } from '../../../base/filter-match.js';
import { tenantOf } from '../../../base/tenant-names.js';
import type { StoredMessage } from '../../core/model.js';
import { levelHash } from '../routes/level-hash.js';
import { LevelTree, levelEnd, NO_NODE, PLUS, POUND, ROOT } from '../routes/level-tree.js';
import { RetainedUsage, type Usage } from './retained-usage.js';

const DOLLAR = 0x24;
/** A topic may have 65,536 levels, each of them a node that takes more memory than the level has bytes: few filters can tell so many apart. */
const LEVELS_MAX = 256;
/** Nodes looked at per tick. A million topics are swept in 25 s at ten ticks per second, a tick costs well under a millisecond. */
export const SWEEP_NODES = 4096;
/** V8 keeps shorter arrays in its heap, where a new one is cheaper than a view of an old one. */
const VIEW_BYTES_MIN = 65;
/** A frame reuses the memory of its predecessor if it fills this share of it. */
const REUSE_SHARE_MIN = 0.8;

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

/** A message whose frame lies in memory that the store must not keep. */
export interface BorrowedMessage extends Omit<StoredMessage, 'topic' | 'frame'> {
  readonly bytes: Uint8Array;
  readonly offset: number;
  readonly length: number;
}

type KeptMessage = { -readonly [Field in keyof StoredMessage]: StoredMessage[Field] };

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
  readonly #tree: LevelTree<KeptMessage>;
  readonly #levelsMax: number;
  #limits: RetainedLimits;
  /** Looks up the limits of a topic's tenant. */
  readonly limitsOf: (topic: string) => RetainedLimits | null;
  readonly #usage: RetainedUsage;
  /** The flag of a node is 1 if no reader refers to its message, so a new message may overwrite it. Every read clears the flag. */
  #isUnshared: Uint8Array = new Uint8Array(0);
  /** Of the search under way. */
  #nodesLeft = 0;
  /** Where the sweep goes on, a node number. */
  #sweepAt: number = ROOT + 1;

  /**
   * @param limits of this shard; a message beyond them is refused.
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
    this.#tree = new LevelTree<KeptMessage>(seed, levelsMax);
    this.#levelsMax = levelsMax;
    this.#usage = usage;
  }

  /** Other limits from now on. What is kept stays, and expires when it was to. */
  take(limits: RetainedLimits): void {
    this.#limits = limits;
  }

  /** Messages held, expired ones that were not swept yet included. */
  get count(): number {
    return this.#tree.valueCount;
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
    const tree = this.#tree;
    for (let node = ROOT + 1; node < tree.nodeLimit; node += 1) {
      const message = tree.valueOf(node);
      if (message !== undefined) this.#usage.count(message, -1);
    }
  }

  /** Keeps the message as the last of its topic. False if that would be too many or too much: then the one before stays. */
  put(message: StoredMessage, nowMs: number): boolean {
    const { topic, frame } = message;
    const own = this.limitsOf(topic);
    if (!this.#hasRoom(topic, frame.length, this.#tree.get(topic), own)) {
      this.sweep(nowMs, () => {});
      if (!this.#hasRoom(topic, frame.length, this.#tree.get(topic), own)) return false;
    }
    const expiresAtMs = this.#expiryOf(message, own);
    this.#set(expiresAtMs === message.expiresAtMs ? message : { ...message, expiresAtMs });
    return true;
  }

  /**
   * Like `put`, for a copy of the message. Replacing a message takes one lookup, and no new memory unless a reader has the old one.
   * @param own the result of `limitsOf` for the topic.
   * @param node the result of `nodeOf` for the topic, if the caller has it.
   */
  putCopy(topic: string, message: BorrowedMessage, own: RetainedLimits | null, nowMs: number, node: number = this.nodeOf(topic)): boolean {
    const { bytes, offset, length, version, receivedAtMs } = message;
    const source = bytes.subarray(offset, offset + length);
    const expiresAtMs = this.#expiryOf(message, own);
    const old = node === NO_NODE ? undefined : this.#tree.valueOf(node);
    if (!this.#hasRoom(topic, length, old, own))
      return this.put({ topic, frame: new Uint8Array(source), version, receivedAtMs, expiresAtMs }, nowMs);
    if (old === undefined) {
      const first: StoredMessage = { topic, frame: new Uint8Array(source), version, receivedAtMs, expiresAtMs };
      this.#tree.set(topic, first);
      this.#usage.count(first, 1);
      return true;
    }
    if (length !== old.frame.length) this.#usage.grow(topic, length - old.frame.length);
    if (this.#isUnshared[node] === 1) {
      old.frame = resized(old.frame, length);
      old.frame.set(source);
      old.version = version;
      old.receivedAtMs = receivedAtMs;
      old.expiresAtMs = expiresAtMs;
    } else {
      this.#tree.replaceAt(node, { topic: old.topic, frame: new Uint8Array(source), version, receivedAtMs, expiresAtMs });
      // Forgetting the marks costs only one more copy for each topic.
      if (node >= this.#isUnshared.length) this.#isUnshared = new Uint8Array(2 * this.#tree.nodeLimit);
      this.#isUnshared[node] = 1;
    }
    return true;
  }

  /** Returns a number that the topic keeps while it has a message, or NO_NODE if it has none. */
  nodeOf(topic: string): number {
    const node = this.#tree.find(topic);
    return node !== NO_NODE && this.hasAt(node, null) ? node : NO_NODE;
  }

  /** Whether the node has a message, and of this topic if one is given. */
  hasAt(node: number, topic: string | null): boolean {
    const message = node === NO_NODE ? undefined : this.#tree.valueOf(node);
    return message !== undefined && (topic === null || message.topic === topic);
  }

  /** At the start: what was kept once is kept, whatever the limits are now. Its age counts. */
  restore(message: StoredMessage): void {
    this.#set({ ...message, expiresAtMs: this.#expiryOf(message, this.limitsOf(message.topic)) });
  }

  /** False if the topic had no message. */
  remove(topic: string): boolean {
    const old = this.#tree.get(topic);
    if (old === undefined) return false;
    this.#usage.count(old, -1);
    return this.#tree.delete(topic);
  }

  /** Takes away all that match a filter, also expired ones. */
  removeMatching(filter: string, onRemoved: (topic: string) => void): void {
    const tree = this.#tree;
    for (let node = ROOT + 1; node < tree.nodeLimit; node += 1) {
      const message = tree.valueOf(node);
      if (message === undefined || !matchesFilter(filter, message.topic)) continue;
      this.#usage.count(message, -1);
      tree.deleteAt(node);
      onRemoved(message.topic);
    }
  }

  #set(message: StoredMessage): void {
    const old = this.#tree.get(message.topic);
    if (old !== undefined) this.#usage.count(old, -1);
    this.#tree.set(message.topic, message);
    this.#usage.count(message, 1);
    if (this.#isUnshared.length > 0) this.#share(this.#tree.find(message.topic));
  }

  #share(node: number): void {
    if (node < this.#isUnshared.length) this.#isUnshared[node] = 0;
  }

  #expiryOf({ receivedAtMs, expiresAtMs }: StoredMessage | BorrowedMessage, own: RetainedLimits | null): number {
    const expiryMs = shorter(this.#limits.expiryMs, own?.expiryMs ?? 0);
    return shorter(expiresAtMs, expiryMs === 0 ? 0 : receivedAtMs + expiryMs);
  }

  #hasRoom(topic: string, length: number, old: StoredMessage | undefined, own: RetainedLimits | null): boolean {
    return (
      hasRoom(this.#limits, this.#usage.total, length, old) && (own === null || hasRoom(own, this.#usage.of(tenantOf(topic)), length, old))
    );
  }

  get(topic: string, nowMs: number): StoredMessage | undefined {
    const found: StoredMessage[] = [];
    const node = this.#tree.find(topic);
    if (node !== NO_NODE) this.#collect(node, nowMs, found);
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
    if (from === 0 && !this.#isDeep(filter)) {
      // Few: by the branches of the tree. Many: node by node, which can be interrupted whatever happens to the tree.
      if (this.#matchWithin(filter, nowMs, into, limits.messages)) return 0;
      into.length = 0;
    }
    const tree = this.#tree;
    const end = Math.min(tree.nodeLimit, Math.max(from, ROOT + 1) + limits.nodes);
    let bytes = 0;
    let node = Math.max(from, ROOT + 1);
    for (; node < end && into.length < limits.messages && bytes < limits.bytes; node += 1) {
      const message = tree.valueOf(node);
      if (message === undefined || limits.isWanted?.(message.topic) === false) continue;
      if (!isAlive(message, nowMs) || !matchesFilter(filter, message.topic)) continue;
      this.#share(node);
      into.push(message);
      bytes += message.frame.length;
    }
    return node < tree.nodeLimit ? node : 0;
  }

  /** Whether it has levels that the tree does not tell apart. */
  #isDeep(filter: string): boolean {
    let levels = 1;
    for (let at = filter.indexOf('/'); at >= 0 && levels < this.#levelsMax; at = filter.indexOf('/', at + 1)) levels += 1;
    return levels >= this.#levelsMax;
  }

  /** @param nodesMax looked at. @returns false if they did not suffice. */
  #matchWithin(filter: string, nowMs: number, into: StoredMessage[], nodesMax: number): boolean {
    const tree = this.#tree;
    this.#nodesLeft = nodesMax;
    // All branches that fit so far, level by level: no recursion however deep the topics are.
    let frontier: number[] = [ROOT];
    let start = 0;
    for (;;) {
      const end = levelEnd(filter, start);
      const isSingle = end === start + 1;
      if (isSingle && filter.charCodeAt(start) === POUND) {
        for (const node of frontier) this.#collectFrom(node, nowMs, into);
        return this.#nodesLeft >= 0;
      }
      const next: number[] = [];
      if (isSingle && filter.charCodeAt(start) === PLUS) {
        for (const node of frontier) this.#appendChildren(node, next);
      } else {
        const hash = levelHash(filter, start, end, tree.seed);
        for (const node of frontier) {
          const child = tree.child(node, filter, start, end, hash);
          if (child === NO_NODE) continue;
          next.push(child);
          this.#nodesLeft -= 1;
        }
      }
      frontier = next;
      if (this.#nodesLeft < 0) return false;
      if (end === filter.length || frontier.length === 0) break;
      start = end + 1;
    }
    for (const node of frontier) this.#collect(node, nowMs, into);
    return this.#nodesLeft >= 0;
  }

  /** Drops expired messages among the next few thousand nodes: bounded work, called on every tick. */
  sweep(nowMs: number, onSwept: (topic: string) => void, nodesMax: number = SWEEP_NODES): void {
    const tree = this.#tree;
    const nodes = Math.min(nodesMax, tree.nodeLimit);
    for (let seen = 0; seen < nodes; seen += 1) {
      if (this.#sweepAt >= tree.nodeLimit) this.#sweepAt = ROOT + 1;
      const message = tree.valueOf(this.#sweepAt);
      if (message !== undefined && !isAlive(message, nowMs)) {
        this.#usage.count(message, -1);
        tree.deleteAt(this.#sweepAt);
        this.onExpired(message.topic, this.#sweepAt);
        onSwept(message.topic);
      }
      this.#sweepAt += 1;
    }
  }

  #appendChildren(parent: number, into: number[]): void {
    const tree = this.#tree;
    for (let child = tree.firstChildOf(parent); child !== NO_NODE; child = tree.nextSiblingOf(child)) {
      if (parent === ROOT && tree.firstUnitOf(child) === DOLLAR) continue; // MQTT-4.7.2-1.
      into.push(child);
      this.#nodesLeft -= 1;
      if (this.#nodesLeft < 0) return;
    }
  }

  /** The node and everything below: what '#' means, the parent level included. */
  #collectFrom(top: number, nowMs: number, into: StoredMessage[]): void {
    if (top !== ROOT) {
      this.#collect(top, nowMs, into);
      for (const node of this.#tree.nodesBelow(top)) {
        this.#nodesLeft -= 1;
        if (this.#nodesLeft < 0) return;
        this.#collect(node, nowMs, into);
      }
      return;
    }
    const children: number[] = [];
    this.#appendChildren(ROOT, children);
    for (const child of children) this.#collectFrom(child, nowMs, into);
  }

  #collect(node: number, nowMs: number, into: StoredMessage[]): void {
    const message = this.#tree.valueOf(node);
    if (message === undefined || !isAlive(message, nowMs)) return;
    this.#share(node);
    into.push(message);
  }
}

/** Returns memory for the successor of a frame that has its buffer to itself. */
function resized(frame: Uint8Array, length: number): Uint8Array {
  if (length === frame.length) return frame;
  const capacity = frame.length < VIEW_BYTES_MIN ? 0 : frame.buffer.byteLength;
  return length <= capacity && length >= capacity * REUSE_SHARE_MIN ? new Uint8Array(frame.buffer, 0, length) : new Uint8Array(length);
}

function isAlive(message: StoredMessage, nowMs: number): boolean {
  return message.expiresAtMs === 0 || message.expiresAtMs > nowMs;
}

function hasRoom(
  { messagesMax, bytesMax, payloadBytesMax }: RetainedLimits,
  { messages, bytes }: Usage,
  length: number,
  old: StoredMessage | undefined,
): boolean {
  if (payloadBytesMax > 0 && length > payloadBytesMax) return false;
  if (old === undefined && messages >= messagesMax) return false;
  return bytesMax === 0 || bytes + length - (old?.frame.length ?? 0) <= bytesMax;
}

/** Of two times of which 0 means never. */
function shorter(a: number, b: number): number {
  if (a === 0 || b === 0) return a + b;
  return Math.min(a, b);
}
