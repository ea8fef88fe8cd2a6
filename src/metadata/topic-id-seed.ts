import type { ResourceKey } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/*
  Topic ids derive from the id of the cluster, and the journal stores offsets and other rows under them. A cluster that continues the journal
  of another, after `cluster begin-anew` or from a backup, has a new id. It keeps the first one in a setting, so that its topic ids stay.
*/
export const SEED_KEY: ResourceKey<'setting'> = { scope: 0, key: 'topic-id-seed' };

export function topicIdSeedOf(reader: Pick<CatalogueReader, 'get'>): string {
  const seed: unknown = JSON.parse(reader.get('setting', SEED_KEY)?.value ?? 'null');
  return typeof seed === 'string' ? seed : (reader.get('cluster', {})?.id ?? '');
}

export function seedSetting(seed: string): ResourceKey<'setting'> & { readonly value: string } {
  return { ...SEED_KEY, value: JSON.stringify(seed) };
}
