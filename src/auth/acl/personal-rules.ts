import { ANONYMOUS_PRINCIPAL, isPersonalRule, type PersonalKind } from '../../base/access-actions.js';
import type { CatalogueReader } from '../../metadata/ports.js';
import type { Identity } from '../ports.js';
import { type ParsedRule, parseRule } from './parsed-rule.js';

/** Parsed rules that a shard remembers, so that the clients of one account share them. It forgets all of them when there are more. */
const CACHED_MAX = 4096;

/**
 * The rules about topics that name one user or one client. A fleet has such a rule for every device, so a shard keeps no copy of them. It looks
 * them up in the catalogue when it compiles the rights of a client.
 */
export class PersonalRules {
  readonly #reader: CatalogueReader;
  readonly #counts = new Map<string, Readonly<Record<PersonalKind, number>>>();
  readonly #parsed = new Map<string, readonly ParsedRule[]>();
  #cached = 0;

  constructor(reader: CatalogueReader) {
    this.#reader = reader;
  }

  /** Call it after any rule has changed. */
  forget(): void {
    if (this.#cached === 0) return;
    this.#counts.clear();
    this.#parsed.clear();
    this.#cached = 0;
  }

  countIn(tenant: string): number {
    const { user, client } = this.#countsOf(tenant);
    return user + client;
  }

  has(tenant: string, name: string): boolean {
    const rule = this.#reader.get('acl-rule', { tenant, name });
    return rule !== null && isPersonalRule(rule);
  }

  /** Adds the client's rules to `found`, in no order. */
  select(tenant: string, { user, clientId }: Identity, found: ParsedRule[]): void {
    const counts = this.#countsOf(tenant);
    if (counts.user > 0) for (const rule of this.#rulesOf(tenant, 'user', user || ANONYMOUS_PRINCIPAL)) found.push(rule);
    if (counts.client > 0) for (const rule of this.#rulesOf(tenant, 'client', clientId)) found.push(rule);
  }

  #countsOf(tenant: string): Readonly<Record<PersonalKind, number>> {
    const known = this.#counts.get(tenant);
    if (known !== undefined) return known;
    const { access } = this.#reader;
    const counts = { user: access.countPersonalRules(tenant, 'user'), client: access.countPersonalRules(tenant, 'client') };
    this.#makeRoom(1);
    this.#counts.set(tenant, counts);
    return counts;
  }

  #rulesOf(tenant: string, kind: PersonalKind, principal: string): readonly ParsedRule[] {
    const key = `${tenant}\0${kind}\0${principal}`;
    const known = this.#parsed.get(key);
    if (known !== undefined) return known;
    const rules = this.#reader.access.personalRules(tenant, kind, principal).map((rule) => parseRule(rule.name, rule));
    // An empty result is not remembered: it is cheap, and its key may be a long client identifier.
    if (rules.length === 0) return rules;
    // An account with very many rules counts as less, so that it does not drive out itself and all others.
    this.#makeRoom(Math.min(rules.length, CACHED_MAX / 16));
    this.#parsed.set(key, rules);
    return rules;
  }

  #makeRoom(count: number): void {
    if (this.#cached + count > CACHED_MAX) this.forget();
    this.#cached += count;
  }
}
