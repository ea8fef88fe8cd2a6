import { Option } from 'commander';
import type { z } from 'zod';
import { STREAM_DESCRIBE, STREAM_READ, STREAM_SEEK } from '../../admin/questions/stream-partitions.js';
import { STREAM_PRODUCE, STREAM_RECORDS } from '../../admin/questions/stream-records.js';
import { STREAM_CHANGE, STREAM_CREATE, STREAM_DELETE, STREAM_LIST, STREAM_SHOW } from '../../admin/questions/streams.js';
import { assert } from '../../base/assert.js';
import { tableAsMeant } from '../../settings/as-meant.js';
import {
  COMPRESSION_TYPES,
  faultsOfStream,
  STREAM_CHANGES_SCHEMA,
  STREAM_SCHEMA,
  type StreamChanges,
  type StreamSettings,
} from '../../settings/journal-schema.js';
import { printable } from './columns.js';
import { exportStream } from './export.js';
import { questionVerb } from './question-verb.js';
import { type RecordRange, selectionOptions, wantedOf } from './record-range.js';
import type { WantedRecords } from './records.js';
import { changeStream, createStream, deleteStream, describeStream, listStreams, type StreamOrder } from './stream-verbs.js';
import { tailStream } from './tail.js';
import {
  appendList,
  type RunCall,
  type TenantFlag,
  tenant as tenantOption,
  type VerbGroup,
  verb,
  wholeNumber,
  type YesFlag,
  yes,
} from './verb.js';

/* The arguments, flags and help of `robust-ctl stream`. */

interface SettingFlags extends TenantFlag {
  readonly partitions?: number;
  readonly filters?: readonly string[];
  readonly priority?: number;
  readonly key?: string;
  readonly flush?: string;
  readonly storage?: string;
  readonly retentionTime?: string;
  readonly retentionBytes?: string;
  readonly retentionRecords?: number;
  readonly tombstoneTime?: string;
  readonly compact?: boolean;
  readonly compression?: string;
  readonly qos0?: string;
  readonly tier?: string;
  readonly storeOrigin?: boolean;
  readonly localRetentionTime?: string;
  readonly localRetentionBytes?: string;
}

interface TailFlags extends TenantFlag, WantedRecords, RecordRange {
  readonly raw?: boolean;
  readonly follow?: boolean;
  readonly count?: number;
}

/** Valid settings, with warnings about values that may have been read differently than intended. */
interface Checked<T> {
  readonly data: T;
  readonly warnings: readonly string[];
}

export const STREAMS: VerbGroup = {
  topic: 'stream',
  summary: 'Streams (Kafka topics) and their records',
  verbs: [
    verb<TenantFlag & { readonly allTenants?: boolean; readonly sort: StreamOrder }>({
      verb: 'list',
      summary: 'List the streams, with their size and retention',
      args: [],
      options: [
        tenantOption(),
        new Option('--all-tenants', 'list the streams of all tenants').conflicts('tenant'),
        new Option('--sort <order>', 'sort by name, or largest first').choices(['name', 'bytes', 'records']).default('name'),
      ],
      examples: ['stream list', 'stream list --all-tenants --sort bytes', 'stream list --tenant acme --data-path ./data'],
      covers: [STREAM_LIST],
      run: (call, _args, { allTenants, tenant, sort }) => listStreams(call, allTenants === true ? null : tenant, sort),
    }),
    verb<TenantFlag>({
      verb: 'describe',
      summary: 'Show the settings of a stream, its partitions with their offsets, and its open transactions',
      args: ['<stream>'],
      options: [tenantOption()],
      examples: ['stream describe mqtt', 'stream describe orders -o json', 'stream describe orders --config config/server.toml'],
      covers: [STREAM_SHOW, STREAM_DESCRIBE],
      run: (call, [name], { tenant }) => describeStream(call, { name, tenant }),
    }),
    verb<SettingFlags & { readonly ifNotExists?: boolean }>({
      verb: 'create',
      summary: 'Create a stream, and choose the MQTT topics that it stores',
      args: ['<stream>'],
      options: [
        tenantOption(),
        ...settingOptions(true),
        new Option('--storage <where>', 'memory is lost when the broker stops, and needs --flush none (default: lmdb)').choices([
          'lmdb',
          'memory',
        ]),
        new Option('--compact', 'compaction: keep only the last record of each key'),
        new Option('--if-not-exists', 'do nothing if the stream exists'),
      ],
      examples: [
        'stream create orders --partitions 8 --filters "shop/+/orders,orders/#"',
        "stream create states --compact --key '{level:2}' --retention-time 0 --filters 'state/#'",
        'stream create events --tier behind --retention-time 365d --local-retention-time 6h',
      ],
      covers: [STREAM_CREATE],
      faultOf: ([name], flags) => faultOf(newStream(name, flags)),
      run: (call, [name], flags) => createStream(call, accepted(call, newStream(name, flags)), flags.tenant, flags.ifNotExists === true),
    }),
    verb<SettingFlags>({
      verb: 'change',
      summary: 'Change the given settings of a stream',
      args: ['<stream>'],
      options: [
        tenantOption(),
        ...settingOptions(false),
        new Option('--compact', 'compaction: keep only the last record of each key'),
        new Option('--no-store-origin', 'do not store who published'),
        new Option('--no-compact', 'keep all records until retention deletes them'),
      ],
      examples: [
        'stream change orders --partitions 16 --priority 10',
        'stream change orders --retention-time 90d --retention-bytes 0',
        "stream change states --no-compact --filters 'state/#,status/#'",
      ],
      covers: [STREAM_CHANGE],
      faultOf: ([name], flags) => faultOf(changesOf(name, flags)),
      run: (call, [name], flags) => changeStream(call, { name, tenant: flags.tenant }, accepted(call, changesOf(name, flags))),
    }),
    verb<TenantFlag & YesFlag & { readonly ifExists?: boolean }>({
      verb: 'delete',
      summary: 'Delete a stream with all its records',
      args: ['<stream>'],
      options: [tenantOption(), yes(), new Option('--if-exists', 'do nothing if the stream does not exist')],
      examples: ['stream delete orders', 'stream delete orders --yes', 'stream delete orders --yes --if-exists'],
      covers: [STREAM_DELETE],
      run: (call, [name], flags) => deleteStream(call, { name, tenant: flags.tenant }, flags.yes === true, flags.ifExists === true),
    }),
    questionVerb('stream produce', STREAM_PRODUCE, {
      description: 'For a binary value, use --payload-file; for a binary key or a tombstone, use `ask stream-produce`',
      args: ['name', 'payload'],
      flags: { key: '-k, --key <key>', headers: '-H, --header <name=value>', partition: '-p, --partition <number>' },
      examples: [
        "stream produce orders 'hello'",
        `stream produce orders '{"total": 12}' --key order-17 --header source=shop`,
        "stream produce orders 'hello' --partition 3 --tenant acme -o json",
      ],
      text: ({ text }) => `${printable(text)}\n`,
    }),
    verb<TailFlags>({
      verb: 'tail',
      summary: 'Show the last records of a stream, or those since an offset or time',
      description: 'Show the last records of a stream, or those since an offset or time. With -o json each record is one line',
      args: ['<stream>'],
      options: [
        tenantOption(),
        ...selectionOptions(),
        new Option('-f, --follow', 'also show new records, until Ctrl-C').conflicts('until'),
        new Option('--raw', 'do not decode keys and values by their registered schemas'),
        new Option('-n, --count <records>', 'number of records (default: 20; all with --from and either --until or --follow)').argParser(
          wholeNumber,
        ),
      ],
      examples: ['stream tail mqtt -n 5', 'stream tail orders --from 10m --follow', 'stream tail orders --search 4711 -o json'],
      covers: [STREAM_RECORDS, STREAM_READ, STREAM_SEEK],
      run: (call, [name], flags) => {
        const { tenant, follow: isFollowing = false, count = null, raw: isRaw = false } = flags;
        return tailStream({ ...call, action: { name, tenant, range: flags, isFollowing, isRaw, count, wanted: wantedOf(flags) } });
      },
    }),
    verb<TenantFlag & WantedRecords & RecordRange & { readonly output?: string }>({
      verb: 'export',
      summary: 'Write the records of a stream as JSON lines',
      description: 'Write the current records of a stream as JSON lines, partition by partition. Binary data is written as {"base64": ...}',
      args: ['<stream>'],
      options: [tenantOption(), ...selectionOptions(), new Option('--output <file>', 'file to write; default: standard output')],
      examples: [
        'stream export orders --output orders.jsonl',
        'stream export orders | gzip > orders.jsonl.gz',
        "stream export mqtt --filter 'site/1/#' --from 2d --until 1d",
      ],
      run: (call, [name], flags) =>
        exportStream(call, { name, tenant: flags.tenant }, { range: flags, wanted: wantedOf(flags), path: flags.output ?? null }),
    }),
  ],
};

/** Options of streams that can change. @param isNew the usual value of each is told. */
function settingOptions(isNew: boolean): Option[] {
  const usual = (value: string): string => (isNew ? ` (default: ${value})` : '');
  return [
    new Option('--partitions <count>', `number of partitions; can grow, not shrink${usual('16')}`).argParser(wholeNumber),
    new Option('--filters <a/#,b/+>', 'MQTT topic filters whose messages the stream stores; may be repeated').argParser(appendList),
    new Option(
      '--priority <number>',
      `among streams whose filters match a topic, the highest gets it; they must differ${usual('0')}`,
    ).argParser(Number),
    new Option('--key <template>', `record key, made of text, {topic} and {level:N}${usual('{topic}')}`),
    new Option('--flush <when>', `when a publish is acknowledged${usual('commit')}`).choices(['commit', 'interval', 'none']),
    new Option('--retention-time <duration>', `age at which records are deleted; 0: never${usual('7d')}`),
    new Option('--retention-bytes <size>', `retention size per partition; 0: no limit${usual('0; 1GiB in memory')}`),
    new Option('--retention-records <count>', `maximum number of records per partition; 0: no limit${usual('0')}`).argParser(wholeNumber),
    new Option('--tombstone-time <duration>', `how long a compacted stream keeps tombstones${usual('1d')}`),
    new Option('--store-origin', 'store the client id, user name and address of the publisher with each record'),
    new Option('--compression <codec>', `codec of stored records, as Kafka's compression.type${usual('producer')}`).choices(
      COMPRESSION_TYPES,
    ),
    new Option('--qos0 <boolean>', `store QoS 0 publishes too${usual('true')}`).choices(['true', 'false']),
    new Option(
      '--tier <mode>',
      `upload records to the remote store: behind is after their commit, direct is before it${usual('off')}`,
    ).choices(['off', 'behind', 'direct']),
    new Option('--local-retention-time <duration>', `with a tier, age at which records leave the local disk; 0: no limit${usual('1d')}`),
    new Option('--local-retention-bytes <size>', `with a tier, local size per partition; 0: no limit${usual('1GiB')}`),
  ];
}

/** What the flags say, by the names of the settings. */
function tableOf(name: string, flags: SettingFlags): Record<string, unknown> {
  const { partitions, filters, key, flush, storage, compact, qos0 } = flags;
  const given = {
    ...{ name, partitions, filters, key, storage, flush, compact },
    priority: flags.priority,
    retention_time: flags.retentionTime,
    retention_bytes: flags.retentionBytes,
    retention_records: flags.retentionRecords,
    tombstone_time: flags.tombstoneTime,
    compression: flags.compression,
    tier: flags.tier,
    store_origin: flags.storeOrigin,
    local_retention_time: flags.localRetentionTime,
    local_retention_bytes: flags.localRetentionBytes,
    qos0: qos0 === undefined ? undefined : qos0 === 'true',
  };
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

/** @returns why it cannot be, in words, or the values and what may surprise in them. */
function checked<T>(schema: z.ZodType<T>, table: object): string | Checked<T> {
  const { value, remarks } = tableAsMeant(STREAM_SCHEMA, table);
  const remarked = remarks.map(({ what }) => `--${what.replace(' = ', ' ').replace(/^\w+/, (key) => key.replaceAll('_', '-'))}`);
  const unmeant = remarks.findIndex(({ isFault }) => isFault);
  if (unmeant !== -1) return remarked[unmeant];
  const { data, error } = schema.safeParse(value);
  if (error === undefined) return { data, warnings: remarked };
  const [issue] = error.issues;
  const flag = String(issue.path[0] ?? 'name').replaceAll('_', '-');
  return `${flag === 'name' ? 'the name of the stream' : `--${flag}`} ${lowered(issue.message.replace(/^Invalid (input|option): /, ''))}`;
}

function newStream(name: string, flags: SettingFlags): string | Checked<StreamSettings> {
  const flush = flags.flush ?? (flags.storage === 'memory' ? 'none' : undefined);
  const stream = checked(STREAM_SCHEMA, tableOf(name, flush === undefined ? flags : { ...flags, flush }));
  return typeof stream === 'string' ? stream : (faultsOfStream(stream.data)[0] ?? stream);
}

function changesOf(name: string, flags: SettingFlags): string | Checked<StreamChanges> {
  const { name: _, ...table } = tableOf(name, flags);
  if (Object.keys(table).length === 0) return 'pass at least one setting to change, such as --partitions or --retention-time';
  return checked(STREAM_CHANGES_SCHEMA, table);
}

function faultOf(settings: string | object): string | null {
  return typeof settings === 'string' ? settings : null;
}

/** Prints the warnings about settings that `faultOf` has accepted. */
function accepted<T>({ terminal }: RunCall, settings: string | Checked<T>): T {
  assert(typeof settings !== 'string', 'invalid settings end as a usage error');
  for (const warning of settings.warnings) terminal.err(`${warning}\n`);
  return settings.data;
}

function lowered(sentence: string): string {
  return `${sentence[0]?.toLowerCase() ?? ''}${sentence.slice(1)}`;
}
