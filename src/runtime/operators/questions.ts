import type { ShardId } from '../../broker/core/model.js';
import type { SessionDetails, SessionSummary, SessionsAsk } from '../../broker/operator/inspection.js';
import type { StreamDefinition } from '../../broker/topics/streams/definition.js';
import type { GroupId, StreamId } from '../../journal/ports.js';
import type { StreamChanges, StreamSettings } from '../../settings/journal-schema.js';
import type { ClusterQuestion } from '../metadata/orders.js';
import type { PartitionExtent, PartitionPage, PartitionPlace, RecordLook, StreamTotals } from '../shard/questions.js';

/** What an operator asks the node. */
export type NodeQuestion =
  /** Without a tenant, these are about the tenant `default`. A list with a tenant of null has all tenants. */
  | { readonly verb: 'stream-list'; readonly tenant?: string | null | undefined }
  | { readonly verb: 'stream-describe'; readonly name: string; readonly tenant?: string | undefined }
  | { readonly verb: 'stream-create'; readonly stream: StreamSettings; readonly tenant?: string | undefined }
  | { readonly verb: 'stream-change'; readonly name: string; readonly changes: StreamChanges; readonly tenant?: string | undefined }
  | { readonly verb: 'stream-delete'; readonly name: string; readonly tenant?: string | undefined }
  /** `stream` is the number: a stream of the same name that was made meanwhile is another one. */
  | {
      readonly verb: 'stream-read';
      readonly stream: StreamId;
      readonly from: readonly PartitionPlace[];
      /** Only records with this key, and with this text in them. */
      readonly key?: string | undefined;
      readonly search?: string | undefined;
    }
  | { readonly verb: 'stream-seek'; readonly stream: StreamId; readonly timestampMs: number }
  | { readonly verb: 'session-list'; readonly after: string; readonly limit: number; readonly match: string; readonly order?: SessionOrder }
  /** `clientId` is the key of the session (base/tenant-names.ts): in the tenant `default` the two are the same. */
  | { readonly verb: 'session-show'; readonly clientId: string }
  | { readonly verb: 'session-delete'; readonly clientId: string }
  | { readonly verb: 'journal-status' }
  /** One of admin/questions, with what is asked. */
  | { readonly verb: 'ask'; readonly question: string; readonly ask: unknown }
  | ClusterQuestion;

/** Shards that did not answer: what they have is missing. */
export interface Silent {
  readonly silent: readonly ShardId[];
}

export interface StreamRow extends StreamTotals {
  readonly definition: StreamDefinition;
}

export interface PartitionRow extends PartitionExtent {
  readonly shard: ShardId;
  readonly group: GroupId;
}

/** Streams of all tenants, and the records in them. */
export interface StreamReader {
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

/** Not given: by name, of all tenants. */
export type SessionOrder = Pick<SessionsAsk, 'sort' | 'afterValue' | 'tenant'>;

export type SessionRow = Omit<SessionSummary, 'position'> & Waiting & { readonly shard: ShardId; readonly rank: number };
export type SessionPage = Omit<SessionDetails, 'position' | 'cursors'> &
  Waiting & {
    readonly shard: ShardId;
    /** `owner` is the shard that leads the group. */
    readonly cursors: readonly (SessionDetails['cursors'][number] & { readonly owner: ShardId })[];
  };
