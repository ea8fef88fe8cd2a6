import { parseConnectorUrl, serverOf } from '../../../base/connector-url.js';

/** Options and query parameters that name a server beside the host of the URL. */
const SERVER_OPTIONS: readonly string[] = ['endpoint', 'host', 'hosts', 'port', 'brokers', 'servers'];

/** Names everything that decides which server gets a connector's secrets. A secret is bound to this text. */
export function endpointOf(url: string, options: Readonly<Record<string, string>>): string {
  const server = serverOf(url);
  if (server === null) return url;
  const parameters = parseConnectorUrl(url)?.searchParams ?? [];
  const others = [...parameters, ...Object.entries(options)].filter(([name]) => SERVER_OPTIONS.includes(name.toLowerCase()));
  const query = others.map(([name, value]) => `${name}=${value}`).sort();
  return query.length === 0 ? server : `${server}?${query.join('&')}`;
}
