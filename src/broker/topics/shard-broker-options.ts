import type { Features } from '../../base/features.js';
import type { Logger } from '../../base/logger.js';
import type { LogTarget } from '../core/model.js';
import type { DurableLogs } from './filters/shard-filters.js';
import type { PeerLinks } from './ports.js';
import type { QuotaRows } from './quotas/ports.js';
import type { RetainedLimits } from './retained/retained.js';
import type { RetainedLimitsOf } from './retained/retained-messages.js';
import type { SharedPolicies } from './shared/ports.js';

export interface BrokerLimits {
  /** Per subscriber. */
  readonly subscriptionsMax: number;
  /** These limits apply to all shards of the node together. */
  readonly retained: RetainedLimits;
}

export interface ShardBrokerOptions {
  readonly links: PeerLinks;
  readonly clock: { nowMs(): number };
  readonly limits: BrokerLimits;
  readonly log?: Logger;
  /** Without it the shard has every feature. */
  readonly features?: Features;
  /** Random per process: keeps clients from choosing topic levels that collide in the hash tables. */
  readonly hashSeed?: number;
  /** It waits to be told by its peers which sessions they hold before it grants any. */
  readonly awaitsHolds?: boolean;
  /** It takes the place of a shard that died, while clients stay connected to the others. */
  readonly replacesDead?: boolean;
  /** Where the log of a topic is. Without it nothing is logged. */
  readonly resolveLog?: (topic: string) => LogTarget | null;
  /** The logs of this shard, for durable filters. Without them there are none. */
  readonly durableLogs?: DurableLogs;
  /** What single tenants may retain. */
  readonly retainedLimitsOf?: RetainedLimitsOf;
  /** Where the shards count their retained messages together. The lanes of a cluster share no memory, and report their counts instead. */
  readonly quotaRows?: QuotaRows | null;
  /** Messages about filters travel in batches from the start, so each turn must end with `endTurn`. A cluster begins with `useScope`. */
  readonly batchesInterest?: boolean;
  /** How shared subscriptions choose; by turns if not given. */
  readonly sharedPolicies?: SharedPolicies;
}
