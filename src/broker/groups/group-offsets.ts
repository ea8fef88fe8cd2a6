import { pack, unpack } from 'msgpackr';
import { assert } from '../../base/assert.js';
import type { GroupId, Journal, StateTable } from '../../journal/ports.js';
import { murmur2 } from '../streams/murmur2.js';

/*
  How far groups are, durable with the commit of the turn:

    group-offset    group (by sessionKey of tenant-names.ts), NUL, topic id, NUL, partition -> offset, leader epoch, metadata, last use in milliseconds since the epoch

  Groups are spread over those of the journal for good, and so over shards, like the partitions of a stream 0, which there is not.
*/
const OFFSET_TABLE = 'group-offset';
const NO_STREAM = 0;
const SEPARATOR = '\0';
/** Rows have it in their keys. */
const GROUP_ID_BYTES_MAX = 400;
/** How exactly it is known when an offset was in use last. */
const FRESH_MS = 3_600_000;

export interface GroupOffset {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
}

type Row = readonly [offset: number, leaderEpoch: number, metadata: string, usedMs: number];

export function isGroupId(id: string): boolean {
  return id !== '' && Buffer.byteLength(id) <= GROUP_ID_BYTES_MAX && !id.includes(SEPARATOR);
}

/** Where the journal keeps what is of a consumer group. @param group by sessionKey of tenant-names.ts. */
export function homeOfGroup(journal: Journal, group: string): GroupId {
  return journal.groupOf(NO_STREAM, murmur2(new TextEncoder().encode(group)) & 0x7fff_ffff);
}

/** The table `name` in the home of a group, which has to be on this shard. */
export function tableOfGroup(journal: Journal, group: string, name: string): StateTable {
  const home = journal.group(homeOfGroup(journal, group));
  assert(home !== undefined, 'a group is asked about where it is');
  return home.table(name);
}

/** Of the groups of this shard. */
export class GroupOffsets {
  readonly #journal: Journal;
  /** Partitions with an offset, by group and topic id; made of the tables when somebody first asks. */
  #counts: Map<string, Map<string, number>> | null = null;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  commit(group: string, topicId: string, partition: number, { offset, leaderEpoch, metadata }: GroupOffset, nowMs: number): void {
    const table = tableOfGroup(this.#journal, group, OFFSET_TABLE);
    const key = keyOf(group, topicId, partition);
    if (this.#counts !== null && table.get(key) === undefined) count(this.#counts, key, 1);
    table.put(key, pack([offset, leaderEpoch, metadata, nowMs] satisfies Row));
  }

  find(group: string, topicId: string, partition: number): GroupOffset | null {
    const stored = tableOfGroup(this.#journal, group, OFFSET_TABLE).get(keyOf(group, topicId, partition));
    if (stored === undefined) return null;
    const [offset, leaderEpoch, metadata] = unpack(stored) as Row;
    return { offset, leaderEpoch, metadata };
  }

  /** Partitions of which the group has an offset. */
  all(group: string): { readonly topicId: string; readonly partition: number }[] {
    const found: { readonly topicId: string; readonly partition: number }[] = [];
    for (const [key] of tableOfGroup(this.#journal, group, OFFSET_TABLE).entries()) {
      if (groupOf(key) !== group) continue;
      const [topicId, partition] = key.slice(group.length + 1).split(SEPARATOR);
      found.push({ topicId, partition: Number(partition) });
    }
    return found;
  }

  groups(): Set<string> {
    return new Set(this.#counted().keys());
  }

  /** Ids of the topics of which the group has an offset. */
  topicsOf(group: string): readonly string[] {
    return [...(this.#counted().get(group)?.keys() ?? [])];
  }

  /** Of all groups. */
  get size(): number {
    return this.#tables().reduce((sum, { size }) => sum + size, 0);
  }

  /** Whether the group is one of this shard's, if there is one. */
  isHere(group: string): boolean {
    return this.#journal.group(homeOfGroup(this.#journal, group)) !== undefined;
  }

  forget(group: string): void {
    for (const { topicId, partition } of this.all(group))
      this.#delete(tableOfGroup(this.#journal, group, OFFSET_TABLE), keyOf(group, topicId, partition));
  }

  forgetPartition(group: string, topicId: string, partition: number): void {
    const table = tableOfGroup(this.#journal, group, OFFSET_TABLE);
    const key = keyOf(group, topicId, partition);
    if (table.get(key) !== undefined) this.#delete(table, key);
  }

  /** Offsets of groups that had no members for so long. Who has some need not commit again what did not change: it is kept fresh here. */
  expire(nowMs: number, unusedMsMax: number, isInUse: (group: string) => boolean): void {
    for (const table of this.#tables())
      for (const [key, stored] of [...table.entries()]) {
        const [offset, leaderEpoch, metadata, usedMs] = unpack(stored) as Row;
        if (usedMs >= nowMs - FRESH_MS) continue;
        if (isInUse(groupOf(key))) table.put(key, pack([offset, leaderEpoch, metadata, nowMs] satisfies Row));
        else if (usedMs < nowMs - unusedMsMax) this.#delete(table, key);
      }
  }

  #delete(table: StateTable, key: string): void {
    table.delete(key);
    if (this.#counts !== null) count(this.#counts, key, -1);
  }

  #counted(): Map<string, Map<string, number>> {
    if (this.#counts !== null) return this.#counts;
    const counts = new Map<string, Map<string, number>>();
    for (const table of this.#tables()) for (const [key] of table.entries()) count(counts, key, 1);
    this.#counts = counts;
    return counts;
  }

  #tables(): StateTable[] {
    return this.#journal.groups.map((home) => home.table(OFFSET_TABLE));
  }
}

function count(counts: Map<string, Map<string, number>>, key: string, change: 1 | -1): void {
  const group = groupOf(key);
  const topicId = key.slice(group.length + 1, key.lastIndexOf(SEPARATOR));
  const topics = counts.get(group) ?? new Map<string, number>();
  const now = (topics.get(topicId) ?? 0) + change;
  if (now > 0) topics.set(topicId, now);
  else topics.delete(topicId);
  if (topics.size > 0) counts.set(group, topics);
  else counts.delete(group);
}

/** Of a tenant's group it has the separator, too. */
function groupOf(key: string): string {
  return key.slice(0, key.lastIndexOf(SEPARATOR, key.lastIndexOf(SEPARATOR) - 1));
}

function keyOf(group: string, topicId: string, partition: number): string {
  return [group, topicId, partition].join(SEPARATOR);
}
