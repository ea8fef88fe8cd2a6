import type { PartitionKey, RecordBatch } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import { readLater } from '../../core/read-later.js';
import type { ShardCore } from '../../core/shard-core.js';
import { TopicTrie } from '../routes/topic-trie.js';
import type { ReplayLog } from './ports.js';
import { type ScanBudget, type ScanPlace, scanMessages } from './scan-messages.js';

/*
  If each replay at the end of its logs read every new record itself, a message would cost as much as there are viewers. So new records are
  read once here, and wake only the replays whose filters match them.
*/
const TURN_BYTES = 256 * 1024;

export interface WaitingReplay {
  readonly tenant: string;
  readonly filter: string;
  readonly sources: readonly ReplayLog[];
  /** It has a place at the stable end of each source. The places move past the records that do not match. */
  readonly places: ReadonlyMap<PartitionKey, ScanPlace>;
  /** It no longer waits by then. */
  wake(): void;
}

interface WatchedLog extends ScanPlace {
  readonly source: ReplayLog;
  waiting: number;
  cancel: () => void;
}

/** The replays that wait for new messages on this shard. */
export class CaughtUpReplays {
  readonly #context: ShardCore;
  readonly #seed: number;
  readonly #all = new Set<WaitingReplay>();
  readonly #byTenant = new Map<string, TopicTrie<Set<WaitingReplay>>>();
  readonly #logs = new Map<PartitionKey, WatchedLog>();
  /** The logs with unread records, including those behind an open transaction. */
  readonly #behind = new Set<WatchedLog>();
  #isDue = false;

  constructor(context: ShardCore, seed: number) {
    this.#context = context;
    this.#seed = seed;
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  add(replay: WaitingReplay): void {
    const trie = this.#byTenant.getOrInsertComputed(replay.tenant, () => new TopicTrie(this.#seed));
    trie.set(replay.filter, (trie.get(replay.filter) ?? new Set<WaitingReplay>()).add(replay));
    this.#all.add(replay);
    for (const source of replay.sources) this.#logs.getOrInsertComputed(source.log.key, () => this.#watch(source)).waiting += 1;
  }

  delete(replay: WaitingReplay): void {
    const { tenant, filter, sources, places } = replay;
    const trie = this.#byTenant.get(tenant);
    if (!this.#all.delete(replay) || trie === undefined) return;
    const alike = trie.get(filter);
    alike?.delete(replay);
    if (alike?.size === 0) trie.delete(filter);
    if (trie.size === 0) this.#byTenant.delete(tenant);
    for (const { log } of sources) {
      const watched = this.#logs.get(log.key);
      const place = places.get(log.key);
      if (watched === undefined || place === undefined) continue;
      place.next = Math.max(place.next, watched.next);
      watched.waiting -= 1;
      if (watched.waiting > 0) continue;
      watched.cancel();
      this.#logs.delete(log.key);
      this.#behind.delete(watched);
    }
  }

  wakeAll(): void {
    for (const replay of this.#all) this.#wake(replay);
  }

  onCommitted(): void {
    if (this.#isDue || this.#behind.size === 0) return;
    this.#isDue = true;
    this.#context.later(() => this.#read());
  }

  #watch(source: ReplayLog): WatchedLog {
    const watched: WatchedLog = { source, next: source.log.stableEnd, waiting: 0, cancel: () => {} };
    this.#awaitRecords(watched);
    return watched;
  }

  #awaitRecords(watched: WatchedLog): void {
    const { log } = watched.source;
    if (watched.next < log.highWatermark) this.#behind.add(watched);
    else watched.cancel = log.whenPast(watched.next, () => this.#behind.add(watched));
  }

  #read(): void {
    const budget: ScanBudget = { bytes: TURN_BYTES };
    let outcome: boolean | 'busy' = true;
    for (const watched of [...this.#behind]) {
      if (!this.#behind.delete(watched)) continue;
      const visit = (topic: string, record: RecordBatch): boolean => this.#onMessage(watched, topic, record);
      outcome = unlessBusy(() => scanMessages(this.#context, watched.source, watched, budget, visit), 'busy');
      if (watched.waiting > 0) this.#awaitRecords(watched);
      if (outcome !== true) break;
    }
    this.#isDue = outcome !== true;
    if (outcome === 'busy') readLater(this.#context, () => this.#read());
    else if (!outcome) this.#context.later(() => this.#read());
  }

  /** @returns whether any replay still waits for the log. */
  #onMessage(watched: WatchedLog, topic: string, { offset }: RecordBatch): boolean {
    const { log, tenant } = watched.source;
    const matched: Set<WaitingReplay>[] = [];
    this.#byTenant.get(tenant)?.match(topic, (replays) => matched.push(replays));
    for (const replays of matched)
      for (const replay of replays) if ((replay.places.get(log.key)?.next ?? Number.POSITIVE_INFINITY) <= offset) this.#wake(replay);
    return watched.waiting > 0;
  }

  #wake(replay: WaitingReplay): void {
    this.delete(replay);
    replay.wake();
  }
}
