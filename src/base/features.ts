/*
  The feature level of a cluster says what its nodes may store and send. Each release has one level, which all its development builds share.
  The catalogue records one number, on a single node too. It rises when all nodes have registered a version that supports the next level,
  and it never falls.

  A level is closed once it has been released. Anything new that is stored or crosses between nodes gets a feature of the next level. A
  build runs beside the previous release only, so each release raises LEVEL_MIN to that release's level, and deletes the features up to it.
*/

interface Release {
  readonly level: number;
  readonly version: readonly [major: number, minor: number];
  /** The format that a data directory gets when its node may use the level. */
  readonly format: number;
}

const PREVIOUS: Release = { level: 12, version: [0, 11], format: 21 };
const CURRENT: Release = { level: 13, version: [0, 12], format: 22 };

/** A member of a cluster starts no shard below this level. */
export const LEVEL_MIN: number = PREVIOUS.level;
export const LEVEL_MAX: number = CURRENT.level;

/** What an operator does about nodes below LEVEL_MIN. */
export const UPGRADE_STEP: string = `stop all nodes, upgrade them and start them, or first upgrade each node to ${PREVIOUS.version.join('.')}.0`;

/** The level that each feature needs. */
const LEVELS = {
  /** The catalogue remembers that the broker has had a user or an authentication source. */
  'credentials-mark': 13,
  /** The catalogue's stream between nodes carries the cluster's token also without TLS. */
  'plain-peer-token': 13,
  /** Homes note that wildcards are watched in all log groups of the streams that have many partitions in blocks. */
  'wide-streams': 13,
  /** The leader of a partition tells the coordinators of consumer groups which records a size limit has deleted. */
  'size-limit-drops': 13,
  /** Stored state has the number of its tenant, and the catalogue remembers the first tenant of each name. */
  'tenant-numbers': 13,
  /** The catalogue has the command that leaves a closing rule behind the last rule of a kind. */
  'closing-rules': 13,
  /** Homes store which user owns a consumer group or a transactional id. */
  'name-owners': 13,
  /** The catalogue has an encryption key for the brokers whose settings have none. */
  'generated-key': 13,
  /** A sink may have the option `qos0`. */
  'sink-qos0': 13,
  /** Parcels and batches say that their records are still to reach the queues that are bound to `amq.topic`. */
  'fed-queues': 13,
  /** The records in parcels may be tombstones, and have a timestamp of their own. */
  'copied-records': 13,
  /** A persistent session may have several copies of one record in flight, one for each Subscription Identifier. */
  'subscription-copies': 13,
  /** Retained messages that stayed behind when `mqtt.retained` got more partitions move to the partitions of their topics. */
  'retained-moves': 13,
  /** Relayed messages wait for room in a queue that refuses publishes when it is full. */
  'relays-wait': 13,
  /** Every shard tells which filters it watches by shapes, so other topics that fit a shape need no index. */
  'shaped-filters': 13,
  /** A request carries a large value once for all its writes to queues. */
  'shared-write-values': 13,
  /** The long row of a session may be changed by an amendment. */
  'amended-sessions': 13,
  /** Relayed records that differ only in their values are listed once. */
  'record-runs': 13,
  /** Sealed segments and remote objects may have merged batches. */
  'merged-batches': 13,
  /** Log groups store where the last message of each topic is. */
  'last-values': 13,
  /** Operators can read the records of a stream by a topic filter. */
  'record-filters': 13,
  /** Homes note when they were last running, and sessions can be listed by state and by when they were last seen. */
  'last-seen': 13,
  /** Operators can publish several messages at once, learn their places, and ask which sessions have acknowledged one. */
  'message-places': 13,
  /** The feeds of `$latest/` forget the retained messages that an operator has deleted. */
  'latest-values': 13,
  /** Shards tell operators the last payloads that did not match a schema. */
  'schema-faults': 13,
  /** The catalogue has the command that creates several access rules, and writes a user, as a whole. */
  'put-access': 13,
  /** A request to cancel a delayed message may be limited to one tenant. */
  'tenant-cancel': 13,
  /** The patterns of lists may ignore case. */
  'caseless-patterns': 13,
} as const satisfies Readonly<Record<string, number>>;

export type Feature = keyof typeof LEVELS;
export const FEATURES: Readonly<Record<Feature, number>> = LEVELS;

/** The features that a shard may use. Once it has a feature, it keeps it. */
export interface Features {
  has(feature: Feature): boolean;
}

export function levelHas(level: number, feature: Feature): boolean {
  return level >= FEATURES[feature];
}

/** The highest level of this build that a version supports, or 0 if it is older than the previous release. */
export function levelOfVersion(version: string): number {
  const [major, minor] = version.split('.').map(Number);
  const isSupported = ({ version: first }: Release): boolean => major > first[0] || (major === first[0] && minor >= first[1]);
  return [CURRENT, PREVIOUS].find(isSupported)?.level ?? 0;
}

/** The format that a data directory needs before shards of this build write to it at a level. */
export function formatOfLevel(level: number): number {
  return level >= CURRENT.level ? CURRENT.format : PREVIOUS.format;
}
