import { pack, unpack } from 'msgpackr';
import { assert } from '../../base/assert.js';
import type { Journal, StateTable } from '../../journal/ports.js';
import { type GroupOffset, type GroupOffsets, homeOfGroup } from './group-offsets.js';

/*
  Offsets that a producer commits with its transaction (KIP-447): they count when it does.

    group-transaction    group (by sessionKey of tenant-names.ts), NUL, producer id -> epoch, milliseconds since the epoch, offsets by topic id and partition
*/
const TABLE = 'group-transaction';
const SEPARATOR = '\0';

export interface StagedOffset {
  readonly topicId: string;
  readonly partition: number;
  readonly place: GroupOffset;
}

type Staged = readonly [topicId: string, partition: number, offset: number, leaderEpoch: number, metadata: string];
type Row = readonly [epoch: number, usedMs: number, offsets: readonly Staged[]];

/** Of the groups of this shard. */
export class StagedOffsets {
  readonly #journal: Journal;
  readonly #offsets: GroupOffsets;

  constructor(journal: Journal, offsets: GroupOffsets) {
    this.#journal = journal;
    this.#offsets = offsets;
  }

  /** @returns false if another producer has the id by now. */
  stage(group: string, producerId: number, epoch: number, offsets: readonly StagedOffset[], nowMs: number): boolean {
    const [known, , staged] = this.#find(group, producerId);
    if (epoch < known) return false;
    const all = new Map((epoch === known ? staged : []).map((row) => [`${row[0]} ${row[1]}`, row]));
    for (const { topicId, partition, place } of offsets)
      all.set(`${topicId} ${partition}`, [topicId, partition, place.offset, place.leaderEpoch, place.metadata]);
    this.#put(group, producerId, [epoch, nowMs, [...all.values()]]);
    return true;
  }

  /** The transaction is over. Asked again it does nothing more. */
  settle(group: string, producerId: number, epoch: number, isCommitted: boolean, nowMs: number): void {
    const [known, , staged] = this.#find(group, producerId);
    if (epoch < known) return;
    if (isCommitted && epoch === known)
      for (const [topicId, partition, offset, leaderEpoch, metadata] of staged)
        this.#offsets.commit(group, topicId, partition, { offset, leaderEpoch, metadata }, nowMs);
    this.#put(group, producerId, [epoch, nowMs, []]);
  }

  /** These were committed without a transaction: what was staged before does not take them back. */
  overtake(group: string, offsets: readonly StagedOffset[]): void {
    const table = this.#tableOf(group);
    for (const [key, stored] of table.entries()) {
      if (!key.startsWith(group + SEPARATOR)) continue;
      const [epoch, usedMs, staged] = unpack(stored) as Row;
      const left = staged.filter(([topicId, partition]) => !offsets.some((it) => it.topicId === topicId && it.partition === partition));
      if (left.length < staged.length) table.put(key, pack([epoch, usedMs, left] satisfies Row));
    }
  }

  /** Offsets that may change by transactions that are not over: topic id, a space, partition. */
  stagedOf(group: string): ReadonlySet<string> {
    const found = new Set<string>();
    for (const [key, stored] of this.#tableOf(group).entries())
      if (key.startsWith(group + SEPARATOR))
        for (const [topicId, partition] of (unpack(stored) as Row)[2]) found.add(`${topicId} ${partition}`);
    return found;
  }

  /** Producers that were silent for so long. */
  expire(beforeMs: number): void {
    for (const home of this.#journal.groups) {
      const table = home.table(TABLE);
      for (const [key, stored] of [...table.entries()]) {
        const [, usedMs, staged] = unpack(stored) as Row;
        if (staged.length === 0 && usedMs < beforeMs) table.delete(key);
      }
    }
  }

  #find(group: string, producerId: number): Row {
    const stored = this.#tableOf(group).get(group + SEPARATOR + producerId);
    return stored === undefined ? [-1, 0, []] : (unpack(stored) as Row);
  }

  #put(group: string, producerId: number, row: Row): void {
    this.#tableOf(group).put(group + SEPARATOR + producerId, pack(row));
  }

  #tableOf(group: string): StateTable {
    const home = this.#journal.group(homeOfGroup(this.#journal, group));
    assert(home !== undefined, 'a group is asked about where it is');
    return home.table(TABLE);
  }
}
