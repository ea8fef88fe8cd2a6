import type { Identity, Origin } from '../../auth/ports.js';
import type { Random } from '../../base/random.js';
import type { Leads } from '../../broker/core/leadership/ports.js';
import type { FrontRequests, GroupRequests } from '../../broker/core/peers/ports.js';
import type { ProtocolHost } from '../../broker/host/ports.js';
import type { HeldRecords } from '../../broker/queues/held/ports.js';
import type { Leases } from '../../broker/queues/leases/ports.js';
import type { PartitionMessages } from '../../broker/streams/partitions/ports.js';
import type { Grants } from '../../broker/streams/records/ports.js';
import type { ConsumerGroups } from '../../broker/topics/groups/ports.js';
import type { Intake } from '../../broker/topics/intake/ports.js';
import type { Streams } from '../../broker/topics/streams/ports.js';
import type { JournalView } from '../../journal/ports.js';
import type { ConnectionId } from '../../transport/ports.js';
import type { StoredMessage } from './model/message.js';

/* What the runtime gives RocketMQ on one shard. */

export interface RocketMqSettings {
  readonly clusterName: string;
  readonly brokerName: string;
  readonly autoCreatesTopics: boolean;
  readonly defaultQueues: number;
  readonly messageBytesMax: number;
  /** The delay of level 1 comes first. */
  readonly delayLevelsMs: readonly number[];
  readonly transactionTimeoutMs: number;
  readonly transactionCheckIntervalMs: number;
  readonly transactionChecksMax: number;
}

/** Where the clients of this node reach its remoting port. */
export interface BrokerAddress {
  /** Host and port, as routes have them. */
  readonly authority: string;
  /** An IPv4 address and the port as 8 bytes in hexadecimal, as messages and their ids have them. */
  readonly hex: string;
}

/** `zlib` also takes gzip. */
export type BodyCodec = 'zlib' | 'lz4' | 'zstd';

export interface RocketMqParts {
  readonly host: ProtocolHost;
  readonly random: Random;
  readonly streams: Streams;
  readonly partitions: PartitionMessages<StoredMessage>;
  readonly intake: Pick<Intake, 'check' | 'countRefused' | 'divert' | 'originHeader'>;
  readonly leases: Leases<StoredMessage>;
  readonly held: HeldRecords;
  readonly peers: GroupRequests & FrontRequests;
  readonly leads: Leads;
  readonly journal: Pick<JournalView, 'groupOf' | 'allGroups' | 'isVolatile'>;
  /** The consumer groups whose homes this shard leads. */
  consumerGroups(): ConsumerGroups;
  grantsOf(identity: Identity): Grants;
  hasTenant(name: string): boolean;
  /** Whether a request that a proxy has forwarded is served. @param identity is null if the request has no credentials. */
  admitsForwarded(identity: Identity | null): boolean;
  /** The user's secret key, and its old one while that is valid. Empty if the user does not exist, or may not sign requests. */
  secretKeysOf(tenant: string, user: string): readonly Uint8Array[];
  /** @returns null if the bytes are not of that codec, or inflate to more than the limit. */
  inflate(codec: BodyCodec, bytes: Uint8Array, bytesMax: number): Uint8Array | null;
  /** The partition that Kafka's producers choose for the key. */
  partitionOfKey(key: Uint8Array, partitions: number): number;
  settings(): RocketMqSettings;
  brokerAddress(): BrokerAddress;
  isGrpc(listenerTag: number): boolean;
  /** The file system of this node's data directory, or null if it cannot be measured. */
  disk(): { readonly freeBytes: number; readonly totalBytes: number } | null;
  /** Opens a connection that has no socket and the origin of another one. The engine gets its `closed` row. @returns -1 at a limit. */
  openCompanion(origin: Origin): ConnectionId;
}
