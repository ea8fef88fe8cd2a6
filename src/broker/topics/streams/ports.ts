import type { StreamIntake } from '../../../base/stream-intake.js';
import type { Loan, Offset, PartitionLog, PartitionSettings, PartitionTransactions, Sequence, StreamId } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { Connection } from '../clients/connection.js';
import type { FilterPositions } from '../ports.js';
import type { BatchRequest, KnownProducer, StoredBatch, StreamTopics } from '../publish/ports.js';

/*
  Streams for protocols that append and read by offset. A protocol finds a topic, asks for the log of a partition, and appends to it from any
  shard. It reads on the shard that leads the partition. The offsets of consumer groups are in ../groups/ports.ts.
*/

/** It never changes, because readers see only committed records, and no new leader takes any back. */
export const LEADER_EPOCH = 0;

/** A stream, as the clients of such a protocol see it. */
export interface StreamTopic {
  readonly name: string;
  /** 32 hexadecimal digits; never those of another topic, not even of one with the same name. */
  readonly topicId: string;
  readonly partitionCount: number;
  /** The broker itself writes it, and subscriptions by pattern leave it out. */
  readonly isInternal: boolean;
  /** MQTT topics whose messages may be in it. */
  readonly filters: readonly string[];
  /** The MQTT topics under which its records are delivered. */
  readonly records: StreamTopics;
  readonly settings: PartitionSettings;
  /** Settings that only Kafka's topics have. */
  readonly topicConfigs: readonly TopicConfig[];
  readonly intake?: StreamIntake | undefined;
}

/** A setting under the name that Kafka gives it. */
export interface TopicConfig {
  readonly name: string;
  readonly value: string;
}

/** One change of a setting, as in Kafka's IncrementalAlterConfigs. */
export interface ConfigChange {
  readonly name: string;
  readonly operation: 'set' | 'delete' | 'append' | 'subtract';
  /** Empty for `delete`. */
  readonly value: string;
}

/** The id keeps a change away from a newer topic of the same name. */
type ExistingTopic = Pick<StreamTopic, 'name' | 'topicId'>;

interface DryRun {
  /** The change is checked, and not made. */
  readonly isDryRun?: boolean;
}

interface NewTopic {
  readonly kind: 'create';
  readonly name: string;
  readonly partitionCount: number;
  readonly configs: readonly ConfigChange[];
  /** On a single node, the stream keeps its partitions in blocks (base/stream-ids.ts). */
  readonly prefersBlocks?: boolean;
}

export type TopicChange = DryRun &
  (
    | NewTopic
    | (ExistingTopic & { readonly kind: 'grow'; readonly partitionCount: number })
    | (ExistingTopic & { readonly kind: 'configure'; readonly configs: readonly ConfigChange[]; readonly replacesAll: boolean })
    | (ExistingTopic & { readonly kind: 'delete' })
  );

/** Changes that one client asks for. */
export interface TopicChanges {
  readonly tenant: string;
  /** Names the client in the audit log. */
  readonly by: string;
  /** The user who owns the streams that these changes create. */
  readonly creator?: string;
  readonly changes: readonly TopicChange[];
}

/** Why a change was not made. After `unavailable` it is unknown whether it was. */
export interface TopicFault {
  readonly kind: 'exists' | 'missing' | 'limit' | 'invalid' | 'unavailable';
  readonly message: string;
}

/** Counts what one request adds, against the limits of the node and the tenant's quota of streams. */
export interface TopicAllowance {
  /** @param before the partitions of the topic now; 0 for a new topic. @returns a sentence that names the exceeded limit, or null. */
  take(before: number, after: number): string | null;
}

/** What the streams of a shard need of the cluster's catalogue. */
export interface StreamRegistry {
  /** The text from which the ids of all topics derive. */
  topicIdSeed(): string;
  /** Null if no stream has the id. */
  nameOf(stream: StreamId): string | null;
  allowanceOf(tenant: string): TopicAllowance;
  /** Calls `done` in a later turn, when this shard knows the results. A change that was made has null as its fault. */
  change(changes: TopicChanges, done: (faults: readonly (TopicFault | null)[]) => void): void;
}

/** The streams of all tenants, on one shard. */
export interface Streams extends Pick<StreamRegistry, 'allowanceOf' | 'change'> {
  /** The topics of a tenant, in order of their names. It is the same list for as long as nothing changes. */
  all(tenant: string): readonly StreamTopic[];
  find(tenant: string, name: string): StreamTopic | null;
  findById(tenant: string, topicId: string): StreamTopic | null;
  /** Finds a topic whose name differs from this one only in `.` and `_`. */
  findColliding(tenant: string, name: string): StreamTopic | null;
  /** MQTT topics whose messages would be in a topic of this name. */
  filtersOf(name: string): readonly string[];
  /** The log of a partition; null if the topic is gone. Its group says where the leader is (../peers/ports.ts). */
  logOf(tenant: string, topic: Pick<StreamTopic, 'name'>, partition: number): LogTarget | null;
  /**
   * Appends a batch wherever its partition is led, and calls `done` when it is durable or was not stored. Single records are made into a
   * batch by record-batch.ts.
   * @param producer the connection of an idempotent producer, whose batches the next leader gets in their order while it is open.
   */
  append(request: BatchRequest, done: (stored: StoredBatch) => void, producer?: Pick<Connection, 'isOpen' | 'phase'>): void;
  /** Where the partition can be read and waited for. */
  partitionsOf(target: LogTarget): Partitions | 'not-leader';
  /**
   * The bytes of all batches that are read within `use` stay where they are until it returns.
   * @param mayWait false: a read of records that are not in memory yet throws `busy` instead of waiting for the disk. `prefetch` loads them.
   */
  lend(use: (loan: Loan) => void, mayWait: boolean): void;
  /** Runs `read` in a later turn, when records that were not loaded from the remote store may be there. */
  readLater(read: () => void): void;
}

/** A partition as readers see it. They can neither write to it nor reach its group. */
export interface PartitionReader
  extends Pick<
    PartitionLog,
    | 'key'
    | 'logStart'
    | 'localStart'
    | 'uploadedEnd'
    | 'highWatermark'
    | 'stableEnd'
    | 'bytes'
    | 'read'
    | 'prefetch'
    | 'offsetForTimestamp'
    | 'whenPast'
  > {
  readonly transactions: Pick<PartitionTransactions, 'open' | 'abortedIn' | 'isAborted'>;
}

/** The partitions of one log group that this shard leads. */
export interface Partitions {
  /** Opens a partition, which costs memory for good. */
  open(target: LogTarget): PartitionReader;
  /** Finds a partition without opening it. Undefined means that it never had a record. */
  find(target: LogTarget): PartitionReader | undefined;
  /** The producers that a partition remembers. */
  producersOf(target: LogTarget): readonly KnownProducer[];
  /** Counts the records that the indexes of the filters have. `isCut` means that there are more than `countMax`. */
  countIndexed(filters: FilterPositions, from: Sequence, countMax: number): { readonly count: number; readonly isCut: boolean };
  /** Counts the records of the filters that have left the log. */
  countLost(filters: FilterPositions, from: Sequence): number;
  /** The records before the offset are gone for all readers. */
  deleteBelow(target: LogTarget, offset: Offset): void;
  /** Calls back when the deletions so far are committed. */
  whenDeleted(done: () => void): void;
}
