import { SIZE_LIMIT_DEFAULT } from '../base/size-limit.js';
import type { StreamWish } from './catalogue/resources.js';
import { tierOf } from './catalogue/stream-tier.js';
import { CATCH_ALL } from './catch-all-streams.js';
import { fittedDefaultsOf } from './fitted-defaults.js';
import type { CatalogueReader } from './ports.js';

/*
  The stream `mqtt` stores messages that no user asked it to keep, so it has a default size limit. That limit ends when a user sets a
  retention time or a tier, because it would delete what these are meant to keep.

  The limit is the default if it has a default's value and no user has named it. A user who names that very value leaves the topic config
  `retention.bytes`, as a Kafka client does.
*/

const SIZE_CONFIG = 'retention.bytes';

/** The limits that a request names, whether or not their values change. */
export interface NamedLimits {
  readonly hasTime: boolean;
  readonly hasSize: boolean;
}

/** Completes a change of a stream: the default size limit of `mqtt` stays, ends, or becomes a named one. Other streams pass unchanged. */
export function withCatchAllSize(reader: CatalogueReader, before: StreamWish, after: StreamWish, named: NamedLimits): StreamWish {
  if (before.name !== CATCH_ALL) return after;
  const { settings } = after;
  const topicConfigs = after.topicConfigs.filter(({ name }) => name !== SIZE_CONFIG);
  if (named.hasSize) {
    const config = { name: SIZE_CONFIG, value: String(settings.retention.bytes) };
    return hasDefaultSize(reader, after) ? { ...after, topicConfigs: [...topicConfigs, config] } : after;
  }
  if (!hasDefaultSize(reader, before)) return after;
  const getsTier = tierOf(before).mode === 'off' && tierOf(after).mode !== 'off';
  const bytes = named.hasTime || getsTier ? 0 : before.settings.retention.bytes;
  return { ...after, settings: { ...settings, retention: { ...settings.retention, bytes } }, topicConfigs };
}

function hasDefaultSize(reader: CatalogueReader, { settings, topicConfigs }: StreamWish): boolean {
  const { bytes } = settings.retention;
  if (topicConfigs.some(({ name, value }) => name === SIZE_CONFIG && Number(value) === bytes)) return false;
  return bytes === SIZE_LIMIT_DEFAULT || bytes === fittedDefaultsOf(reader).get(CATCH_ALL)?.retention_bytes;
}
