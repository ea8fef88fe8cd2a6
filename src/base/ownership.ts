import { type KnownNames, splitAtTenant } from './user-names.js';

/** The user to whom a session, a consumer group or a transactional id belongs. */
export interface Owned {
  /** Empty for an anonymous client; null if it is unknown. */
  readonly owner: string | null;
  /** The owner logged in as a user of the catalogue. Other sources do not tell when an account is deleted. */
  readonly isOwnerStored: boolean;
}

/** A name is kept for its owner while that user exists. What an anonymous client or a deleted user has left goes to the next user. */
export function isKeptFromUser(users: Pick<KnownNames, 'hasUser'>, tenant: string, { owner, isOwnerStored }: Owned, user: string): boolean {
  if (owner === null || owner === '' || owner === user) return false;
  if (!isOwnerStored || users.hasUser(tenant, owner)) return true;
  // A user who visits from another tenant is named `tenant@user` here.
  const visitor = splitAtTenant(owner);
  return visitor !== null && users.hasUser(visitor.tenant, visitor.name);
}
