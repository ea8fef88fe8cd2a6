/** Translates a regular expression into a pattern with * and ?. Returns null unless it has only text, `.`, `.*`, `.+` and anchors. */
export function globOfExpression(expression: string): string | null {
  const tokens: string[] = expression.match(/\\.|\.[*+]|./gs) ?? [];
  let glob = tokens[0] === '^' ? '' : '*';
  const isAnchored = tokens.at(-1) === '$';
  for (const token of tokens.slice(glob === '' ? 1 : 0, isAnchored ? -1 : undefined)) {
    if (token.startsWith('.')) glob += token === '.' ? '?' : token === '.*' ? '*' : '?*';
    else if (/^(?:\\[^\w*?]|[^\\^$|?*+()[\]{}])$/.test(token)) glob += token.at(-1);
    else return null;
  }
  return (isAnchored ? glob : `${glob}*`).replace(/\*+/g, '*');
}
