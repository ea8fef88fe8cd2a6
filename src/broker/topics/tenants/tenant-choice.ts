import type { Authenticator, Origin } from '../../../auth/ports.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { type KnownNames, splitAtTenant, splitUserName } from '../../../base/user-names.js';
import { tenantOfVhost } from '../../../base/vhost-names.js';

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

/** The parts of a shard that know the tenants and users. */
export interface Directory {
  readonly tenants: { readonly facts: ReadonlyMap<string, unknown> };
  readonly access: { readonly authenticator: Pick<Authenticator, 'hasTenant' | 'hasUser'> };
}

export interface MqttTenantChoice extends TenantChoice {
  /** The tenant that checks the credentials, if the client visits another one. */
  readonly homeTenant?: string;
}

const BOUND_ELSEWHERE = 'the client certificate belongs to another tenant';

type NamedTenant = Omit<TenantChoice, 'namesOtherTenant'>;

/**
 * The tenant of a client. The first that is there:
 *
 *   user property `tenant` (MQTT 5) | user name `tenant@user` | client identifier `tenant@client` | the origin's | default
 *
 * A name with an @ whose first part is no tenant is left as it is: most of those are mail addresses. What a client names is only a
 * request: the authentication source must accept its credential for that tenant.
 * @returns the reason for a refusal if the tenant does not exist, or if the client's certificate names another one.
 */
export function chooseTenant(directory: Directory, said: Introduction, origin: Origin): TenantChoice | string {
  const home = origin.tenant === '' ? DEFAULT_TENANT : origin.tenant;
  const { tenant, clientId, userName } = namedBy(directory, home, said) ?? {
    tenant: home,
    clientId: said.clientId,
    userName: said.username,
  };
  const namesOtherTenant = tenant !== home;
  if (namesOtherTenant && origin.tenantFrom === 'certificate') return BOUND_ELSEWHERE;
  if (tenant !== DEFAULT_TENANT && !directory.tenants.facts.has(tenant)) return 'the tenant does not exist';
  return { tenant, clientId, userName, namesOtherTenant };
}

/**
 * Reads the user name `vhost:user` of RabbitMQ's MQTT plugin, which splits it at the last colon.
 * @returns null unless the vhost and the user exist, and no user has the whole name.
 */
export function chooseVhost(directory: Directory, said: Introduction, origin: Origin): MqttTenantChoice | string | null {
  const { clientId, username } = said;
  const colon = username?.lastIndexOf(':') ?? -1;
  if (username === null || colon <= 0 || said.tenant !== null) return null;
  const known = knownIn(directory);
  const home = origin.tenant === '' ? DEFAULT_TENANT : origin.tenant;
  const tenant = tenantOfVhost(username.slice(0, colon));
  const userName = username.slice(colon + 1);
  if (!known.hasTenant(tenant) || known.hasUser(home, username)) return null;
  if (tenant !== home && known.hasUser(home, userName))
    return origin.tenantFrom === 'certificate'
      ? BOUND_ELSEWHERE
      : { tenant, clientId, userName, namesOtherTenant: false, homeTenant: home };
  return known.hasUser(tenant, userName) ? chooseTenant(directory, { clientId, username: userName, tenant }, origin) : null;
}

function namedBy(directory: Directory, home: string, { clientId, username: userName, tenant }: Introduction): NamedTenant | null {
  if (tenant !== null) return { tenant, clientId, userName };
  const known = knownIn(directory);
  if (directory.tenants.facts.size <= 1 && !namesOtherTenant(known, clientId) && !namesOtherTenant(known, userName ?? '')) return null;
  const ofUser = splitUserName(known, home, userName ?? '');
  if (ofUser !== null) return { tenant: ofUser.tenant, clientId, userName: ofUser.name };
  const ofClient = splitAtTenant(clientId);
  return ofClient !== null && known.hasTenant(ofClient.tenant) ? { tenant: ofClient.tenant, clientId: ofClient.name, userName } : null;
}

function namesOtherTenant(known: KnownNames, name: string): boolean {
  const tenant = splitAtTenant(name)?.tenant ?? DEFAULT_TENANT;
  return tenant !== DEFAULT_TENANT && known.hasTenant(tenant);
}

/** A tenant that is deleted or has no stream counts too, so that its clients are refused and do not land in the default tenant. */
function knownIn({ tenants, access: { authenticator } }: Directory): KnownNames {
  return {
    hasTenant: (tenant) => tenants.facts.has(tenant) || authenticator.hasTenant(tenant),
    hasUser: (tenant, name) => authenticator.hasUser(tenant, name),
  };
}
