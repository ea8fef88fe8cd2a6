import type { ShardContext } from '../topics/context.js';
import type { SlowSubscription } from '../topics/observe/slow-subscriptions.js';

export interface SlowAsk {
  readonly limit: number;
  /** Empty for all tenants. */
  readonly tenant: string;
}

/** The slowest subscriptions of this shard first; null if delivery times are not measured. */
function listSlow({ observers: { slow } }: ShardContext, { limit, tenant }: SlowAsk): readonly SlowSubscription[] | null {
  const all = slow?.list(Number.POSITIVE_INFINITY);
  return all?.filter((entry) => tenant === '' || entry.tenant === tenant).slice(0, limit) ?? null;
}

export const SLOW_QUERIES = [{ name: 'slow', on: 'all', isRepeatable: true, run: listSlow }] as const;
