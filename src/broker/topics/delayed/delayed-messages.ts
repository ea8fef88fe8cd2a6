import { assert } from '../../../base/assert.js';
import type { GroupId, GroupLog, JournalView, RecordBatch } from '../../../journal/ports.js';
import type { Leads } from '../../core/leadership/ports.js';
import type { OtherShards } from '../retained/retained-usage.js';
import { classOf, offsetOf, placeOf } from './delay-classes.js';
import { DelayedGroup } from './delayed-group.js';
import type { Delayed, DelayedRow, DelayedWriter } from './ports.js';

const GROUP_DIGITS = 5;
const OFFSET_DIGITS = 16;

/**
 * The delayed messages of all groups of a shard, whatever protocol they came by. What a record holds is the protocol's business; where it lies is
 * decided by the topic: in the group of the log that it will go to, so that its publication and the note that it was published are one commit.
 */
export class DelayedMessages implements Delayed {
  readonly #journal: JournalView;
  #groups: ReadonlyMap<GroupId, DelayedGroup> = new Map();
  /** The limit of all shards together. Messages that wait beyond it stay. */
  messagesMax: number;
  #others: OtherShards | null = null;
  #reportedCount = 0;

  constructor(journal: JournalView, messagesMax: number) {
    this.#journal = journal;
    this.messagesMax = messagesMax;
  }

  countWith(others: OtherShards): void {
    this.#others = others;
  }

  reportCount(): void {
    const { count } = this;
    if (this.#others === null || count === this.#reportedCount) return;
    this.#reportedCount = count;
    this.#others.report(null, { messages: count, bytes: 0 });
  }

  lead(leads: Leads): void {
    const journal = this.#journal;
    this.#groups = leads.add((log) => new DelayedGroup(journal, leads, log), 'on-disk');
  }

  /** Of this shard. */
  get count(): number {
    let sum = 0;
    for (const group of this.#groups.values()) sum += group.count;
    return sum;
  }

  /** The messages that count towards the limit. */
  get counted(): number {
    return this.count + (this.#others?.messagesOf(null) ?? 0);
  }

  get isFull(): boolean {
    return this.counted >= this.messagesMax;
  }

  groups(): IterableIterator<DelayedGroup> {
    return this.#groups.values();
  }

  append(id: GroupId, nowMs: number, dueMs: number, write: DelayedWriter): void {
    const group = this.#groups.get(id);
    assert(group !== undefined, 'the group is on the disk, and led by this shard');
    group.append(nowMs, dueMs, write);
    this.reportCount();
  }

  trim(): void {
    for (const group of this.#groups.values()) group.trim();
  }

  cancel(id: string): GroupLog | null {
    const [number, place] = partsOf(id);
    const group = this.#groups.get(number);
    if (group?.cancel(place) !== true) return null;
    this.reportCount();
    return group.log;
  }

  read(id: string, visit: (batch: RecordBatch) => void): void {
    const [number, place] = partsOf(id);
    this.#groups.get(number)?.read(place, visit);
  }

  list(after: string, visit: (row: DelayedRow) => boolean): void {
    const [afterGroup, afterPlace] = after === '' ? [-1, -1] : partsOf(after);
    let goesOn = true;
    for (const [id, group] of [...this.#groups].sort(([a], [b]) => a - b)) {
      if (id < afterGroup || !goesOn) continue;
      group.list(id === afterGroup ? afterPlace : -1, (place, dueMs, batch) => {
        goesOn = visit({ id: idOf(id, place), dueMs, batch });
        return goesOn;
      });
    }
  }
}

/** Group, class and offset, so that they sort as they are listed. */
function idOf(group: GroupId, place: number): string {
  return `${String(group).padStart(GROUP_DIGITS, '0')}-${classOf(place)}-${String(offsetOf(place)).padStart(OFFSET_DIGITS, '0')}`;
}

/** Numbers that nothing has, if the text is no id. */
function partsOf(id: string): [group: GroupId, place: number] {
  const match = /^(\d{5})-([0-7])-(\d{16})$/.exec(id);
  return match === null ? [-1, -1] : [Number(match[1]), placeOf(Number(match[3]), Number(match[2]))];
}
