import { pack, unpack } from 'msgpackr';
import type { GroupLog, StateTable } from '../../../journal/ports.js';
import type { GroupOffset, GroupOffsets } from './group-offsets.js';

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

/** The staged offsets of the consumer groups whose home is one log group. */
export class StagedOffsets {
  readonly #table: StateTable;
  readonly #offsets: GroupOffsets;
  /** The producers that have offsets staged, by group. Built from the tables when it is first needed. */
  #producers: Map<string, Set<number>> | null = null;
  /** For each partition of a group, the producers that have staged an offset, the latest last. After a start, the times of their rows decide. */
  readonly #lines = new Map<string, Set<number>>();

  constructor(home: GroupLog, offsets: GroupOffsets) {
    this.#table = home.table(TABLE);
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
    for (const { topicId, partition } of offsets) this.#lineUp(lineOf(group, topicId, partition), producerId);
    return true;
  }

  /** The transaction is over. Asked again it does nothing more. */
  settle(group: string, producerId: number, epoch: number, isCommitted: boolean, nowMs: number): void {
    const [known, , staged] = this.#find(group, producerId);
    if (epoch < known) return;
    // Since KIP-890 the end of a transaction has the next epoch.
    if (isCommitted && epoch <= known + 1) {
      for (const [topicId, partition, offset, leaderEpoch, metadata] of staged)
        this.#offsets.commit(group, topicId, partition, { offset, leaderEpoch, metadata }, nowMs);
      this.#overtakeEarlier(group, producerId, staged);
    }
    this.#put(group, producerId, [epoch, nowMs, []]);
  }

  /** These were committed without a transaction, or deleted: what was staged before does not undo that. */
  overtake(group: string, offsets: readonly Pick<StagedOffset, 'topicId' | 'partition'>[]): void {
    const producers = this.#indexed().get(group);
    if (producers === undefined) return;
    const committed = new Set(offsets.map(({ topicId, partition }) => `${topicId} ${partition}`));
    for (const producerId of [...producers]) this.#drop(group, producerId, committed);
  }

  /** The groups in which a transaction that is not over has offsets. */
  groups(): Iterable<string> {
    return this.#indexed().keys();
  }

  has(group: string): boolean {
    return this.#indexed().has(group);
  }

  /** Drops what is staged for a group, so that a later commit of the transaction does not bring the group back. */
  forget(group: string): void {
    for (const producerId of [...(this.#indexed().get(group) ?? [])]) {
      const [epoch, usedMs] = this.#find(group, producerId);
      this.#put(group, producerId, [epoch, usedMs, []]);
    }
  }

  /** Offsets that may change by transactions that are not over: topic id, a space, partition. */
  stagedOf(group: string): ReadonlySet<string> {
    const found = new Set<string>();
    for (const producerId of this.#indexed().get(group) ?? [])
      for (const [topicId, partition] of this.#find(group, producerId)[2]) found.add(`${topicId} ${partition}`);
    return found;
  }

  /** Producers that were silent for so long. */
  expire(beforeMs: number): void {
    for (const [key, stored] of [...this.#table.entries()]) {
      const [, usedMs, staged] = unpack(stored) as Row;
      if (staged.length === 0 && usedMs < beforeMs) this.#table.delete(key);
    }
  }

  /** Offsets that other transactions staged earlier must not replace these when they commit later. */
  #overtakeEarlier(group: string, producerId: number, staged: readonly Staged[]): void {
    this.#indexed();
    const overtaken = new Map<number, Set<string>>();
    for (const [topicId, partition] of staged)
      for (const earlier of this.#lines.get(lineOf(group, topicId, partition)) ?? []) {
        if (earlier === producerId) break;
        overtaken.set(earlier, (overtaken.get(earlier) ?? new Set<string>()).add(`${topicId} ${partition}`));
      }
    for (const [earlier, partitions] of overtaken) this.#drop(group, earlier, partitions);
  }

  /** @param partitions each as topic id, a space, partition. */
  #drop(group: string, producerId: number, partitions: ReadonlySet<string>): void {
    const [epoch, usedMs, staged] = this.#find(group, producerId);
    const left = staged.filter(([topicId, partition]) => !partitions.has(`${topicId} ${partition}`));
    if (left.length < staged.length) this.#put(group, producerId, [epoch, usedMs, left]);
  }

  #lineUp(key: string, producerId: number): void {
    const line = this.#lines.get(key) ?? new Set<number>();
    line.delete(producerId);
    this.#lines.set(key, line.add(producerId));
  }

  #find(group: string, producerId: number): Row {
    const stored = this.#table.get(group + SEPARATOR + producerId);
    return stored === undefined ? [-1, 0, []] : (unpack(stored) as Row);
  }

  #put(group: string, producerId: number, row: Row): void {
    note(this.#indexed(), group, producerId, row);
    const kept = new Set(row[2].map(([topicId, partition]) => lineOf(group, topicId, partition)));
    for (const [topicId, partition] of this.#find(group, producerId)[2]) {
      const key = lineOf(group, topicId, partition);
      const line = kept.has(key) ? undefined : this.#lines.get(key);
      if (line?.delete(producerId) && line.size === 0) this.#lines.delete(key);
    }
    this.#table.put(group + SEPARATOR + producerId, pack(row));
  }

  #indexed(): Map<string, Set<number>> {
    if (this.#producers !== null) return this.#producers;
    const index = new Map<string, Set<number>>();
    const rows = [...this.#table.entries()].map(([key, stored]) => ({ key, row: unpack(stored) as Row }));
    for (const { key, row } of rows.sort((a, b) => a.row[1] - b.row[1])) {
      const at = key.lastIndexOf(SEPARATOR);
      const [group, producerId] = [key.slice(0, at), Number(key.slice(at + 1))];
      note(index, group, producerId, row);
      for (const [topicId, partition] of row[2]) this.#lineUp(lineOf(group, topicId, partition), producerId);
    }
    this.#producers = index;
    return index;
  }
}

function lineOf(group: string, topicId: string, partition: number): string {
  return `${topicId} ${partition} ${group}`;
}

function note(index: Map<string, Set<number>>, group: string, producerId: number, [, , staged]: Row): void {
  const producers = index.get(group) ?? new Set();
  if (staged.length > 0) producers.add(producerId);
  else producers.delete(producerId);
  if (producers.size > 0) index.set(group, producers);
  else index.delete(group);
}
