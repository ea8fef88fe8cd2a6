import type { IsConnectorDeleted } from '../../../broker/queues/connectors/ports.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

export function deletedConnectors(reader: CatalogueReader): IsConnectorDeleted {
  let known = { revision: -1, ids: new Set<unknown>() };
  return (id, revision) => {
    if (known.revision !== reader.revision) {
      const ids = reader.list('connector', { limit: RECORDS_MAX.connector }).map(({ settings }): unknown => JSON.parse(settings)?.id);
      known = { revision: reader.revision, ids: new Set(ids) };
    }
    return known.revision >= revision && !known.ids.has(id);
  };
}
