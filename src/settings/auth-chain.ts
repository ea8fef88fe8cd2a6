import type { AuthSettings } from './auth-schema.js';

/* Who is asked, and who need say nothing, by listener. Apart from the schema, which threads that only look this up need not load. */

/** Sources that need no settings. certificate: the name that a listener takes from a verified client certificate. psk: the identity of its key. */
export const BUILT_IN_SOURCES: readonly string[] = ['certificate', 'psk', 'users'];

/** A source that accepts any user name without a password. It needs no settings either, but exists only if a chain names it. */
export const UNVERIFIED_SOURCE = 'unverified-name';

export type SecurityProfile = 'local' | 'hardened' | 'open';

/**
 * Whether a listener admits clients without credentials. By default it does until the broker has a user or an authentication source.
 * @param hasHadCredentials is the catalogue's answer. With false, the result says whether the settings alone allow such clients.
 */
export function takesAnonymous(auth: AuthSettings, profile: SecurityProfile, listenerName: string, hasHadCredentials: boolean): boolean {
  const own = auth.listeners.find(({ name }) => name === listenerName)?.anonymous ?? 'auto';
  const wanted = own === 'auto' ? auth.anonymous : own;
  if (wanted !== 'auto') return wanted;
  if (profile === 'hardened') return false;
  // A chain with this source admits every client on purpose.
  return chainOf(auth, listenerName).includes(UNVERIFIED_SOURCE) || (auth.sources.length === 0 && !hasHadCredentials);
}

export function chainOf(auth: AuthSettings, listenerName: string): readonly string[] {
  const own = auth.listeners.find(({ name }) => name === listenerName)?.chain ?? [];
  return own.length > 0 ? own : auth.chain;
}
