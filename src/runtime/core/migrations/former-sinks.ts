import * as z from 'zod';
import { LEVEL_MIN } from '../../../base/features.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { JSON_LENGTH_MAX, RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { ConnectorValue, ResourceKey, SettingValue } from '../../../metadata/catalogue/resources.js';
import { liveNodes } from '../../../metadata/cluster-records.js';
import { levelOf, nodesBelow } from '../../../metadata/feature-level.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

/*
  Version 0.11 let each sink write the rows of the version that had created it. This migration rewrites the older sinks, so that the
  connectors need only one behaviour. A sink gets options that keep its rows. If no options can, it is paused, and says why.

  The catalogue says which version a sink follows. The first of these that exists decides:

    the sink's option `compatibility`         an operator has chosen it
    the field `compatibility` of the sink     0.11 has created it, or it has been migrated
    the setting `upgraded-from`               0.9: the nodes came from 0.9 or earlier, and 0.10 never ran on all of them
    otherwise                                 0.10

  Nodes of 0.11 read the same, so a migrated sink and a new one get the field, and both versions write the same rows during an upgrade. The
  setting is not reserved, so backups keep it. A restored catalogue has no feature level, and is therefore migrated at its first start.
*/

const CURRENT = '0.11';
const LEVEL_OF_0_10 = 6;
/** The cluster does not reach this level before its sinks are migrated. */
const LEVEL_AFTER = 13;
/** Limits an entry to about 1 MiB. */
const SINKS_PER_STEP = 16;
const ORIGIN_KEY: ResourceKey<'setting'> = { scope: 0, key: 'upgraded-from' };
const FROM_0_9: SettingValue = { ...ORIGIN_KEY, value: '0.9' };

const STORED_SINK = z.looseObject({
  url: z.string(),
  options: z.record(z.string(), z.string()),
  origin: z.string(),
  sql: z.string(),
  rule: z.string(),
  compatibility: z.string().optional(),
});

type Options = Readonly<Record<string, string>>;

interface Change {
  /** The options that the sink needs, in addition to its own or in their place. */
  readonly options: Options;
  /** How its rows can differ even with these options. */
  readonly differences: readonly string[];
}

const NO_CHANGE: Change = { options: {}, differences: [] };
const TIME_DEFAULTS: Options = { time_unit: 'ms', time_zone: 'UTC' };
const COLUMN_DEFAULTS: Options = { ...TIME_DEFAULTS, rounding: 'refuse' };
const POINT_SCHEME = /^(?:influxdb|greptimedb|opentsdb)/;

const COLUMNS = 'it now fills columns from nested and unselected fields';
const UPSERT = `${COLUMNS}, and an upsert no longer sets most columns of time to the record's time`;
const POINTS = "a payload's timestamp is now the time of its point";
const PLAIN_PAYLOADS = 'it now writes payloads that are not JSON objects';
const DOTTED_TIMES = `${PLAIN_PAYLOADS}, and reads a name with dots in time_fields as a path`;
const DOTTED_KEYS = 'map_get and map_put now read a key with dots as a path';
const EQUAL_POINTS = 'same_time=refuse now also refuses equal messages that have the same time';

/** The defaults of 0.9 and what has changed since, by the start of the URL's scheme. */
const TYPES_OF_0_9: readonly (readonly [scheme: RegExp, defaults: Options, difference: (options: Options) => string | null])[] = [
  [/^(?:postgres|timescale|mysql|mariadb)/, COLUMN_DEFAULTS, ({ upsert_key: key = '' }) => (key === '' ? COLUMNS : UPSERT)],
  [/^cassandra/, COLUMN_DEFAULTS, () => UPSERT],
  [/^clickhouse/, COLUMN_DEFAULTS, () => COLUMNS],
  [/^(?:file|s3)/, COLUMN_DEFAULTS, ({ columns = '' }) => (columns === '' ? null : COLUMNS)],
  [POINT_SCHEME, TIME_DEFAULTS, () => POINTS],
  [/^(?:opensearch|elasticsearch)/, TIME_DEFAULTS, () => PLAIN_PAYLOADS],
  [/^mongodb/, COLUMN_DEFAULTS, () => DOTTED_TIMES],
];

/** The next commands of the migration. A node proposes them in one entry with its new version, which replaces the evidence of the old one. */
export function sinkMigrationOf(reader: CatalogueReader): Command[] {
  if (levelOf(reader) >= LEVEL_AFTER) return [];
  const changes = sinkChangesOf(reader);
  const isNoted = reader.get('setting', ORIGIN_KEY) !== null;
  // Older nodes may still be running their sinks, and would refuse the new options.
  if (nodesBelow(reader, LEVEL_MIN).length > 0) {
    const needsNote = changes.length > 0 && !isNoted && impliedVersionOf(reader) === '0.9';
    return needsNote ? [{ kind: 'put-setting', value: FROM_0_9, expected: null }] : [];
  }
  if (changes.length > 0) return changes.slice(0, SINKS_PER_STEP);
  return isNoted ? [{ kind: 'delete-setting', key: ORIGIN_KEY, expected: null }] : [];
}

/** No sink may run while this is true, because it could write other rows than before. */
export function hasFormerSinks(reader: CatalogueReader): boolean {
  return levelOf(reader) < LEVEL_AFTER && sinkChangesOf(reader).length > 0;
}

/** The settings that the catalogue of a backup needs for the migration. @param version the version that made the backup. */
export function originOfBackup(version: string): SettingValue[] {
  return isBefore010(version) ? [FROM_0_9] : [];
}

/** The fields that a sink's definition is stored with. A sink that is not migrated yet stays so. @param stored null for a new sink. */
export function migrationMarkOf(stored: ConnectorValue | null): object {
  if (stored === null) return { compatibility: CURRENT };
  const sink = STORED_SINK.safeParse(JSON.parse(stored.settings)).data;
  // A start can replace the options of a sink in the settings file before the migration has seen them.
  return { compatibility: sink?.options.compatibility?.trim() ?? sink?.compatibility };
}

function sinkChangesOf(reader: CatalogueReader): Command[] {
  const implied = impliedVersionOf(reader);
  return reader.list('connector', { limit: RECORDS_MAX.connector }).flatMap(({ revision, ...record }): Command[] => {
    const value = record.type === 'sink' ? migrated(reader, record, implied) : null;
    return value === null ? [] : [{ kind: 'put-connector', value, expected: revision }];
  });
}

/** @returns null if the sink needs no change, or cannot be read. */
function migrated(reader: CatalogueReader, record: ConnectorValue, implied: string): ConnectorValue | null {
  const sink = STORED_SINK.safeParse(JSON.parse(record.settings)).data; // The catalogue has checked that it is JSON.
  if (sink === undefined) return null;
  const { compatibility: chosen, ...options } = sink.options;
  if (chosen === undefined && sink.compatibility === CURRENT) return null;
  const version = chosen?.trim() ?? sink.compatibility ?? implied;
  const sql = sink.rule === '' ? sink.sql : (reader.get('rule', { tenant: record.tenant, name: sink.rule })?.sql ?? '');
  const change =
    version === '0.9' ? changeFrom09(sink.url, options, sql) : version === '0.10' ? changeFrom010(sink.url, options) : NO_CHANGE;

  const differences = [...change.differences];
  const added = Object.entries(change.options).map(([name, value]) => `${name}=${value}`);
  // The settings file replaces the stored options at each start.
  if (sink.origin === 'settings' && added.length > 0) differences.push(`the settings file must give it the options ${added.join(', ')}`);
  const definition = { ...sink, options: { ...options, ...change.options }, compatibility: CURRENT };
  const pause = differences.length === 0 ? {} : { pausedByUpgrade: differences.join('; '), isPausedByRestore: undefined };
  const settings = JSON.stringify({ ...definition, ...pause });
  if (settings.length <= JSON_LENGTH_MAX) return { ...record, settings, isEnabled: record.isEnabled && differences.length === 0 };
  // Commands leave 100 characters free.
  const short = { ...definition, options, pausedByUpgrade: 'no room for more options', isPausedByRestore: undefined };
  return { ...record, settings: JSON.stringify(short), isEnabled: false };
}

function changeFrom09(url: string, options: Options, sql: string): Change {
  const [, defaults = {}, difference] = TYPES_OF_0_9.find(([scheme]) => scheme.test(url)) ?? [];
  return {
    options: Object.fromEntries(Object.entries(defaults).filter(([name]) => options[name] === undefined)),
    differences: [difference?.(options) ?? [], /\bmap_(?:get|put)\b/i.test(sql) ? DOTTED_KEYS : []].flat(),
  };
}

/** Equal messages with the same time became one point, whatever `same_time` said. */
function changeFrom010(url: string, { same_time: given = '' }: Options): Change {
  const sameTime = given.trim();
  if (!POINT_SCHEME.test(url) || sameTime === 'merge-equal' || sameTime === 'overwrite') return NO_CHANGE;
  // In the line protocol, `merge-equal` would separate the different points that this sink refuses.
  if (sameTime === 'refuse' && !url.startsWith('opentsdb')) return { options: {}, differences: [EQUAL_POINTS] };
  return { options: { same_time: 'merge-equal' }, differences: [] };
}

/** The version of the sinks that record none. */
function impliedVersionOf(reader: CatalogueReader): string {
  const level = levelOf(reader);
  if (level === LEVEL_OF_0_10) return '0.10';
  const hasNodeOf09 = level < LEVEL_OF_0_10 && liveNodes(reader).some(({ version }) => isBefore010(version));
  return hasNodeOf09 || reader.get('setting', ORIGIN_KEY) !== null ? '0.9' : '0.10';
}

function isBefore010(version: string): boolean {
  return /^0\.\d\./.test(version);
}
