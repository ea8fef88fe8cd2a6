import type { Limits } from '../../durability/deliveries/limits.js';
import type { StreamOptions } from '../../durability/deliveries/operator.js';
import type { DiskState } from './machine/lane-store.js';
import type { Modes } from './modes/modes.js';

/* What happens in a run, as plain data: the run of a plan without some of its steps is still a valid run. */

/** The kinds of steps that disturb the broker. `hop` and `vanish` are done by clients. */
export const FAULTS = [
  'hop',
  'vanish',
  'pause-shard',
  'kill-shard',
  'kill-process',
  'restart',
  'reshard',
  'full-disk',
  'end-lead',
  'change-stream',
  'full-link',
] as const;
/** Those that only a cluster has. */
export const NODE_FAULTS = ['kill-node', 'restart-node', 'pause-node', 'cut', 'break-link', 'move-leads', 'resize', 'lose-copy'] as const;
/** Those that only a run with tiered streams has. */
export const TIER_FAULTS = ['store-away', 'store-slow', 'store-flaky', 'change-tier'] as const;
/** The faults that only a run with `--damage` has. */
export const DAMAGE_FAULTS = ['damage', 'skew-clock', 'stale-catalogue'] as const;
export const DAMAGE_RUN_FAULTS: readonly Fault[] = [...DAMAGE_FAULTS, 'kill-node', 'restart-node', 'move-leads'];
export const DAMAGES = ['flip', 'truncate', 'empty', 'remove', 'roll-back'] as const;
export type DamageKind = (typeof DAMAGES)[number];
export const STORED_FILES = [
  'sealed-segment',
  'active-segment',
  'write-ahead-log',
  'table',
  'raft-segment',
  'raft-write-ahead-log',
  'raft-directory',
  'lane-directory',
  'journal-directory',
] as const;
export type StoredFile = (typeof STORED_FILES)[number];
export type StoreFault = Exclude<(typeof TIER_FAULTS)[number], 'change-tier'>;
export type BrokerFault = (typeof FAULTS)[number] | (typeof NODE_FAULTS)[number];
export type Fault = BrokerFault | (typeof TIER_FAULTS)[number] | (typeof DAMAGE_FAULTS)[number];
/** In a cluster, `kill-process` cuts the power of all nodes, and `full-disk` strikes one. */
export const CLUSTER_FAULTS: readonly Fault[] = [
  ...FAULTS.filter((fault) => !['restart', 'reshard', 'end-lead'].includes(fault)),
  ...NODE_FAULTS,
];

export type Qos = 1 | 2;

export const TIERS = ['behind', 'direct'] as const;
export type Tier = (typeof TIERS)[number];

export interface TierSetup {
  /** The tiers of the Kafka clients' stream, of the stream `mqtt`, and of the streams that are created besides them. */
  readonly orders: Tier;
  readonly mqtt: Tier;
  readonly others: Tier;
  /** The local retention of all of them. */
  readonly localBytes: number;
  readonly localTimeMs: number;
  readonly objectBytes: number;
  readonly uploadIntervalMs: number;
  readonly directIntervalMs: number;
  /** 0: the log groups write no checkpoints to the store. */
  readonly checkpointIntervalMs: number;
  /** Only closed segments are evicted. */
  readonly segmentAgeMs: number;
}

export const ROOM_SCENES = ['delete', 'retention', 'grow', 'tight-split', 'refill'] as const;

/** The finite disks and links of a run with `--room`. */
export interface RoomSetup {
  /** See room/room-scenes.ts. */
  readonly scene: (typeof ROOM_SCENES)[number];
  /** `journal.free_space_min`. */
  readonly reserveBytes: number;
  /** The size of each node's disk, by id from 1. Further nodes have ample disks. */
  readonly diskBytes: readonly number[];
  /** The speed of each node's link, by id from 1. A connection is as fast as its slower end. */
  readonly linkBytesPerMs: readonly number[];
  readonly copyRate: number;
}

export interface Setup {
  readonly shards: number;
  /** Lanes that the groups are spread over. Lanes commit independently, also within one shard. */
  readonly lanes: number;
  readonly flushMs: number;
  readonly segmentBytes: number;
  /** Memory for entries that were written or read lately. */
  readonly cacheBytes: number;
  /** The settings that it lacks have their defaults. */
  readonly modes?: Modes;
  /** Absent for a broker by itself. `shards` is then of each node. */
  readonly nodes?: number;
  /** The size of a segment of a lane's Raft log, if it is not the simulator's usual one. */
  readonly logSegmentBytes?: number;
  /** The time for which a restarted copy waits for all voters; it does not wait if this is absent. */
  readonly voteWaitMs?: number;
  /** The value of `cluster.accept_data_loss`. */
  readonly acceptedLosses?: readonly number[];
  /** The first node is a broker by itself until others join. */
  readonly beginsAlone?: boolean;
  /** Some nodes have only the role broker, or only the role journal. */
  readonly hasMixedRoles?: boolean;
  /** The nodes after these have only the broker role. */
  readonly journalNodes?: number;
  /** Absent if the broker has no remote store. */
  readonly tiering?: TierSetup;
  /** `journal.compression_rate`, if it is not the default. */
  readonly mergeRate?: number;
  /** Viewers replay the history and its last values. */
  readonly hasViewers?: boolean;
  /** Each front also publishes to queues and consumes from them. */
  readonly hasQueues?: boolean;
  /** Each front also declares and deletes exchanges, queues, bindings and policies of AMQP. */
  readonly hasTopology?: boolean;
  /** AMQP publishes to MQTT topics, and has a queue and a stream bound to them. */
  readonly hasCrossing?: boolean;
  /** The fronts compete for one source. */
  readonly hasConnectors?: boolean;
  /** RocketMQ clients work beside the others. */
  readonly hasRocketMq?: boolean;
  /** The members of a Kafka share group work beside the other clients. */
  readonly hasShares?: boolean;
  /** The limits of a run of the ledger; absent in other runs. */
  readonly ledger?: Limits;
  readonly room?: RoomSetup;
}

export interface MqttProfile {
  readonly version: 4 | 5;
  readonly isPersistent: boolean;
  readonly latencyMs: number;
  /** Only MQTT 5 can say it. */
  readonly receiveMax: number;
  /** Each connection leaves a will with a payload of its own. */
  readonly will: { readonly topic: string; readonly qos: Qos; readonly isRetained: boolean } | null;
}

/** How a message is published. `clear` is an empty retained message. */
export type Manner = 'plain' | 'retain' | 'clear' | 'delay';

/** A client exists from the first step that names it. */
export type Action =
  | { readonly kind: 'connect'; readonly client: string }
  | { readonly kind: 'subscribe'; readonly client: string; readonly filter: string; readonly qos: Qos }
  | { readonly kind: 'unsubscribe'; readonly client: string }
  | {
      readonly kind: 'publish';
      readonly client: string;
      readonly topic: string;
      readonly qos: Qos;
      readonly count: number;
      readonly manner: Manner;
      /** The messages after the first go to these topics in turn. */
      readonly otherTopics?: readonly string[];
    }
  /** The client sends its unanswered QoS 2 messages again on the same connection. */
  | { readonly kind: 'repeat'; readonly client: string }
  | { readonly kind: 'read-retained' }
  /** `silent`: the old connection stays open until the broker ends it. `orderly`: with DISCONNECT. */
  | { readonly kind: 'hop'; readonly client: string; readonly how: 'close' | 'silent' | 'orderly'; readonly awayMs: number }
  /** The client connects anew, and is gone again before CONNACK. */
  | { readonly kind: 'vanish'; readonly client: string; readonly awayMs: number }
  | { readonly kind: 'produce'; readonly client: string; readonly partition: number; readonly topic: string; readonly qos: Qos }
  | {
      readonly kind: 'transact';
      readonly client: string;
      readonly partitions: readonly number[];
      readonly topic: string;
      readonly qos: Qos;
      /** `abandon`: the producer starts again in the middle of the transaction. */
      readonly end: 'commit' | 'abort' | 'abandon';
    }
  | { readonly kind: 'consume'; readonly client: string }
  /** A new connection asks for the offsets that the consumer has committed, and reads from there. */
  | { readonly kind: 'read-offsets' }
  /** A key of SCENES in test/durability/deliveries. All scenes begin before the first step. */
  | { readonly kind: 'ledger-scene'; readonly scene: string }
  | { readonly kind: 'pause-shard'; readonly shard: number; readonly forMs: number }
  /** The links from the shard to all others drop runs, as they do at their limit. */
  | { readonly kind: 'full-link'; readonly shard: number; readonly forMs: number }
  | { readonly kind: 'kill-shard'; readonly shard: number }
  | { readonly kind: 'kill-process' }
  | { readonly kind: 'restart' }
  | { readonly kind: 'reshard'; readonly shards: number; readonly how: 'kill' | 'orderly' }
  | { readonly kind: 'full-disk'; readonly space: Exclude<DiskState['space'], 'free'>; readonly forMs: number }
  | { readonly kind: 'end-lead'; readonly groups: readonly number[] }
  /** `power`: its sockets are not closed. It is away for a while, and comes back with other shards unless they are null. */
  | {
      readonly kind: 'kill-node';
      readonly node: number;
      readonly how: 'process' | 'power';
      readonly shards: number | null;
      readonly forMs: number;
    }
  | { readonly kind: 'restart-node' | 'pause-node'; readonly node: number; readonly forMs: number }
  /** `slow`: packets pass in bursts, ten times a second. `reset`: the others notice at once, so that the node is deposed before it knows. */
  | {
      readonly kind: 'cut';
      readonly node: number;
      readonly from: 'all' | 'one';
      readonly how: 'cut' | 'slow' | 'reset';
      readonly forMs: number;
    }
  /** The connection between two nodes ends, and they open another. */
  | { readonly kind: 'break-link'; readonly node: number; readonly other: number }
  | { readonly kind: 'move-leads' }
  /** The lanes split as soon as they can. So many nodes are then killed, each at a random step of the split. */
  | { readonly kind: 'split-lanes'; readonly factor: number; readonly kills: number }
  /** `cuts`: the next leader that has a learner is cut off from all nodes but that one. */
  | { readonly kind: 'resize'; readonly node: number; readonly how: 'join' | 'leave'; readonly cuts: boolean }
  /** `machine`: an empty node replaces it. `journal`: it comes back without its lanes. `bit`: stored entries are damaged. */
  | { readonly kind: 'lose-copy'; readonly node: number; readonly how: 'machine' | 'journal' | 'bit' }
  /** The node is killed, and one file of each of its lanes is damaged. A rollback returns to the last `snapshot-files`. */
  | {
      readonly kind: 'damage';
      readonly node: number;
      readonly file: StoredFile;
      readonly how: DamageKind;
      readonly forMs: number;
      /** Another node is down when the restarted one stops waiting for it. */
      readonly isVoterLate?: boolean;
    }
  | { readonly kind: 'snapshot-files'; readonly node: number }
  /** The node's wall clock jumps to this distance from the true time. */
  | { readonly kind: 'skew-clock'; readonly node: number; readonly byMs: number }
  /** A retention limit is lifted while the node is away. It starts with its old catalogue, and reaches no newer one until `forMs` is over. */
  | { readonly kind: 'stale-catalogue'; readonly node: number; readonly awayMs: number; readonly forMs: number }
  /** `store-flaky`: half of the requests time out. They take effect all the same, some of them seconds later. */
  | { readonly kind: StoreFault; readonly forMs: number }
  | { readonly kind: 'change-tier'; readonly stream: string; readonly tier: Tier | 'off' }
  /** A record that expires after a second, so that objects are deleted. */
  | { readonly kind: 'produce-brief'; readonly partition: number }
  /** Creates the stream, or gives it these filters and more partitions. Null keeps its filters. */
  | {
      readonly kind: 'change-stream';
      readonly stream: string;
      readonly filters: readonly string[] | null;
      readonly addedPartitions: number;
      readonly options?: StreamOptions;
    };

export type Step = Action & { readonly atMs: number };

export interface Plan {
  readonly seed: number;
  readonly setup: Setup;
  /** The MQTT clients by name. Other names are Kafka clients. */
  readonly profiles: Readonly<Record<string, MqttProfile>>;
  /** In the order of their times. */
  readonly steps: readonly Step[];
}

export function isFault(kind: string): kind is Fault {
  return isBrokerFault(kind) || [...TIER_FAULTS, ...DAMAGE_FAULTS].some((fault) => fault === kind);
}

export function isBrokerFault(kind: string): kind is BrokerFault {
  return FAULTS.some((fault) => fault === kind) || isNodeFault(kind);
}

export function isNodeFault(kind: string): boolean {
  return NODE_FAULTS.some((fault) => fault === kind);
}

export function describeStep({ atMs: _atMs, kind, ...fields }: Step): string {
  return `${kind} ${describeFields(fields)}`.trim();
}

/** The plan as a person reads it. */
export function describePlan({ setup, profiles, steps }: Plan): string[] {
  const used = Object.entries(profiles).filter(([name]) => steps.some((step) => 'client' in step && step.client === name));
  return [
    describeFields(setup),
    ...used.map(([name, profile]) => `${name}: ${describeFields(profile)}`),
    ...steps.map((step) => `${step.atMs.toFixed(1).padStart(7)} ms  ${describeStep(step)}`),
  ];
}

function describeFields(fields: object): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join(' ');
}

/** The filters of the streams `s0`, `s1` and so on overlap, so each has a priority of its own. */
export function priorityOfDrawn(stream: string): number {
  return 0 - Number(/^s(\d+)$/.exec(stream)?.[1] ?? 0);
}
