import { loadSettings } from '../../../../src/settings/parse.js';
import type { Settings } from '../../../../src/settings/schema.js';
import { ledgerSettings } from '../../../durability/deliveries/limits.js';
import { LOAD_SETTINGS } from '../../../durability/rocketmq/load.js';
import type { Setup } from '../plan.js';

/** The stream of the Kafka clients. The keys of their records are topics that it is bound to, so MQTT clients get them too. */
export const ORDERS: Readonly<{ name: string; partitions: number; filters: readonly string[] }> = {
  name: 'orders',
  partitions: 4,
  filters: ['t/orders/+'],
};

/** Only runs with tiers have this stream. Nobody reads it. */
export const BRIEF: Readonly<{ name: string; partitions: number }> = { name: 'brief', partitions: 8 };
export const DELETE_GRACE_MS = 500;
export const ORPHAN_GRACE_MS = 1000;

/** The defaults, with smaller tables, and without what depends on the real machine. */
const ASSIGNMENTS = [
  'kafka.tcp.enabled=true',
  'amqp.tcp.enabled=false',
  'rocketmq.name_server.enabled=false',
  ...LOAD_SETTINGS,
  'rocketmq.grpc.enabled=false',
  'kafka.request_bytes_max=1MiB',
  'mqtt.packet_bytes_max=64KiB',
  'mqtt.topics_max=1024',
  'mqtt.overload.enabled=false', // Default off: it looks at the real memory of the process, so a seed would not repeat.
  'mqtt.overload.memory_max=256MiB',
];
const BASE = settingsWith([]);

function settingsWith(more: readonly string[]): Settings {
  return loadSettings({ configPath: null, environment: {}, assignments: [...ASSIGNMENTS, ...more] }).settings;
}

const FLEET_SETTINGS = {
  sleep: { sleep_after: 0 },
  shapes: { sleep_after: 0, filter_shapes_from: 0 },
  buckets: { sleep_after: 0, filter_shapes_from: 0, filter_indexes_max: 1 },
};

export function settingsOf({ segmentBytes, cacheBytes, tiering, collectsRetained, fleet, ledger }: Setup, shards: number): Settings {
  const base = ledger === undefined ? BASE : settingsWith(ledgerSettings(ledger));
  const settings = {
    ...base,
    runtime: { ...base.runtime, shards },
    mqtt: { ...base.mqtt, retained_collect_rate: collectsRetained ? 1 : 0, ...(fleet && FLEET_SETTINGS[fleet]) },
    // These sizes may be below what operators can set: a short run then seals segments and reads from the disk.
    journal: { ...base.journal, segment_bytes: segmentBytes, tail_bytes: cacheBytes, cache_bytes: cacheBytes },
  };
  if (tiering === undefined) return settings;
  const remote = {
    ...{ ...base.storage.remote, url: 'file:///simulated', object_bytes: tiering.objectBytes, upload_interval: tiering.uploadIntervalMs },
    ...{ direct_interval: tiering.directIntervalMs, checkpoint_interval: tiering.checkpointIntervalMs },
    ...{ delete_grace: DELETE_GRACE_MS, orphan_grace: ORPHAN_GRACE_MS },
  };
  return { ...settings, journal: { ...settings.journal, segment_age: tiering.segmentAgeMs }, storage: { ...base.storage, remote } };
}
