import type { ShardQueues } from '../../../broker/queues/shard-queues.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import { tickOf } from '../../../broker/topics/flow/meter.js';
import { METERS_COUNT } from '../../../broker/topics/quotas/ports.js';
import { CATCH_ALL } from '../../../broker/topics/streams/definition.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { Vhosts } from '../../../protocols/amqp/access/ports.js';
import { ShardAccess } from '../../../protocols/amqp/access/shard-access.js';
import type { Topology } from '../../../protocols/amqp/topology/ports.js';
import type { Settings } from '../../../settings/schema.js';
import type { AccessBooks } from './access-books.js';

const NO_RATES: readonly number[] = new Array<number>(METERS_COUNT).fill(0);

/** Opens the vhosts, logins and rights of AMQP on a shard. They follow the catalogue as long as the books do. */
export function openAmqpAccess(
  context: ShardContext,
  catalogue: CatalogueReader,
  books: AccessBooks,
  settings: () => Settings,
): ShardAccess {
  const { rows } = context.access.quotas;
  const access = new ShardAccess({
    catalogue,
    catchAll: CATCH_ALL,
    rights: context.access.rights,
    events: context.access.accessEvents,
    rows,
    holdRow: (name) => rows.hold(name, NO_RATES, tickOf(context.nowMs)),
    gate: context.gate,
    guest: () => settings().amqp.guest,
  });
  books.onChanged = () => access.onChanged(books.limitChanges);
  return access;
}

/** Makes the messages in queues count to the storage of their tenants. */
export function countQueueStorage(context: ShardContext, queues: ShardQueues, topology: Topology, vhosts: Vhosts): void {
  const ofStreams = context.access.storageUse;
  context.access.storageUse = () => {
    const use = new Map(ofStreams());
    if (!topology.isReady) return use;
    for (const [queue, bytes] of queues.storedBytes()) {
      const vhost = bytes === 0 ? null : vhosts.findById(topology.queueByStorage(queue)?.vhostId ?? 0);
      if (vhost !== null) use.set(vhost.tenant, (use.get(vhost.tenant) ?? 0) + bytes);
    }
    return use;
  };
}
