import type { GroupId, GroupLog, OpenBatch, RecordBatch } from '../../../journal/ports.js';
import type { Leads } from '../../core/leadership/ports.js';
import type { OtherShards } from '../retained/retained-usage.js';

/* What protocols see of delayed messages. On the shard's thread. */

/** Appends exactly one record: a message that is due at `dueMs`. */
export type DelayedWriter = (batch: OpenBatch, dueMs: number) => void;

/** @param batch positioned at the record; null if it is gone or damaged. @returns false: this one is the last. */
export type DueVisitor = (dueMs: number, batch: RecordBatch | null) => boolean;

/** A message that waits. */
export interface DelayedRow {
  /** Names it for operators, as long as it waits. */
  readonly id: string;
  readonly dueMs: number;
  /** Good during the call; null: its record cannot be read. */
  readonly batch: RecordBatch | null;
}

/** Those of one group of the journal. */
export interface DueMessages {
  readonly log: GroupLog;
  /** Something is due, and nothing is under way. */
  hasDue(nowMs: number): boolean;
  /** Messages that were taken and are not settled yet. */
  readonly isUnderWay: boolean;
  /** Takes what is due, in order. @throws StoreError busy: what was visited before is taken. */
  take(nowMs: number, visit: DueVisitor): void;
  /** Notes in the open entry that the taken messages are published in it. `done` is called if that entry is committed. */
  pass(done: () => void): void;
}

export interface Delayed {
  readonly count: number;
  /** No more are taken. */
  readonly isFull: boolean;
  /** From now on the limit is not divided, but holds for this shard and the others together. */
  countWith(others: OtherShards): void;
  /** Tells the other shards the count of this one. Each tick calls it, for the messages that were loaded or published. */
  reportCount(): void;
  groups(): IterableIterator<DueMessages>;
  /** Restores what waits in the groups of this shard, now and whenever a lead begins again. Once, before the shard starts. */
  lead(leads: Leads): void;
  /** Keeps a message with the open entry of a group on the disk. */
  append(group: GroupId, nowMs: number, dueMs: number, write: DelayedWriter): void;
  /** Gives back the disk space of what was delivered. */
  trim(): void;
  /** @returns the group whose open entry has the change; null if the message does not wait here, or is being delivered. */
  cancel(id: string): GroupLog | null;
  /** Calls `visit` with the record of a message, if the log has it. @throws StoreError busy. */
  read(id: string, visit: (batch: RecordBatch) => void): void;
  /** Rows behind `after` (an id, or '') in an order that stays, until `visit` returns false. */
  list(after: string, visit: (row: DelayedRow) => boolean): void;
}
