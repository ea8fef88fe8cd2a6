import type { Client, Entry } from 'ldapts';

/*
  A directory ignores case and repeated spaces (RFC 4518), so `ALICE` finds the entry of `alice`. Bans, access rules and sessions compare
  names exactly, so the user's name is taken from the directory, and not from the client.
*/

/** The extended operation "Who am I?" (RFC 4532). */
const WHO_AM_I = '1.3.6.1.4.1.4203.1.11.3';
/** Asks for no attributes (RFC 4511 §4.5.1.8). */
export const NO_ATTRIBUTES = '1.1';

/** Returns the attributes that a search filter compares with the user name. */
export function nameAttributesOf(filter: string): string[] {
  return [...filter.matchAll(/\(([\w.;-]+)[^()]*\$\{username\}/g)].map(([, attribute]) => attribute);
}

/** Returns the names of the account that a connection is bound as. Active Directory also binds `ann@corp` and `CORP\ann`, which are no DNs. */
export async function namesOfBound(client: Client, boundAs: string): Promise<string[]> {
  if (!/^[\w.-]+ *=/.test(boundAs)) return [(await client.exop(WHO_AM_I)).value?.replace(/^(u:(.*\\)?|dn:)/, '') ?? ''];
  const { searchEntries } = await client.search(boundAs, { scope: 'base', attributes: [NO_ATTRIBUTES] });
  return searchEntries.flatMap(valuesOfDn);
}

/** Returns the unescaped values in the distinguished name of an entry (RFC 4514 §3). */
export function valuesOfDn({ dn }: Pick<Entry, 'dn'>): string[] {
  return [...dn.matchAll(/=((?:\\.|[^\\,+])*)/gs)].map(([, value]) =>
    value.replace(/((?:\\[0-9a-f]{2})+)|\\(.)/gis, (_, hex?: string, plain = '') =>
      hex === undefined ? plain : Buffer.from(hex.replaceAll('\\', ''), 'hex').toString(),
    ),
  );
}

/**
 * Returns the client's name as the directory spells it, or null if none of the values has it. The name may be only a part of a value, as
 * with the filter `(mail=${username}@example.com)`.
 */
export function spellingIn(values: readonly string[], given: string): string | null {
  const pattern = given
    .trim()
    .replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')
    .replace(/ +/g, ' +');
  if (pattern === '') return null;
  const find = (expression: RegExp): string | undefined => values.flatMap((value) => expression.exec(value) ?? [])[0];
  return find(new RegExp(`^${pattern}$`, 'iu')) ?? find(new RegExp(pattern, 'iu')) ?? null;
}
