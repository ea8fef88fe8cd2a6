/*
  The feature level of a cluster says what its nodes may store and send. It rises when all nodes have registered a version that supports the
  next level, and it never falls. A node that is alone does not record one. At level 0, nodes share the catalogue and each is a separate broker.

  A level is closed once it has been released. Anything new that is stored or crosses between nodes gets a feature of the next level.
*/

export interface Level {
  /** The first version that supports the level, as major and minor number. */
  readonly firstVersion: readonly [major: number, minor: number];
  /** Development builds of that version have the level from this number on, as in `0.11.0-dev.2`. Without it all of them do. */
  readonly firstBuild?: number;
  /** The format that a data directory gets when its node may use the level. Null if the level alone does not change the format. */
  readonly format: number | null;
}

/** The first entry is level 1. src/ARCHITECTURE.md describes the formats. */
export const LEVELS: readonly Level[] = [
  { firstVersion: [0, 4], format: null },
  { firstVersion: [0, 5], format: null },
  { firstVersion: [0, 6], format: 12 },
  { firstVersion: [0, 7], format: 13 },
  { firstVersion: [0, 9], format: 14 },
  { firstVersion: [0, 10], format: 15 },
  { firstVersion: [0, 11], format: 16 },
  { firstVersion: [0, 11], firstBuild: 2, format: 17 },
  { firstVersion: [0, 11], firstBuild: 3, format: 18 },
  { firstVersion: [0, 11], firstBuild: 4, format: 19 },
  { firstVersion: [0, 11], firstBuild: 5, format: 20 },
  { firstVersion: [0, 11], firstBuild: 6, format: 21 },
  { firstVersion: [0, 12], format: 22 },
];

/** The highest level that this build supports. */
export const LEVEL_MAX: number = LEVELS.length;

export interface FeatureRule {
  readonly level: number;
  /** The feature coordinates nodes, so it waits until the level is recorded. A node that is alone has all other features. */
  readonly needsCluster?: true;
}

const RULES = {
  /** Nodes form one broker, with copies of its lanes. */
  'one-broker': { level: 1, needsCluster: true },
  /** Lanes have manifests, and records that are only in the remote store. */
  tiering: { level: 2 },
  /** Lanes have queues and exchanges, and the catalogue has permissions, tags and vhosts. */
  amqp: { level: 3 },
  /** Lanes have leases, held records and RocketMQ's consumer groups. */
  rocketmq: { level: 4 },
  /** Lanes have the positions of sinks and sources, and the catalogue has secrets and the schema registry. */
  connectors: { level: 5 },

  /** Retained messages travel in batches, in outboxes and in requests. */
  'retained-batches': { level: 6 },
  /** Log groups count the delayed and prepared bytes of each tenant. */
  'held-bytes': { level: 6 },
  /** Sessions can resume QoS 1 deliveries, and deliveries of messages that no log has. */
  'stored-flights': { level: 6 },
  /** The writes of a front are numbered, so that they can be repeated after a change of leader. */
  'ordered-writes': { level: 6 },
  /** Client events pass through the home of their session. */
  'ordered-events': { level: 6 },
  /** Queues store their consumers with the messages that they hold. */
  'stored-consumers': { level: 6 },
  /** Operators can inspect queues and move their messages, and a message may be larger than 16 MiB. */
  'queue-admin': { level: 6 },
  /** Lanes have the members, settings and record locks of Kafka's share groups. */
  'share-groups': { level: 6 },
  /** A take of leases can be undone, and offsets count the messages that were settled after them. */
  'lease-recovery': { level: 6 },
  /** RocketMQ has ordered topics and topics without queues, and fronts tell each other their meters and producers. */
  'rocketmq-admin': { level: 6 },
  /** The secrets of the catalogue may be encrypted. */
  encryption: { level: 6 },
  /** Schema versions have the times of their registration and deletion, and may be longer. */
  'schema-times': { level: 6 },
  /** Users have roles, and access rules can name them. */
  roles: { level: 6 },
  /** An operator can make a sink skip a record. */
  'sink-skip': { level: 6 },
  /** A lane can split into two that share its files. */
  'lane-splits': { level: 6 },
  /** The Raft log of a lane may write into the data files of segments. */
  'borrowed-files': { level: 6 },
  /** Brokers without state are retired when their lease ends. */
  'broker-leases': { level: 6, needsCluster: true },
  /** Voters are spread over zones, and Kafka's consumers read from a copy in their zone. */
  zones: { level: 6, needsCluster: true },
  /** The catalogue records where the copies of each lane belong, and nodes report their health for that. */
  placement: { level: 6, needsCluster: true },
  /** The shards go on without a lane that is down, and an operator can recover it from a surviving copy. */
  'lane-outages': { level: 6, needsCluster: true },
  /** Subscriptions go only to the lanes that need them, and runs name their topics. */
  'routing-by-lane': { level: 6, needsCluster: true },
  /** Kafka's batches for one lane travel together. */
  bundles: { level: 6, needsCluster: true },
  /** Busy threads of different nodes connect to each other directly. */
  pipes: { level: 6, needsCluster: true },

  /** Sinks and API tokens record the version whose behaviour they keep. */
  compatibility: { level: 7 },
  /** A front renews the sessions of Kafka's group members while it does not read their heartbeats. */
  'unread-heartbeats': { level: 7 },
  /** Runs cross between nodes as batches of rows, and are answered by ranges of tickets. */
  'row-batches': { level: 8, needsCluster: true },
  /** A row of an outbox may refer to the records of retained messages instead of repeating them. */
  'retained-references': { level: 8 },
  /** The progress of a session may have its deliveries in flight as packed numbers. */
  'packed-flights': { level: 8 },
  /** The members of a shared subscription settle ranges of messages. */
  'settled-ranges': { level: 8 },
  /** A stream may keep its partitions in blocks, each in one log group. */
  'partition-blocks': { level: 9 },
  /** Offline sessions leave the memory, log groups index filters by their shapes, and the rows of sessions are packed or split. */
  'sleeping-sessions': { level: 10 },
  /** A shard without a free member passes a message of a shared subscription on, and the row counts these passes. */
  'shared-passes': { level: 10 },
  /** Lanes delete the retained messages of a filter in rounds, and report where the next round begins. */
  'retained-clear-rounds': { level: 10 },
  /** A user may keep its old password for a while. */
  'old-passwords': { level: 10 },
  /** Log groups keep the records that sessions wait for beyond a size limit, and note those that are lost. */
  'kept-records': { level: 11 },
  /** A slow subscriber can read records from the log again that do not name their topic. */
  'delivered-topics': { level: 11 },
  /** A stream may have a priority, which decides between overlapping filters. */
  'stream-priority': { level: 11 },
  /** Lanes tell each other how many retained and delayed messages they have, instead of dividing the limits. */
  'lane-usage': { level: 11, needsCluster: true },
  /** A front can ask whether a limit keeps a message from being retained. */
  'retained-room': { level: 11 },
  /** A bridge keeps the client identifier that it had before its node became part of a cluster. */
  'bridge-ids': { level: 11 },
  /** The queue of a shared subscription hears when a clean member moves to another place among the members of its front. */
  'member-seats': { level: 11 },
  /** The lanes of a cluster split one after another, and the others go on serving. */
  'rolling-splits': { level: 12, needsCluster: true },
  /** A shard that starts while a lane is down gets AMQP's topology and the active version of the streams from other fronts. */
  'outage-starts': { level: 12, needsCluster: true },

  /** The catalogue remembers that the broker has had a user or an authentication source. */
  'credentials-mark': { level: 13 },
  /** The catalogue's stream between nodes carries the cluster's token also without TLS. */
  'plain-peer-token': { level: 13, needsCluster: true },
  /** Homes note that wildcards are watched in all log groups of the streams that have many partitions in blocks. */
  'wide-streams': { level: 13 },
  /** The leader of a partition tells the coordinators of consumer groups which records a size limit has deleted. */
  'size-limit-drops': { level: 13 },
  /** Stored state has the number of its tenant, and the catalogue remembers the first tenant of each name. */
  'tenant-numbers': { level: 13 },
  /** The catalogue has the command that leaves a closing rule behind the last rule of a kind. */
  'closing-rules': { level: 13 },
  /** Homes store which user owns a consumer group or a transactional id. */
  'name-owners': { level: 13 },
  /** The catalogue has an encryption key for the brokers whose settings have none. */
  'generated-key': { level: 13 },
  /** A sink may have the option `qos0`. */
  'sink-qos0': { level: 13 },
  /** Parcels and batches say that their records are still to reach the queues that are bound to `amq.topic`. */
  'fed-queues': { level: 13 },
  /** The records in parcels may be tombstones, and have a timestamp of their own. */
  'copied-records': { level: 13 },
  /** A persistent session may have several copies of one record in flight, one for each Subscription Identifier. */
  'subscription-copies': { level: 13 },
  /** Retained messages that stayed behind when `mqtt.retained` got more partitions move to the partitions of their topics. */
  'retained-moves': { level: 13 },
  /** Relayed messages wait for room in a queue that refuses publishes when it is full. */
  'relays-wait': { level: 13 },
  /** Every shard tells which filters it watches by shapes, so other topics that fit a shape need no index. */
  'shaped-filters': { level: 13 },
} as const satisfies Readonly<Record<string, FeatureRule>>;

export type Feature = keyof typeof RULES;
export const FEATURES: Readonly<Record<Feature, FeatureRule>> = RULES;

/** The features that a shard may use. Once it has a feature, it keeps it. */
export interface Features {
  has(feature: Feature): boolean;
}

export function levelHas(level: number, feature: Feature): boolean {
  return level >= FEATURES[feature].level;
}

export function needsCluster(feature: Feature): boolean {
  return FEATURES[feature].needsCluster === true;
}

/** The highest level that a version supports, as far as this build knows levels. */
export function levelOfVersion(version: string): number {
  const [major, minor] = version.split('.').map(Number);
  const development = /^\d+\.\d+\.0-dev(?:\.(\d+))?$/.exec(version);
  const build = development === null ? Number.POSITIVE_INFINITY : Number(development[1] ?? 1);
  const isSupported = ({ firstVersion: first, firstBuild = 1 }: Level): boolean =>
    major > first[0] || (major === first[0] && (minor > first[1] || (minor === first[1] && build >= firstBuild)));
  return LEVELS.filter(isSupported).length;
}

/** The format that a data directory needs at this level, or 0 if the level does not decide that. */
export function formatOfLevel(level: number): number {
  return Math.max(0, ...LEVELS.slice(0, level).map(({ format }) => format ?? 0));
}
