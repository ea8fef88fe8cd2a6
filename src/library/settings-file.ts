import { stringify } from 'smol-toml';
import { DEFAULT_NAMES } from '../settings/listeners.js';
import type { SettingsTable, SettingValue } from './api.js';

interface Table {
  [key: string]: SettingValue;
}

const DEFAULTS: SettingsTable = {
  ...Object.fromEntries([...DEFAULT_NAMES, 'grpc', 'http'].map((name) => [`${name}.port`, 0])),
  // Test runners start a process for each core, so a shard for each core in each broker would exhaust a large machine.
  'runtime.shards': 1,
};

/** Generating a development certificate would slow down every start. */
const WITHOUT_TLS: SettingsTable = { 'mqtt.tls.enabled': false, 'mqtt.wss.enabled': false };

/** Returns the text of the settings file. */
export function settingsFileText(dataPath: string, settings: SettingsTable): string {
  const given = merge(emptyTable(), settings);
  const defaults = { ...DEFAULTS, ...('tls' in given ? {} : WITHOUT_TLS) };
  return stringify(merge(merge(emptyTable(), defaults), { ...given, data_path: dataPath }));
}

/** Copies `source` into `target`, and expands dotted keys on the way. */
function merge(target: Table, source: SettingsTable): Table {
  for (const [path, given] of Object.entries(source)) {
    if (given === undefined) continue;
    const [key, ...rest] = path.split('.');
    const value = rest.length === 0 ? given : { [rest.join('.')]: given };
    const earlier = target[key];
    target[key] = isTable(value) ? merge(isTable(earlier) ? earlier : emptyTable(), value) : value;
  }
  return target;
}

function emptyTable(): Table {
  return Object.create(null);
}

function isTable(value: SettingValue): value is Table {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
