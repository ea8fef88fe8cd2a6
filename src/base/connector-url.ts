/** Whether the URL of a connector stands for this broker: `topic:TEMPLATE`, `stream:NAME`, or `http:` of a source that is pushed to. */
export function isOwnUrl(text: string): boolean {
  return /^(?:topic:|stream:|http:$)/.test(text);
}

/**
 * The scheme, host and port of a URL, which contain no secret.
 * @returns null if it is not a URL, or if an @ after the host suggests that a part of a password was taken for the host.
 */
export function serverOf(text: string): string | null {
  if (!/^[a-z][a-z0-9+.-]*:\/\//i.test(text) || !URL.canParse(text)) return null;
  const { protocol, host, pathname, search, hash } = new URL(text);
  return protocol !== 'file:' && `${pathname}${search}${hash}`.includes('@') ? null : `${protocol}//${host.toLowerCase()}`;
}

/** The part of an unchecked URL that logs and listings may show. Null if there is none. */
export function shownPartOfUrl(url: unknown): string | null {
  if (typeof url !== 'string') return null;
  return url === '' || isOwnUrl(url) ? url : serverOf(url);
}
