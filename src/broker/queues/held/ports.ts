import type { PartitionAddress, Position } from '../../streams/partitions/ports.js';
import type { NewRecord } from '../../streams/records/ports.js';

/*
  Records that are stored, but not yet in their partition: delayed ones until they are due, and prepared ones until their producer commits
  them. No reader sees them, and none waits for them. They are kept in the log group of their partition, so that the entry which appends
  one also forgets it.

  Everything works from any shard of any node. Call it within a turn. Callbacks come within a turn, possibly within the call.
*/

/** Names a delayed record. Its shape is part of the data format. */
export interface DelayedName {
  readonly address: PartitionAddress;
  /** Milliseconds since the epoch. */
  readonly dueMs: number;
  /** The protocol's id of the message. */
  readonly id: string;
}

/** Describes a prepared record. Its shape is part of the data format. */
export interface PreparedName {
  readonly address: PartitionAddress;
  readonly id: string;
  /** The producers that know the outcome. */
  readonly owner: string;
}

export interface PreparedRecord extends PreparedName {
  readonly record: NewRecord;
  readonly storedMs: number;
  /** How often a producer has been asked for the outcome. */
  readonly checks: number;
}

/** The protocol's part on the leaders of partitions. */
export interface OutcomeChecker {
  readonly intervalMs: number;
  /** A record is rolled back when so many checks have brought no outcome. */
  readonly checksMax: number;
  /** Asks a producer to commit or roll back. @param done gets false if none is connected; the check does not count then. */
  check(name: PreparedName, position: Position, done: (wasAsked: boolean) => void): void;
}

/** `no-room`: the disk is full, or a limit is reached. `unknown`: it may have been stored. */
export type HoldFault = 'no-room' | 'unknown';

/** Answers come when the change is durable. The bytes of a record must stay unchanged until then. */
export interface HeldRecords {
  delay(name: DelayedName, record: NewRecord, done: (outcome: 'stored' | HoldFault) => void): void;
  /** The record will not be appended. It is no fault if there is no such record. */
  recall(name: DelayedName, done: (outcome: 'recalled' | 'too-late' | HoldFault) => void): void;
  /** @param checkAfterMs the time until the first check. */
  prepare(name: PreparedName, record: NewRecord, checkAfterMs: number, done: (outcome: Position | HoldFault) => void): void;
  /** @param position any number from a client. @param done gets null unless the tenant has a prepared record there. */
  findPrepared(tenant: string, position: Position, done: (prepared: PreparedRecord | null) => void): void;
  /** Commits or rolls back. @param done gets `mismatch` if the record at the position is another one. The first outcome counts. */
  resolve(resolution: Resolution, done: (outcome: 'resolved' | 'mismatch') => void): void;
}

export interface Resolution {
  readonly position: Position;
  readonly topicId: string;
  /** Null: the client does not say it. */
  readonly id: string | null;
  readonly owner: string;
  readonly isCommit: boolean;
}
