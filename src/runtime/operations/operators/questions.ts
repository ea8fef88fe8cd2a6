import type { ShardId } from '../../../broker/core/model.js';
import type { SessionDetails, SessionSummary, SessionsAsk } from '../../../broker/operator/inspection.js';
import type { SharedDropFacts } from '../../../broker/topics/observe/session-drops.js';
import type { StreamDefinition } from '../../../broker/topics/streams/definition.js';
import type { GroupId, StreamId } from '../../../journal/ports.js';
import type { StreamChanges, StreamSettings } from '../../../settings/journal-schema.js';
import type { PartitionExtent, PartitionPage, PartitionPlace, RecordLook } from '../../serving/shard/questions.js';

/** Shards that did not answer: what they have is missing. */
export interface Silent {
  readonly silent: readonly ShardId[];
}

export interface PartitionRow extends PartitionExtent {
  readonly shard: ShardId;
  readonly group: GroupId;
}

/** A stream after a change, which every running shard has applied. */
export interface ChangedStream extends Silent {
  readonly definition: StreamDefinition;
  /** Filters that are hidden now, and topics that have moved to weaker storage. */
  readonly warnings: readonly string[];
}

/** The streams of all tenants, and their records. An absent tenant is the default one. */
export interface NodeStreams {
  create(stream: StreamSettings, tenant?: string): Promise<ChangedStream>;
  /** @param expected the revision that the stream must have. */
  change(name: string, changes: StreamChanges, tenant?: string, expected?: number): Promise<ChangedStream>;
  delete(name: string, tenant?: string): Promise<ChangedStream>;
  /** All there are. The same list until one changes. */
  readonly all: readonly StreamDefinition[];
  /** Partitions of silent shards are missing. @throws BrokerError RMQ-1023. */
  describe(name: string, tenant?: string): Promise<StreamExtent>;
  /** About 500 kB. @throws BrokerError RMQ-1023. */
  read(
    stream: StreamId,
    from: readonly PartitionPlace[],
    look: RecordLook | null,
  ): Promise<Silent & { readonly partitions: readonly PartitionPage[] }>;
  /** Where each partition is at that time. @throws BrokerError RMQ-1023. */
  seek(stream: StreamId, timestampMs: number): Promise<Silent & { readonly places: readonly PartitionPlace[] }>;
}

export interface StreamExtent extends Silent {
  readonly definition: StreamDefinition;
  readonly partitions: readonly PartitionRow[];
}

/** `waiting`: messages in memory and in the logs; with `waitsMore` there are more. */
export interface Waiting {
  readonly waiting: number;
  readonly waitsMore: boolean;
}

/** The MQTT sessions of all shards, by their keys (base/tenant-names.ts). `show` and `delete` throw RMQ-1023 or RMQ-1024. */
export interface NodeSessions {
  list(ask: SessionsAsk): Promise<Silent & { readonly sessions: readonly SessionRow[]; readonly total: number }>;
  show(key: string): Promise<Silent & { readonly session: SessionPage }>;
  delete(key: string): Promise<{ readonly clientId: string }>;
}

export type SessionRow = Omit<SessionSummary, 'position'> & Waiting & { readonly shard: ShardId; readonly rank: number };
export type SessionPage = Omit<SessionDetails, 'position' | 'cursors'> &
  Waiting & {
    readonly shard: ShardId;
    /** `owner` is the shard that leads the group. */
    readonly cursors: readonly (SessionDetails['cursors'][number] & { readonly owner: ShardId })[];
    readonly sharedDrops: readonly Pick<SharedDropFacts, 'filter' | 'reason' | 'count' | 'lastAtMs'>[];
  };
