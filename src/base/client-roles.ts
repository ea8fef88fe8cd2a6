/* Roles of messaging clients. A role is only a name: users and authentication sources give it, and access rules refer to it. */

export const USER_ROLES_MAX = 64;

export const NO_ROLES: readonly string[] = [];

/** The field `roles` of a stored record or an identity: sorted, without duplicates, and absent if empty. */
export function rolesField(roles: readonly string[] = NO_ROLES): { readonly roles?: readonly string[] } {
  return roles.length === 0 ? {} : { roles: [...new Set(roles)].sort() };
}

/** Parses names that are separated by commas. */
export function splitRoles(text: string): string[] {
  return text
    .split(',')
    .map((role) => role.trim())
    .filter((role) => role !== '');
}
