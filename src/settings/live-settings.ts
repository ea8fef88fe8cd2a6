import { PACKET_BYTES_ROOM } from '../base/packet-room.js';

/*
  What a running server does with a setting that changed, beside the schema as data. The longest path that fits counts: a line for `auth` is for all of
  [auth] that has no line of its own. What has no line at all waits for a restart.
*/

/** Who takes a setting over. main: the thread that has the listeners, alarms and the audit log. */
export type SettingsThread = 'main' | 'shards' | 'authentication';

export interface LiveRule {
  /** None: it waits for a restart. */
  readonly threads: readonly SettingsThread[];
  /** Why it waits; of numbers: above `upTo`. In words that follow "it". */
  readonly why: string;
  /** Numbers up to this one are taken over at once: so much room every start makes. */
  readonly upTo: number;
}

/** Connections that the tables of a shard have room for, whatever the settings say at the start. */
export const CONNECTIONS_ROOM = 1_000_000;

export const LIVE_RULES: ReadonlyMap<string, LiveRule> = new Map([
  ['log', taken('main')],
  ['alarms', taken('main')],
  ['audit', taken('main')],
  ['auth', taken('authentication', 'shards')],
  ['auth.hashing_threads', waits('sizes a thread pool that is created at startup')],
  ['auth.hashes_waiting_max', waits('sizes the queue of a thread pool that is created at startup')],
  ['streams', taken('main')],
  ['http', taken('main')],
  ['tls', taken('main', 'shards')],
  ['node.advertised_host', taken('main', 'shards')],
  ['security', taken('authentication', 'shards')],
  ['encryption', taken('main')],
  ['journal.streams_max', taken('main', 'shards')],
  ['journal.partitions_max', taken('main', 'shards')],
  ['journal.segment_bytes', taken('shards')],
  ['journal.segment_age', taken('shards')],
  ['journal.compression_rate', taken('shards')],
  ['journal.scrub_rate', taken('shards')],
  ['journal.scrub_interval', taken('shards')],
  ['journal.interval_flush', taken('shards')],
  ['journal.free_space_min', taken('shards')],
  ['journal.pending_bytes_max', taken('shards')],
  ['storage.remote', taken('main', 'shards')],
  ['storage.remote.url', waits('says where the history is, which is fixed at startup')],
  ['storage.remote.endpoint', waits('says where the history is, which is fixed at startup')],
  ['cluster.split_lanes', waits('is part of the plan of the cluster, which a node makes at startup')],
  ['cluster.rebuild_after', taken('main')],
  ['cluster.copy_rate', taken('shards')],
  ['cluster.accept_data_loss', taken('shards')],
  ['mqtt', taken('main', 'shards')],
  ['kafka', taken('main', 'shards')],
  ['amqp', taken('main', 'shards')],
  ['amqp.definitions', waits('is imported at startup')],
  ['rocketmq', taken('main', 'shards')],
  ['connectors', taken('main')],
  ['connectors.hold_bytes_max', taken('main', 'shards')],
  ['connectors.threads', waits('says on which thread each connector runs, which is fixed at startup')],
  ['mqtt.connections_max', upTo(CONNECTIONS_ROOM, 'needs larger connection tables', 'main', 'shards')],
  ['mqtt.packet_bytes_max', upTo(PACKET_BYTES_ROOM, 'needs larger read buffers', 'shards')],
  ['mqtt.topics_max', waits('sizes the topic table, which is created at startup')],
]);

/** Of a setting that no line speaks of. */
export const NOT_LIVE: LiveRule = waits('is read only at startup');

function taken(...threads: readonly SettingsThread[]): LiveRule {
  return { threads, why: '', upTo: Number.POSITIVE_INFINITY };
}

function waits(why: string): LiveRule {
  return { threads: [], why, upTo: Number.POSITIVE_INFINITY };
}

function upTo(most: number, why: string, ...threads: readonly SettingsThread[]): LiveRule {
  return { threads, why, upTo: most };
}
