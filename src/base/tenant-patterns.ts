import { matchesGlob } from './glob.js';

/*
  Lists filter their rows by a tenant pattern: empty for all tenants, or a text with the wildcards * and ?. A tenant's name may contain
  those two characters itself, so a name must go through `patternOfTenant` before it is used as a pattern.
*/

/** Marks the rest of a pattern as a literal name. No tenant's name contains a control character. */
const LITERAL = '\u0000';
const WILDCARD = /[*?]/;

/** The pattern that matches this tenant and no other. */
export function patternOfTenant(name: string): string {
  return WILDCARD.test(name) ? LITERAL + name : name;
}

export function matchesTenant(pattern: string, tenant: string): boolean {
  if (pattern === '') return true;
  return pattern.startsWith(LITERAL) ? pattern.slice(LITERAL.length) === tenant : matchesGlob(pattern, tenant);
}
