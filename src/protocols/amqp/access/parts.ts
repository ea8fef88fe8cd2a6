import type { AccessEvents, RightsBook } from '../../../auth/ports.js';
import type { Gate } from '../../../broker/topics/gate/ports.js';
import type { QuotaRows } from '../../../broker/topics/quotas/ports.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

/** What the runtime gives to the access control of one shard. */
export interface AccessParts {
  readonly catalogue: CatalogueReader;
  /** The name of the stream that every tenant has. */
  readonly catchAll: string;
  readonly rights: RightsBook;
  readonly events: AccessEvents;
  /** Counters over all shards of the node. */
  readonly rows: QuotaRows;
  /** Holds the row of a name that has no rates. */
  holdRow(name: string): number;
  readonly gate: Pick<Gate, 'isStorageFull' | 'refuseIfBanned'>;
  /** The setting `amqp.guest`. */
  guest(): 'loopback' | 'anywhere' | 'off';
}
