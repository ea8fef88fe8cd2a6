import type { ShardContext } from '../../broker/context.js';
import { tickOf } from '../../broker/flow/meter.js';
import { METERS_COUNT } from '../../broker/quotas/ports.js';
import { CATCH_ALL } from '../../broker/streams/definition.js';
import type { CatalogueReader } from '../../metadata/ports.js';
import { ShardAccess } from '../../protocols/amqp/access/shard-access.js';
import type { Settings } from '../../settings/schema.js';
import type { AccessBooks } from './access-books.js';

const NO_RATES: readonly number[] = new Array<number>(METERS_COUNT).fill(0);

/** Opens the vhosts, logins and rights of AMQP on a shard. They follow the catalogue as long as the books do. */
export function openAmqpAccess(
  context: ShardContext,
  catalogue: CatalogueReader,
  books: AccessBooks,
  settings: () => Settings,
): ShardAccess {
  const { rows } = context.quotas;
  const access = new ShardAccess({
    catalogue,
    catchAll: CATCH_ALL,
    rights: context.rights,
    events: context.accessEvents,
    rows,
    holdRow: (name) => rows.hold(name, NO_RATES, tickOf(context.nowMs)),
    guest: () => settings().amqp.guest,
  });
  books.onChanged = () => access.onChanged(books.limitChanges);
  return access;
}
