import { type AccessThing, ANONYMOUS_PRINCIPAL } from '../../base/access-actions.js';
import { containsAddress, type IpNetwork, parseAddress, parseNetwork } from '../../base/ip-network.js';
import { AddressTable } from '../address-table.js';
import type { AccessRule, Identity, RuleChanges } from '../ports.js';
import { type ParsedRule, parseRule } from './parsed-rule.js';
import type { PersonalRules } from './personal-rules.js';
import { StreamNames } from './stream-names.js';

type Bucket = Map<string, ParsedRule>;

/** Where the rules of one principal are. */
interface Place {
  readonly bucket: Bucket;
  /** The bucket has become empty: it goes. */
  readonly close: () => void;
}

/** What compiling the rights of a client needs from the rules of its tenant. */
export interface TenantRules {
  /** False if no rule is for a role, so that the client's roles need not be looked up. */
  readonly namesRoles: boolean;
  /** Whether any rule is about things of this kind, whomever it concerns. */
  speaksOf(thing: AccessThing): boolean;
  /** Adds to `found` the rules that are about the client, apart from those of its roles, in no order. */
  select(identity: Identity, found: ParsedRule[]): void;
  /** Adds the rules of these roles. Null stands for unknown roles, and adds the denying rules of all roles. */
  selectOfRoles(roles: readonly string[] | null, found: ParsedRule[]): void;
  /** See `StreamNames.ruleNaming`. */
  ruleNaming(stream: string, isExact: boolean): string | null;
}

/**
 * The rules of one tenant, parsed once, by principal: a client's are found without looking at those of others. `select` costs what it finds.
 * A rule with an invalid address concerns no client. The personal rules of the catalogue are not put here, but looked up.
 */
export class RuleSet implements TenantRules {
  readonly #tenant: string;
  readonly #personal: PersonalRules | null;
  readonly #streamNames = new StreamNames();
  readonly #places = new Map<string, Place>();
  /** How many rules are about each kind of thing. */
  readonly #counts = new Map<AccessThing, number>();
  readonly #any: Bucket = new Map();
  readonly #users = new Map<string, Bucket>();
  readonly #roles = new Map<string, Bucket>();
  readonly #clients = new Map<string, Bucket>();
  readonly #networks = new AddressTable<Bucket>();

  constructor(tenant = '', personal: PersonalRules | null = null) {
    this.#tenant = tenant;
    this.#personal = personal;
  }

  get size(): number {
    return this.#places.size + (this.#personal?.countIn(this.#tenant) ?? 0);
  }

  get namesRoles(): boolean {
    return this.#roles.size > 0;
  }

  put(name: string, rule: AccessRule): void {
    this.delete(name);
    const parsed = parseRule(name, rule);
    // A closing rule decides for no client: it only counts as a rule about its kind, and names its streams.
    const place = parsed.isClosing ? nowhere() : this.#placeOf(rule.principal);
    place.bucket.set(name, parsed);
    this.#count(parsed.thing, 1);
    if (parsed.thing === 'stream') this.#streamNames.add(parsed);
    this.#places.set(name, place);
  }

  delete(name: string): void {
    const place = this.#places.get(name);
    if (place === undefined) return;
    this.#places.delete(name);
    const gone = place.bucket.get(name);
    if (gone !== undefined) this.#count(gone.thing, -1);
    if (gone?.thing === 'stream') this.#streamNames.delete(gone);
    place.bucket.delete(name);
    if (place.bucket.size === 0) place.close();
  }

  /** A view of these rules as they would be after the changes. It copies nothing, since a tenant may have very many rules. */
  changedBy({ deleted, written }: RuleChanges): TenantRules {
    const added = new RuleSet();
    for (const [name, rule] of written) added.put(name, rule);
    const gone = new Set([...deleted, ...written.map(([name]) => name)]);
    const goneOf = (thing: AccessThing): number => [...gone].filter((name) => this.#thingOfRule(name) === thing).length;
    return {
      namesRoles: this.namesRoles || added.namesRoles,
      speaksOf: (thing) => added.speaksOf(thing) || this.#countOf(thing) > goneOf(thing),
      select: (identity, found) => {
        const present: ParsedRule[] = [];
        this.select(identity, present);
        for (const rule of present) if (!gone.has(rule.name)) found.push(rule);
        added.select(identity, found);
      },
      selectOfRoles: (roles, found) => {
        const present: ParsedRule[] = [];
        this.selectOfRoles(roles, present);
        for (const rule of present) if (!gone.has(rule.name)) found.push(rule);
        added.selectOfRoles(roles, found);
      },
      ruleNaming: (stream, isExact) => added.ruleNaming(stream, isExact) ?? this.#streamNames.ruleNaming(stream, isExact, gone),
    };
  }

  ruleNaming(stream: string, isExact: boolean): string | null {
    return this.#streamNames.ruleNaming(stream, isExact);
  }

  speaksOf(thing: AccessThing): boolean {
    return this.#countOf(thing) > 0;
  }

  select(identity: Identity, found: ParsedRule[]): void {
    const { user, clientId, address } = identity;
    this.#personal?.select(this.#tenant, identity, found);
    take(this.#any, found);
    take(this.#users.get(user || ANONYMOUS_PRINCIPAL), found);
    take(this.#clients.get(clientId), found);
    const parsed = address === '' ? null : parseAddress(address);
    if (parsed === null) return;
    this.#networks.find(parsed, (bucket) => {
      take(bucket, found);
      return false;
    });
  }

  selectOfRoles(roles: readonly string[] | null, found: ParsedRule[]): void {
    if (roles !== null) {
      for (const role of roles) take(this.#roles.get(role), found);
      return;
    }
    for (const bucket of this.#roles.values()) {
      for (const rule of bucket.values()) if (!rule.isAllowing) found.push(rule);
    }
  }

  #countOf(thing: AccessThing): number {
    const personal = thing === 'topic' ? (this.#personal?.countIn(this.#tenant) ?? 0) : 0;
    return (this.#counts.get(thing) ?? 0) + personal;
  }

  #thingOfRule(name: string): AccessThing | undefined {
    return this.#personal?.has(this.#tenant, name) === true ? 'topic' : this.#places.get(name)?.bucket.get(name)?.thing;
  }

  #count(thing: AccessThing, amount: number): void {
    this.#counts.set(thing, (this.#counts.get(thing) ?? 0) + amount);
  }

  #placeOf({ kind, value }: AccessRule['principal']): Place {
    switch (kind) {
      case 'any':
        return { bucket: this.#any, close: () => {} };
      case 'user':
        return { bucket: bucketOf(this.#users, value), close: () => this.#users.delete(value) };
      case 'role':
        return { bucket: bucketOf(this.#roles, value), close: () => this.#roles.delete(value) };
      case 'client':
        return { bucket: bucketOf(this.#clients, value), close: () => this.#clients.delete(value) };
      case 'address': {
        const network = parseNetwork(value);
        if (network === null) return nowhere();
        return { bucket: this.#bucketOfNetwork(network), close: () => this.#networks.delete(network) };
      }
    }
  }

  #bucketOfNetwork(network: IpNetwork): Bucket {
    const known = this.#networks.get(network);
    if (known !== undefined) return known;
    const bucket: Bucket = new Map();
    this.#networks.set(network, bucket);
    return bucket;
  }
}

/** The place of a rule that concerns no client. */
function nowhere(): Place {
  return { bucket: new Map(), close: () => {} };
}

function bucketOf(buckets: Map<string, Bucket>, value: string): Bucket {
  const known = buckets.get(value);
  if (known !== undefined) return known;
  const bucket: Bucket = new Map();
  buckets.set(value, bucket);
  return bucket;
}

function take(bucket: Bucket | undefined, found: ParsedRule[]): void {
  if (bucket !== undefined) for (const rule of bucket.values()) found.push(rule);
}

/** Whether a rule with this principal is about the client. */
export function concerns({ kind, value }: AccessRule['principal'], { user, clientId, address, roles }: Identity): boolean {
  switch (kind) {
    case 'any':
      return true;
    case 'user':
      return value === (user || ANONYMOUS_PRINCIPAL);
    case 'role':
      return roles?.includes(value) === true;
    case 'client':
      return value === clientId;
    case 'address':
      return containsAddress(parseNetwork(value), parseAddress(address));
  }
}
