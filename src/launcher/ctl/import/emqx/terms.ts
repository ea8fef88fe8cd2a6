/* Erlang terms, as EMQX has them in its tables and in acl.conf. An atom is a string, a binary is a Buffer, and a list is an array. */

export type Term = number | string | Buffer | readonly Term[] | { readonly tuple: readonly Term[] };

/** The deepest nesting that the parsers follow, so that a damaged file cannot exhaust the stack. */
export const DEPTH_MAX = 64;

/** Returns the elements of a tuple, and none for any other term. */
export function fieldsOf(term: Term | undefined): readonly (Term | undefined)[] {
  return typeof term === 'object' && 'tuple' in term ? term.tuple : [];
}

export function listOf(term: Term | undefined): readonly Term[] | null {
  return Array.isArray(term) ? term : null;
}

/** Returns the text of an atom, a binary or a list of characters, and null for any other term. */
export function textOfTerm(term: Term | undefined): string | null {
  if (typeof term === 'string' || Buffer.isBuffer(term)) return term.toString();
  const list = listOf(term);
  const isCharacter = (item: Term): item is number => typeof item === 'number' && Number.isInteger(item) && item >= 0 && item <= 0x10ffff;
  return list?.every(isCharacter) ? list.map((code) => String.fromCodePoint(code)).join('') : null;
}
