import type { PermissionValue } from './catalogue/amqp-resources.js';
import type { Command } from './catalogue/commands.js';
import type {
  AclRuleValue,
  BanValue,
  ClientQuotaValue,
  ResourceKey,
  ResourceKind,
  ResourceRecord,
  OperatorRole as Role,
} from './catalogue/resources.js';

/** The one form of a rule of access, and of a ban: authentication judges by it, and operators see and write it. */
export type StoredAclRule = AclRuleValue;
export type StoredBan = BanValue;
export type StoredPermission = PermissionValue;
export type StoredClientQuota = ClientQuotaValue;

export type OperatorRole = Role;

/** A change of the catalogue. */
export type CatalogueCommand = Command;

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

/** The catalogue, or a copy of it on another thread. Records never change; they are replaced. */
export interface CatalogueReader {
  /** Of the newest command that is in it. */
  readonly revision: number;
  /** Of the newest entry of the log that is in it. */
  readonly index: number;
  get<K extends ResourceKind>(kind: K, key: ResourceKey<K>): ResourceRecord<K> | null;
  list<K extends ResourceKind>(kind: K, query: ListQuery): ResourceRecord<K>[];
  count(kind: ResourceKind): number;
  counts(): Readonly<Record<ResourceKind, number>>;
  streamOfId(id: number): ResourceRecord<'stream'> | null;
  /** Numbers of streams that are no more. */
  readonly deletedStreams: readonly number[];
}
