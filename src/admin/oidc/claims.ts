import { BrokerError } from '../../base/errors.js';
import type { OidcSettings, RoleMapping } from '../../settings/oidc-schema.js';

/* Reads a person from the claims of the provider, and finds the person's role. */

export type Claims = Readonly<Record<string, unknown>>;

export interface Person {
  /** The display name. It grants no rights, because some providers let people choose it. */
  readonly name: string;
  /** The claim `sub`, which the provider never gives to another person. */
  readonly subject: string;
  /** The groups and the address that have a role, as `group:NAME` and `email:ADDRESS`. */
  readonly memberships: readonly string[];
}

const RANKS = { viewer: 0, operator: 1, admin: 2 } as const;
const NAME_LENGTH_MAX = 255;
const GROUPS_SHOWN_MAX = 10;

/** Whether the ID token lacks something that the UserInfo endpoint may have. Okta, for one, leaves the groups out of the token. */
export function needsUserInfo(claims: Claims, settings: OidcSettings): boolean {
  const { roles, groups_claim: groupsClaim } = settings;
  const lacksGroups = claimAt(claims, groupsClaim) === undefined && !hasOverage(claims, groupsClaim);
  if (lacksGroups && roles.some(({ group }) => group !== '')) return true;
  if (claims.email_verified === undefined && roles.some(({ email }) => email !== '')) return true;
  return nameIn(claims, settings) === undefined;
}

/** The ID token wins. An address and its verification always come from the same source. */
export function mergeClaims(idToken: Claims, userInfo: Claims): Claims {
  const source = idToken.email_verified === undefined && userInfo.email !== undefined ? userInfo : idToken;
  return { ...userInfo, ...idToken, email: source.email, email_verified: source.email_verified };
}

export function personOf(claims: Claims, settings: OidcSettings): Person {
  const all = new Set(groupsIn(claims, settings).map((group) => `group:${group}`));
  // Amazon Cognito sends the flag as a string.
  if (typeof claims.email === 'string' && (claims.email_verified === true || claims.email_verified === 'true'))
    all.add(emailMembership(claims.email));
  const subject = oneWord(String(claims.sub));
  return {
    name: oneWord(nameIn(claims, settings) ?? subject),
    subject,
    memberships: [...new Set(settings.roles.map(membershipOf))].filter((membership) => all.has(membership)),
  };
}

/** The highest role wins, then an entry for all tenants, then the first entry. The role and the tenant are always those of one entry. */
export function mappingFor(memberships: readonly string[], roles: readonly RoleMapping[]): RoleMapping | null {
  const matching = roles.filter((mapping) => memberships.includes(membershipOf(mapping)));
  matching.sort((a, b) => RANKS[b.role] - RANKS[a.role] || Number(a.tenant !== '') - Number(b.tenant !== ''));
  return matching[0] ?? null;
}

/** Explains to a person without a role what the provider sent. */
export function noRole({ name }: Person, claims: Claims, settings: OidcSettings): BrokerError {
  const refusal = (why: string, cure: string): BrokerError => new BrokerError('RMQ-1040', `(${name} has no role: ${why})`, { cure });
  const { roles, groups_claim: claim } = settings;
  const askAdmin = 'Ask an admin for access; the setting http.oidc.roles says who has a role';
  if (typeof claims.email === 'string' && mappingFor([emailMembership(claims.email)], roles) !== null)
    return refusal('the provider has not verified the email address', 'Verify the address at the provider, or ask an admin for a group');
  if (roles.every(({ group }) => group === '')) return refusal('none is given to this email address', askAdmin);
  if (hasOverage(claims, claim))
    return refusal(
      'the provider left out the groups, because there are too many',
      'An admin can make the provider send only the groups of this application, or use app roles',
    );
  const groups = groupsIn(claims, settings);
  if (groups.length === 0)
    return refusal(
      `the provider sent no groups in the claim "${claim}"`,
      'Ask an admin to add you to a group, or to check http.oidc.groups_claim and http.oidc.scopes',
    );
  const shown = groups.slice(0, GROUPS_SHOWN_MAX).map((group) => JSON.stringify(group.slice(0, NAME_LENGTH_MAX)));
  const rest = groups.length > shown.length ? ` and ${groups.length - shown.length} more` : '';
  return refusal(`none is given to the groups ${shown.join(', ')}${rest}`, askAdmin);
}

function membershipOf({ group, email }: RoleMapping): string {
  return group === '' ? emailMembership(email) : `group:${group}`;
}

/** Only ASCII letters are folded: Unicode's rules would turn the Kelvin sign into the k of another person's address. */
function emailMembership(address: string): string {
  return `email:${address.replace(/[A-Z]/g, (letter) => letter.toLowerCase())}`;
}

function groupsIn(claims: Claims, settings: OidcSettings): string[] {
  return [claimAt(claims, settings.groups_claim)].flat().filter((group) => typeof group === 'string');
}

function nameIn(claims: Claims, { name_claim: claim }: OidcSettings): string | undefined {
  const names = claim === '' ? [claims.preferred_username, claims.email] : [claimAt(claims, claim)];
  return names.filter((name) => typeof name === 'string').find((name) => name !== '');
}

/** Above 200 groups, Entra ID sends a reference to its Graph API instead of the list. */
function hasOverage(claims: Claims, claim: string): boolean {
  return claimAt(claims._claim_names, claim) !== undefined || (claim === 'groups' && claims.hasgroups === true);
}

/** Follows a path such as `realm_access.roles`. Keys may contain dots themselves, as in `https://example.com/groups`. */
function claimAt(value: unknown, path: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  if (Object.hasOwn(value, path)) return Reflect.get(value, path);
  for (const [key, inner] of Object.entries(value)) {
    const found = path.startsWith(`${key}.`) ? claimAt(inner, path.slice(key.length + 1)) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Without spaces and invisible characters, a name cannot imitate the rest of an entry in the audit log. */
function oneWord(text: string): string {
  return text.slice(0, NAME_LENGTH_MAX).replace(/[\s\p{C}]/gu, '_');
}
