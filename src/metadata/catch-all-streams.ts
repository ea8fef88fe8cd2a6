import type { Command } from './catalogue/commands.js';
import { TENANT_DEFAULT } from './catalogue/resources.js';
import { hasFeature } from './feature-level.js';
import { type CatalogueReader, firstTenantKey, firstTenantNumber } from './ports.js';

/*
  Each tenant has a catch-all stream like that of the default tenant. It stores what the tenant's clients publish, and the shards know the
  tenant by its number, so a tenant without one admits no clients.
*/

/** CATCH_ALL of broker/topics/streams/definition.ts. */
export const CATCH_ALL = 'mqtt';

/** Returns the command that creates the catch-all stream of a tenant, or null if it has one. */
export function catchAllCommand(reader: CatalogueReader, tenant: string): Command | null {
  const pattern = reader.get('stream', { tenant: TENANT_DEFAULT, name: CATCH_ALL });
  if (pattern === null || reader.get('stream', { tenant, name: CATCH_ALL }) !== null) return null;
  const { id: _id, revision: _revision, ...stream } = pattern;
  return { kind: 'create-stream', stream: { ...stream, tenant, filters: [], origin: 'system' } };
}

/** Returns the command that records a tenant as the first of its name, or null if there is nothing to record. */
export function firstTenantCommand(reader: CatalogueReader, tenant: string): Command | null {
  const stream = tenant === TENANT_DEFAULT ? null : reader.get('stream', { tenant, name: CATCH_ALL });
  if (stream === null || firstTenantNumber(reader, tenant) !== null || !hasFeature(reader, 'tenant-numbers')) return null;
  return { kind: 'put-setting', value: { ...firstTenantKey(tenant), value: String(stream.id) }, expected: 0 };
}
