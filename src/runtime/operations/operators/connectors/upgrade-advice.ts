import type { Advice } from '../../../../admin/questions/connector-forms.js';
import type { ConnectorPlan } from '../../../../connectors/control/ports.js';
import { commandLine } from './advice.js';
import { schemeOf } from './given-url.js';

/* Version 0.10 changed the rows of sinks that 0.9 had made, and left no trace of which those were. So every sink that may be one says so. */

const COLUMNS = 'it fills columns from nested and unselected fields, and reads times differently';
const UPSERT = `${COLUMNS}; an upsert no longer sets most columns of time to the record's time`;
const POINTS = "a payload's timestamp is the time of its point, and equal messages with the same time become one point";
const TIMES = 'it reads times differently, and refuses numbers near 1970';
const DOTTED_KEYS = 'map_get and map_put read a key with dots as a path';

/** The changes by the start of the URL's scheme. */
const CHANGES: readonly (readonly [scheme: RegExp, change: (options: Readonly<Record<string, string>>) => string | null])[] = [
  [/^(?:postgres|timescale|mysql|mariadb)/, ({ upsert_key: key = '' }) => (key === '' ? COLUMNS : UPSERT)],
  [/^cassandra/, () => UPSERT],
  [/^clickhouse/, () => COLUMNS],
  [/^(?:file|s3)/, ({ columns = '' }) => (columns === '' ? null : COLUMNS)],
  [/^(?:influxdb|greptimedb|opentsdb)/, () => POINTS],
  [/^(?:opensearch|elasticsearch|mongodb)/, () => TIMES],
];

/** Returns null unless the sink's rows may have changed with version 0.10, and no operator has chosen its compatibility since. */
export function upgradeAdviceOf({ tenant, name, kind, definition }: ConnectorPlan): Advice | null {
  const { url, options, sql, origin, compatibility } = definition;
  if (kind !== 'sink' || compatibility !== '0.10' || options.compatibility !== undefined) return null;
  const ofType = CHANGES.find(([scheme]) => scheme.test(schemeOf(url)))?.[1](options) ?? [];
  const changes = [ofType, /\bmap_(?:get|put)\b/i.test(sql) ? DOTTED_KEYS : []].flat();
  if (changes.length === 0) return null;
  const text = `If version 0.9 created this sink, its rows may have changed with 0.10: ${changes.join('; ')}.`;
  const choice = 'The option compatibility=0.9 restores the former rows, and compatibility=0.10 keeps these and removes this notice.';
  if (origin === 'settings') return { text: `${text} ${choice} Set it in the settings file.`, command: '' };
  return { text: `${text} ${choice}`, command: commandLine(tenant, ['sink', 'update', name, '--option', 'compatibility=0.9']) };
}
