/** At the start of a pattern, it makes the match ignore case. No stored pattern, such as that of a ban, has a control character. */
export const IGNORE_CASE = '\u0001';

/**
 * Whether a text matches a pattern with `*` (any number of characters) and `?` (one). In time that grows with the product of
 * both lengths at worst, whatever the pattern.
 */
export function matchesGlob(pattern: string, text: string): boolean {
  if (pattern[0] === IGNORE_CASE) return matchesExactly(pattern.slice(1).toLowerCase(), text.toLowerCase());
  return matchesExactly(pattern, text);
}

function matchesExactly(pattern: string, text: string): boolean {
  let at = 0;
  let wanted = 0;
  /** The last star, and how far it reaches: if what follows does not match, it takes one more. */
  let star = -1;
  let reach = 0;
  while (at < text.length) {
    const character = pattern[wanted];
    if (character === '*') {
      star = wanted;
      reach = at;
      wanted += 1;
    } else if (character === '?' || character === text[at]) {
      at += 1;
      wanted += 1;
    } else if (star >= 0) {
      reach += 1;
      at = reach;
      wanted = star + 1;
    } else return false;
  }
  while (pattern[wanted] === '*') wanted += 1;
  return wanted === pattern.length;
}
