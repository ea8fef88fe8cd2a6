import type { Origin } from '../../../auth/ports.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';

/** What a client says of itself. */
export interface Introduction {
  readonly clientId: string;
  readonly username: string | null;
  /** By name, where its protocol has a place for it. */
  readonly tenant: string | null;
}

/** Whose client it is, and how it is called there. */
export interface TenantChoice {
  readonly tenant: string;
  readonly clientId: string;
  readonly userName: string | null;
  /** See ConnectFacts. */
  readonly namesOtherTenant: boolean;
}

type NamedTenant = Omit<TenantChoice, 'namesOtherTenant'>;

/**
 * The tenant of a client. The first that is there:
 *
 *   user property `tenant` (MQTT 5) | user name `tenant@user` | client identifier `tenant@client` | the origin's | default
 *
 * A name with an @ whose first part is no tenant is left as it is: most of those are mail addresses. What a client names is only a
 * request: the authentication source must accept its credential for that tenant.
 * @param tenants those that there are.
 * @returns the reason for a refusal if the tenant does not exist, or if the client's certificate names another one.
 */
export function chooseTenant(tenants: ReadonlyMap<string, unknown>, said: Introduction, origin: Origin): TenantChoice | string {
  const home = origin.tenant === '' ? DEFAULT_TENANT : origin.tenant;
  const { tenant, clientId, userName } = namedBy(tenants, said) ?? { tenant: home, clientId: said.clientId, userName: said.username };
  const namesOtherTenant = tenant !== home;
  if (namesOtherTenant && origin.tenantFrom === 'certificate') return 'the client certificate belongs to another tenant';
  if (tenant !== DEFAULT_TENANT && !tenants.has(tenant)) return 'the tenant does not exist';
  return { tenant, clientId, userName, namesOtherTenant };
}

function namedBy(tenants: ReadonlyMap<string, unknown>, { clientId, username: userName, tenant }: Introduction): NamedTenant | null {
  if (tenant !== null) return { tenant, clientId, userName };
  if (tenants.size <= 1) return null;
  const ofUser = splitName(tenants, userName ?? '');
  if (ofUser !== null) return { tenant: ofUser.tenant, clientId, userName: ofUser.rest };
  const ofClient = splitName(tenants, clientId);
  return ofClient === null ? null : { tenant: ofClient.tenant, clientId: ofClient.rest, userName };
}

function splitName(tenants: ReadonlyMap<string, unknown>, name: string): { readonly tenant: string; readonly rest: string } | null {
  const at = name.indexOf('@');
  if (at <= 0 || at === name.length - 1) return null;
  const tenant = name.slice(0, at);
  return tenants.has(tenant) ? { tenant, rest: name.slice(at + 1) } : null;
}
