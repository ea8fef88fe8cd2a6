import type { Identity } from '../../../auth/ports.js';

/*
  A queue moves messages with the rights of the users who have declared it. `QueueEntry.declaredBy` stores them as JSON:

    { ...the first declarer, "later": [ the later ones, oldest first ] }

  A later declarer is added and does not replace the first, so a user with fewer rights cannot cut a queue off.
*/

const LATER_MAX = 7;

export type StoredIdentity = Omit<Identity, 'expiresAtMs' | 'queueLimits'>;

export function declarersIn(text: string): StoredIdentity[] {
  const { later = [], ...first } = JSON.parse(text) as StoredIdentity & { readonly later?: StoredIdentity[] }; // Only the broker writes it.
  return [first, ...later];
}

/**
 * Adds the declarer in `added` to those in `stored`. @returns null if nothing changes.
 * @param mayEvict whether a full list drops its oldest later declarer.
 */
export function withDeclarer(stored: string, added: string, mayEvict: boolean): string | null {
  if (stored === added) return null;
  const [first, ...later] = declarersIn(stored);
  const [declarer] = declarersIn(added);
  // An administrator who declares another user's queue must not exempt it from the access rules for good.
  if (first.isSuperuser || declarer.isSuperuser || (later.length >= LATER_MAX && !mayEvict)) return null;
  if ([first, ...later].map(keyOf).includes(keyOf(declarer))) return null;
  return JSON.stringify({ ...first, later: [...later, declarer].slice(-LATER_MAX) });
}

/** The address and the name of a connection are left out, or every new connection would rewrite the queue. */
function keyOf({ tenant, user, source, account, rules, roles }: StoredIdentity): string {
  return JSON.stringify([tenant, user, source, account, rules, roles]);
}
