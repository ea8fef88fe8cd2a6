import type { LogTarget } from '../../broker/model.js';
import type { StreamTopics } from '../../broker/publish/ports.js';
import type { GroupId, PartitionSettings } from '../../journal/ports.js';
import type { CatalogueCommand, CatalogueReader } from '../../metadata/ports.js';

/** Where no topic is named by its id. */
export const NO_TOPIC_ID: string = '0'.repeat(32);

/** A stream, as Kafka's clients see it: a topic. */
export interface KafkaTopic {
  readonly name: string;
  /** 32 hexadecimal digits; never those of another topic, not even of one with the same name. */
  readonly topicId: string;
  readonly partitionCount: number;
  /** Of the broker itself: not for subscriptions by pattern. */
  readonly isInternal: boolean;
  /** MQTT topics whose messages may be in it. */
  readonly filters: readonly string[];
  /** Of which of them its records are. */
  readonly records: StreamTopics;
  readonly settings: PartitionSettings;
  /** Settings of which streams know nothing. */
  readonly topicConfigs: readonly TopicConfig[];
}

/** By Kafka's name. */
export interface TopicConfig {
  readonly name: string;
  readonly value: string;
}

/** One operation of IncrementalAlterConfigs. */
export interface ConfigChange {
  readonly name: string;
  readonly operation: 'set' | 'delete' | 'append' | 'subtract';
  /** Empty for `delete`. */
  readonly value: string;
}

/** The id keeps a change away from a newer topic of the same name. */
type ExistingTopic = Pick<KafkaTopic, 'name' | 'topicId'>;

export type TopicChange =
  | { readonly kind: 'create'; readonly name: string; readonly partitionCount: number; readonly configs: readonly ConfigChange[] }
  | (ExistingTopic & { readonly kind: 'grow'; readonly partitionCount: number })
  | (ExistingTopic & { readonly kind: 'configure'; readonly configs: readonly ConfigChange[]; readonly replacesAll: boolean })
  | (ExistingTopic & { readonly kind: 'delete' });

/** Changes that one client asks for. */
export interface TopicChanges {
  readonly tenant: string;
  /** Names the client in the audit log. */
  readonly by: string;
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

/** What the runtime knows of streams. */
export interface KafkaTopics {
  /** Of a tenant, in order of their names. The same list for as long as nothing changes. */
  all(tenant: string): readonly KafkaTopic[];
  find(tenant: string, name: string): KafkaTopic | null;
  findById(tenant: string, topicId: string): KafkaTopic | null;
  /** MQTT topics whose messages would be in a topic of this name. */
  filtersOf(name: string): readonly string[];
  /** The log of a partition; null if the topic is gone. */
  logOf(tenant: string, topic: KafkaTopic, partition: number): LogTarget | null;
  /** Finds a topic whose name differs from this one only in `.` and `_`. */
  findColliding(tenant: string, name: string): KafkaTopic | null;
  allowanceOf(tenant: string): TopicAllowance;
  /** Calls `done` in a later turn, when this shard knows the results. A change that was made has null as its fault. */
  change(changes: TopicChanges, done: (faults: readonly (TopicFault | null)[]) => void): void;
}

/** The catalogue of the cluster, as far as admin clients see and change it. */
export interface KafkaCatalogue {
  readonly reader: CatalogueReader;
  /** @param done when `reader` has what came of it: why each is not so, in words, or null. */
  change(commands: readonly CatalogueCommand[], by: string, done: (faults: readonly (string | null)[]) => void): void;
}

/** Where clients find a node. */
export interface KafkaAddress {
  readonly host: string;
  readonly port: number;
}

export interface KafkaBroker extends KafkaAddress {
  readonly nodeId: number;
  readonly rack: string | null;
}

/** Where the partitions and coordinators of one log group are. */
export interface Placement {
  /** The broker that clients should ask. Any other would serve them too, by passing their requests on. */
  readonly leader: number;
  /** The one broker that lists its consumer groups and transactions. All brokers name the same, which they may not do for `leader`. */
  readonly listedBy: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  readonly offline: readonly number[];
}

export interface KafkaCluster {
  readonly self: number;
  /** The live brokers by rising id, including this one. The first counts as the controller. */
  readonly brokers: readonly KafkaBroker[];
  /** All nodes, including those that are down or take no clients. */
  readonly nodes: readonly number[];
  /** The number of copies of every partition. */
  readonly replicationFactor: number;
  /** So many copies have a record before it is acknowledged, whatever a topic's `min.insync.replicas` says. Null outside a cluster. */
  readonly inSyncMin: number | null;
  /** Outside a cluster all groups have this placement, which saves finding the group. */
  readonly placementOfAll: Placement | null;
  placementOf(group: GroupId): Placement;
}

/** The `kafka.*` settings that are not about listeners. */
export interface KafkaNodeSettings {
  readonly autoCreatesTopics: boolean;
  /** Partitions of a topic that is created without a number. */
  readonly defaultPartitions: number;
  readonly transactionTimeoutMsMax: number;
  readonly requestBytesMax: number;
}

export interface KafkaNode {
  readonly clusterId: string;
  /** The settings in force. They can change while the node runs, so read them for each request. */
  readonly settings: KafkaNodeSettings;
  /** The node is being removed from its cluster. */
  readonly isLeaving: boolean;
  /** The cluster as it is now. @param listener the tag of the one by which the client came: it can reach those of that name. */
  clusterFor(listener: number): KafkaCluster;
  /** The security protocol of a listener, as Kafka's `advertised.listeners` has it. */
  protocolOf(listener: number): 'PLAINTEXT' | 'SSL';
}
