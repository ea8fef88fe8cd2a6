import { type Client, type Entry, Filter } from 'ldapts';
import type { LdapSettings } from '../../settings/auth-source-schema.js';
import type { AccessRule, ConnectFacts, Identity } from '../ports.js';
import { isTrue } from './account-row.js';
import { factsOf, keyParts, stampOf } from './account-source.js';
import { Connections } from './connections.js';
import { faultOf, LdapServer, refusalOf } from './ldap-connection.js';
import { NO_ATTRIBUTES, nameAttributesOf, namesOfBound, spellingIn, valuesOfDn } from './ldap-name.js';
import { parseLdapPassword } from './ldap-password.js';
import { grantedRoles } from './outside-roles.js';
import { grantedTopics, rulesOf } from './outside-rules.js';
import { denied, type Grant, IGNORED, type Judgement, type Recheck, type Source, SourceFault } from './source.js';
import { isKnownLater, Template } from './templates.js';

const UNKNOWN_SPELLING = denied(
  'the directory does not show this user name in the entry; use base_dn and filter with a readable attribute',
);

/*
  A directory. Three ways:

    user_dn                                  bind as uid=alice,ou=people,...: the directory decides
    base_dn, filter, method = "bind"         search the entry (as bind_dn), then bind as it
    base_dn, filter, method = "compare"      search the entry, and compare with the hash in it

  Names of clients are escaped where they stand: in a filter by RFC 4515, in a name by RFC 4514. An empty password never binds: directories take that for
  an anonymous bind, and say yes.
*/
export class Ldap implements Source {
  readonly recheck: Recheck | null;
  readonly tellsChanges = false;
  onChanged: () => void = () => {};
  readonly #settings: LdapSettings;
  readonly #filter: Template;
  readonly #nameAttributes: readonly string[];
  readonly #userDn: Template | null;
  /** Bound as bind_dn, or as the client that came last. */
  readonly #searchers: Connections<Client>;
  readonly #binders: Connections<Client>;

  /** @throws RangeError, BrokerError RMQ-1001. */
  constructor(settings: LdapSettings) {
    const { filter, user_dn, bind_dn, bind_password, timeout } = settings;
    this.#settings = settings;
    this.#filter = new Template(filter);
    this.#nameAttributes = nameAttributesOf(filter);
    this.#userDn = user_dn === '' ? null : new Template(user_dn);
    const server = new LdapServer(settings);
    this.#searchers = new Connections(timeout, () => server.open(bind_dn, bind_password));
    this.#binders = new Connections(timeout, () => server.open('', ''));
    const { places } = this.#userDn ?? this.#filter;
    this.recheck =
      (this.#userDn === null || settings.group_base_dn !== '') && isKnownLater(places)
        ? {
            keyOf: (identity) => JSON.stringify(keyParts(places, factsOf(identity))),
            ask: (identity) => this.#recheck(identity),
          }
        : null;
  }

  async judge(facts: ConnectFacts): Promise<Judgement> {
    const { userName, password } = facts;
    if (userName === null || userName === '') return IGNORED;
    if (this.#userDn !== null) {
      if (password === null || password.length === 0) return denied('no password was given');
      return await this.#bindByName(this.#userDn.fill(facts, escapeDn), userName, password);
    }
    const entry = await this.#search(facts);
    if (entry === null) return IGNORED;
    const names = [...this.#nameAttributes.flatMap((attribute) => valuesOf(entry, attribute)), ...valuesOfDn(entry)];
    const user = this.#userOf(names, userName);
    if (user === null) return UNKNOWN_SPELLING;
    const grant = await this.#grantOf(entry, user);
    if (this.#settings.method === 'compare') return { kind: 'account', password: this.#passwordOf(entry), grant };
    if (password === null || password.length === 0) return denied('no password was given');
    const refusal = await this.#binders.ask((client) => bind(client, entry.dn, password));
    return refusal === null ? { kind: 'allowed', grant } : denied(refusal);
  }

  memoryKeyOf(facts: ConnectFacts): readonly (string | Uint8Array)[] {
    const password = this.#settings.method === 'bind' ? (facts.password ?? '') : '';
    return [password, ...keyParts((this.#userDn ?? this.#filter).places, facts)];
  }

  close(): Promise<void> {
    this.#searchers.close();
    this.#binders.close();
    return Promise.resolve();
  }

  async #recheck(identity: Identity): Promise<Grant | null> {
    if (this.#userDn !== null) return await this.#grantOfDn(this.#userDn.fill(factsOf(identity), escapeDn), identity.user);
    const entry = await this.#search(factsOf(identity));
    return entry === null ? null : await this.#grantOf(entry, identity.user);
  }

  /** null: there is none. */
  #search(facts: ConnectFacts): Promise<Entry | null> {
    const { base_dn, publish_attribute, subscribe_attribute, superuser_attribute, method, password_attribute } = this.#settings;
    const wanted = [publish_attribute, subscribe_attribute, superuser_attribute, method === 'compare' ? password_attribute : ''];
    const attributes = [...this.#nameAttributes, ...wanted.filter((name) => name !== '')];
    const filter = this.#filter.fill(facts, (value) => Filter.escape(value));
    const options = { scope: 'sub', filter, sizeLimit: 2, attributes: attributes.length > 0 ? attributes : [NO_ATTRIBUTES] } as const;
    return this.#searchers.ask(async (client) => {
      const found = await client.search(base_dn, options).catch((error: unknown) => {
        throw faultOf(error);
      });
      if (found.searchEntries.length > 1) throw new SourceFault('the filter finds more than one entry');
      return found.searchEntries[0] ?? null;
    });
  }

  async #bindByName(dn: string, userName: string, password: Uint8Array): Promise<Judgement> {
    const namesOrRefusal = await this.#binders.ask(
      async (client) =>
        (await bind(client, dn, password)) ??
        (await namesOfBound(client, dn).catch((error: unknown) => {
          throw faultOf(error);
        })),
    );
    if (typeof namesOrRefusal === 'string') return denied(namesOrRefusal);
    const user = this.#userOf(namesOrRefusal, userName);
    return user === null ? UNKNOWN_SPELLING : { kind: 'allowed', grant: await this.#grantOfDn(dn, user) };
  }

  /** A directory that is asked by something else, such as the client identifier, has no spelling of the user name. */
  #userOf(names: readonly string[], userName: string): string | null {
    return (this.#userDn ?? this.#filter).places.includes('username') ? spellingIn(names, userName) : userName;
  }

  /** Searches the groups of a user. With a size limit, the driver would hide that the directory has cut the list short. */
  async #rolesOf(dn: string, user: string): Promise<Pick<Grant, 'roles'>> {
    const { group_base_dn, group_filter, group_name_attribute } = this.#settings;
    if (group_base_dn === '') return {};
    const filter = group_filter.replace(/\$\{(dn|username)\}/g, (_, place) => Filter.escape(place === 'dn' ? dn : user));
    const { searchEntries } = await this.#searchers.ask((client) =>
      client.search(group_base_dn, { scope: 'sub', filter, attributes: [group_name_attribute] }).catch((error: unknown) => {
        throw faultOf(error);
      }),
    );
    return grantedRoles(searchEntries.flatMap((group) => valuesOf(group, group_name_attribute)));
  }

  async #grantOfDn(dn: string, user: string): Promise<Grant> {
    return { user, isSuperuser: false, rules: null, expiresAtMs: 0, stamp: '', ...(await this.#rolesOf(dn, user)) };
  }

  async #grantOf(entry: Entry, user: string): Promise<Grant> {
    const { publish_attribute, subscribe_attribute, superuser_attribute, method } = this.#settings;
    return {
      user,
      isSuperuser: superuser_attribute !== '' && valuesOf(entry, superuser_attribute).some(isTrue),
      rules: publish_attribute === '' && subscribe_attribute === '' ? null : this.#rulesOf(entry),
      ...(await this.#rolesOf(entry.dn, user)),
      expiresAtMs: 0,
      stamp: method === 'compare' ? stampOf(this.#passwordOf(entry)) : '',
    };
  }

  #rulesOf(entry: Entry): AccessRule[] {
    const { publish_attribute, subscribe_attribute } = this.#settings;
    const rows = [
      ...(publish_attribute === '' ? [] : grantedTopics('publish', valuesOf(entry, publish_attribute))),
      ...(subscribe_attribute === '' ? [] : grantedTopics('subscribe', valuesOf(entry, subscribe_attribute))),
    ];
    return rulesOf(rows);
  }

  #passwordOf(entry: Entry): ReturnType<typeof parseLdapPassword> {
    for (const value of valuesOf(entry, this.#settings.password_attribute)) {
      const password = parseLdapPassword(value);
      if (password !== null) return password;
    }
    return null;
  }
}

/** null: the directory lets it in; else why not. */
function bind(client: Client, dn: string, password: Uint8Array): Promise<string | null> {
  return client.bind(dn, Buffer.from(password).toString()).then(() => null, refusalOf);
}

function valuesOf(entry: Entry, attribute: string): string[] {
  const name = Object.keys(entry).find((key) => key.toLowerCase() === attribute.toLowerCase());
  const value = name === undefined ? [] : entry[name];
  return (Array.isArray(value) ? value : [value]).map((one) => one.toString());
}

/** A value in a distinguished name, RFC 4514 §2.4. */
export function escapeDn(value: string): string {
  return value.replace(/[\\,+"<>;=]|^[ #]| $/g, '\\$&').replaceAll('\0', '\\00');
}
