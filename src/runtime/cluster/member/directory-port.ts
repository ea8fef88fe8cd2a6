import type { CopyReader } from '../../../journal/replication/copy-reader.js';
import type { CopyFacts } from '../../../journal/replication/forced-recovery.js';
import type { ClusterPlan } from '../formation/ports.js';

/** The address that a Kafka listener of a node advertises. */
export type ListenerAddress = readonly [listener: string, host: string, port: number];

export interface BrokerAddresses {
  readonly node: number;
  readonly addresses: readonly ListenerAddress[];
}

export interface LocalCopies {
  /** Reads the copies of this thread. */
  readonly reader: CopyReader;
  /** The front on the thread that has this node's copy of a log group; null while that thread is down. */
  frontOf(group: number): number | null;
  /** Describes the readable copies of this thread. @throws StoreError. */
  survey(): [lane: number, facts: CopyFacts][];
}

/** What a shard of a cluster knows of the other nodes now. A shard of a node that is a broker by itself has none. */
export interface ClusterDirectory {
  readonly plan: ClusterPlan;
  /** The copies of lanes on this node. */
  readonly localCopies?: LocalCopies;
  /** The linked nodes whose fronts take clients, in rising order, with the addresses of their Kafka listeners. */
  brokers(): readonly BrokerAddresses[];
  /** The nodes that were among `brokers` until a few seconds ago. See departed-brokers.ts. */
  departedBrokers(): readonly BrokerAddresses[];
  /** The node that leads a lane, the nodes with a copy that votes, and those of them that are in sync. Null while no leader is reachable. */
  laneOf(lane: number): { readonly leader: number; readonly replicas: readonly number[]; readonly inSync: readonly number[] } | null;
}
