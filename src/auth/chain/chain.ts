import type { StoredPassword } from '../../base/stored-password.js';
import type { PasswordChecker } from '../passwords/password-checker.js';
import type { ConnectFacts } from '../ports.js';
import type { Judgement } from '../sources/source.js';
import { type Grant, TooBusy } from '../sources/source.js';
import type { Attempt } from './attempt.js';
import type { GuardedSource } from './guarded-source.js';

export type ChainOutcome =
  | { readonly kind: 'allowed'; readonly grant: Grant; readonly source: string }
  | { readonly kind: 'denied'; readonly source: string; readonly sentence: string }
  /** No source knows the client. */
  | { readonly kind: 'unknown' }
  | { readonly kind: 'unavailable'; readonly source: string }
  | { readonly kind: 'busy' };

/*
  Sources in their order, until one decides:

    source says     allowed        denied        ignored    failed: on_failure = "deny"     "ignore"
    chain           lets it in     refuses it    next       refuses it, unavailable         next

  If all have been asked and none knew the client, but one did not answer, it is that one which would have known, perhaps: unavailable.
*/
export class Chain {
  readonly sources: readonly GuardedSource[];
  readonly #checker: PasswordChecker;

  constructor(sources: readonly GuardedSource[], checker: PasswordChecker) {
    this.sources = sources;
    this.#checker = checker;
  }

  /** Never rejects. */
  async judge(facts: ConnectFacts, attempt?: Attempt): Promise<ChainOutcome> {
    try {
      return await this.#judge(facts, attempt);
    } catch (error) {
      if (error instanceof TooBusy) return { kind: 'busy' };
      throw error;
    }
  }

  async #judge(facts: ConnectFacts, attempt: Attempt | undefined): Promise<ChainOutcome> {
    let silent = '';
    for (const guarded of this.sources) {
      const { name: source, on_failure } = guarded.rules;
      const answer = await guarded.judge(facts);
      switch (answer.kind) {
        case 'allowed':
          guarded.counters.success += 1;
          return { kind: 'allowed', grant: answer.grant, source };
        case 'account': {
          const grant = await this.#grantFor(answer, facts, attempt);
          if (typeof grant === 'string') guarded.counters.failure += 1;
          else guarded.counters.success += 1;
          return typeof grant === 'string' ? { kind: 'denied', source, sentence: grant } : { kind: 'allowed', grant, source };
        }
        case 'denied':
          guarded.counters.failure += 1;
          return { kind: 'denied', source, sentence: answer.sentence };
        case 'busy':
          return { kind: 'busy' };
        case 'failed':
          if (on_failure === 'deny') return { kind: 'unavailable', source };
          silent = source;
          break;
        case 'ignored':
          guarded.counters.ignored += 1;
      }
    }
    if (silent !== '') return { kind: 'unavailable', source: silent };
    const { tenant, userName, password, address } = facts;
    if (password !== null && userName !== null) await this.#checker.waste(`${tenant}\n${userName}`, password, { address, attempt });
    return { kind: 'unknown' };
  }

  /** Returns the grant with the stamp of the password that the client gave, or why the client is refused. */
  async #grantFor(
    { password, grant }: Extract<Judgement, { kind: 'account' }>,
    facts: ConnectFacts,
    attempt: Attempt | undefined,
  ): Promise<Grant | string> {
    const fault = await this.#faultOf(password, facts, attempt);
    if (fault === null) return grant;
    const { old } = grant;
    return old !== undefined && (await this.#faultOf(old.password, facts, attempt)) === null ? { ...grant, stamp: old.stamp } : fault;
  }

  async #faultOf(stored: StoredPassword | null, { password, address }: ConnectFacts, attempt: Attempt | undefined): Promise<string | null> {
    if (stored === null) return 'password login is disabled for this user';
    if (password === null) return 'no password was given';
    return (await this.#checker.check(stored, password, { address, attempt })) ? null : 'wrong password';
  }
}
