import { LISTENER_NAMES } from '../../bench/robust-bench/free-ports.js';
import { SETTINGS_SCHEMA, type Settings } from '../../src/settings/schema.js';

export type Table = Readonly<Record<string, unknown>>;

/** Settings for a broker in this process. All ports are free ones, listeners that are not kept are disabled, and `tables` win. */
export function settingsWithListeners(kept: readonly string[], tables: Table): Settings {
  const listeners = LISTENER_NAMES.map((name) =>
    name.split('.').reduceRight<Table>((inner, key) => ({ [key]: inner }), kept.includes(name) ? { port: 0 } : { port: 0, enabled: false }),
  );
  return SETTINGS_SCHEMA.parse([...listeners, tables].reduce(merged));
}

export function merged(base: Table, other: Table): Table {
  const result: Record<string, unknown> = { ...base };
  for (const [key, value] of Object.entries(other)) {
    const known = result[key];
    result[key] = isTable(known) && isTable(value) ? merged(known, value) : value;
  }
  return result;
}

function isTable(value: unknown): value is Table {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
