import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { LogTarget } from '../../core/model.js';
import type { ShardContext } from '../context.js';
import type { RunView } from '../messages/run-view.js';
import { GAUGE, NO_ROW } from '../quotas/ports.js';
import type { ClusterStorage } from './cluster-storage.js';

/*
  What a tenant stores, looked at once a second from what the journal and the retained messages know of themselves:

    counted       batches in the tenant's streams that can still be read: there is where what waits for its sessions and shared subscriptions is, once;
                  frames of its retained messages; the messages in its AMQP queues; delayed and transactional messages (held-totals.ts)
    not counted   indexes, cursors, rows of sessions, further copies in a cluster, what segments hold of records that retention gave up

  Each shard counts what its own lanes have to the tenant's row, in KiB. While the sum is at the limit or above, nothing that would be kept is taken
  from the tenant's clients; a retained message may still be taken back. So a tenant may be over its limit by what comes within a second or two.
  In a cluster the sum is taken over the reports of all lanes instead.
*/

const MEASURE_TICKS = 10;
const KIB = 1024;
/** A cell of the table has 31 bits. */
const KIB_MAX: number = 2 ** 31 - 1;

const view = new PublishView();

/** Bytes that this shard has in streams, by tenant. */
export type StorageUse = () => ReadonlyMap<string, number>;

/** Looks once a second. @param tick number of this tick of 100 ms. */
export function measureStorage(context: ShardContext, cluster: ClusterStorage, tick: number): void {
  if (tick % MEASURE_TICKS !== 0) return;
  const { tenants, broker, peers } = context;
  const { quotas } = context.access;
  const own: [tenant: string, kib: number][] = [];
  let use: ReadonlyMap<string, number> | null = null;
  for (const [name, { limits }] of tenants.facts) {
    if (limits === null || limits.storageBytes === 0) continue;
    const tenant = tenants.of(name);
    if (tenant.quotaRow === NO_ROW) continue;
    use ??= context.gate.storedBytes();
    const kib = Math.min(KIB_MAX, Math.ceil(((use.get(name) ?? 0) + broker.retainedBytesOf(name)) / KIB));
    quotas.rows.add(tenant.quotaRow, GAUGE.storage, kib - tenant.storageKiB);
    tenant.storageKiB = kib;
    own.push([name, kib]);
    tenant.allStorageKiB = peers.isClustered ? cluster.kibOf(name) : quotas.rows.sum(tenant.quotaRow, GAUGE.storage);
    const isFull = tenant.allStorageKiB * KIB >= limits.storageBytes;
    if (isFull && !tenant.isStorageFull)
      context.log.warn('tenant.storage-full', 'a tenant has used up its storage quota; messages that would be stored are refused', {
        tenant: name,
        limitBytes: limits.storageBytes,
      });
    tenant.isStorageFull = isFull;
  }
  if (own.length > 0 && peers.isClustered && context.led.size > 0) cluster.report(own);
}

/** Whether something of the run would be kept. One that only takes a retained message back is no such. */
export function isKept(run: RunView, target: LogTarget | null): boolean {
  if (run.retain === 1 && run.count === 1) {
    decodePublishProperties(run.bytes, run.offset, run.length, run.version, view);
    if (view.payloadLength === 0) return false;
  }
  return run.retain === 1 || (target !== null && (run.qos > 0 || target.takesQos0));
}
