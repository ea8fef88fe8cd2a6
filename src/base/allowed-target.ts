import { type IpNetwork, parseNetwork } from './ip-network.js';

/** An entry of the setting `connectors.allow`. A port of null stands for all ports. Names are in lower case. */
export type AllowedTarget =
  | { readonly kind: 'host'; readonly name: string; readonly port: number | null }
  /** The suffix begins with a dot. */
  | { readonly kind: 'domain'; readonly suffix: string; readonly port: number | null }
  | { readonly kind: 'network'; readonly network: IpNetwork; readonly port: number | null }
  | { readonly kind: 'folder'; readonly path: string };

const FILE_PREFIX = 'file://';
const HOST_NAME = /^(?:[a-z0-9_-]+\.)*[a-z0-9_-]*[a-z][a-z0-9_-]*$/;

/** @returns null if the text is not an entry. An IPv6 address with a port stands in brackets. */
export function parseAllowedTarget(text: string): AllowedTarget | null {
  if (text.startsWith(`${FILE_PREFIX}/`)) return { kind: 'folder', path: text.slice(FILE_PREFIX.length) };
  const [, host = text, digits] = (parseNetwork(text) === null ? /^(.*):(\d{1,5})$/.exec(text) : null) ?? [];
  const port = digits === undefined ? null : Number(digits);
  if (port !== null && (port < 1 || port > 65_535)) return null;
  const network = parseNetwork(host.replace(/^\[(.*)\]/, '$1'));
  if (network !== null) return { kind: 'network', network, port };
  const name = host.toLowerCase();
  if (name.startsWith('*.')) return HOST_NAME.test(name.slice(2)) ? { kind: 'domain', suffix: name.slice(1), port } : null;
  return HOST_NAME.test(name) ? { kind: 'host', name, port } : null;
}
