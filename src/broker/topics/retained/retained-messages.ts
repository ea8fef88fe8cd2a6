import { finishNow, type Task, takeSteps } from '../../../base/task.js';
import { tenantOf } from '../../../base/tenant-names.js';
import type { GroupId } from '../../../journal/ports.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { RetainedPlace, StoredMessage } from '../../core/model.js';
import type { QuotaRows } from '../quotas/ports.js';
import { NodeUsage } from './node-usage.js';
import { type PageLimits, type RetainedLimits, RetainedStore, SWEEP_NODES } from './retained.js';
import { RetainedInFlight } from './retained-in-flight.js';
import { type OtherShards, RetainedUsage, type Usage } from './retained-usage.js';

/** What one page holds at most, and how many nodes of the stores it looks at: about a millisecond. */
const PAGE_MESSAGES = 256;
const PAGE_BYTES = 128 * 1024;
const PAGE_NODES = 8192;
/** Nodes that one step of a purge looks at. Each may need a record in the log. */
const PURGE_NODES = 1024;
/** A limit counts as near within this distance, which is meant to exceed the messages of new topics that can be on their way at once. */
const NEAR_MESSAGES = 200_000;
const NEAR_BYTES = 256 * 1024 * 1024;

/** What a tenant may retain, over all shards; null: what everybody may. 0: no limit. */
export type RetainedLimitsOf = (tenant: string) => RetainedLimits | null;

/** The first retained messages for a filter, and the places of the rest. */
export interface RetainedFound {
  readonly messages: readonly StoredMessage[];
  readonly more: readonly RetainedPlace[];
}

/** A page may be empty and not the last. */
export interface RetainedPage {
  readonly messages: readonly StoredMessage[];
  readonly next: RetainedPlace | null;
}

const NOTHING_FOUND: RetainedFound = { messages: [], more: [] };

interface OpenStore {
  readonly group: GroupId;
  readonly store: RetainedStore;
  /** Places of another epoch mean nothing in this store. */
  readonly epoch: number;
  /** Removes a topic from the group's log. */
  readonly erase: (topic: string) => void;
}

/** Reads the retained messages of the log groups that this shard leads, and holds them to the limits. */
export class RetainedMessages {
  readonly inFlight: RetainedInFlight;
  readonly limitsOf: RetainedLimitsOf;
  readonly #clock: { nowMs(): number };
  readonly #seed: number;
  readonly #stores = new Map<GroupId, OpenStore>();
  readonly #usage: RetainedUsage;
  readonly #nodeUsage: NodeUsage | null;
  /** The stores that load again after a lost commit. Until they have loaded, nothing may read, change or expire their messages. */
  readonly #reloads = new Map<GroupId, Task>();
  /** Requests wait here in order. Their senders limit how many they have open, and could only send a refused one again. */
  readonly #awaitingReloads: (() => void)[] = [];
  #limits: RetainedLimits;
  #epochLast = 0;

  /** @param rows where the shards count their messages together. Without them the limits apply to this shard alone. */
  constructor(clock: { nowMs(): number }, limits: RetainedLimits, limitsOf: RetainedLimitsOf, seed: number, rows: QuotaRows | null = null) {
    this.#nodeUsage = rows === null ? null : new NodeUsage(rows);
    this.#usage = new RetainedUsage(null, this.#nodeUsage);
    this.inFlight = new RetainedInFlight(clock);
    this.#clock = clock;
    this.#limits = limits;
    this.limitsOf = limitsOf;
    this.#seed = seed;
  }

  /** Makes the empty store of a group whose lead begins. */
  open(group: GroupId, erase: OpenStore['erase']): RetainedStore {
    const limitsOf = (topic: string): RetainedLimits | null => this.limitsOf(tenantOf(topic));
    const store = new RetainedStore(this.#limits, this.#seed, limitsOf, undefined, this.#usage);
    this.#epochLast = Math.max(this.#epochLast + 1, this.#clock.nowMs());
    this.#stores.set(group, { group, store, epoch: this.#epochLast, erase });
    return store;
  }

  close(group: GroupId): void {
    this.#stores.get(group)?.store.end();
    this.#stores.delete(group);
    this.#reloads.get(group)?.return();
    this.#reloads.delete(group);
  }

  /** Hides the group's store while it loads. @returns the steps that the caller must take. They end early if the store is closed. */
  reload(group: GroupId, load: Task): Task {
    const steps = this.#reload(group, load);
    this.#reloads.set(group, steps);
    return steps;
  }

  *#reload(group: GroupId, load: Task): Task {
    yield* load;
    this.#reloads.delete(group);
    yield* this.#serveWaiting();
  }

  /** Each request is a step, because it may read a page. */
  *#serveWaiting(): Task {
    while (!this.isReloading && this.#awaitingReloads.length > 0) {
      this.#awaitingReloads.shift()?.();
      yield;
    }
  }

  /** Takes the remaining steps of the stores that are loading, and serves the requests that have waited for them. */
  *finishReloads(): Task {
    for (const [group, reload] of this.#reloads) while (this.#reloads.get(group) === reload && takeSteps(reload).done !== true) yield;
    yield* this.#serveWaiting();
  }

  get isReloading(): boolean {
    return this.#reloads.size > 0;
  }

  /** No store is loading, and all requests that waited for one have been served. */
  get isReady(): boolean {
    return !this.isReloading && this.#awaitingReloads.length === 0;
  }

  /** Calls back when the stores are ready, which is usually at once. */
  whenLoaded(done: () => void): void {
    if (this.isReady) done();
    else this.#awaitingReloads.push(done);
  }

  /** Sets the limits from now on. */
  take(limits: RetainedLimits): void {
    this.#limits = limits;
    for (const { store } of this.#stores.values()) store.take(this.#limits);
  }

  countWith(others: OtherShards): void {
    this.#usage.countWith(others);
  }

  /** The usage that counts towards the limits of a tenant, or towards those of the node if the tenant is null. */
  counted(tenant: string | null): Usage {
    return { messages: this.#usage.countedMessages(tenant), bytes: this.#usage.countedBytes(tenant) };
  }

  /**
   * Whether a limit may refuse a message of this size. The counts lack the messages that are on their way to a store, so this is true long
   * before a limit is reached.
   */
  mayRefuse(tenant: string, frameBytes: number): boolean {
    const own = this.limitsOf(tenant);
    return this.#isNear(this.#limits, null, frameBytes) || (own !== null && this.#isNear(own, tenant, frameBytes));
  }

  #isNear({ messagesMax, bytesMax, payloadBytesMax }: RetainedLimits, tenant: string | null, frameBytes: number): boolean {
    if (payloadBytesMax > 0 && frameBytes > payloadBytesMax) return true;
    if (this.#usage.countedMessages(tenant) + NEAR_MESSAGES >= messagesMax) return true;
    return bytesMax > 0 && this.#usage.countedBytes(tenant) + frameBytes + NEAR_BYTES > bytesMax;
  }

  get count(): number {
    return this.#usage.total.messages;
  }

  bytesOf(tenant: string): number {
    return this.#usage.of(tenant).bytes;
  }

  countOf(tenant: string): number {
    return this.#usage.of(tenant).messages;
  }

  hasStore(group: GroupId): boolean {
    return this.#stores.has(group);
  }

  /** The first place of each store that has messages. */
  starts(): RetainedPlace[] {
    const inUse = [...this.#stores].filter(([group, { store }]) => store.count > 0 || this.#reloads.has(group));
    return inUse.map(([group, { epoch }]) => ({ group, epoch, node: 0 }));
  }

  /** Reads one page from all stores together. @param defersLarge a store whose page has a large message is left to `more`. */
  first(filter: string, defersLarge = false): RetainedFound {
    if (this.count === 0 && !this.isReloading) return NOTHING_FOUND;
    const messages: StoredMessage[] = [];
    const more: RetainedPlace[] = [];
    const nodes = Math.ceil(PAGE_NODES / this.#stores.size);
    let bytes = 0;
    for (const { group, store, epoch } of this.#stores.values()) {
      if (store.count === 0 && !this.#reloads.has(group)) continue;
      const start: RetainedPlace = { group, epoch, node: 0 };
      const isFull = hasWildcard(filter) && (messages.length >= PAGE_MESSAGES || bytes >= PAGE_BYTES);
      const page = isFull
        ? { messages: [], next: start }
        : this.#read(filter, start, { messages: PAGE_MESSAGES, bytes: PAGE_BYTES, nodes });
      if (defersLarge && page.messages.some(({ frame }) => frame.length >= LARGE_BYTES)) {
        more.push(start);
        continue;
      }
      for (const message of page.messages) {
        messages.push(message);
        bytes += message.frame.length;
      }
      if (page.next !== null) more.push(page.next);
    }
    return { messages, more };
  }

  /**
   * Reads the page at a place. If the group's lead has begun again since, its store is read from the start, so a message may come twice.
   * @param isWanted lets the store leave out other topics, which is quicker.
   */
  page(filter: string, place: RetainedPlace, isWanted?: PageLimits['isWanted']): RetainedPage {
    return this.#read(filter, place, { messages: PAGE_MESSAGES, bytes: PAGE_BYTES, nodes: PAGE_NODES, isWanted });
  }

  /** The tenant is gone: the next one of its name begins with nothing. The caller then calls `purgeStep` until that returns false. */
  forgetTenant(tenant: string): void {
    finishNow(this.finishReloads()); // A store can only hide the messages that it has.
    for (const { store } of this.#stores.values()) store.forgetTenant(tenant);
    this.#nodeUsage?.release(tenant);
  }

  get isPurging(): boolean {
    return [...this.#stores.values()].some(({ store }) => store.needsPurge);
  }

  /** Removes some messages of deleted tenants from the memory and the log. @returns false if none were left. */
  purgeStep(): boolean {
    const open = [...this.#stores.values()].find(({ store }) => store.needsPurge);
    open?.store.purge(open.erase, PURGE_NODES);
    return open !== undefined;
  }

  /** Expired messages leave the memory and the log. */
  onTick(nowMs: number): void {
    const nodes = Math.ceil(SWEEP_NODES / this.#stores.size);
    if (this.count > 0)
      for (const { group, store, erase } of this.#stores.values()) if (!this.#reloads.has(group)) store.sweep(nowMs, erase, nodes);
    this.inFlight.onTick(nowMs);
  }

  #read(filter: string, { group, epoch, node }: RetainedPlace, limits: PageLimits): RetainedPage {
    const messages: StoredMessage[] = [];
    const open = this.#stores.get(group);
    if (open === undefined) return { messages, next: null };
    if (this.#reloads.has(group)) return { messages, next: { group, epoch: open.epoch, node: 0 } };
    const next = open.store.page(filter, epoch === open.epoch ? node : 0, this.#clock.nowMs(), limits, messages);
    return { messages, next: next === 0 ? null : { group, epoch: open.epoch, node: next } };
  }
}

function hasWildcard(filter: string): boolean {
  return filter.includes('+') || filter.includes('#');
}
