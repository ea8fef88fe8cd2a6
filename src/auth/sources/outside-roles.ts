import { rolesField } from '../../base/client-roles.js';
import { type Grant, SourceFault } from './source.js';

/* Roles that come from a token or a directory. A list that cannot be taken whole refuses the login, because a rule may deny by a role. */

const ROLES_MAX = 1024;
const ROLE_LENGTH_MAX = 255;
/** OAuth separates the values of these claims by spaces (RFC 8693 §4.2). */
const SCOPE_CLAIMS: readonly string[] = ['scope', 'scp'];

/** @throws SourceFault. */
export function grantedRoles(names: readonly unknown[]): Pick<Grant, 'roles'> {
  if (names.length > ROLES_MAX) throw new SourceFault(`the user has ${names.length} roles; the limit is ${ROLES_MAX}`);
  if (!names.every((name) => typeof name === 'string')) throw new SourceFault('roles must be a string or a list of strings');
  // No rule can name an empty or a longer role.
  return rolesField(names.filter((name) => name !== '' && name.length <= ROLE_LENGTH_MAX));
}

/** @param name a claim, which may contain dots itself, or else a path such as `realm_access.roles`. @throws SourceFault. */
export function rolesOfClaim(claims: object, name: string): Pick<Grant, 'roles'> {
  if (name === '') return {};
  const claim = memberOf(claims, name) ?? name.split('.').reduce(memberOf, claims) ?? [];
  if (typeof claim === 'string' && SCOPE_CLAIMS.includes(name)) return grantedRoles(claim.split(' '));
  return grantedRoles(Array.isArray(claim) ? claim : [claim]);
}

function memberOf(value: unknown, key: string): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
}
