import { loadSettings } from '../../../../src/settings/parse.js';
import type { Settings } from '../../../../src/settings/schema.js';
import { ledgerSettings } from '../../../durability/deliveries/limits.js';
import { LOAD_SETTINGS } from '../../../durability/rocketmq/load.js';
import { merged, type Table } from '../../../harness/settings.js';
import type { Modes } from '../modes/modes.js';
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

function withModes(settings: Settings, modes: Modes): Settings {
  const tables = Object.entries(modes)
    .filter(([path]) => !path.startsWith('streams'))
    .map(([path, value]) => path.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), value) as Table);
  return tables.reduce(merged, settings) as Settings; // The table of modes.ts has only paths of the settings.
}

export function settingsOf({ segmentBytes, cacheBytes, mergeRate, tiering, modes = {}, ledger }: Setup, shards: number): Settings {
  const base = withModes(ledger === undefined ? BASE : settingsWith(ledgerSettings(ledger)), modes);
  const settings = {
    ...base,
    runtime: { ...base.runtime, shards },
    // These sizes may be below what operators can set: a short run then seals segments and reads from the disk.
    journal: {
      ...base.journal,
      segment_bytes: segmentBytes,
      tail_bytes: cacheBytes,
      cache_bytes: cacheBytes,
      compression_rate: mergeRate ?? base.journal.compression_rate,
    },
  };
  if (tiering === undefined) return settings;
  const remote = {
    ...{ ...base.storage.remote, url: 'file:///simulated', object_bytes: tiering.objectBytes, upload_interval: tiering.uploadIntervalMs },
    ...{ direct_interval: tiering.directIntervalMs, checkpoint_interval: tiering.checkpointIntervalMs },
    ...{ delete_grace: DELETE_GRACE_MS, orphan_grace: ORPHAN_GRACE_MS },
  };
  return { ...settings, journal: { ...settings.journal, segment_age: tiering.segmentAgeMs }, storage: { ...base.storage, remote } };
}
