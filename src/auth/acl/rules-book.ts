import type { AccessThing } from '../../base/access-actions.js';
import { NO_ROLES } from '../../base/client-roles.js';
import { PermittedRights } from '../permissions/permitted-rights.js';
import {
  type AccessRule,
  type Identity,
  type Permissions,
  type Rights,
  type RightsBook,
  type RuleChanges,
  type StreamIndex,
  UNLIMITED,
  USERS_SOURCE,
  type VhostPermission,
} from '../ports.js';
import { ClientRights } from './client-rights.js';
import { CopyRights } from './copy-rights.js';
import { NamedRights } from './named-rights.js';
import { byOrder, type ParsedRule, parseRule, ruleFor } from './parsed-rule.js';
import type { PersonalRules } from './personal-rules.js';
import { concerns, RuleSet, type TenantRules } from './rule-set.js';
import { StreamNames } from './stream-names.js';
import { StreamRights } from './stream-rights.js';

const NO_STREAMS: StreamIndex = {
  ofTopic: () => [],
  ofTenant: () => [],
  tenantsWithCopies: () => new Set(),
  byId: () => undefined,
  filtersOf: () => [],
};

/** Looks up a user of the catalogue; null if there is none. */
type FindUser = (tenant: string, name: string) => { readonly roles?: readonly string[] | undefined } | null;

/** So that explain() does not say that there are no rules. */
const SUPERUSER: Rights = {
  ...UNLIMITED,
  rulingOn: () => ({ verdict: 'allow', rule: '' }),
  explain: () => 'a superuser may do everything',
};

/**
 * The rules of all tenants. A follower of the catalogue puts and deletes rules, and calls `commit` after each batch.
 *
 * Where a tenant has no rule, and the source of a client gave none, the client can do anything. With the first rule about a kind of thing, what no rule
 * allows to do with those is forbidden. A source that gave an empty list has given rules about topics: none that allows.
 */
export class RulesBook implements RightsBook {
  #version = 1;
  #isDirty = false;
  readonly #tenants = new Map<string, RuleSet>();
  /** A tenant is listed once for each caller that has closed it. */
  readonly #closed: string[] = [];
  #streams: StreamIndex = NO_STREAMS;
  #tenantsWithCopies: ReadonlySet<string> = new Set();
  /** Some rights that were compiled since the last change must be compiled again when the streams change. */
  #dependsOnStreams = false;

  readonly #permissions: Permissions;
  readonly #findUser: FindUser;
  readonly #personal: PersonalRules | null;

  /** @param personal has rules that count without being put. */
  constructor(permissions: Permissions = { of: () => null }, findUser: FindUser = () => ({}), personal: PersonalRules | null = null) {
    this.#personal = personal;
    this.#findUser = findUser;
    this.#permissions = permissions;
  }

  get version(): number {
    return this.#version;
  }

  /** Takes the place of a rule of that name. */
  put(tenant: string, name: string, rule: AccessRule): void {
    let set = this.#tenants.get(tenant);
    if (set === undefined) {
      set = new RuleSet(tenant, this.#personal);
      this.#tenants.set(tenant, set);
    }
    set.put(name, rule);
    this.#personal?.forget();
    this.#isDirty = true;
  }

  /** Also call it when the rule of that name has become a personal rule, or was one. */
  delete(tenant: string, name: string): void {
    this.#personal?.forget();
    this.#isDirty ||= this.#personal !== null;
    const set = this.#tenants.get(tenant);
    if (set === undefined) return;
    set.delete(name);
    if (set.size === 0) this.#tenants.delete(tenant);
    this.#isDirty = true;
  }

  /** Forgets all, because all of them come anew. */
  clear(): void {
    this.#tenants.clear();
    this.#personal?.forget();
    this.#isDirty = true;
  }

  /** A permission has changed, so the next `commit` raises the version. */
  touch(): void {
    this.#isDirty = true;
  }

  /** A user was written or deleted. That changes rights only where a rule names a role. */
  onUserChanged(tenant: string): void {
    if (this.#tenants.get(tenant)?.namesRoles === true) this.#isDirty = true;
  }

  /** What was put and deleted since the last time counts. */
  commit(): void {
    if (!this.#isDirty) return;
    this.#isDirty = false;
    this.#raiseVersion();
  }

  /** The streams have changed, so topics may belong to other streams now. */
  takeStreams(streams: StreamIndex): void {
    this.#streams = streams;
    const before = this.#tenantsWithCopies;
    this.#tenantsWithCopies = streams.tenantsWithCopies();
    if (this.#dependsOnStreams || [...this.#tenantsWithCopies].some((tenant) => !before.has(tenant))) this.#raiseVersion();
  }

  #raiseVersion(): void {
    this.#dependsOnStreams = false;
    this.#version += 1;
  }

  close(tenant: string): () => void {
    this.#closed.push(tenant);
    return () => void this.#closed.splice(this.#closed.indexOf(tenant), 1);
  }

  compile(identity: Identity): Rights {
    if (!identity.isSuperuser && this.#closed.includes(identity.tenant))
      return new ClientRights([], [], new NamedRights([], () => true, identity));
    const rights = this.#permitted(this.#compileWith(this.#rulesOf(identity.tenant), identity), identity);
    if (rights instanceof StreamRights || rights instanceof CopyRights || rights instanceof PermittedRights) this.#dependsOnStreams = true;
    return rights;
  }

  rolesOf(identity: Identity): readonly string[] {
    return this.#knownRolesOf(identity) ?? NO_ROLES;
  }

  /** Null if the client's user was deleted. Its connections last a moment longer, and must not escape the denials of their roles. */
  #knownRolesOf({ tenant, user, source, account, loggedInAs, roles = NO_ROLES }: Identity): readonly string[] | null {
    const homeTenant = (account ?? loggedInAs)?.tenant ?? tenant;
    if (homeTenant !== tenant) return NO_ROLES;
    const known = this.#findUser(tenant, user);
    if (known === null && source === USERS_SOURCE) return null;
    return known?.roles === undefined ? roles : [...new Set([...roles, ...known.roles])].sort();
  }

  permissionOf(identity: Identity): VhostPermission | null {
    return this.#permissions.of(identity);
  }

  preview(tenant: string, changes: RuleChanges): (identity: Identity) => Rights {
    const changed = (this.#rulesOf(tenant) ?? new RuleSet()).changedBy(changes);
    return (identity) => this.#permitted(this.#compileWith(changed, identity), identity);
  }

  /** Returns undefined if the tenant has no rule. */
  #rulesOf(tenant: string): RuleSet | undefined {
    if (!this.#tenants.has(tenant) && this.#personal !== null && this.#personal.countIn(tenant) > 0)
      this.#tenants.set(tenant, new RuleSet(tenant, this.#personal));
    return this.#tenants.get(tenant);
  }

  #permitted(rights: Rights, identity: Identity): Rights {
    const permission = this.#permissions.of(identity);
    if (permission === null || permission.isUnlimited) return rights;
    return new PermittedRights(rights, permission, identity, this.#streams);
  }

  #compileWith(set: TenantRules | undefined, identity: Identity): Rights {
    if (identity.isSuperuser) return SUPERUSER;
    if (set === undefined && identity.rules === null) return UNLIMITED;
    const found: ParsedRule[] = [];
    set?.select(identity, found);
    if (set?.namesRoles === true) set.selectOfRoles(this.#knownRolesOf(identity), found);
    found.sort(byOrder);
    const rules: ParsedRule[] = [];
    const unfit: ParsedRule[] = [];
    const own = identity.rules === null ? [] : ownRules(identity, identity.rules);
    const all = [...own, ...found];
    const speaksOf = (thing: AccessThing): boolean => set?.speaksOf(thing) === true || own.some((rule) => rule.thing === thing);
    const named = new NamedRights(
      all.filter(({ thing }) => thing !== 'topic'),
      speaksOf,
      identity,
    );
    for (const rule of all) {
      if (rule.thing !== 'topic') continue;
      const fitting = ruleFor(rule, identity);
      if (fitting === null) unfit.push(rule);
      else rules.push(fitting);
    }
    const hasTopicRules = identity.rules !== null || speaksOf('topic');
    const base: Rights = hasTopicRules
      ? new ClientRights(rules, unfit, named)
      : { ...UNLIMITED, rulingOn: (action, name) => named.rulingOn(action, name), explain: () => 'there are no rules about topics' };
    const protectCopies = (rights: Rights): Rights => {
      const { tenant } = identity;
      if (rights.isUnlimited || !this.#tenantsWithCopies.has(tenant) || (hasTopicRules && !all.some(readsByWildcard))) return rights;
      const specific = (): Rights => {
        const ofStreams = all.filter((rule) => rule.thing === 'stream' && !readsByWildcard(rule));
        return new ClientRights(rules.filter(isSpecific), unfit, new NamedRights(ofStreams, speaksOf, identity));
      };
      return new CopyRights({ tenant, streams: this.#streams, base: rights, specific });
    };
    if (!speaksOf('stream')) return protectCopies(base);
    const ownNames = streamNamesOf(own);
    const withStreams = new StreamRights({
      tenant: identity.tenant,
      streams: this.#streams,
      base,
      specific: new ClientRights(rules.filter(isSpecific), unfit, named),
      ruleNaming: (stream, isExact) => ownNames?.ruleNaming(stream, isExact) ?? set?.ruleNaming(stream, isExact) ?? null,
    });
    return protectCopies(withStreams);
  }
}

/** Rules that deny always count; one that allows must name part of the topic. A client picks its own identifier, so that names nothing. */
function isSpecific({ isAllowing, filter }: ParsedRule): boolean {
  return !isAllowing || /[^+#/]/.test(filter.replaceAll('${clientid}', ''));
}

/** Whether the rule allows reading without naming any part of a topic or stream. */
function readsByWildcard(rule: ParsedRule): boolean {
  if (rule.thing === 'topic') return rule.isOfSubscribe && !isSpecific(rule);
  return rule.isAllowing && rule.filter === '*' && rule.actions.includes('read-stream');
}

/** @returns null if none of the rules is about streams. */
function streamNamesOf(rules: readonly ParsedRule[]): StreamNames | null {
  let names: StreamNames | null = null;
  for (const rule of rules) {
    if (rule.thing !== 'stream') continue;
    names ??= new StreamNames();
    names.add(rule);
  }
  return names;
}

/** Those of the client's source that are about it. Most are about `any`: they came with this client. */
function ownRules(identity: Identity, rules: readonly AccessRule[]): readonly ParsedRule[] {
  return rules
    .map((rule, index) => ({ rule, name: `${identity.source}#${index + 1}` }))
    .filter(({ rule }) => concerns(rule.principal, identity))
    .map(({ rule, name }) => parseRule(name, rule))
    .sort((left, right) => left.order - right.order); // It is stable: of equal ones the first in the list.
}
