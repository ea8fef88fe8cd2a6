import type { ShardContext } from '../../topics/context.js';
import type { SharedGroupFacts } from '../ports.js';
import { listSharedGroups } from '../shared-groups.js';
import type { ConsumerFacts, ConsumerSearch, ConsumerSource } from './ports.js';

/** Shared subscriptions that are read in one turn, and the turns of one answer. */
const STEP = 500;
const STEPS_MAX = 20;

/** Each shard reports the part of a shared subscription's backlog that is in its own logs. */
export const SHARED_CONSUMERS: ConsumerSource<ShardContext> = {
  kind: 'shared-subscription',
  knowsWholeLag: false,
  async visit(context: ShardContext, { match, tenant, wanted }: ConsumerSearch, visit: (facts: ConsumerFacts) => void): Promise<boolean> {
    let afterKey = '';
    for (let step = 0; step < STEPS_MAX; step += 1) {
      const { groups, isCut } = listSharedGroups(context, { afterKey, limit: STEP, group: match, filter: '', tenant });
      for (const group of groups) visit({ ...factsOf(group), streams: wanted?.readBy(group.tenant, [group.filter]) ?? [] });
      const last = groups.at(-1);
      if (!isCut || last === undefined) return true;
      afterKey = last.key;
      await new Promise<void>((resolve) => context.later(resolve));
    }
    return false;
  },
};

function factsOf({ tenant, group, filter, onlineMembers, waiting, inHand, oldestAtMs }: SharedGroupFacts): ConsumerFacts {
  return {
    kind: 'shared-subscription',
    protocol: 'mqtt',
    tenant,
    name: group,
    filter,
    state: onlineMembers === 0 ? 'Offline' : 'Online',
    members: onlineMembers,
    backlog: waiting + inHand,
    oldestAtMs: oldestAtMs === 0 ? null : oldestAtMs,
    isLowerBound: false,
    positions: [],
  };
}
