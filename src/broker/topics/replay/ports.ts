import type { GroupId, Offset, PartitionKey, PartitionLog } from '../../../journal/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';

/** Partitions, and the offset where each goes on. */
export type ReplayPlaces = readonly (readonly [key: PartitionKey, next: Offset])[];

/** Asks what some groups have for a filter from the places on. It is answered when there is something. */
export interface ReplayRequest {
  /** Unique among the requests of one front, for END_REPLAY. */
  readonly id: number;
  /** They have one leader. */
  readonly groups: readonly GroupId[];
  readonly tenant: string;
  /** As clients of the tenant know it. */
  readonly filter: string;
  /** Where partitions begin that have no place: with the first record of this time, in milliseconds since the epoch. */
  readonly fromMs: number;
  /** Records before it are old: they go out with RETAIN. */
  readonly sinceMs: number;
  readonly places: ReplayPlaces;
  /** latest: which record of each topic is the last, in what is there now. chosen: exactly the records at the places. */
  readonly wants: 'all' | 'latest' | 'chosen';
  /** The frames get no properties that name their records. A node of 0.11 adds them all the same. */
  readonly isPlain?: boolean;
}

export interface Replayed {
  readonly places: ReplayPlaces;
  /** PUBLISH packets of MQTT 5, one behind the other; each says by RETAIN whether it is old. */
  readonly frames: Uint8Array;
  /** The id of the stream that each frame was read from. */
  readonly streamIds: readonly number[];
  /** The timestamp of each frame's record. A node of 0.11 leaves them out. */
  readonly timesMs?: readonly number[];
  /** For `latest`: where the last record of each topic is. */
  readonly latest: ReplayPlaces;
  /** The topic and the timestamp of each of those. A node of 0.11 leaves them out. */
  readonly latestTopics?: readonly (readonly [topic: string, timestampMs: number])[];
}

export const READ_REPLAY: RequestKind<ReplayRequest, Replayed> = { name: 'read-replay', whenLeadEnds: 'ask-again' };

/** Says that nobody waits any more for the answer to the request with this id. */
export const END_REPLAY: RequestKind<number, never> = { name: 'end-replay', whenLeadEnds: 'unknown' };

/** A partition, and of which topics its records are. */
export interface ReplayLog {
  readonly log: PartitionLog;
  readonly tenant: string;
  /** False if only producers write to it, and its stream has no topic filter. */
  readonly isForDevices: boolean;
  /** @param named by the record, if that is a topic name. @returns null if it is no message. */
  readonly topicOf: (named: string | null) => string | null;
}

/** The partitions of this shard that a replay may read. */
export interface ReplayLogs {
  /** It changes whenever streams do, or a partition is opened or gets its first producer. */
  readonly version: number;
  /** Those that may have records for a filter of a tenant. */
  matching(tenant: string, filter: string): readonly ReplayLog[];
  /** Gives one item for each partition of the shard, which is null if replays do not read it. Turns may pass between two items. */
  each(): Iterable<ReplayLog | null>;
  find(key: PartitionKey): ReplayLog | null;
}

export interface LastValuePacing {
  /** Replaces `SAVED_OFFSETS_MIN` of last-values.ts, so that the simulator's short logs are saved too. */
  readonly savedOffsetsMin?: number | undefined;
  /** How much CPU time the node can spare now, from 0 at a peak to 1. Without it, that is always 1. */
  readonly spareShare?: (() => number) | undefined;
}
