/*
  Consumers of all protocols, as operators see them: everything that reads messages and can fall behind. Each kind of consumer has a
  ConsumerSource (list-consumers.ts). A protocol that uses sessions, shared subscriptions or consumer groups is listed by that alone; one with queues registers them in core/observed.ts. The dashboard compiles these types, so this file imports nothing.
*/

export type ConsumerKind = 'consumer-group' | 'session' | 'shared-subscription' | 'sink' | 'queue' | 'reader';

/** Patterns with * and ?; an empty one matches everything. */
export interface ConsumerPatterns {
  readonly match: string;
  readonly tenant: string;
}

export interface StreamName {
  readonly tenant: string;
  readonly name: string;
}

/** The streams whose readers are wanted. */
export interface WantedStreams {
  readonly tenants: readonly string[];
  has(tenant: string, name: string): boolean;
  /** Returns the names of those that store a topic which one of the MQTT filters matches. */
  readBy(tenant: string, filters: readonly string[]): string[];
}

export interface ConsumerSearch extends ConsumerPatterns {
  /** Null for the list of all consumers. Otherwise a source names the wanted streams of each consumer, in `streams` or `positions`. */
  readonly wanted: WantedStreams | null;
}

/** A partition that a consumer reads by offset. */
export interface ReadPosition {
  readonly topic: string;
  readonly partition: number;
  readonly stream: number;
  /** The committed offset; null if the partition is assigned but nothing was committed yet. */
  readonly offset: number | null;
  /** Messages after the offset that a consumer group which pops has acknowledged. */
  readonly settledAhead?: number;
  /** Names the consumer if it is a share group, whose lag only the partition's leader knows. */
  readonly share?: Readonly<Record<'tenant' | 'group' | 'topicId', string>>;
}

/** What one shard knows of a consumer. If several shards report the same consumer, their backlogs are added up. */
export interface ConsumerFacts {
  readonly kind: ConsumerKind;
  readonly protocol: string;
  readonly tenant: string;
  readonly name: string;
  /** The topic filter of a shared subscription; empty for other kinds. */
  readonly filter: string;
  readonly state: string;
  /** Clients that are connected and take messages. */
  readonly members: number;
  /** Messages that wait or are unacknowledged, not counting `positions`. */
  readonly backlog: number;
  /** When the oldest of them arrived, in milliseconds since the epoch; null if there are none. */
  readonly oldestAtMs: number | null;
  /** The true lag may be higher than what is reported. */
  readonly isLowerBound: boolean;
  /** Main compares these with the ends of the partitions, which other shards have. */
  readonly positions: readonly ReadPosition[];
  /** The streams that it reads, if `positions` does not name them. */
  readonly streams?: readonly string[];
  /** A connection of this reader takes part in a consumer group, which is listed in its place. */
  readonly isInGroup?: boolean;
}

/** `lag`: the most messages first. `lagMs`: the oldest unread message first. */
export type ConsumerSort = 'lag' | 'lagMs' | 'name';

/** Lists the consumers of one kind on one shard. */
export interface ConsumerSource<Shard> {
  readonly kind: ConsumerKind;
  /** True if this shard alone knows a consumer's whole lag, so that it can sort them and send only one page. */
  readonly knowsWholeLag: boolean;
  /** Visits each matching consumer, in several turns if there are many. @returns false if it stopped at a limit. */
  visit(shard: Shard, search: ConsumerSearch, visit: (facts: ConsumerFacts) => void): Promise<boolean>;
}
