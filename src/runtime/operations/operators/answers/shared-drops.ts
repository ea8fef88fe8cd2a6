import { routingFilter } from '../../../../base/tenant-names.js';
import { parseShared } from '../../../../broker/topics/names/topic-syntax.js';
import type { SharedDropFacts } from '../../../../broker/topics/observe/session-drops.js';
import { DROP_NAMES } from '../../../../broker/topics/shared/drop-names.js';
import type { QueueDrop } from '../../../../broker/topics/shared/ports.js';
import { DROP_REASONS } from '../../../../telemetry/metrics/drops.js';
import type { Silent } from '../questions.js';
import type { AskedNode } from './answerer.js';

/** Sums what the queues on all shards have dropped for the shared subscriptions among a session's filters. The latest drop comes first. */
export async function findSharedDrops(
  node: Pick<AskedNode, 'askAll'>,
  tenant: string,
  filters: readonly string[],
): Promise<Silent & { readonly drops: readonly SharedDropFacts[] }> {
  const shared = filters.filter((filter) => parseShared(filter) !== null);
  if (shared.length === 0) return { drops: [], silent: [] };
  const dropsOf = shared.map((filter) => routingFilter(tenant, filter));
  const { bodies, silent } = await node.askAll('shared-groups', { afterKey: '', limit: 1, group: '', filter: '', tenant, dropsOf });
  const drops = shared.flatMap((filter, at) => {
    const sums = new Map<QueueDrop, SharedDropFacts>();
    for (const [why, count, lastAtMs] of bodies.flatMap(([, page]) => page.drops?.[at] ?? [])) {
      const name = DROP_NAMES[why];
      const { reason, sentence, settings: general } = DROP_REASONS[name];
      const settings = why === 'full' ? ['mqtt.shared_groups', ...general] : general;
      const known = sums.get(why) ?? { filter, name, reason, sentence, settings, count: 0, lastAtMs };
      sums.set(why, { ...known, count: known.count + count, lastAtMs: Math.max(known.lastAtMs, lastAtMs) });
    }
    return [...sums.values()];
  });
  return { drops: drops.sort((left, right) => right.lastAtMs - left.lastAtMs), silent };
}
