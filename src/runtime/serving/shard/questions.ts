import type { CommittedReader } from '../../../broker/streams/committed-reader.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import type { CoordinatedTransaction } from '../../../broker/topics/groups/ports.js';
import type { ReplayLogs } from '../../../broker/topics/replay/ports.js';
import type { GroupId, JournalState, Offset, StreamId } from '../../../journal/ports.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import type { OperatorReply } from '../../../protocols/amqp/operator/ports.js';
import type { ClusterDirectory } from '../../cluster/member/directory-port.js';
import type { AmqpQueries, BrokerQueries, RuntimeQueries } from './queries.js';

/*
  What an operator asks while the node runs. Main asks the shards that know, and puts their answers together:

    operator --control socket--> main --question, ticket--> shards        a shard that is down or slow is named in `silent`
             <-----------------       <--answer, ticket----
*/

/** A query of queries.ts as it travels between threads and nodes. */
export type ShardQuestion =
  | { [Name in keyof RuntimeQueries]: { readonly kind: Name } & RuntimeQueries[Name]['ask'] }[keyof RuntimeQueries]
  | { readonly kind: 'mqtt'; readonly name: keyof BrokerQueries; readonly ask: unknown }
  | { readonly kind: 'amqp'; readonly name: keyof AmqpQueries; readonly ask: unknown };

/** The bodies of the answers, by the kind of the question. */
export type ShardAnswers = { readonly [Name in keyof RuntimeQueries]: RuntimeQueries[Name]['result'] } & {
  readonly mqtt: unknown;
  readonly amqp: OperatorReply<unknown>;
};

/** The parts of a shard that the runtime's queries use. */
export interface AskedShard {
  readonly shard: number;
  readonly shardCount: number;
  readonly journal: ShardJournal;
  readonly context: ShardContext;
  readonly reader: CommittedReader;
  readonly replayLogs: Pick<ReplayLogs, 'find'>;
  /** Null unless the node is a member of a cluster. */
  readonly directory: ClusterDirectory | null;
  /** Runs work that changes state as a turn of its own. */
  readonly inTurn: (run: () => void) => void;
}

export type StreamSize = readonly [stream: StreamId, partitions: number];

/** Which records are wanted, and how much of each. */
export interface RecordLook {
  /** Only records with this key. Empty: any. */
  readonly key: string;
  /** Only records with this text in their key, headers or value. Empty: any. */
  readonly search: string;
  /** Only records whose MQTT topic matches this filter. Without a filter, all records. */
  readonly filter?: string;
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
  /** Bytes that compression has saved on the local disk. Counted like `copyBytes`. A node of 0.11 does not send it. */
  readonly savedBytes?: number;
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
