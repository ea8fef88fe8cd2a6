import type { Page } from '../../../../admin/questions/question.js';
import type { ResourceListAsk } from '../../../../admin/questions/resources.js';
import { TENANT_USAGE_LIST, type TenantUsageRow } from '../../../../admin/questions/tenant-usage.js';
import type { ShardUsage } from '../../../../broker/operator/consumers/tenant-usage.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { listOf } from './resource-answers.js';

/** These quotas hold for all nodes together. Any other is reached when one node reaches it. */
const CLUSTER_WIDE_QUOTAS: readonly (keyof ShardUsage)[] = ['storageBytes', 'retained'];

/** One question to each shard, which scans its connections and sessions in several turns. */
export async function listTenantUsage(node: AskedNode, ask: ResourceListAsk): Promise<Page<TenantUsageRow>> {
  const { items: tenants, next } = listOf(node, 'tenant', ask);
  const names = tenants.map(({ name }) => name);
  const { bodies, silent } = await node.askAll('tenant-usage', names);
  const nodeNames = bodies.map(([shard]) => node.shards.nodeField(shard).node);
  const streams = new Map<string, number>();
  for (const { tenant } of node.streams.all) streams.set(tenant, (streams.get(tenant) ?? 0) + 1);
  const items = tenants.map(({ name, quotas, comment, revision }, at): TenantUsageRow => {
    const sumOf = (field: keyof ShardUsage): number => {
      const isPerNode = quotas[field] > 0 && !CLUSTER_WIDE_QUOTAS.includes(field);
      const sums = new Map<string | undefined, number>();
      for (const [index, [, usages]] of bodies.entries()) {
        const key = isPerNode ? nodeNames[index] : undefined;
        sums.set(key, (sums.get(key) ?? 0) + usages[at][field]);
      }
      return Math.max(0, ...sums.values());
    };
    const usage = {
      connections: sumOf('connections'),
      messagesPerSecond: Math.round(10 * sumOf('messagesPerSecond')) / 10,
      bytesPerSecond: Math.round(sumOf('bytesPerSecond')),
      sessions: sumOf('sessions'),
      subscriptions: sumOf('subscriptions'),
      retained: sumOf('retained'),
      storageBytes: sumOf('storageBytes'),
      streams: streams.get(name) ?? 0,
    };
    return { name, quotas, usage, comment, revision };
  });
  return { items, next, silent };
}

export const TENANT_USAGE_ANSWERS: readonly Answerer[] = [answerer(TENANT_USAGE_LIST, listTenantUsage)];
