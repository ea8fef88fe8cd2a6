import type { GroupId, RecordBatch, Sequence, StreamId } from './ports.js';

/** What the readers of one index still wait for. A record is kept if it lies in one of the two ranges. */
export interface Claim {
  /** The position of the slowest reader. No entry before it can be lost to anybody. */
  floor: Sequence;
  /** The readers with few waiting records want everything from here on. Infinite if there are none. */
  smallFrom: Sequence;
  /** The part of the long backlogs that the limits of their queues allow. It is empty if there are none. */
  largeFrom: Sequence;
  largeTo: Sequence;
  /** If those backlogs are all beyond their limits and drop their oldest records, only this many of the newest count. Else it is infinite. */
  largeNewest: number;
}

export interface GroupClaims {
  /** The claims are complete for the records before this sequence, and stay so, because readers only move forward. */
  readonly end: Sequence;
  /** By the key of the index. Null if some readers could not be asked, so that every entry counts as wanted. */
  readonly byIndex: ReadonlyMap<string, Claim> | null;
}

/** The readers of the indexes, for whom retention keeps records. */
export interface IndexReaders {
  /** Finds the claims on all groups of the journal. It must call back even if some readers cannot be asked. */
  survey(done: (claims: ReadonlyMap<GroupId, GroupClaims>) => void): void;
  /** False for a claimed record that is only in a shared index, and that no reader has subscribed to. @param batch stands at it. */
  isWanted(group: GroupId, stream: StreamId, batch: RecordBatch): boolean;
  /** Takes room for a record from the budget. @returns false if there is none, so that the record is lost. */
  admit(stream: StreamId, bytes: number, isOfSmallBacklog: boolean): boolean;
  /** Runs a piece of work in a later turn. */
  later(run: () => void): void;
}

/** What the broker sees of a group's kept records. */
export interface KeptUse {
  /** The memory that they take, as the budget counts it. */
  bytesByStream(): Iterable<readonly [StreamId, number]>;
}

export interface KeptRecord {
  readonly partition: number;
  /** It stands at the record, and is valid until the next one is read. */
  readonly batch: RecordBatch;
}
