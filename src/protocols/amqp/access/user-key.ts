import type { Identity } from '../../../auth/ports.js';
import { rolesField } from '../../../base/client-roles.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { splitUserName } from '../../../base/user-names.js';
import { type CatalogueReader, knownNamesOf } from '../../../metadata/ports.js';

/* Names the user for whom a shard serves a request of the management API. An operator may give the name of a user in its place. */

/** No name contains it. */
const SEPARATOR = '\n';

export function userKeyOf({ tenant, user, address, roles = [] }: Identity): string {
  return [tenant, user, address, ...roles.filter((role) => !role.includes(SEPARATOR))].join(SEPARATOR);
}

/** @returns null if the catalogue does not have the user. */
export function identityOfKey(catalogue: CatalogueReader, key: string): Identity | null {
  const [tenant, user, address = '', ...roles] = key.includes(SEPARATOR) ? key.split(SEPARATOR) : splitName(catalogue, key);
  const known = catalogue.get('user', { tenant, name: user });
  if (known === null && user !== '') return null;
  return {
    tenant,
    user,
    clientId: '',
    address,
    isSuperuser: known?.isSuperuser ?? false,
    source: '',
    expiresAtMs: 0,
    rules: null,
    ...rolesField(roles),
  };
}

function splitName(catalogue: CatalogueReader, name: string): readonly string[] {
  const split = splitUserName(knownNamesOf(catalogue), DEFAULT_TENANT, name);
  return split === null ? [DEFAULT_TENANT, name] : [split.tenant, split.name];
}
