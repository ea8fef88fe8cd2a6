import type { CountedPage } from '../../../../admin/questions/question.js';
import {
  STREAM_CHANGE,
  STREAM_CREATE,
  STREAM_DELETE,
  STREAM_LIST,
  STREAM_SHOW,
  type StreamAsk,
  type StreamChanged,
  type StreamListAsk,
  type StreamListRow,
  type StreamPage,
  type StreamRow,
} from '../../../../admin/questions/streams.js';
import { matchesGlob } from '../../../../base/glob.js';
import { defaultSizeLimitOf } from '../../../../base/size-limit.js';
import { INVALID_PREFIX } from '../../../../base/stream-intake.js';
import type { StreamDefinition } from '../../../../broker/topics/streams/definition.js';
import { DEAD_LETTERS_PREFIX } from '../../../../connectors/delivery/dead-letters.js';
import { compressionOf } from '../../../../metadata/catalogue/stream-compression.js';
import { mayDivert } from '../../../../metadata/catalogue/stream-intake.js';
import { doubtOfTier } from '../../../../settings/journal-schema.js';
import type { StreamTotals } from '../../../serving/shard/questions.js';
import { warningsOfChange, warningsOfStream } from '../routing-warnings.js';
import { settingsOf } from '../stream-catalogue.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { BINDING_ANSWERS } from './binding-answers.js';
import { rankedPage } from './ranked-page.js';
import { PRODUCE_ANSWERS } from './record-produce.js';
import { readStreamRates, readStreamReaders, readStreamSizes } from './stream-activity.js';
import { STORAGE_ANSWERS } from './stream-storage.js';
import { TENANT_USAGE_ANSWERS } from './tenant-usage-answers.js';
import { transactionsAbout } from './transaction-answers.js';

const PARTITION_ROWS_MAX = 1000;

async function listStreams(node: AskedNode, ask: StreamListAsk): Promise<CountedPage<StreamListRow>> {
  const { match, tenant, sort } = ask;
  const sizes = await readStreamSizes(node);
  const rates = ask.activity || sort === 'rate' ? await readStreamRates(node, sizes) : null;
  const ranked = node.streams.all
    .filter((stream) => (tenant === '' || stream.tenant === tenant) && (match === '' || matchesGlob(match, stream.name)))
    .map((stream) => {
      const size = sizes.of(stream.id);
      const rank = sort === 'name' ? 0 : sort === 'rate' ? (rates?.(stream.id) ?? 0) : size[sort];
      return { stream, size, key: `${stream.tenant}\0${stream.name}`, rank };
    });
  const { items, next, total } = rankedPage(ranked, ask);
  const readers =
    rates === null
      ? null
      : await readStreamReaders(
          node,
          tenant,
          items.map(({ stream }) => stream),
        );
  const rows = items.map(({ stream, size }): StreamListRow => {
    const activity = rates === null || readers === null ? null : { recordsRate: rates(stream.id), ...readers(stream) };
    return { ...rowOf(node, stream, [size]), activity, ...(ask.definitions === true ? { definition: stream } : {}) };
  });
  return { items: rows, next, total, silent: sizes.silent };
}

async function showStream(node: AskedNode, { name, tenant }: StreamAsk): Promise<StreamPage> {
  const revision = node.catalogue.get('stream', { tenant, name })?.revision;
  const { definition, partitions, silent } = await node.streams.describe(name, tenant);
  const partitionRows = partitions.slice(0, PARTITION_ROWS_MAX).map(({ group: _, ...row }) => row);
  const transactions = await transactionsAbout(node, { tenant, stream: name, group: '' });
  const { all } = node.streams;
  const others = all.filter(({ id }) => id !== definition.id);
  const warnings = warningsOfStream(all, definition);
  const deletionWarnings = [
    ...(definition.filters.length === 0 ? [] : warningsOfChange(all, others, tenant)),
    ...lossesOf(node, definition),
  ];
  return { ...rowOf(node, definition, partitions), partitionRows, transactions, warnings, deletionWarnings, revision, silent };
}

/** Lists the data that other objects keep in the stream, and lose with it. */
function lossesOf({ catalogue }: AskedNode, { tenant, name }: StreamAsk): string[] {
  const ownerAfter = (prefix: string): StreamAsk => ({ tenant, name: name.startsWith(prefix) ? name.slice(prefix.length) : '' });
  const connector = catalogue.get('connector', ownerAfter(DEAD_LETTERS_PREFIX));
  if (connector !== null) return [`the ${connector.type} "${connector.name}" loses its dead letters, which then cannot be retried`];
  const checked = catalogue.get('stream', ownerAfter(INVALID_PREFIX));
  return checked !== null && mayDivert(checked) ? [`the invalid messages that stream "${checked.name}" has diverted are lost`] : [];
}

function rowOf(node: AskedNode, stream: StreamDefinition, parts: readonly Pick<StreamTotals, 'records' | 'bytes'>[]): StreamRow {
  const { name, partitions, storage, filters, ...settings } = settingsOf(stream);
  const { tenant, origin } = stream;
  const records = parts.reduce((sum, part) => sum + part.records, 0);
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  const compression = compressionOf(stream);
  return { name, tenant, partitions, storage, records, bytes, filters, readers: node.about().protocols, origin, compression, settings };
}

const named = ({ name, tenant }: StreamAsk): string => `stream "${name}"${tenant === 'default' ? '' : ` of tenant "${tenant}"`}`;

export const STREAM_ANSWERS: readonly Answerer[] = [
  ...BINDING_ANSWERS,
  ...PRODUCE_ANSWERS,
  ...STORAGE_ANSWERS,
  ...TENANT_USAGE_ANSWERS,
  answerer(STREAM_LIST, listStreams),
  answerer(STREAM_SHOW, showStream),
  answerer(STREAM_CREATE, async (node, { tenant, ...given }): Promise<StreamChanged> => {
    const stream = { ...given, retention_bytes: given.retention_bytes ?? defaultSizeLimitOf(given.storage) };
    const { definition, warnings } = await node.streams.create(stream, tenant);
    return { text: `created ${named({ name: stream.name, tenant })}`, definition, warnings };
  }),
  answerer(STREAM_CHANGE, async (node, { name, tenant, expected, ...changes }): Promise<StreamChanged> => {
    const { definition, warnings } = await node.streams.change(name, changes, tenant, expected);
    const revision = node.catalogue.get('stream', { tenant, name })?.revision;
    const { settings } = definition;
    const doubt =
      changes.tier === undefined || settings.tier === undefined ? null : doubtOfTier(settings.retention.bytes, settings.tier.localBytes);
    return { text: `changed ${named({ name, tenant })}${doubt === null ? '' : `; ${doubt}`}`, definition, warnings, revision };
  }),
  answerer(STREAM_DELETE, async (node, { name, tenant }): Promise<StreamChanged> => {
    const { definition, warnings } = await node.streams.delete(name, tenant);
    return {
      text: `deleted ${named({ name, tenant })} with its records`,
      definition,
      warnings: [...warnings, ...lossesOf(node, definition)],
    };
  }),
];
