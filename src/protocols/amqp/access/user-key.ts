import type { Identity } from '../../../auth/ports.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

/* Names the user for whom a shard serves a request of the management API. An operator may give the name of a user in its place. */

/** No name contains it. */
const SEPARATOR = '\n';

export function userKeyOf({ tenant, user, address }: Identity): string {
  return [tenant, user, address].join(SEPARATOR);
}

/** @returns null if the catalogue does not have the user. */
export function identityOfKey(catalogue: CatalogueReader, key: string): Identity | null {
  const [tenant, user, address = ''] = key.includes(SEPARATOR) ? key.split(SEPARATOR) : splitName(catalogue, key);
  const known = catalogue.get('user', { tenant, name: user });
  if (known === null && user !== '') return null;
  return { tenant, user, clientId: '', address, isSuperuser: known?.isSuperuser ?? false, source: '', expiresAtMs: 0, rules: null };
}

function splitName(catalogue: CatalogueReader, name: string): readonly string[] {
  const at = name.indexOf('@');
  const isSplit = at > 0 && at < name.length - 1 && catalogue.get('tenant', { name: name.slice(0, at) }) !== null;
  return isSplit ? [name.slice(0, at), name.slice(at + 1)] : [DEFAULT_TENANT, name];
}
