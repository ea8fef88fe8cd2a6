import type { Backlog, SessionDetails, SessionPosition, SessionsAsk, SessionsFound } from '../../broker/operator/inspection.js';
import type { OperatorQuestionName } from '../../broker/operator/questions.js';
import type { CoordinatedTransaction } from '../../broker/topics/groups/ports.js';
import type { GroupId, JournalState, Offset, StreamId } from '../../journal/ports.js';
import type { TieringStatus } from '../../journal/tiering/ports.js';
import type { OperatorReply, RequestName } from '../../protocols/amqp/operator/ports.js';
import type { StoredObject } from '../../storage/objects/ports.js';
import type { BackupAnswer, BackupStep } from './backup-steps.js';
import type { CollectionOutcome } from './remote-collection.js';

/*
  What an operator asks while the node runs. Main asks the shards that know, and puts their answers together:

    operator --control socket--> main --question, ticket--> shards        a shard that is down or slow is named in `silent`
             <-----------------       <--answer, ticket----
*/

/** What main asks one shard. */
export type ShardQuestion =
  /** Answered when everything that was ordered before is done. */
  | { readonly kind: 'orders-done' }
  /** Of these streams alone, or of all. */
  | { readonly kind: 'totals'; readonly streams: readonly StreamSize[] | null }
  | { readonly kind: 'partitions'; readonly stream: StreamId }
  | {
      readonly kind: 'read';
      readonly stream: StreamId;
      readonly from: readonly PartitionPlace[];
      readonly bytesMax: number;
      /** Null: all records, whole. */
      readonly look: RecordLook | null;
    }
  | { readonly kind: 'seek'; readonly stream: StreamId; readonly timestampMs: number }
  | { readonly kind: 'sessions'; readonly ask: SessionsAsk }
  | { readonly kind: 'session'; readonly clientId: string }
  /** Messages that sessions, of whatever shard, have not fetched from the logs of this one. */
  | { readonly kind: 'backlogs'; readonly positions: readonly SessionPosition[]; readonly countMax: number }
  | { readonly kind: 'end-session'; readonly clientId: string }
  | { readonly kind: 'journal' }
  | { readonly kind: 'backup'; readonly id: string; readonly step: BackupStep }
  /** `places` has three numbers for each record: stream, partition and offset. */
  | { readonly kind: 'record-times'; readonly places: Float64Array }
  | { readonly kind: 'transactions' }
  /** The calls of the journal's `Tiering`. A stream of null means all streams. */
  | { readonly kind: 'tier-status' }
  | { readonly kind: 'tier-upload'; readonly stream: StreamId | null }
  | { readonly kind: 'tier-evict'; readonly stream: StreamId | null; readonly isDryRun: boolean }
  | { readonly kind: 'tier-objects'; readonly stream: StreamId | null; readonly after: string; readonly countMax: number }
  | { readonly kind: 'tier-collect'; readonly job: string; readonly isDryRun: boolean }
  /** To the broker engine: broker/operator/questions.ts. */
  | { readonly kind: 'mqtt'; readonly name: OperatorQuestionName; readonly ask: unknown }
  /** To protocols/amqp/operator. */
  | { readonly kind: 'amqp'; readonly name: RequestName; readonly ask: unknown }
  /** Where partitions begin and end, in the order in which they are asked for. `timestampMs`: and where that time is; null: nowhere. */
  | { readonly kind: 'spans'; readonly partitions: readonly PartitionName[]; readonly timestampMs: number | null };

export type StreamSize = readonly [stream: StreamId, partitions: number];

/** Which records are wanted, and how much of each. */
export interface RecordLook {
  /** Only records with this key. Empty: any. */
  readonly key: string;
  /** Only records with this text in their key, headers or value. Empty: any. */
  readonly search: string;
  /** Of the key, of the value, and of all headers: what is longer is cut. */
  readonly fieldBytesMax: number;
  /** Of each partition. */
  readonly recordsMax: number;
}

export type PartitionName = readonly [stream: StreamId, partition: number];
/** `at`: the first record of the time or later; the end, if there is none. `stableEnd`: where open transactions begin; else the end. */
export type PartitionSpan = readonly [start: Offset, end: Offset, at: Offset, stableEnd: Offset];

/** `until`: reading ends before that offset; left out: it goes on. */
export type PartitionPlace = readonly [partition: number, offset: Offset, until?: Offset];

/** Answers, by kind of the question. */
export interface ShardAnswers {
  readonly 'orders-done': null;
  readonly totals: readonly StreamCounts[];
  readonly partitions: readonly PartitionExtent[];
  readonly read: readonly PartitionPage[];
  readonly seek: readonly PartitionPlace[];
  readonly sessions: SessionsFound;
  readonly session: SessionDetails | null;
  readonly backlogs: readonly Backlog[];
  /** False: the session is not there any more. */
  readonly 'end-session': boolean;
  readonly journal: JournalReport;
  readonly backup: BackupAnswer;
  /** Milliseconds since the epoch, for each place; NaN if the record is not on this shard. */
  readonly 'record-times': Float64Array;
  readonly transactions: ShardTransactions;
  readonly 'tier-status': TieringStatus;
  readonly 'tier-upload': null;
  /** Bytes. */
  readonly 'tier-evict': number;
  readonly 'tier-objects': readonly StoredObject[];
  /** Null while the job runs. */
  readonly 'tier-collect': CollectionOutcome | null;
  /** In the form of the name. */
  readonly mqtt: unknown;
  readonly amqp: OperatorReply<unknown>;
  readonly spans: readonly PartitionSpan[];
}

export interface StreamTotals {
  readonly stream: StreamId;
  readonly records: number;
  readonly bytes: number;
}

export interface StreamCounts extends StreamTotals {
  /** Records that were ever appended: the sum of the end offsets. */
  readonly appended: number;
  /** Bytes of the copies that are kept for MQTT sessions (broker/topics/publish/copies.ts). Counted only when all streams are asked for. */
  readonly copyBytes: number;
}

/** The records that an open transaction has in one partition. */
export interface TransactionPart {
  readonly stream: StreamId;
  readonly partition: number;
  readonly producerId: number;
  readonly epoch: number;
  readonly first: Offset;
  /** The end of the partition. */
  readonly end: Offset;
  /** The timestamp of the first record; null if it cannot be read. */
  readonly firstAtMs: number | null;
}

export interface ShardTransactions {
  readonly parts: readonly TransactionPart[];
  readonly coordinated: readonly CoordinatedTransaction[];
  /** One of the lists reached its limit. */
  readonly isPartial: boolean;
}

/** Offsets from `start` to before `end` can be read. */
export interface PartitionExtent {
  readonly partition: number;
  readonly start: Offset;
  readonly end: Offset;
  readonly records: number;
  readonly bytes: number;
}

/** Text where the bytes are UTF-8; null where there are none. */
export type FieldText = string | { readonly base64: string } | null;

export interface PageRecord {
  readonly offset: Offset;
  readonly timestampMs: number;
  readonly key: FieldText;
  readonly value: FieldText;
  readonly headers: readonly { readonly name: string; readonly value: FieldText }[];
  /** The `mqtt:topic` header that applies to the record; null if there is none. */
  readonly topicHeader: FieldText;
  /** Of the value, whole. */
  readonly bytes: number;
  /** A part of it is longer than was asked for. */
  readonly isCut: boolean;
}

/** `end`: what is behind it may still be aborted, and nobody sees it. `next` is where to go on. out-of-range: records before `start` are gone. corrupt: those from behind the last record to `next` cannot be read. */
export interface PartitionPage {
  readonly partition: number;
  readonly status: 'ok' | 'out-of-range' | 'corrupt';
  readonly start: Offset;
  readonly end: Offset;
  readonly next: Offset;
  /** Records that were looked at, wanted or not. */
  readonly scanned: number;
  readonly records: readonly PageRecord[];
}

export interface JournalReport {
  readonly state: JournalState;
  readonly commits: number;
  readonly pendingBytes: number;
  readonly corruptEntries: number;
  readonly lanes: readonly LaneReport[];
}

export interface LaneReport {
  /** Number of its directory; -1: in memory. */
  readonly lane: number;
  readonly groups: readonly GroupId[];
  readonly segments: number;
  readonly sealed: number;
  /** Set aside because they could not be read. */
  readonly quarantined: number;
  readonly bytes: number;
  /** Free space of the disk; null: in memory. */
  readonly freeBytes: number | null;
  /** Since the start: everything in them had expired. */
  readonly segmentsRemoved: number;
}
