import { type Identity, identityIn, isTemporary, type Origin, type Verdict } from '../../auth/ports.js';
import { DEFAULT_TENANT } from '../../base/tenant-names.js';
import type { ShardContext } from '../topics/context.js';
import { chooseTenant } from '../topics/tenants/tenant-choice.js';

export interface LogInAsk {
  /** Its chain of sources is asked. */
  readonly listener: string;
  readonly address: string;
  /** The password is in base64. Null: an anonymous client. */
  readonly credentials: { readonly userName: string; readonly password: string } | null;
  /** A user who may not log in from this address, whatever its password is. */
  readonly refusedUser: string | null;
  /** Asks for `bannedIn`. */
  readonly listsBans?: true;
  /** The caller understands `Unchecked`. */
  readonly takesUnchecked?: true;
}

export interface LoggedIn extends Identity {
  /** The other tenants in which the user is banned. */
  readonly bannedIn?: readonly string[];
}

/** The credentials cannot be checked now, and the client should try again. */
export interface Unchecked {
  readonly uncheckedBecause: string;
}

/** Checks the credentials of an HTTP request as those of a client, and audits a refusal. @returns null if they are refused. */
async function logIn(
  context: ShardContext,
  { listener, address, credentials, refusedUser, listsBans, takesUnchecked }: LogInAsk,
): Promise<LoggedIn | Unchecked | null> {
  const origin: Origin = { listener, address, port: 0, isEncrypted: false, certificate: null, pskIdentity: '', tenant: '' };
  const user = credentials?.userName.slice(0, 512) ?? null;
  const choice = chooseTenant(context, { clientId: '', username: user, tenant: null }, origin);
  const refuse = (what: 'authentication' | 'ban', why: string): null => {
    const tenant = typeof choice === 'string' ? DEFAULT_TENANT : choice.tenant;
    context.accessEvents.refused({ what, why, tenant, clientId: listener, user: user ?? '', address });
    return null;
  };
  if (typeof choice === 'string' || (refusedUser !== null && choice.userName === refusedUser))
    return refuse('authentication', 'not-authorized');
  const password = credentials === null ? null : Buffer.from(credentials.password, 'base64');
  const verdict = await new Promise<Verdict>((resolve) => {
    context.authenticator.authenticate({ ...origin, protocol: 'amqp', ...choice, password }, resolve);
  });
  if (verdict.kind === 'refused') {
    refuse('authentication', verdict.why);
    return takesUnchecked === true && isTemporary(verdict) ? { uncheckedBecause: verdict.sentence } : null;
  }
  const { identity } = verdict;
  if (credentials !== null && identity.source === '') return refuse('authentication', 'bad-credentials'); // No source has checked them.
  const { gate, tenants } = context;
  const ban = gate.banOf(identity);
  if (ban !== null) return refuse('ban', ban.reason);
  if (listsBans !== true) return identity;
  return { ...identity, bannedIn: [...tenants.facts.keys()].filter((tenant) => gate.banOf(identityIn(tenant, identity, '')) !== null) };
}

export const LOGIN_QUERIES = [{ name: 'log-in', on: 'all', run: logIn }] as const;
