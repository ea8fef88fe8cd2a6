import { createHash } from 'node:crypto';
import type { AccessThing, PersonalKind } from '../base/access-actions.js';
import { DEFAULT_TENANT } from '../base/tenant-names.js';
import type { KnownNames } from '../base/user-names.js';
import type { PermissionValue } from './catalogue/amqp-resources.js';
import type { Command, CommandOutcome } from './catalogue/commands.js';
import { keyText } from './catalogue/keys.js';
import type {
  AclRuleValue,
  BanValue,
  ClientQuotaValue,
  ResourceKey,
  ResourceKind,
  ResourceRecord,
  OperatorRole as Role,
} from './catalogue/resources.js';
import { DERIVED_SCHEMA_IDS_FROM, type SchemaRegistrationValue } from './catalogue/schema-resources.js';

/** The one form of a rule of access, and of a ban: authentication judges by it, and operators see and write it. */
export type StoredAclRule = AclRuleValue;
export type StoredBan = BanValue;
export type StoredPermission = PermissionValue;
export type StoredClientQuota = ClientQuotaValue;

export type OperatorRole = Role;

/** A change of the catalogue. */
export type CatalogueCommand = Command;
export type CatalogueOutcome = CommandOutcome;

export type StoredSchema = ResourceRecord<'schema'>;

/** The encryption of stored secrets, as one node sees it. It has only the ids of keys, which are not secret. */
export interface EncryptionStatus {
  /** The key with which this node encrypts. Null if it does not. */
  readonly keyId: string | null;
  readonly plainSecrets: number;
  /** The keys that a node has or a secret needs. `missingOn` has names of nodes. */
  readonly keys: readonly { readonly id: string; readonly secrets: number; readonly missingOn: readonly string[] }[];
  /** Why this node cannot decrypt all secrets, now or after a restart, or does not use the key of its settings. */
  readonly fault: string | null;
}

/** What is asked of a list. Order is by key text (catalogue/keys.ts). */
export interface ListQuery {
  /** Only of this tenant. No effect on kinds that belong to none. */
  readonly tenant?: string;
  /** Only names that begin so; for kinds without names, the first part of the key that is not the tenant. */
  readonly prefix?: string;
  /** Key text of the last one that was seen: `keyText(kind, record)`. */
  readonly after?: string;
  readonly limit: number;
}

/** Where a rule stands among all: that of a lower order decides first, and of equal ones the first by name. */
export type RulePlace = Pick<AclRuleValue, 'tenant' | 'order' | 'name'>;

/** Lookups of users and access rules whose cost does not depend on how many others there are. `isPersonalRule` defines personal rules. */
export interface AccessIndexes {
  usersWithSecretKeys(): ResourceRecord<'user'>[];
  countPersonalRules(tenant: string, kind: PersonalKind): number;
  personalRules(tenant: string, kind: PersonalKind, principal: string): ResourceRecord<'acl-rule'>[];
  /** The rules of all tenants that are not personal. */
  commonRules(): ResourceRecord<'acl-rule'>[];
  /** @param except the name of a rule that does not count. */
  hasRuleAbout(tenant: string, thing: AccessThing, except: string): boolean;
  /** Lists rules by tenant, order and name. @param tenant empty for all tenants. */
  rulesInOrder(tenant: string, after: RulePlace | null, limit: number): ResourceRecord<'acl-rule'>[];
}

/** The catalogue, or a copy of it on another thread. Records never change; they are replaced. */
export interface CatalogueReader {
  /** Of the newest command that is in it. */
  readonly revision: number;
  /** Of the newest entry of the log that is in it. */
  readonly index: number;
  get<K extends ResourceKind>(kind: K, key: ResourceKey<K>): ResourceRecord<K> | null;
  list<K extends ResourceKind>(kind: K, query: ListQuery): ResourceRecord<K>[];
  count(kind: ResourceKind): number;
  /** Counts the records of one tenant. */
  countIn(kind: ResourceKind, tenant: string): number;
  readonly access: AccessIndexes;
  counts(): Readonly<Record<ResourceKind, number>>;
  streamOfId(id: number): ResourceRecord<'stream'> | null;
  /** Numbers of streams that are no more. */
  readonly deletedStreams: readonly number[];
}

/** Decoding this many users or rules takes a few milliseconds. */
const PAGE_RECORDS = 1000;

/**
 * Yields the records of a kind in pages, in the order of their keys. Each page is read when it is asked for, so the caller can let other work
 * run in between. A record that stays unchanged meanwhile is yielded exactly once.
 * @param tenant empty for all tenants. @param after the key text after which to begin.
 */
export function* recordPages<K extends ResourceKind>(
  reader: CatalogueReader,
  kind: K,
  tenant: string,
  after = '',
): Generator<readonly ResourceRecord<K>[], undefined> {
  const query = { limit: PAGE_RECORDS, ...(tenant === '' ? {} : { tenant }) };
  let page = reader.list(kind, after === '' ? query : { ...query, after });
  while (page.length > 0) {
    yield page;
    if (page.length < PAGE_RECORDS) return;
    page = reader.list(kind, { ...query, after: keyText(kind, page[page.length - 1]) });
  }
}

/** The tags of a user of the default tenant that count in all vhosts. */
const BROKER_TAGS: readonly string[] = ['administrator', 'monitoring'];

/** Whether the user's password is worth more than its own tenant. The administrator of that tenant alone must not set it then. */
export function reachesOtherTenants(reader: CatalogueReader, tenant: string, name: string): boolean {
  const tags = tenant === DEFAULT_TENANT ? (reader.get('amqp-user', { tenant, name })?.tags ?? []) : [];
  const permissions = reader.list('permission', { tenant, prefix: `${name}\0`, limit: 2 });
  return tags.some((tag) => BROKER_TAGS.includes(tag)) || permissions.some(({ vhostTenant }) => vhostTenant !== tenant);
}

/** Among the tags of the default tenant's anonymous clients: the built-in `guest` has been deleted, or replaced by a real user. */
export const GUEST_RETIRED = 'guest-retired';

export function isGuestRetired(reader: CatalogueReader): boolean {
  return reader.get('amqp-user', { tenant: DEFAULT_TENANT, name: '' })?.tags.includes(GUEST_RETIRED) ?? false;
}

/*
  The catalogue's records about clients without credentials:

    setting      scope 0, key "has-had-credentials"   true: the broker has had a user or an authentication source (format 22)
    permission   of the empty user name               opens a tenant to anonymous clients, or closes it

  Without the setting, deleting the last user or starting without the settings file would open the stored messages to every local program.
  Its key is not reserved, so backups keep it.
*/

export const CREDENTIALS_MARK_KEY: ResourceKey<'setting'> = { scope: 0, key: 'has-had-credentials' };

export function hasHadCredentials(reader: CatalogueReader): boolean {
  return reader.count('user') > 0 || reader.get('setting', CREDENTIALS_MARK_KEY) !== null;
}

/** Unless a permission decides, anonymous clients can enter only the tenant of their listener. */
export function isOpenToAnonymous(reader: CatalogueReader, tenant: string, isListenerTenant: boolean): boolean {
  return reader.get('permission', { tenant, user: '', vhostTenant: tenant })?.isGranted ?? isListenerTenant;
}

/*
  The catalogue remembers each name that a tenant has had (format 22):

    setting   scope 0, key "first-tenant:" and the SHA-256 of the name   the number of the first tenant of that name

  A name can be as long as a key, hence the hash. Backups keep these settings too.
*/

export function firstTenantKey(name: string): ResourceKey<'setting'> {
  return { scope: 0, key: `first-tenant:${createHash('sha256').update(name).digest('base64url')}` };
}

/** Null if no tenant has had the name, or if that is not recorded yet. */
export function firstTenantNumber(reader: CatalogueReader, name: string): number | null {
  const record = reader.get('setting', firstTenantKey(name));
  return record === null ? null : Number(record.value);
}

/** Whether a tenant has or had this name. Clients that name a deleted tenant are refused, and do not land in another one. */
export function isTenantName(reader: CatalogueReader, name: string): boolean {
  return reader.get('tenant', { name }) !== null || firstTenantNumber(reader, name) !== null;
}

export function knownNamesOf(reader: CatalogueReader): KnownNames {
  return {
    hasTenant: (name) => isTenantName(reader, name),
    hasUser: (tenant, name) => reader.get('user', { tenant, name }) !== null,
  };
}

/** A version that was stored by `put-schema` has no registration, so its id is derived from its revision. */
export function schemaRegistrationOf(reader: CatalogueReader, schema: StoredSchema): SchemaRegistrationValue {
  const { tenant, name, version, revision } = schema;
  const id = DERIVED_SCHEMA_IDS_FROM + (revision % DERIVED_SCHEMA_IDS_FROM);
  return (
    reader.get('schema-registration', schema) ?? {
      tenant,
      name,
      version,
      id,
      fingerprint: '',
      references: [],
      isDeleted: false,
      registeredAtMs: 0,
      deletedAtMs: 0,
    }
  );
}

/** The limit of a schema's text. A command without a time is from a log before format 15, which had a lower one. */
export function schemaLengthMax(atMs: number): number {
  return atMs === 0 ? 65_536 : 1024 * 1024;
}
