import { ANONYMOUS, GUEST } from '../../../auth/ports.js';
import { DEFAULT_TENANT, isSeparateTenantName } from '../../../base/tenant-names.js';
import { splitUserName } from '../../../base/user-names.js';
import { CATCH_ALL } from '../../../broker/topics/streams/definition.js';
import type { PermissionValue } from '../../../metadata/catalogue/amqp-resources.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import { type CatalogueReader, hasHadCredentials, isGuestRetired, knownNamesOf } from '../../../metadata/ports.js';
import { takesAnonymous } from '../../../settings/auth-chain.js';
import type { Settings } from '../../../settings/schema.js';

/* The users of all tenants under the names that RabbitMQ's tools see, and the vhosts that each may enter. */

export const MANAGEMENT_LISTENER = 'amqp.management';

export interface Account {
  readonly tenant: string;
  /** Empty for the built-in `guest`. */
  readonly name: string;
}

/** A user's permission in one vhost. */
export interface Grant extends PermissionValue {
  /** 0: it is not stored, because the user is in its own tenant. */
  readonly revision: number;
}

export const BUILT_IN_GUEST: Account = { tenant: DEFAULT_TENANT, name: ANONYMOUS };

export class AmqpAccounts {
  readonly #reader: CatalogueReader;
  readonly #settings: Pick<Settings, 'amqp' | 'auth' | 'security'>;

  constructor(reader: CatalogueReader, settings: Pick<Settings, 'amqp' | 'auth' | 'security'>) {
    this.#reader = reader;
    this.#settings = settings;
  }

  takesAnonymous(listener: string): boolean {
    const { auth, security } = this.#settings;
    return takesAnonymous(auth, security.profile, listener, hasHadCredentials(this.#reader));
  }

  get hasBuiltInGuest(): boolean {
    const isOpen = ['amqp.tcp', MANAGEMENT_LISTENER].some((listener) => this.takesAnonymous(listener));
    const isReplaced = this.#reader.get('user', { tenant: DEFAULT_TENANT, name: GUEST }) !== null;
    return this.#settings.amqp.guest !== 'off' && isOpen && !isReplaced && !isGuestRetired(this.#reader);
  }

  /** Splits `tenant@user` as a login does. The account need not exist. */
  parse(name: string): Account {
    if (name === GUEST && this.hasBuiltInGuest) return BUILT_IN_GUEST;
    const split = this.#reader.count('tenant') > 1 ? splitUserName(knownNamesOf(this.#reader), DEFAULT_TENANT, name) : null;
    return split ?? { tenant: DEFAULT_TENANT, name };
  }

  find(name: string): Account | null {
    const account = this.parse(name);
    return account === BUILT_IN_GUEST || this.#reader.get('user', account) !== null ? account : null;
  }

  nameOf({ tenant, name }: Account): string {
    if (name === ANONYMOUS) return GUEST;
    return tenant === DEFAULT_TENANT && this.parse(name).name === name ? name : `${tenant}@${name}`;
  }

  /** The tags as they are stored. The built-in `guest` has its own only while nothing on the broker is protected. */
  tagsOf(account: Account): readonly string[] {
    const tags = this.#reader.get('amqp-user', account)?.tags;
    if (account.name !== ANONYMOUS) return tags ?? [];
    return this.#isUnprotected ? (tags ?? ['policymaker']) : [];
  }

  /** The permission of an account in the vhost of a tenant. Null: it has none, and no topic permission either. */
  grantIn({ tenant, name: user }: Account, vhostTenant: string): Grant | null {
    const key = { tenant: user === ANONYMOUS ? vhostTenant : tenant, user, vhostTenant };
    const stored = this.#reader.get('permission', key);
    if (stored !== null || key.tenant !== vhostTenant) return stored;
    const isGranted = user !== ANONYMOUS || this.#isHomeOfGuest(vhostTenant);
    const names = isGranted ? '.*' : '';
    return { ...key, isGranted, configure: names, write: names, read: names, topics: [], revision: 0 };
  }

  /** In the order of the tenants' names. It includes those that are not granted. */
  grantsOf(account: Account): readonly Grant[] {
    const tenants = account.name === ANONYMOUS ? this.vhostTenants() : [account.tenant, ...storedTenantsOf(this.#reader, account)];
    return [...new Set(tenants)].sort().flatMap((tenant) => this.grantIn(account, tenant) ?? []);
  }

  /** The tenants that AMQP clients can enter. */
  vhostTenants(): readonly string[] {
    const names = this.#reader.list('tenant', { limit: RECORDS_MAX.tenant }).map(({ name }) => name);
    return names.filter((name) => this.isVhost(name));
  }

  isVhost(tenant: string): boolean {
    return isSeparateTenantName(tenant) && this.#reader.get('stream', { tenant, name: CATCH_ALL }) !== null;
  }

  /** The management API belongs to the default tenant, and a listener of AMQP may belong to another. */
  #isHomeOfGuest(tenant: string): boolean {
    return tenant === DEFAULT_TENANT || (tenant === this.#settings.amqp.tcp.tenant && this.takesAnonymous('amqp.tcp'));
  }

  /** Nothing keeps anonymous clients out, or has been set up by other means than those of RabbitMQ's administrators. */
  get #isUnprotected(): boolean {
    const reader = this.#reader;
    const { auth } = this.#settings;
    const amqpUsers = reader.count('amqp-user') - (reader.get('amqp-user', BUILT_IN_GUEST) === null ? 0 : 1);
    const hasRecords = (['acl-rule', 'operator', 'api-token'] as const).some((kind) => reader.count(kind) > 0);
    const isClosed = ['', ...auth.listeners.map(({ name }) => name)].some((listener) => !this.takesAnonymous(listener));
    return !hasRecords && !isClosed && auth.sources.length === 0 && reader.count('user') <= amqpUsers;
  }
}

function storedTenantsOf(reader: CatalogueReader, { tenant, name }: Account): readonly string[] {
  return reader.list('permission', { tenant, prefix: `${name}\0`, limit: RECORDS_MAX.tenant }).map(({ vhostTenant }) => vhostTenant);
}
