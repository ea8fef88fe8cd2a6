import type { Identity } from '../../../auth/ports.js';
import type { GroupLog } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { Sifted } from '../intake/verdicts.js';
import type { Appended } from './appended.js';
import type { LoggedRun } from './logged-run.js';

/** What became of a whole batch. */
export interface StoredBatch {
  readonly outcome: Appended;
  /** Offset of the first record; -1 if nothing was stored. */
  readonly baseOffset: number;
  /** The place of the first record in its log group. It is missing if nothing was stored, or for a repeated or bundled batch. */
  readonly baseSequence?: number;
  /** The first offset of the partition, if the batch is stored. */
  readonly logStart?: number;
  /**
   * out-of-order: the sequence number is not the next one. fenced: a later epoch has the producer id. no-transaction: the batch's transaction has not
   * begun here. outside-transaction: the batch is not transactional, but its producer has a transaction open. storage-quota: the tenant's is used up.
   */
  readonly refusal?: 'out-of-order' | 'fenced' | 'no-transaction' | 'outside-transaction' | 'storage-quota';
  /** Why an operator's record does not match the schema of the stream. */
  readonly fault?: string;
}

/** A whole batch for the log. */
export interface BatchRequest {
  readonly tenant: string;
  /** The partition that it goes to. */
  readonly target: LogTarget;
  /** One batch of version 2, which the protocol has checked (journal/batch/validate.ts). */
  readonly bytes: Uint8Array;
  readonly recordCount: number;
  /** Of its newest record, in milliseconds since the epoch. */
  readonly maxTimestampMs: number;
  readonly topics: StreamTopics;
  /** Whether a record may have the retain header. Set if the protocol has read the records, so that the owner need not do it again. */
  readonly mayRetain?: boolean | undefined;
  /** The broker has made the batch of single messages for a destination of this kind (../records/ports.ts, ../partitions/ports.ts). */
  readonly madeFor?: 'stream' | 'log' | 'topic' | 'partition';
  /** See `Destination.feedsQueues`. */
  readonly feedsQueues?: true;
  readonly sifted?: Sifted;
}

/** Topics of the records of a stream. */
export interface StreamTopics {
  /** Of records that name none whose log is in the stream; null: those are for readers of the log alone. */
  readonly own: string | null;
  /** There are others. */
  readonly hasOthers: boolean;
}

/** The stream and partition that records lie in, and the topics that they may be of. */
export interface RecordSource extends Pick<BatchRequest, 'madeFor' | 'feedsQueues'> {
  readonly tenant: string;
  readonly target: Pick<LogTarget, 'stream' | 'partition'>;
  readonly topics: StreamTopics;
}

/** The way of runs into one log group that this shard leads. */
export interface RunAppends {
  /** Appends the run, or refuses it. */
  offer(run: LoggedRun): void;
  /** Appends a run that the caller has made sure the journal takes. */
  append(run: LoggedRun): void;
}

export interface FedTopic {
  readonly tenant: string;
  readonly topic: string;
}

/** PUBLISH frames, one behind the other. */
export interface FedFrames {
  readonly bytes: Uint8Array;
  readonly offset: number;
  readonly count: number;
  readonly version: 4 | 5;
}

/** Takes the messages of topics that queues are bound to (queues/relays). The bytes are copied within the call. */
export interface TopicFeed {
  /** @param topic null for any topic of the tenant. */
  wants(tenant: string, topic: string | null): boolean;
  /** The messages commit with the open entry of the group. */
  takeLogged(log: GroupLog, topic: FedTopic, frames: FedFrames): void;
  /** Passes the messages on as well as it can. @returns whether they are wanted. */
  takeUnlogged(topic: FedTopic, frames: FedFrames): boolean;
  subscriptions(tenant: string): Iterable<QueueSubscription>;
}

/** A binding of a queue to MQTT topics. The queue gets the messages that one of the identities may receive. */
export interface QueueSubscription {
  readonly queue: string;
  readonly filter: string;
  readonly identities: readonly Identity[];
}

export interface KnownProducer {
  readonly producerId: number;
  readonly epoch: number;
  /** Milliseconds since the epoch. */
  readonly usedMs: number;
  /** -1: it wrote nothing since it has this epoch. */
  readonly lastSequence: number;
}
