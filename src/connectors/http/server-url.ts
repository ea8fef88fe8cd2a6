/* The URLs of databases that speak HTTP: `NAME://host:port/prefix/database`, or `NAME+https://` for TLS. */

export function schemesOf(...names: readonly string[]): string[] {
  return names.flatMap((name) => [name, `${name}+https`]);
}

export function originOf(url: URL, plainPort: number, securePort = 443): string {
  if (url.hostname === '') throw new Error('The URL has no host.');
  if (url.search !== '' || url.hash !== '') throw new Error('The URL must not have a query or a fragment. Give options separately.');
  const isSecure = url.protocol.endsWith('+https:');
  return `${isSecure ? 'https' : 'http'}://${url.hostname}:${url.port || (isSecure ? securePort : plainPort)}`;
}

/** The path under which a reverse proxy serves the server. It does not end with a slash. */
export function prefixOf(url: URL): string {
  return url.pathname.replace(/\/$/, '');
}

/** The last part of the path names the database, which is empty if the URL has no path. */
export function databaseOf(url: URL): { readonly prefix: string; readonly database: string } {
  const parts = prefixOf(url).split('/');
  try {
    return { prefix: parts.slice(0, -1).join('/'), database: decodeURIComponent(parts[parts.length - 1]) };
  } catch {
    throw new Error('A percent sign in the name of the database must be written as %25.');
  }
}
