import { BATCH_BYTES_MAX, COMPRESSIONS } from '../../../broker/publish/checked-batch.js';
import type { KafkaTopic, TopicConfig, TopicWish } from '../ports.js';

/*
  Settings of Kafka's topics. Streams have words of their own for how long records are kept, and are told in those; the rest they keep as it was said.

    kept to      size, timestamps and compression of batches (topic-rules.ts), retention, compaction, and how soon both come (topic-pace.ts)
    only kept    what says how Kafka uses its disk and changes nothing for clients: the journal has its own way, and flushes whatever it acknowledges
*/

/** As Kafka's ConfigType. */
const TYPE = { flag: 1, text: 2, int: 3, double: 6, long: 5, list: 7 } as const;

interface TopicSetting {
  readonly type: (typeof TYPE)[keyof typeof TYPE];
  /** As of a topic of which nothing is said. */
  readonly usual: string;
  readonly isGood: (value: string) => boolean;
}

const LONGEST = '9223372036854775807';
const NO_LIMIT = '-1';
/** As long as streams can be told to keep anything. */
const YEARS_100_MS = 36_500 * 86_400_000;
/** The longest batch that may be allowed: a request has room for it. */
export const MESSAGE_BYTES_LAST: number = 15 * 2 ** 20;

function whole(type: TopicSetting['type'], usual: string, from = 0, to: number = Number.POSITIVE_INFINITY): TopicSetting {
  return { type, usual, isGood: (value) => /^-?\d{1,19}$/.test(value) && Number(value) >= from && Number(value) <= to };
}

function oneOf(type: TopicSetting['type'], usual: string, ...others: readonly string[]): TopicSetting {
  return { type, usual, isGood: (value) => value === usual || others.includes(value) };
}

const flag = (usual: string): TopicSetting => oneOf(TYPE.flag, usual, 'true', 'false');

const SETTINGS: ReadonlyMap<string, TopicSetting> = new Map<string, TopicSetting>([
  ['cleanup.policy', oneOf(TYPE.list, 'delete', 'compact', 'compact,delete', 'delete,compact')],
  ['compression.gzip.level', { ...whole(TYPE.int, '-1'), isGood: (value) => /^(-1|[1-9])$/.test(value) }],
  ['compression.lz4.level', whole(TYPE.int, '9', 1, 17)],
  ['compression.type', oneOf(TYPE.text, 'producer', ...Object.keys(COMPRESSIONS))],
  ['compression.zstd.level', whole(TYPE.int, '3', -131_072, 22)],
  ['delete.retention.ms', whole(TYPE.long, '86400000')],
  ['file.delete.delay.ms', whole(TYPE.long, '60000')],
  ['flush.messages', whole(TYPE.long, LONGEST, 1)],
  ['flush.ms', whole(TYPE.long, LONGEST)],
  ['index.interval.bytes', whole(TYPE.int, '4096')],
  ['max.compaction.lag.ms', whole(TYPE.long, LONGEST, 1)],
  ['max.message.bytes', whole(TYPE.int, String(BATCH_BYTES_MAX), 0, MESSAGE_BYTES_LAST)],
  ['message.timestamp.after.max.ms', whole(TYPE.long, '3600000')],
  ['message.timestamp.before.max.ms', whole(TYPE.long, LONGEST)],
  ['message.timestamp.type', oneOf(TYPE.text, 'CreateTime', 'LogAppendTime')],
  ['min.cleanable.dirty.ratio', { type: TYPE.double, usual: '0.5', isGood: (value) => /^(0(\.\d+)?|1(\.0+)?)$/.test(value) }],
  ['min.compaction.lag.ms', whole(TYPE.long, '0')],
  ['min.insync.replicas', oneOf(TYPE.int, '1')],
  ['preallocate', flag('false')],
  // 0 would be none of it at all, which nobody can want.
  ['retention.bytes', { ...whole(TYPE.long, NO_LIMIT, -1), isGood: (value) => /^(-1|[1-9]\d{0,18})$/.test(value) }],
  ['retention.ms', { ...whole(TYPE.long, '604800000', -1), isGood: (value) => /^(-1|[1-9]\d{0,18})$/.test(value) }],
  ['segment.bytes', whole(TYPE.int, '1073741824', 1)],
  ['segment.index.bytes', whole(TYPE.int, '10485760', 4)],
  ['segment.jitter.ms', whole(TYPE.long, '0')],
  ['segment.ms', whole(TYPE.long, '604800000', 1)],
  ['unclean.leader.election.enable', flag('false')],
]);

/** What streams have words for. */
const OF_STREAMS: ReadonlySet<string> = new Set(['cleanup.policy', 'retention.ms', 'retention.bytes', 'delete.retention.ms']);

export interface SaidSetting {
  readonly name: string;
  /** Null: as usual. */
  readonly value: string | null;
}

/**
 * What is accepted is kept to: what no stream can have is refused by its name.
 * @param known what is said of the topic already, and stays. @returns why, as a sentence; null: all is good.
 */
export function faultOfSettings(said: readonly SaidSetting[], known: readonly SaidSetting[] = []): string | null {
  for (const { name, value } of said) {
    const setting = SETTINGS.get(name);
    if (setting === undefined) return `${name} is not offered`;
    if (value !== null && !setting.isGood(value)) return `${name} cannot be ${value}`;
  }
  const values = new Map([...known, ...said].map(({ name, value }) => [name, value]));
  const lagOf = (name: string): number => Number(values.get(name) ?? usualOf(name));
  const isNever = lagOf('min.compaction.lag.ms') > lagOf('max.compaction.lag.ms');
  return isNever ? 'min.compaction.lag.ms cannot be longer than max.compaction.lag.ms' : null;
}

/** A topic of which this is said, and nothing else. */
export function wishOfSettings(said: readonly SaidSetting[]): Partial<TopicWish> {
  const values = new Map(said.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const])));
  const configOf = (name: string): string => values.get(name) ?? usualOf(name) ?? '';
  const policy = configOf('cleanup.policy');
  const deletes = policy.includes('delete');
  // What a topic only compacts it keeps for ever; and so it does where that is meant by the largest number there is.
  const limitOf = (name: string, limitMax: number): number => {
    const limit = Math.max(0, Number(configOf(name)));
    return deletes && limit <= limitMax ? limit : 0;
  };
  return {
    ...{ isCompacted: policy.includes('compact'), tombstoneMs: Math.min(YEARS_100_MS, Number(configOf('delete.retention.ms'))) },
    ...{ retentionMs: limitOf('retention.ms', YEARS_100_MS), retentionBytes: limitOf('retention.bytes', Number.MAX_SAFE_INTEGER) },
    topicConfigs: [...values].map(([name, value]) => ({ name, value })),
  };
}

/** A topic that stays as it is but for this. */
export function wishOfChange(topic: KafkaTopic, changed: readonly SaidSetting[]): Partial<TopicWish> {
  const values = new Map<string, string | null>(topic.topicConfigs.map(({ name, value }) => [name, value]));
  if (changed.some(({ name }) => OF_STREAMS.has(name)))
    for (const { name, value, isUsual } of showSettings(topic)) if (OF_STREAMS.has(name) && !isUsual) values.set(name, value);
  for (const { name, value } of changed) values.set(name, value);
  const wish = wishOfSettings([...values].map(([name, value]) => ({ name, value })));
  return changed.some(({ name }) => OF_STREAMS.has(name)) ? wish : { topicConfigs: wish.topicConfigs };
}

/** What a setting is where nothing is said of it; null: no topic has it. */
export function usualOf(name: string): string | null {
  return SETTINGS.get(name)?.usual ?? null;
}

export function isList(name: string): boolean {
  return SETTINGS.get(name)?.type === TYPE.list;
}

export interface ShownSetting {
  readonly name: string;
  readonly value: string;
  readonly type: number;
  /** As where nothing is said. */
  readonly isUsual: boolean;
}

export function showSettings(topic: KafkaTopic): readonly ShownSetting[] {
  const said = new Map(topic.topicConfigs.map(({ name, value }: TopicConfig) => [name, value]));
  return [...SETTINGS].map(([name, { type, usual }]) => {
    const value = ofStream(topic, name, said.get('cleanup.policy') ?? '') ?? said.get(name) ?? usual;
    return { name, value, type, isUsual: value === usual && !said.has(name) };
  });
}

/** As the stream has it now, whoever changed it. Undefined: it has no word for it. @param policy as it was said last. */
function ofStream({ settings }: KafkaTopic, name: string, policy: string): string | undefined {
  const { isCompacted, retention, tombstoneMs } = settings;
  const saysBoth = policy.includes('compact') && policy.includes('delete');
  const deletes = !isCompacted || saysBoth || retention.timeMs > 0 || retention.bytes > 0;
  const limitOf = (limit: number): string | undefined => (limit > 0 ? String(limit) : deletes ? NO_LIMIT : undefined);
  switch (name) {
    case 'cleanup.policy':
      if (!isCompacted) return 'delete';
      return saysBoth ? policy : deletes ? 'compact,delete' : 'compact';
    case 'retention.ms':
      return limitOf(retention.timeMs);
    case 'retention.bytes':
      return limitOf(retention.bytes);
    case 'delete.retention.ms':
      return String(tombstoneMs);
    default:
      return undefined;
  }
}
