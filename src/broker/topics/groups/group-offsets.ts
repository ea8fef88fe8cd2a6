import { pack, unpack } from 'msgpackr';
import type { GroupLog, StateTable, StreamId } from '../../../journal/ports.js';
import { streamIdOf } from '../streams/topic-id.js';

/*
  How far groups are, durable with the commit of the turn:

    group-offset    group (by sessionKey of tenant-names.ts), NUL, topic id, NUL, partition -> offset, leader epoch, metadata, last use in milliseconds since the epoch

  Groups are spread over those of the journal for good, and so over shards, like the partitions of a stream 0, which there is not.
*/
export const OFFSET_TABLE = 'group-offset';
const SEPARATOR = '\0';
/** Rows have it in their keys. */
const GROUP_ID_BYTES_MAX = 400;
/** The last use of an offset is known to within this time, or to within a tenth of a short retention. */
const FRESH_MS = 3_600_000;

export interface GroupOffset {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
}

type Row = readonly [offset: number, leaderEpoch: number, metadata: string, usedMs: number];
/** The partitions that have an offset, by group and topic id. */
type OffsetIndex = Map<string, Map<string, Set<number>>>;

export function isGroupId(id: string): boolean {
  return id !== '' && Buffer.byteLength(id) <= GROUP_ID_BYTES_MAX && !id.includes(SEPARATOR);
}

/** The offsets of the consumer groups whose home is one log group. */
export class GroupOffsets {
  readonly #table: StateTable;
  /** Built from the table when it is first needed. */
  #index: OffsetIndex | null = null;
  /** The reverse of `#index`, and built with it: the consumer groups that have an offset in each stream, with the topic id. */
  readonly #readers = new Map<StreamId, Map<string, string>>();

  constructor(home: GroupLog) {
    this.#table = home.table(OFFSET_TABLE);
  }

  commit(group: string, topicId: string, partition: number, { offset, leaderEpoch, metadata }: GroupOffset, nowMs: number): void {
    const key = keyOf(group, topicId, partition);
    if (this.#index !== null) this.#addTo(this.#index, group, topicId, partition);
    this.#table.put(key, pack([offset, leaderEpoch, metadata, nowMs] satisfies Row));
  }

  find(group: string, topicId: string, partition: number): GroupOffset | null {
    if (this.#indexed().get(group)?.get(topicId)?.has(partition) !== true) return null;
    const stored = this.#table.get(keyOf(group, topicId, partition));
    if (stored === undefined) return null;
    const [offset, leaderEpoch, metadata] = unpack(stored) as Row;
    return { offset, leaderEpoch, metadata };
  }

  /** The groups that have an offset. */
  groups(): Iterable<string> {
    return this.#indexed().keys();
  }

  has(group: string): boolean {
    return this.#indexed().has(group);
  }

  /** Ids of the topics of which the group has an offset. */
  topicsOf(group: string): readonly string[] {
    return [...(this.#indexed().get(group)?.keys() ?? [])];
  }

  /** The partitions of a topic for which the group has an offset. */
  partitionsOf(group: string, topicId: string): readonly number[] {
    return [...(this.#indexed().get(group)?.get(topicId) ?? [])];
  }

  /** The consumer groups that have an offset in the stream. */
  readersOf(stream: StreamId): Iterable<readonly [group: string, topicId: string]> {
    this.#indexed();
    return this.#readers.get(stream) ?? [];
  }

  /** Of all groups. */
  get size(): number {
    return this.#table.size;
  }

  forget(group: string): void {
    for (const topicId of this.topicsOf(group))
      for (const partition of this.partitionsOf(group, topicId)) this.forgetPartition(group, topicId, partition);
  }

  forgetPartition(group: string, topicId: string, partition: number): void {
    const index = this.#indexed();
    const topics = index.get(group);
    const partitions = topics?.get(topicId);
    if (topics === undefined || partitions === undefined || !partitions.delete(partition)) return;
    if (partitions.size === 0) {
      topics.delete(topicId);
      const stream = streamIdOf(topicId);
      const readers = this.#readers.get(stream);
      readers?.delete(group);
      if (readers?.size === 0) this.#readers.delete(stream);
    }
    if (topics.size === 0) index.delete(group);
    this.#table.delete(keyOf(group, topicId, partition));
  }

  /** Offsets of groups that had no members for so long. Who has some need not commit again what did not change: it is kept fresh here. */
  expire(nowMs: number, unusedMsMax: number, isInUse: (group: string) => boolean): void {
    const freshMs = Math.min(FRESH_MS, unusedMsMax / 10);
    for (const [key, stored] of [...this.#table.entries()]) {
      const [offset, leaderEpoch, metadata, usedMs] = unpack(stored) as Row;
      if (usedMs >= nowMs - freshMs) continue;
      const [group, topicId, partition] = partsOf(key);
      if (isInUse(group)) this.#table.put(key, pack([offset, leaderEpoch, metadata, nowMs] satisfies Row));
      else if (usedMs < nowMs - unusedMsMax) this.forgetPartition(group, topicId, partition);
    }
  }

  #indexed(): OffsetIndex {
    if (this.#index !== null) return this.#index;
    const index: OffsetIndex = new Map();
    for (const [key] of this.#table.entries()) this.#addTo(index, ...partsOf(key));
    this.#index = index;
    return index;
  }

  #addTo(index: OffsetIndex, group: string, topicId: string, partition: number): void {
    const topics = index.get(group) ?? new Map<string, Set<number>>();
    if (!topics.has(topicId)) {
      const stream = streamIdOf(topicId);
      this.#readers.set(stream, (this.#readers.get(stream) ?? new Map<string, string>()).set(group, topicId));
    }
    topics.set(topicId, (topics.get(topicId) ?? new Set<number>()).add(partition));
    index.set(group, topics);
  }
}

/** Rewrites a row for a restored cluster. @param move gives the new topic id and offset, or null if the row is dropped. */
export function movedOffsetRow(
  key: string,
  stored: Uint8Array,
  nowMs: number,
  move: (topicId: string, partition: number, offset: number) => readonly [topicId: string, offset: number] | null,
): { readonly key: string; readonly value: Uint8Array } | null {
  const [group, topicId, partition] = partsOf(key);
  const [offset, leaderEpoch, metadata] = unpack(stored) as Row;
  const moved = move(topicId, partition, offset);
  return moved && { key: keyOf(group, moved[0], partition), value: pack([moved[1], leaderEpoch, metadata, nowMs] satisfies Row) };
}

/** The key is read from its end, because the name of a tenant's group contains the separator too. */
function partsOf(key: string): [group: string, topicId: string, partition: number] {
  const last = key.lastIndexOf(SEPARATOR);
  const first = key.lastIndexOf(SEPARATOR, last - 1);
  return [key.slice(0, first), key.slice(first + 1, last), Number(key.slice(last + 1))];
}

function keyOf(group: string, topicId: string, partition: number): string {
  return [group, topicId, partition].join(SEPARATOR);
}
