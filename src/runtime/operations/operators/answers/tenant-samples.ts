import type { NodeSample } from '../../../../admin/ports.js';
import { BrokerError } from '../../../../base/errors.js';
import type { TenantQuotas } from '../../../../metadata/catalogue/resources.js';
import { keysOf } from '../../../../telemetry/metrics/slots.js';
import { one } from '../../watch/process-samples.js';
import type { AskedNode } from './answerer.js';
import { listTenantUsage } from './tenant-usage-answers.js';

/** Only the first tenants by name are exported, to bound the number of series. */
export const TENANTS_MAX = 1000;

/** The values of the label `resource`. */
const RESOURCES: Readonly<Record<keyof TenantQuotas, string>> = {
  connections: 'connections',
  messagesPerSecond: 'messages-per-second',
  bytesPerSecond: 'bytes-per-second',
  sessions: 'sessions',
  subscriptions: 'subscriptions',
  retained: 'retained-messages',
  storageBytes: 'storage-bytes',
  streams: 'streams',
};

/** Reads the usage and quotas of tenants for `/metrics`. @throws BrokerError RMQ-1024 if a shard is silent. */
export async function readTenantSamples(node: AskedNode): Promise<readonly NodeSample[]> {
  const { items, silent } = await listTenantUsage(node, { after: '', limit: TENANTS_MAX, tenant: '', prefix: '' });
  // The clients of a node that is down have gone elsewhere, so the sums are right without it.
  if (!silent.every((shard) => node.shards.isUnlinked(shard))) throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)})`);
  const samplesOf = (field: 'usage' | 'quotas'): NodeSample['samples'] =>
    items.flatMap((row) => keysOf(RESOURCES).map((key) => [{ tenant: row.name, resource: RESOURCES[key] }, row[field][key]] as const));
  return [
    {
      name: 'robustmq_tenant_usage',
      kind: 'gauge',
      help: 'Amount of a resource that a tenant uses',
      samples: samplesOf('usage'),
    },
    {
      name: 'robustmq_tenant_quota',
      kind: 'gauge',
      help: 'Quota of a tenant; a resource without a quota has no sample',
      samples: samplesOf('quotas').filter(([, quota]) => quota > 0),
    },
    one(
      'robustmq_tenants_left_out',
      'gauge',
      `Tenants that are not exported; only the first ${TENANTS_MAX} by name are`,
      Math.max(0, node.catalogue.count('tenant') - items.length),
    ),
  ];
}
