import { type AccessThing, isPersonalRule, type PersonalKind, thingOf } from '../../base/access-actions.js';
import { assert } from '../../base/assert.js';
import { hasSecretKeys } from '../../base/secret-keys.js';
import type { AccessIndexes, RulePlace } from '../ports.js';
import { AccessStore } from './access-store.js';
import { EncodedTable, type TableLayout } from './encoded-table.js';
import type { ResourceRecord } from './resources.js';

/*
  The users and access rules of the catalogue. A fleet has one of each for every device, so they are encoded, and all threads read one copy.
  Nothing of this layout is stored on a disk. The parts of a key are separated by U+0000.

    u tenant name                        the user (record-forms.ts)
    s tenant name                        index: users with a secret key
    w tenant name                        index: users with an old password
    r tenant name                        the rule
    p tenant kind principal name         index: personal rules, which are about topics and name one user or client
    c tenant thing name                  index: all other rules
    o tenant order name                  index: rules in the order in which they decide
    n ...                                counters (access-store.ts)
*/

type User = ResourceRecord<'user'>;
type Rule = ResourceRecord<'acl-rule'>;

const SEPARATOR = '\u0000';
const ORDER_DIGITS = 16;

const join = (...parts: readonly string[]): string => parts.join(SEPARATOR);
const orderKey = ({ tenant, order, name }: RulePlace): string => join(tenant, String(order).padStart(ORDER_DIGITS, '0'), name);
const personalCounter = (tenant: string, kind: string): string => `p${join(tenant, kind)}`;

const USERS: TableLayout<'user'> = {
  kind: 'user',
  prefix: 'u',
  indexKeys: (user) => (hasSecretKeys(user) ? [`s${join(user.tenant, user.name)}`] : []),
  counterOf: () => null,
};

const RULES: TableLayout<'acl-rule'> = {
  kind: 'acl-rule',
  prefix: 'r',
  indexKeys: (rule) => {
    const { tenant, name, principal } = rule;
    const byUse = isPersonalRule(rule)
      ? `p${join(tenant, principal.kind, principal.value, name)}`
      : `c${join(tenant, thingOf(rule.actions), name)}`;
    return [byUse, `o${orderKey(rule)}`];
  },
  counterOf: (rule) => (isPersonalRule(rule) ? personalCounter(rule.tenant, rule.principal.kind) : null),
};

export class AccessTables implements AccessIndexes {
  readonly store: AccessStore;
  readonly users: EncodedTable<'user'>;
  readonly rules: EncodedTable<'acl-rule'>;

  constructor(store: AccessStore = new AccessStore()) {
    this.store = store;
    this.users = new EncodedTable(store, USERS);
    this.rules = new EncodedTable(store, RULES);
  }

  usersWithSecretKeys(): User[] {
    return Array.from(this.store.entries('s'), ([key]) => indexed(this.users.get(key.slice(1))));
  }

  countPersonalRules(tenant: string, kind: PersonalKind): number {
    return this.store.counter(personalCounter(tenant, kind));
  }

  personalRules(tenant: string, kind: PersonalKind, principal: string): Rule[] {
    return Array.from(this.store.entries(`p${join(tenant, kind, principal, '')}`), ([key]) => this.#ruleOf(key));
  }

  commonRules(): Rule[] {
    return Array.from(this.store.entries('c'), ([key]) => this.#ruleOf(key));
  }

  hasRuleAbout(tenant: string, thing: AccessThing, except: string): boolean {
    const prefixes = [`c${join(tenant, thing, '')}`, ...(thing === 'topic' ? [`p${join(tenant, '')}`] : [])];
    for (const prefix of prefixes) for (const [key] of this.store.entries(prefix)) if (nameIn(key) !== except) return true;
    return false;
  }

  rulesInOrder(tenant: string, after: RulePlace | null, limit: number): Rule[] {
    const prefix = tenant === '' ? '' : join(tenant, '');
    const from = after === null ? '' : orderKey(after) + SEPARATOR;
    if (from > prefix && !from.startsWith(prefix)) return [];
    const rules: Rule[] = [];
    for (const [key] of this.store.entries(`o${prefix}`, from > prefix ? from.slice(prefix.length) : '')) {
      if (rules.length === limit) break;
      rules.push(this.#ruleOf(key));
    }
    return rules;
  }

  #ruleOf(indexKey: string): Rule {
    return indexed(this.rules.get(join(indexKey.slice(1, indexKey.indexOf(SEPARATOR)), nameIn(indexKey))));
  }
}

function nameIn(indexKey: string): string {
  return indexKey.slice(indexKey.lastIndexOf(SEPARATOR) + 1);
}

function indexed<T>(record: T | null): T {
  assert(record !== null, 'an index has only records that exist');
  return record;
}
