import { type Claims, findClaim, findNames, isHeldBack, isSet } from '../../base/claims.js';
import { BrokerError } from '../../base/errors.js';
import type { OidcSettings, RoleMapping } from '../../settings/oidc-schema.js';

/* Reads a person from the claims of the provider, and finds the person's role. */

export interface Person {
  /** The display name. It grants no rights, because some providers let people choose it. */
  readonly name: string;
  /** The claim `sub`, which the provider never gives to another person. */
  readonly subject: string;
  /** The entries of the settings that match, as `group:NAME`, `email:ADDRESS` and `subject:SUB`. */
  readonly memberships: readonly string[];
}

const RANKS = { viewer: 0, operator: 1, admin: 2 } as const;
const NAME_LENGTH_MAX = 255;
const GROUPS_SHOWN_MAX = 10;

/** Whether the ID token lacks something that the UserInfo endpoint may have. Okta, for one, leaves the groups out of the token. */
export function needsUserInfo(claims: Claims, settings: OidcSettings): boolean {
  return lacksRoleClaims(claims, settings) || nameIn(claims, settings) === undefined;
}

/** Whether the ID token lacks a claim that an entry of the settings depends on. */
export function lacksRoleClaims(claims: Claims, { roles, groups_claim: groupsClaim }: OidcSettings): boolean {
  if (findNames(claims, groupsClaim).isAbsent && roles.some(({ group }) => group !== '')) return true;
  return verificationIn(claims) === undefined && roles.some(({ email }) => email !== '');
}

/** The ID token wins. An address and its verification always come from the same source. */
export function mergeClaims(idToken: Claims, userInfo: Claims): Claims {
  const source = verificationIn(idToken) === undefined && userInfo.email !== undefined ? userInfo : idToken;
  return { ...userInfo, ...idToken, email: source.email, email_verified: source.email_verified, xms_edov: source.xms_edov };
}

/** Removes from an earlier ID token what UserInfo also reports, so that UserInfo decides it from now on, also by leaving it out. */
export function withoutSuperseded(idToken: Claims, userInfo: Claims): Claims {
  const keepsAddress = verificationIn(userInfo) === undefined;
  return Object.fromEntries(
    Object.entries(idToken).filter(([name]) => !Object.hasOwn(userInfo, name) || (name === 'email' && keepsAddress)),
  );
}

export function personOf(claims: Claims, settings: OidcSettings): Person {
  // No entry denies anything, so the readable part of a claim is safe to use.
  const all = new Set(findNames(claims, settings.groups_claim).names.map((group) => `group:${group}`));
  if (typeof claims.email === 'string' && isSet(verificationIn(claims))) all.add(emailMembership(claims.email));
  all.add(`subject:${String(claims.sub)}`);
  const subject = oneWord(String(claims.sub));
  return {
    name: oneWord(nameIn(claims, settings) ?? subject),
    subject,
    memberships: [...new Set(settings.roles.map(membershipOf))].filter((membership) => all.has(membership)),
  };
}

/** The person's highest role: an entry for all tenants wins among equals, and then the first. */
export function mappingFor(memberships: readonly string[], roles: readonly RoleMapping[]): RoleMapping | null {
  return mappingsFor(memberships, roles)[0] ?? null;
}

/** The matching entries in the order of `mappingFor`, without those that add no right to an earlier one. */
export function mappingsFor(memberships: readonly string[], roles: readonly RoleMapping[]): RoleMapping[] {
  const matching = roles.filter((mapping) => memberships.includes(membershipOf(mapping)));
  matching.sort((a, b) => RANKS[b.role] - RANKS[a.role] || Number(a.tenant !== '') - Number(b.tenant !== ''));
  return matching.filter(({ tenant }, index) => matching.findIndex((other) => other.tenant === '' || other.tenant === tenant) === index);
}

/** Explains to a person without a role what the provider sent. */
export function noRole({ name, subject }: Person, claims: Claims, settings: OidcSettings): BrokerError {
  const refusal = (why: string, cure: string): BrokerError =>
    new BrokerError('RMQ-1040', `(${name} has no role: ${why})`, { cure: `${cure}. Your subject is ${subject}` });
  const { roles, groups_claim: claim } = settings;
  const askAdmin = 'Ask an admin for access; the setting http.oidc.roles says who has a role';
  if (typeof claims.email === 'string' && mappingFor([emailMembership(claims.email)], roles) !== null)
    return refusal(
      verificationIn(claims) === undefined
        ? 'the provider sent neither email_verified nor xms_edov for the email address'
        : 'the provider has not verified the email address',
      'An admin can make the provider mark the address as verified, or name your group or subject in http.oidc.roles',
    );
  if (roles.every(({ group }) => group === '')) return refusal('none is given to this email address or subject', askAdmin);
  const { names: groups, fault } = findNames(claims, claim);
  if (fault !== null)
    return refusal(
      fault,
      isHeldBack(claims, claim)
        ? 'An admin can make the provider send only the groups of this application, or use app roles'
        : 'Ask an admin to check http.oidc.groups_claim',
    );
  if (groups.length === 0)
    return refusal(
      `the provider sent no groups in the claim "${claim}"`,
      'Ask an admin to add you to a group, or to check http.oidc.groups_claim and http.oidc.scopes',
    );
  const shown = groups.slice(0, GROUPS_SHOWN_MAX).map((group) => JSON.stringify(group.slice(0, NAME_LENGTH_MAX)));
  const rest = groups.length > shown.length ? ` and ${groups.length - shown.length} more` : '';
  return refusal(`none is given to the groups ${shown.join(', ')}${rest}`, askAdmin);
}

function membershipOf({ group, email, subject }: RoleMapping): string {
  if (group !== '') return `group:${group}`;
  return subject === '' ? emailMembership(email) : `subject:${subject}`;
}

/** Entra ID has no `email_verified`. Its optional claim `xms_edov` says that the owner of the address's domain is verified. */
function verificationIn(claims: Claims): unknown {
  return claims.email_verified ?? claims.xms_edov;
}

/** Only ASCII letters are folded: Unicode's rules would turn the Kelvin sign into the k of another person's address. */
function emailMembership(address: string): string {
  return `email:${address.replace(/[A-Z]/g, (letter) => letter.toLowerCase())}`;
}

function nameIn(claims: Claims, { name_claim: claim }: OidcSettings): string | undefined {
  const names = claim === '' ? [claims.preferred_username, claims.email] : [findClaim(claims, claim).value];
  return names.filter((name) => typeof name === 'string').find((name) => name !== '');
}

/** Without spaces and invisible characters, a name cannot imitate the rest of an entry in the audit log. */
function oneWord(text: string): string {
  return text.slice(0, NAME_LENGTH_MAX).replace(/[\s\p{C}]/gu, '_');
}
