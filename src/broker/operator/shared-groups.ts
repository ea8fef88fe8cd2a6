import { matchesGlob } from '../../base/glob.js';
import { plainFilter, tenantOfFilter } from '../../base/tenant-names.js';
import { matchesTenant } from '../../base/tenant-patterns.js';
import type { ShardContext } from '../topics/context.js';
import { parseShared } from '../topics/names/topic-syntax.js';
import type { QueueDrops, QueueView } from '../topics/shared/ports.js';
import { FirstKeys } from './first-keys.js';
import type { SharedGroupFacts } from './ports.js';

/* Shared subscriptions as operators see them. Members of all shards are known to each of them; what waits, to the one that has the log. */

export interface SharedGroupsAsk {
  /** The key of the last that was seen: only what is behind it. */
  readonly afterKey: string;
  readonly limit: number;
  readonly group: string;
  readonly filter: string;
  readonly tenant: string;
  /** Asks for the drops of the shared subscriptions with these keys, in place of a page. */
  readonly dropsOf?: readonly string[];
}

export interface SharedGroupPage {
  readonly groups: readonly SharedGroupFacts[];
  readonly isCut: boolean;
  /** The answer to `dropsOf`, in its order. */
  readonly drops?: readonly (readonly QueueDrops[])[];
}

export function listSharedGroups(context: ShardContext, { afterKey, limit, dropsOf, ...wanted }: SharedGroupsAsk): SharedGroupPage {
  const { queues } = context.broker;
  if (dropsOf !== undefined) return { groups: [], isCut: false, drops: dropsOf.map((key) => queues.dropsOf(key)) };
  const first = new FirstKeys(afterKey, limit);
  for (const key of queues.keys()) if (isWanted(key, wanted)) first.offer(key);
  return { groups: first.keys.flatMap((key) => factsOf(queues.view(key))), isCut: first.isCut };
}

function isWanted(key: string, { group, filter, tenant }: Omit<SharedGroupsAsk, 'afterKey' | 'limit'>): boolean {
  const shared = parseShared(plainFilter(key));
  if (shared === null) return false;
  if (group !== '' && !matchesGlob(group, shared.group)) return false;
  if (filter !== '' && !matchesGlob(filter, shared.filter)) return false;
  return matchesTenant(tenant, tenantOfFilter(key));
}

function factsOf(view: QueueView | null): SharedGroupFacts[] {
  const shared = view === null ? null : parseShared(plainFilter(view.key));
  if (view === null || shared === null) return [];
  const { key, strategy, isDurable: isKept, members, waiting, inHand } = view;
  return [
    {
      key,
      ...shared,
      tenant: tenantOfFilter(key),
      strategy,
      isKept,
      members: members.length,
      durableMembers: members.filter(({ isDurable }) => isDurable).length,
      onlineMembers: members.filter(({ window }) => window > 0).length,
      waiting,
      inHand,
      oldestAtMs: view.oldestAtMs,
    },
  ];
}

/** In a cluster only the lanes have queues, so only they have drops. */
function shardsOf({ dropsOf }: SharedGroupsAsk): 'all' | 'lanes' {
  return dropsOf === undefined ? 'all' : 'lanes';
}

export const SHARED_GROUP_QUERIES = [{ name: 'shared-groups', on: shardsOf, isRepeatable: true, run: listSharedGroups }] as const;
