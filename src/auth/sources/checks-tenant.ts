import type { AuthSourceSettings } from '../../settings/auth-source-schema.js';

/** In `tenants` of a source: its accounts are valid in every tenant. */
export const EVERY_TENANT = '*';

/**
 * Whether the source is told which tenant a client wants when it verifies the credential. If it is not, it would accept the same
 * credential for every tenant. Queries for access rules do not count, because they do not decide who logs in.
 */
export function checksTenant(settings: AuthSourceSettings): boolean {
  return loginTemplatesOf(settings).some((template) => template.includes('${tenant}'));
}

function loginTemplatesOf(settings: AuthSourceSettings): readonly string[] {
  switch (settings.type) {
    case 'password-file':
      return [];
    case 'jwt':
      return Object.values(settings.claims);
    case 'http':
      return Object.values(settings.body);
    case 'ldap':
      return [settings.user_dn === '' ? settings.filter : settings.user_dn];
    case 'postgresql':
    case 'mysql':
      return [settings.query];
    case 'redis':
      return [settings.key];
    case 'mongodb':
      return Object.values(settings.filter);
  }
}
