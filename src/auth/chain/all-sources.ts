import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import { BUILT_IN_SOURCES, chainOf, UNVERIFIED_SOURCE } from '../../settings/auth-chain.js';
import type { AuthSettings } from '../../settings/auth-schema.js';
import type { PasswordChecker } from '../passwords/password-checker.js';
import { AccountSource } from '../sources/account-source.js';
import { checksTenant } from '../sources/checks-tenant.js';
import { openSource } from '../sources/open-source.js';
import { ShownIdentity } from '../sources/shown-identity.js';
import type { Source } from '../sources/source.js';
import { UnverifiedName } from '../sources/unverified-name.js';
import { CatalogueUsers } from '../sources/users.js';
import type { UserBook } from '../user-book.js';
import { Chain } from './chain.js';
import { GuardedSource, type SourceRules } from './guarded-source.js';

export interface AllSourcesParts {
  readonly auth: AuthSettings;
  readonly users: UserBook;
  readonly checker: PasswordChecker;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Limits of sources that answer from memory: they are never reached. */
const BUILT_IN: Omit<SourceRules, 'name'> = {
  ...{ listeners: [], tenants: [], timeout: 60_000, cache_ttl: 0, on_failure: 'deny', connections: 65_536 },
};

/** Longer than anybody waits for an answer. */
const CLOSE_AFTER_MS = 60_000;

/** The sources that some chain names, and the chains. */
export class AllSources {
  byName: ReadonlyMap<string, GuardedSource>;
  #auth: AuthSettings;
  readonly #parts: AllSourcesParts;
  readonly #chains = new Map<string, Chain>();

  /** @throws BrokerError if one cannot be opened; the others are closed then. */
  static async open(parts: AllSourcesParts): Promise<AllSources> {
    const { auth, users, clock, log } = parts;
    const sources = new Map<string, GuardedSource>();
    const add = (rules: SourceRules, source: Source): void => {
      sources.set(rules.name, new GuardedSource(rules, source, clock, log, true));
    };
    add({ ...BUILT_IN, name: 'users' }, new AccountSource(new CatalogueUsers(users, clock))); // Also of enhanced authentication.
    for (const name of ['certificate', 'psk'] as const) add({ ...BUILT_IN, name }, new ShownIdentity(name, users));
    const all = new AllSources(parts, sources);
    await all.take(auth);
    return all;
  }

  private constructor(parts: AllSourcesParts, builtIn: ReadonlyMap<string, GuardedSource>) {
    this.#auth = parts.auth;
    this.#parts = parts;
    this.byName = builtIn;
  }

  /**
   * The sources that these settings name, from now on. One that they say nothing new of stays, with its connections and its memory; one that is gone
   * is closed when all questions that were sent to it have an answer. @throws BrokerError if one cannot be opened: then all is as it was.
   */
  async take(auth: AuthSettings): Promise<void> {
    const { clock, log } = this.#parts;
    const named = new Set([auth.chain, ...auth.listeners.map(({ chain }) => chain)].flat());
    const now = new Map([...this.byName].filter(([name]) => BUILT_IN_SOURCES.includes(name)));
    if (named.has(UNVERIFIED_SOURCE)) {
      const rules = { ...BUILT_IN, name: UNVERIFIED_SOURCE };
      now.set(rules.name, this.byName.get(rules.name) ?? new GuardedSource(rules, new UnverifiedName(), clock, log, false));
    }
    const opened: GuardedSource[] = [];
    try {
      for (const settings of auth.sources) {
        if (!named.has(settings.name)) continue;
        const known = this.byName.get(settings.name);
        const isSame = known !== undefined && JSON.stringify(known.rules) === JSON.stringify(settings);
        const source = isSame
          ? known
          : new GuardedSource(settings, await openSource(settings, clock, log), clock, log, checksTenant(settings));
        if (!isSame) opened.push(source);
        now.set(settings.name, source);
      }
    } catch (error) {
      await Promise.allSettled(opened.map((source) => source.close()));
      throw error;
    }
    const gone = [...this.byName].filter(([name, source]) => now.get(name) !== source).map(([, source]) => source);
    this.byName = now;
    this.#auth = auth;
    this.#chains.clear();
    if (gone.length > 0) setTimeout(() => void Promise.allSettled(gone.map((source) => source.close())), CLOSE_AFTER_MS).unref();
  }

  chainOf(listener: string): Chain {
    const known = this.#chains.get(listener);
    if (known !== undefined) return known;
    const sources = chainOf(this.#auth, listener).flatMap((name) => this.byName.get(name) ?? []); // The settings were checked: there are all.
    const chain = new Chain(sources, this.#parts.checker);
    this.#chains.set(listener, chain);
    return chain;
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.byName.values()].map((source) => source.close()));
  }
}
