import type { HttpSource } from '../../../admin/ports.js';
import { joinValues } from '../../../base/joined-values.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { ConnectorCalls } from '../../../connectors/control/ports.js';
import { HTTP_SOURCE } from '../../../connectors/http-source/http-source.js';
import { destinationOf } from '../../../connectors/messaging/destination.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { CONNECTOR_NAME } from '../../../settings/connector-names.js';
import { planOf } from './plans.js';

/** @returns null unless the catalogue has a valid HTTP source of this name, with its token. */
export function httpSourceOf(reader: CatalogueReader, connectors: ConnectorCalls, tenant: string | null, name: string): HttpSource | null {
  const source = { tenant: tenant ?? DEFAULT_TENANT, name };
  const record = CONNECTOR_NAME.safeParse(name).success ? reader.get('connector', source) : null;
  if (record?.type !== 'source') return null;
  const { definition, secretValues, isEnabled, fault } = planOf(reader, 'source', record);
  if (fault !== null || definition.url.toLowerCase() !== 'http:') return null;
  const options = HTTP_SOURCE.options.safeParse({ ...definition.options, ...secretValues }).data;
  if (options === undefined) return null;
  return {
    id: definition.id,
    token: options.token,
    isPaused: !isEnabled,
    push(values, keyText, typeText, address) {
      const [key, contentType] = [keyText, typeText].map((text) => (text === null ? null : Buffer.from(text)));
      const destination = destinationOf(options, key);
      return connectors.push(source, { destination, key, values: joinValues(values), contentType, userHeaders: [] }, address);
    },
  };
}
