import type { AuthSettings } from './auth-schema.js';

/* Who is asked, and who need say nothing, by listener. Apart from the schema, which threads that only look this up need not load. */

/** Sources that need no settings. certificate: the name that a listener takes from a verified client certificate. psk: the identity of its key. */
export const BUILT_IN_SOURCES: readonly string[] = ['certificate', 'psk', 'users'];

/** A source that accepts any user name without a password. It needs no settings either, but exists only if a chain names it. */
export const UNVERIFIED_SOURCE = 'unverified-name';

export type SecurityProfile = 'local' | 'hardened' | 'open';

/** Whether clients that say nothing of themselves are let in by a listener. */
export function takesAnonymous(auth: AuthSettings, profile: SecurityProfile, listenerName: string): boolean {
  const own = auth.listeners.find(({ name }) => name === listenerName)?.anonymous ?? 'auto';
  const wanted = own === 'auto' ? auth.anonymous : own;
  return wanted === 'auto' ? profile !== 'hardened' : wanted;
}

export function chainOf(auth: AuthSettings, listenerName: string): readonly string[] {
  const own = auth.listeners.find(({ name }) => name === listenerName)?.chain ?? [];
  return own.length > 0 ? own : auth.chain;
}
