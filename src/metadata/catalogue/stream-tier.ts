import { LOCAL_RETENTION_BYTES_DEFAULT, LOCAL_RETENTION_TIME_DEFAULT } from '../../base/local-retention.js';
import type { StreamWish, TopicConfig } from './resources.js';

/*
  A stream's tier is kept in its `topicConfigs`, so the stored form of a stream is the same with and without one.

    remote.storage.enable      true while the stream is tiered
    remote.log.copy.disable    true stops uploads, like the tier `off`
    local.retention.ms, .bytes -1 is no limit, -2 is the stream's retention
    robustmq.tier              the mode that the stream has or last had. It is never removed, because records may still be in the store.
                               Kafka clients neither see nor set it. Without it, `remote.storage.enable` has no effect
*/

const ENABLE = 'remote.storage.enable';
const COPY_DISABLE = 'remote.log.copy.disable';
const LOCAL_TIME = 'local.retention.ms';
const LOCAL_BYTES = 'local.retention.bytes';
const MODE = 'robustmq.tier';

/** Larger limits cannot be set on a stream, and mean "no limit". */
const LOCAL_TIME_MAX = 36_500 * 86_400_000;
const LOCAL_BYTES_MAX = 2 ** 50;

export type TierMode = 'off' | 'behind' | 'direct';

/** A limit of 0 means no limit. While the mode is `off`, the limits are those that an operator's tier would get. */
export interface StreamTier {
  readonly mode: TierMode;
  readonly localTimeMs: number;
  readonly localBytes: number;
}

export type TierChange = { readonly [K in keyof StreamTier]?: StreamTier[K] | undefined };

type Configured = Pick<StreamWish, 'topicConfigs'>;
type Stream = Pick<StreamWish, 'settings' | 'topicConfigs'>;

export function tierOf(stream: Stream): StreamTier {
  const mode = wasEverTiered(stream) && asksForUploads(stream) ? lastModeOf(stream) : 'off';
  const limitOf = (name: string, usual: number, retention: number, limitMax: number): number => {
    const text = configOf(stream, name);
    if (text === undefined) return mode === 'off' ? usual : retention;
    const limit = Number(text);
    if (limit === -2) return retention;
    // Kafka's 0 means "keep nothing", so it becomes the smallest limit.
    return Number.isInteger(limit) && limit >= 0 && limit <= limitMax ? Math.max(1, limit) : 0;
  };
  const { timeMs, bytes } = stream.settings.retention;
  return {
    mode,
    localTimeMs: limitOf(LOCAL_TIME, LOCAL_RETENTION_TIME_DEFAULT, timeMs, LOCAL_TIME_MAX),
    localBytes: limitOf(LOCAL_BYTES, LOCAL_RETENTION_BYTES_DEFAULT, bytes, LOCAL_BYTES_MAX),
  };
}

export function wasEverTiered(stream: Configured): boolean {
  return configOf(stream, MODE) !== undefined;
}

/** Applies an operator's change, and keeps what it does not name. */
export function withTier<S extends Stream>(stream: S, change: TierChange): S {
  const before = tierOf(stream);
  const { mode = before.mode, localTimeMs = before.localTimeMs, localBytes = before.localBytes } = change;
  const values = new Map(stream.topicConfigs.map(({ name, value }) => [name, value]));
  if (mode !== before.mode) {
    values.delete(COPY_DISABLE);
    if (mode === 'off') values.delete(ENABLE);
    else values.set(ENABLE, 'true').set(MODE, mode);
  }
  // Kafka's defaults differ from an operator's, so a new tier has its limits written out.
  const begins = before.mode === 'off' && mode !== 'off';
  if (localTimeMs !== before.localTimeMs || (begins && !values.has(LOCAL_TIME))) values.set(LOCAL_TIME, String(localTimeMs || -1));
  if (localBytes !== before.localBytes || (begins && !values.has(LOCAL_BYTES))) values.set(LOCAL_BYTES, String(localBytes || -1));
  return { ...stream, topicConfigs: [...values].map(([name, value]) => ({ name, value })) };
}

/** Completes configs that replace those of `before`: a stream that was tiered keeps its mode, and one that begins gets `behind`. */
export function withModeOf(before: Configured, configs: readonly TopicConfig[]): readonly TopicConfig[] {
  if (!wasEverTiered(before) && !asksForUploads({ topicConfigs: configs })) return configs;
  return [...configs.filter(({ name }) => name !== MODE), { name: MODE, value: lastModeOf(before) }];
}

function asksForUploads(stream: Configured): boolean {
  return configOf(stream, ENABLE) === 'true' && configOf(stream, COPY_DISABLE) !== 'true';
}

function lastModeOf(stream: Configured): TierMode {
  return configOf(stream, MODE) === 'direct' ? 'direct' : 'behind';
}

function configOf({ topicConfigs }: Configured, name: string): string | undefined {
  return topicConfigs.find((config) => config.name === name)?.value;
}
