import type { GroupId } from '../../journal/ports.js';
import type { CatalogueCommand, CatalogueReader } from '../../metadata/ports.js';
import type { BatchPlace } from '../../wire/batch-places.js';

/** Where no topic is named by its id. */
export const NO_TOPIC_ID: string = '0'.repeat(32);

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
  /**
   * The broker that clients should ask, and that lists the consumer groups and transactions. All brokers name the same one. Any other would
   * serve the clients too, by passing their requests on.
   */
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  readonly offline: readonly number[];
}

export interface KafkaCluster {
  readonly self: number;
  /** The live brokers by rising id, including this one. The first counts as the controller. */
  readonly brokers: readonly KafkaBroker[];
  /** The brokers that have just died or stopped. Only Metadata lists them, and never as a leader or the controller. */
  readonly departed: readonly KafkaBroker[];
  /** All nodes, including those that are down or take no clients. */
  readonly nodes: readonly number[];
  /** The number of copies of every partition. */
  readonly replicationFactor: number;
  /** So many copies have a record before it is acknowledged. No topic may ask for more. Null outside a cluster. */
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
  /** New topics keep their partitions in blocks, unless the node is in a cluster. */
  readonly prefersBlocks: boolean;
  readonly transactionTimeoutMsMax: number;
  readonly transactionalIdExpirationMs: number;
  readonly requestBytesMax: number;
}

/** Where a consumer gets the records of a log group: from its leader, from this node's copy, or from the broker with this id. */
export type ReadSource = 'leader' | 'local-copy' | number;

/** Lets consumers read in their own zone (KIP-392). */
export interface ZoneReads {
  /** Chooses the sources for one request. @returns null if all are the leaders. */
  sourcesFor(listener: number, rack: string): ((group: GroupId) => ReadSource) | null;
  /** The front of this node that can read its copy of a log group; null if none can. */
  frontOf(group: GroupId): number | null;
  /** Reads batches of one lane on that front. @returns them one after another, or null if the copy lacks any. */
  read(places: readonly BatchPlace[]): Promise<Uint8Array | null>;
}

export interface KafkaNode {
  /** Only a member of a cluster has it. */
  readonly zoneReads?: ZoneReads | undefined;
  /** Shards with the same number can open each other's files. */
  readonly fileHost: number;
  readonly clusterId: string;
  /** The settings in force. They can change while the node runs, so read them for each request. */
  readonly settings: KafkaNodeSettings;
  /** The node is being removed from its cluster. */
  readonly isLeaving: boolean;
  /** The cluster as it is now. @param listener the tag of the one by which the client came: it can reach those of that name. */
  clusterFor(listener: number): KafkaCluster;
  /** Whether the log group now waits for this many copies, or for all if the cluster keeps fewer. Always true outside a cluster. */
  waitsForCopies(group: GroupId, count: number): boolean;
  /** The security protocol of a listener, as Kafka's `advertised.listeners` has it. */
  protocolOf(listener: number): 'PLAINTEXT' | 'SSL';
}
