import { InvalidArgumentError, Option } from 'commander';
import type { z } from 'zod';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import { tableAsMeant } from '../../settings/as-meant.js';
import { faultsOfStream, STREAM_CHANGES_SCHEMA, STREAM_SCHEMA } from '../../settings/journal-schema.js';
import { parseDuration } from '../../settings/units.js';
import { appendList, refuseAmbiguousDuration, tenant as tenantOption, wholeNumber } from './verb.js';
import type { CtlAction, Flags, TailStart, VerbPage } from './verbs.js';

/* `robust-ctl stream`: what its verbs take, and what they come to. */

export const STREAM_PAGES: readonly VerbPage[] = [
  {
    verb: 'list',
    summary: 'List the streams, with their size and retention',
    name: null,
    options: [tenantOption(), new Option('--all-tenants', 'list the streams of all tenants').conflicts('tenant')],
    examples: ['stream list', 'stream list --all-tenants -o json', 'stream list --tenant acme --data-path ./data'],
    action: (_name, flags) => ({ kind: 'stream-list', tenant: flags.allTenants === true ? null : tenantOf(flags) }),
  },
  {
    verb: 'describe',
    summary: 'Show the settings of a stream, and its partitions with their offsets',
    name: 'stream',
    options: [tenantOption()],
    examples: ['stream describe mqtt', 'stream describe orders -o json', 'stream describe orders --config config/server.toml'],
    action: (name, flags) => ({ kind: 'stream-describe', name, tenant: tenantOf(flags) }),
  },
  {
    verb: 'create',
    summary: 'Create a stream, and choose the topics that it stores',
    name: 'stream',
    options: [
      tenantOption(),
      ...settingOptions(true),
      new Option('--storage <where>', 'memory: lost when the broker ends, and needs --flush none (lmdb)').choices(['lmdb', 'memory']),
      new Option('--compact', 'keep only the last record of each key'),
      new Option('--if-not-exists', 'do nothing if the stream exists'),
    ],
    examples: [
      'stream create orders --partitions 8 --filters "shop/+/orders,orders/#"',
      "stream create states --compact --key '{level:2}' --retention-time 0 --filters 'state/#'",
      'stream create ticks --storage memory --retention-bytes 64MiB --qos0=false',
    ],
    action: createAction,
  },
  {
    verb: 'change',
    summary: 'Change settings of a stream; others stay as they are',
    name: 'stream',
    options: [
      tenantOption(),
      ...settingOptions(false),
      new Option('--compact', 'keep only the last record of each key'),
      new Option('--no-compact', 'keep all records until their retention ends'),
    ],
    examples: [
      'stream change orders --partitions 16',
      'stream change orders --retention-time 90d --retention-bytes 0',
      "stream change states --no-compact --filters 'state/#,status/#'",
    ],
    action: changeAction,
  },
  {
    verb: 'delete',
    summary: 'Delete a stream with all its records',
    name: 'stream',
    options: [tenantOption(), new Option('-y, --yes', 'do not ask'), new Option('--if-exists', 'do nothing if it does not exist')],
    examples: ['stream delete orders', 'stream delete orders --yes', 'stream delete orders --yes --if-exists'],
    action: (name, { yes = false, ifExists = false, ...flags }) => ({
      kind: 'stream-delete',
      name,
      tenant: tenantOf(flags),
      isConfirmed: yes,
      mayBeGone: ifExists,
    }),
  },
  {
    verb: 'tail',
    summary: 'Show the last records of a stream, or those since an offset or time',
    description: 'Show the last records of a stream, or those since an offset or time. With -o json a line for each record',
    name: 'stream',
    options: [
      tenantOption(),
      new Option('-p, --partition <number>', 'this partition only').argParser(wholeNumber),
      new Option('--from <place>', 'offset, earliest, latest, a time (2026-05-01T12:00:00Z), or how long ago (10m)').argParser(tailStart),
      new Option('-f, --follow', 'also show new records, until Ctrl-C'),
      new Option('--key <key>', 'only records with this key'),
      new Option('--search <text>', 'only records with this text in key, headers or value'),
      new Option('-n, --count <records>', 'number of records (20; with --from and --follow all)').argParser(wholeNumber),
    ],
    examples: ['stream tail mqtt -n 5', 'stream tail orders --from 10m --follow', 'stream tail orders --search 4711 -o json'],
    action: (name, { partition = null, from = null, follow = false, count = null, key, search, ...flags }) => {
      const wanted = { ...(key === undefined ? {} : { key }), ...(search === undefined ? {} : { search }) };
      return { kind: 'stream-tail', name, tenant: tenantOf(flags), partition, from, isFollowing: follow, count, wanted };
    },
  },
  {
    verb: 'export',
    summary: 'Write all records of a stream as lines of JSON',
    description:
      'Write all records that a stream has now as lines of JSON, partition by partition. Bytes that are not UTF-8 are written as {"base64": ...}',
    name: 'stream',
    options: [tenantOption(), new Option('--output <file>', 'file to write; default: standard output')],
    examples: [
      'stream export orders --output orders.jsonl',
      'stream export orders | gzip > orders.jsonl.gz',
      'stream export mqtt.retained',
    ],
    action: (name, { output = null, ...flags }) => ({ kind: 'stream-export', name, tenant: tenantOf(flags), path: output }),
  },
];

function tenantOf({ tenant = DEFAULT_TENANT }: Flags): string {
  return tenant;
}

/** Options of streams that can change. @param isNew the usual value of each is told. */
function settingOptions(isNew: boolean): Option[] {
  const usual = (value: string): string => (isNew ? ` (${value})` : '');
  return [
    new Option('--partitions <count>', `number of partitions; can grow, not shrink${usual('16')}`).argParser(wholeNumber),
    new Option('--filters <a/#,b/+>', 'topic filters whose messages it stores; may be repeated').argParser(appendList),
    new Option('--key <template>', `record key: text, {topic} and {level:2}${usual('{topic}')}`),
    new Option('--flush <when>', `when a publish is acknowledged${usual('commit')}`).choices(['commit', 'interval', 'none']),
    new Option('--retention-time <duration>', `age at which records are deleted; 0: never${usual('7d')}`),
    new Option('--retention-bytes <size>', `largest size of a partition; 0: no limit${usual('1GiB')}`),
    new Option('--retention-records <count>', `most records of a partition; 0: no limit${usual('0')}`).argParser(wholeNumber),
    new Option('--tombstone-time <duration>', `time that a compacted stream keeps records without value${usual('1d')}`),
    new Option('--qos0 <yes>', `store QoS 0 publishes too${usual('true')}`).choices(['true', 'false']),
  ];
}

/** What the flags say, by the names of the settings. */
function tableOf(name: string, flags: Flags): Record<string, unknown> {
  const { partitions, filters, key, flush, storage, compact, qos0 } = flags;
  const given = {
    ...{ name, partitions, filters, key, storage, flush, compact },
    retention_time: flags.retentionTime,
    retention_bytes: flags.retentionBytes,
    retention_records: flags.retentionRecords,
    tombstone_time: flags.tombstoneTime,
    qos0: qos0 === undefined ? undefined : qos0 === 'true',
  };
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

/** @returns why it cannot be, in words, or the values and what may surprise in them. */
function checked<T>(schema: z.ZodType<T>, table: object): string | { readonly data: T; readonly warnings: readonly string[] } {
  const { value, remarks } = tableAsMeant(STREAM_SCHEMA, table);
  const remarked = remarks.map(({ what }) => `--${what.replace(' = ', ' ').replace('_', '-')}`);
  const unmeant = remarks.findIndex(({ isFault }) => isFault);
  if (unmeant !== -1) return remarked[unmeant];
  const { data, error } = schema.safeParse(value);
  if (error === undefined) return { data, warnings: remarked };
  const [issue] = error.issues;
  const flag = String(issue.path[0] ?? 'name').replaceAll('_', '-');
  return `${flag === 'name' ? 'the name of the stream' : `--${flag}`} ${lowered(issue.message.replace(/^Invalid (input|option): /, ''))}`;
}

function createAction(name: string, flags: Flags): CtlAction | string {
  const flush = flags.flush ?? (flags.storage === 'memory' ? 'none' : undefined);
  const stream = checked(STREAM_SCHEMA, tableOf(name, flush === undefined ? flags : { ...flags, flush }));
  if (typeof stream === 'string') return stream;
  const [fault] = faultsOfStream(stream.data);
  return (
    fault ?? {
      kind: 'stream-create',
      stream: stream.data,
      tenant: tenantOf(flags),
      warnings: stream.warnings,
      mayExist: flags.ifNotExists === true,
    }
  );
}

function changeAction(name: string, flags: Flags): CtlAction | string {
  const { name: _, ...table } = tableOf(name, flags);
  if (Object.keys(table).length === 0) return 'say what changes: --partitions, --retention-time, ...';
  const changes = checked(STREAM_CHANGES_SCHEMA, table);
  return typeof changes === 'string'
    ? changes
    : { kind: 'stream-change', name, tenant: tenantOf(flags), changes: changes.data, warnings: changes.warnings };
}

export function tailStart(text: string): TailStart {
  if (text === 'earliest' || text === 'latest') return { kind: text };
  if (/^\d{1,15}$/.test(text)) return { kind: 'offset', offset: Number(text) };
  refuseAmbiguousDuration(text);
  const ms = parseDuration(text);
  if (ms !== null) return { kind: 'ago', ms };
  const timestampMs = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(timestampMs)) throw new InvalidArgumentError('It is no offset, no time, and not earliest or latest.');
  return { kind: 'time', timestampMs };
}

function lowered(sentence: string): string {
  return `${sentence[0]?.toLowerCase() ?? ''}${sentence.slice(1)}`;
}
