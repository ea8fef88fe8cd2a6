import type { Clock } from '../../base/clock.js';
import { describeError } from '../../base/errors.js';
import type { PasswordChecker } from '../passwords/password-checker.js';
import type { ConnectFacts } from '../ports.js';
import type { Judgement } from '../sources/source.js';
import type { GuardedSource } from './guarded-source.js';

/** found: it has an account of this name, and no password was given. right, wrong: the password. allowed, denied: it judges by itself. */
export interface SourceTested {
  readonly outcome: 'found' | 'right' | 'wrong' | 'allowed' | 'denied' | 'unknown' | 'failed';
  /** In words, without the password. */
  readonly text: string;
  /** Until the source answered. */
  readonly ms: number;
  /** Null: it says nothing of that. */
  readonly isSuperuser: boolean | null;
  readonly rules: number | null;
}

const PASSWORD_IN_URL = /([a-z+]+:\/\/[^/@:\s]*:)[^@\s]*@/gi;
const MS_DIGITS = 10;

/** Asks a source what it says of a user now. Never rejects. Nothing of it counts as a login. */
export async function testSource(
  guarded: GuardedSource,
  facts: ConnectFacts,
  checker: PasswordChecker,
  clock: Clock,
): Promise<SourceTested> {
  const startedMs = clock.monotonicMs();
  const answer = await guarded.consult(facts).then(
    (judgement) => ({ judgement, why: '' }),
    (error: unknown) => ({ judgement: null, why: withoutSecrets(describeError(error), facts) }),
  );
  const ms = Math.round((clock.monotonicMs() - startedMs) * MS_DIGITS) / MS_DIGITS;
  if (answer.judgement === null) return { outcome: 'failed', text: answer.why, ms, isSuperuser: null, rules: null };
  const { judgement } = answer;
  const grant = judgement.kind === 'account' || judgement.kind === 'allowed' ? judgement.grant : null;
  const said = { ms, isSuperuser: grant?.isSuperuser ?? null, rules: grant?.rules?.length ?? null };
  const { outcome, text } = await outcomeOf(judgement, facts, checker);
  return { outcome, text: grant?.roles === undefined ? text : `${text}; roles: ${grant.roles.join(', ')}`, ...said };
}

async function outcomeOf(
  judgement: Judgement,
  facts: ConnectFacts,
  checker: PasswordChecker,
): Promise<Pick<SourceTested, 'outcome' | 'text'>> {
  if (judgement.kind === 'allowed') return { outcome: 'allowed', text: 'the source accepts the user' };
  if (judgement.kind === 'denied') return { outcome: 'denied', text: withoutSecrets(judgement.sentence, facts) };
  if (judgement.kind === 'ignored') return { outcome: 'unknown', text: 'the source does not know the user' };
  const { password: stored } = judgement;
  if (stored === null) return { outcome: 'found', text: 'the user exists, but password login is disabled' };
  if (facts.password === null) return { outcome: 'found', text: 'the user exists and has a password' };
  try {
    const isRight = await checker.check(stored, facts.password, { address: '' });
    const old = judgement.grant.old?.password ?? null;
    if (!isRight && old !== null && (await checker.check(old, facts.password, { address: '' })))
      return { outcome: 'right', text: 'the password is the old one, which is still accepted' };
    return isRight ? { outcome: 'right', text: 'the password is correct' } : { outcome: 'wrong', text: 'the password is wrong' };
  } catch (error) {
    return { outcome: 'failed', text: describeError(error) };
  }
}

/** Drivers quote what they were given. */
function withoutSecrets(text: string, { password }: ConnectFacts): string {
  const said = text.replace(PASSWORD_IN_URL, '$1(secret)@');
  const typed = password === null ? '' : Buffer.from(password).toString();
  return typed === '' ? said : said.replaceAll(typed, '(secret)');
}
