import { CONSUMER_LIST, type ConsumerPage } from '../../admin/questions/consumers.js';
import { TENANTS } from '../../admin/questions/mqtt-rules.js';
import { type AnswerOf, PAGE_MAX, type Silence } from '../../admin/questions/question.js';
import { STREAM_DESCRIBE, type StreamDefinition, type StreamPage } from '../../admin/questions/stream-partitions.js';
import { STREAM_CHANGE, STREAM_CREATE, STREAM_DELETE, STREAM_LIST, type StreamChanged, withUnits } from '../../admin/questions/streams.js';
import { TRANSACTION_LIST } from '../../admin/questions/transactions.js';
import { BrokerError } from '../../base/errors.js';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import { doubtOfTier, type StreamChanges, type StreamSettings } from '../../settings/journal-schema.js';
import { formatDuration, formatSize } from '../../settings/units.js';
import { EXIT } from '../command-line.js';
import { RemoteError } from '../control-client.js';
import { sections } from './answer-text.js';
import { bytesText, columns, counted, facts, json, numberText, printable } from './columns.js';
import { readersText, transactionsText } from './consumer-verbs.js';
import { joinSilence, type NodeClient, warnOfSilence } from './node-client.js';
import { confirm } from './terminal.js';
import type { RunCall } from './verb.js';

const TRANSACTIONS_SHOWN = 10;
const READERS_SHOWN = 20;

export type StreamOrder = 'name' | 'bytes' | 'records';

export interface NamedStream {
  readonly name: string;
  readonly tenant: string;
}

interface ListedStream {
  readonly stream: number;
  readonly definition: StreamDefinition;
  readonly records: number;
  readonly bytes: number;
}

/** Reads all pages. @throws BrokerError RMQ-1023 if the tenant does not exist. */
async function readStreams(node: NodeClient, tenant: string | null): Promise<Silence & { readonly streams: readonly ListedStream[] }> {
  const ask = { limit: PAGE_MAX, match: '', tenant: tenant ?? '', sort: 'name', activity: false, definitions: true } as const;
  const streams: ListedStream[] = [];
  let silence = joinSilence();
  for (let after: string | null = ''; after !== null;) {
    const page: AnswerOf<typeof STREAM_LIST> = await node.put(STREAM_LIST, { ...ask, after });
    for (const { definition, records, bytes } of page.items)
      if (definition !== undefined) streams.push({ stream: definition.id, definition, records, bytes });
    silence = joinSilence(silence, page);
    after = page.next;
  }
  if (tenant !== null && streams.length === 0) {
    const { items } = await node.put(TENANTS.list, { after: '', limit: 1, tenant: '', prefix: tenant });
    if (items[0]?.name !== tenant) throw new BrokerError('RMQ-1023', `(tenant "${tenant}")`);
  }
  return { streams, ...silence };
}

/** @param tenant null lists the streams of all tenants. */
export async function listStreams({ node, form, terminal }: RunCall, tenant: string | null, sort: StreamOrder): Promise<number> {
  const listed = await readStreams(node, tenant);
  const answer = sort === 'name' ? listed : { ...listed, streams: [...listed.streams].sort((a, b) => b[sort] - a[sort]) };
  const hasTiers = answer.streams.some(({ definition }) => definition.settings.tier !== undefined);
  const hasPriorities = answer.streams.some(({ definition }) => definition.priority !== undefined);
  const head = [
    ...(tenant === null ? ['TENANT'] : []),
    'NAME',
    '>PARTITIONS',
    '>RECORDS',
    '>BYTES',
    'STORAGE',
    'FLUSH',
    'RETENTION',
    ...(hasTiers ? ['TIER'] : []),
    'FILTERS',
    ...(hasPriorities ? ['>PRIORITY'] : []),
    'ORIGIN',
  ];
  const rows = answer.streams.map(({ definition, records, bytes }) => [
    ...(tenant === null ? [printable(definition.tenant)] : []),
    definition.name,
    String(definition.partitions),
    numberText(records),
    bytesText(bytes),
    definition.storage,
    definition.settings.flush,
    retentionText(definition),
    ...(hasTiers ? [definition.settings.tier?.mode ?? 'off'] : []),
    definition.filters.length === 0 ? '-' : definition.filters.join(','),
    ...(hasPriorities ? [String(definition.priority ?? 0)] : []),
    definition.origin,
  ]);
  await terminal.out(form === 'json' ? json(answer) : columns(head, rows));
  if (form === 'table' && tenant === DEFAULT_TENANT) {
    const tenants = await node.putIfPossible(TENANTS.list, { after: '', limit: 2, tenant: '', prefix: '' });
    if (tenants?.items.length === 2) terminal.err('streams of other tenants are not shown; use --all-tenants\n');
  }
  return warnOfSilence(terminal, answer) ? EXIT.failure : EXIT.ok;
}

export async function describeStream({ node, form, terminal }: RunCall, stream: NamedStream): Promise<number> {
  const answer = await node.put(STREAM_DESCRIBE, stream);
  const open = await node.putIfPossible(TRANSACTION_LIST, {
    after: '',
    limit: TRANSACTIONS_SHOWN,
    match: '',
    tenant: stream.tenant,
    stream: stream.name,
    group: '',
  });
  const transactions = open?.items ?? null;
  const readers = await readersOf(node, stream);
  await terminal.out(
    form === 'json'
      ? json({ ...answer, transactions, consumers: readers?.items ?? null })
      : sections(pageText(answer), readersText(readers), transactionsText(transactions ?? [])),
  );
  return warnOfSilence(terminal, answer) ? EXIT.failure : EXIT.ok;
}

function readersOf(node: NodeClient, { name, tenant }: NamedStream): Promise<ConsumerPage | null> {
  return node.putIfPossible(CONSUMER_LIST, { after: '', limit: READERS_SHOWN, match: '', tenant, kind: '', stream: name, sort: 'lag' });
}

export async function createStream(
  { node, form, terminal }: RunCall,
  stream: StreamSettings,
  tenant: string,
  mayExist: boolean,
): Promise<number> {
  const known = mayExist ? await find(node, stream.name, tenant) : null;
  if (known !== null) {
    await terminal.out(form === 'json' ? json(known.definition) : `stream "${known.definition.name}" already exists; it was not changed\n`);
    return EXIT.ok;
  }
  const answer = await putSettings(node, STREAM_CREATE, { name: stream.name, tenant }, stream);
  const { name, partitions } = answer.definition;
  await terminal.out(form === 'json' ? json(answer.definition) : `created stream "${name}" with ${counted(partitions, 'partition')}\n`);
  warn(terminal, answer.warnings);
  return EXIT.ok; // A shard that is silent takes it over when it starts.
}

export async function changeStream(
  { node, form, terminal }: RunCall,
  { name, tenant }: NamedStream,
  changes: StreamChanges,
): Promise<number> {
  const { definition, warnings } = await putSettings(node, STREAM_CHANGE, { name, tenant }, changes);
  await terminal.out(form === 'json' ? json(definition) : `changed stream "${name}"\n`);
  const { tier, retention } = definition.settings;
  const doubt = changes.tier === undefined || tier === undefined ? null : doubtOfTier(retention.bytes, tier.localBytes);
  if (doubt !== null) terminal.err(`${doubt}\n`);
  warn(terminal, warnings);
  return EXIT.ok;
}

function putSettings(
  node: NodeClient,
  question: typeof STREAM_CREATE | typeof STREAM_CHANGE,
  stream: NamedStream,
  settings: StreamChanges,
): Promise<StreamChanged> {
  const ask = { ...withUnits(settings), ...stream };
  return node.ask({ verb: 'ask', question: question.name, ask }, question.answers);
}

function warn(terminal: RunCall['terminal'], warnings: readonly string[]): void {
  for (const warning of warnings) terminal.err(`Warning: ${printable(warning)}.\n`);
}

/** Null: there is none. */
async function find(node: NodeClient, name: string, tenant: string): Promise<StreamPage | null> {
  try {
    return await node.put(STREAM_DESCRIBE, { name, tenant });
  } catch (error) {
    if (error instanceof RemoteError && error.code === 'RMQ-1023') return null;
    throw error;
  }
}

export async function deleteStream(
  { node, form, terminal }: RunCall,
  { name, tenant }: NamedStream,
  isConfirmed: boolean,
  mayBeGone: boolean,
): Promise<number> {
  const known = mayBeGone ? await find(node, name, tenant) : await node.put(STREAM_DESCRIBE, { name, tenant });
  if (known === null) {
    await terminal.out(form === 'json' ? json(null) : `stream "${name}" does not exist\n`);
    return EXIT.ok;
  }
  const { partitions } = known;
  const records = partitions.reduce((sum, partition) => sum + partition.records, 0);
  const ofTenant = tenant === DEFAULT_TENANT ? '' : ` of tenant "${tenant}"`;
  const readers = readersText(await readersOf(node, { name, tenant }));
  if (readers !== '') terminal.err(readers);
  await confirm(terminal, isConfirmed, `Permanently delete stream "${name}"${ofTenant} and its ${counted(records, 'record')}?`);
  const answer = await node.put(STREAM_DELETE, { name, tenant });
  await terminal.out(form === 'json' ? json(answer.definition) : `deleted stream "${name}" and its ${counted(records, 'record')}\n`);
  warn(terminal, answer.warnings);
  return EXIT.ok;
}

function pageText({ definition, partitions }: StreamPage): string {
  const { name, id, storage, settings, filters, priority = 0, key, takesQos0, origin, topicConfigs } = definition;
  const compression = topicConfigs?.find((config) => config.name === 'compression.type')?.value;
  const records = partitions.reduce((sum, partition) => sum + partition.records, 0);
  const bytes = partitions.reduce((sum, partition) => sum + partition.bytes, 0);
  const page = facts([
    ['Stream', `${name} (id ${id}, ${ORIGINS[origin] ?? origin})`],
    ['Storage', storage],
    ['Flush', settings.flush],
    ['Retention', retentionText(definition)],
    ...tierFacts(definition),
    ...(settings.isCompacted ? ([['Tombstones', `kept ${formatDuration(settings.tombstoneMs)}`]] as const) : []),
    ['Filters', filters.length === 0 ? '-' : filters.join(', ')],
    ...(filters.length > 0 || priority !== 0 ? ([['Priority', String(priority)]] as const) : []),
    ['Key', key],
    ...(compression === undefined ? [] : ([['Compression', compression]] as const)),
    ['QoS 0', takesQos0 ? 'stored' : 'not stored'],
    ...intakeFacts(definition),
    ['Records', numberText(records)],
    ['Bytes', bytesText(bytes)],
  ]);
  const rows = partitions.map(({ partition, shard, group, start, end, records: count, bytes: size }) => {
    return [...[partition, shard, group, start, end].map(String), numberText(count), bytesText(size)];
  });
  return `${page}\n${columns(['>PARTITION', '>SHARD', '>LOG GROUP', '>START', '>END', '>RECORDS', '>BYTES'], rows)}`;
}

const ORIGINS: Readonly<Record<string, string>> = { system: 'built in', settings: 'from the settings', command: 'created at run time' };

function intakeFacts({ intake }: StreamDefinition): (readonly [string, string])[] {
  const rows: [string, string][] = intake?.storesOrigin === true ? [['Origins', 'stored']] : [];
  if (intake === undefined || intake.binding === null) return rows;
  const { subject, message, action } = intake.binding;
  return [...rows, ['Schema', `${subject}${message === null ? '' : `, message ${message}`} (${action})`]];
}

function tierFacts({ settings: { tier } }: StreamDefinition): (readonly [string, string])[] {
  if (tier === undefined) return [];
  const limits = [
    ...(tier.localTimeMs > 0 ? [formatDuration(tier.localTimeMs)] : []),
    ...(tier.localBytes > 0 ? [formatSize(tier.localBytes)] : []),
  ];
  return [
    ['Tier', tier.mode],
    ['Local retention', limits.length === 0 ? 'unlimited' : limits.join(', ')],
  ];
}

function retentionText({ settings }: StreamDefinition): string {
  const { timeMs, bytes, records } = settings.retention;
  const limits = [
    ...(timeMs > 0 ? [formatDuration(timeMs)] : []),
    ...(bytes > 0 ? [formatSize(bytes)] : []),
    ...(records > 0 ? [`${records} records`] : []),
    ...(settings.isCompacted ? ['compacted'] : []),
  ];
  return limits.length === 0 ? 'unlimited' : limits.join(', ');
}
