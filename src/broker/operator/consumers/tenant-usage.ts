import type { ShardContext } from '../../topics/context.js';
import { trafficOf } from '../client-traffic.js';
import { ANY_CLIENT, forEachConnection } from '../matching-connections.js';
import { forEachSession } from '../matching-sessions.js';

/** What a tenant uses on one shard, by the names of its quotas. Main counts the streams. */
export interface ShardUsage {
  connections: number;
  messagesPerSecond: number;
  bytesPerSecond: number;
  sessions: number;
  subscriptions: number;
  retained: number;
  storageBytes: number;
}

/** Counts what the quotas count (gate/connections.ts, gate/storage.ts), but also for tenants without quotas. @returns the usage in their order. */
async function countTenantUsage(context: ShardContext, tenants: readonly string[]): Promise<readonly ShardUsage[]> {
  const { broker } = context;
  const stored = context.gate.storedBytes();
  const usages = tenants.map(
    (tenant): ShardUsage => ({
      connections: 0,
      messagesPerSecond: 0,
      bytesPerSecond: 0,
      sessions: context.homes.sleeping.countsOf(tenant).sessions,
      subscriptions: context.homes.sleeping.countsOf(tenant).subscriptions,
      retained: broker.retained.countOf(tenant),
      storageBytes: (stored.get(tenant) ?? 0) + broker.retainedBytesOf(tenant),
    }),
  );
  const byTenant = new Map(tenants.map((tenant, at) => [tenant, usages[at]]));
  await forEachConnection(context, ANY_CLIENT, ({ connection, identity }) => {
    const usage = byTenant.get(identity.tenant);
    if (usage === undefined) return;
    const { messagesInRate, bytesInRate } = trafficOf(context, connection);
    usage.connections += 1;
    usage.messagesPerSecond += messagesInRate;
    usage.bytesPerSecond += bytesInRate;
  });
  await forEachSession(
    context,
    { match: '', tenant: '' },
    (session) => {
      const usage = byTenant.get(session.tenant);
      if (usage === undefined) return;
      usage.sessions += 1;
      usage.subscriptions += broker.subscriptionCountOf(session);
    },
    null,
  );
  return usages;
}

export const TENANT_USAGE_QUERIES = [{ name: 'tenant-usage', on: 'all', isRepeatable: true, run: countTenantUsage }] as const;
