import { SocketAddress } from 'node:net';
import { isForwarded } from '../../base/forwarded-request.js';
import { containsAddress, type IpAddress, type IpNetwork, isLocalAddress, parseAddress } from '../../base/ip-network.js';
import type { PeerFacts } from '../ports.js';

/** The longest chain of trusted proxies. */
const HOPS_MAX = 16;
/** An IPv6 address with brackets and a port fits into this length. */
const ENTRY_LENGTH_MAX = 64;

export function isTrustedProxy(address: IpAddress | null, proxies: readonly IpNetwork[]): boolean {
  return proxies.some((network) => containsAddress(network, address));
}

/**
 * Finds the client of a request. One that is forwarded, or comes from a trusted proxy, is local only if that proxy names a local client.
 * @param header returns the value of a header, or the empty string.
 * @returns null if a trusted proxy has sent an invalid X-Forwarded-For.
 */
export function clientOf(direct: PeerFacts, header: (lowerCaseName: string) => string, proxies: readonly IpNetwork[]): PeerFacts | null {
  const forwardedFor = header('x-forwarded-for');
  const isFromProxy = isTrustedProxy(parseAddress(direct.address), proxies);
  if (forwardedFor === '' || !isFromProxy) return isFromProxy || isForwarded(header) ? { ...direct, isRemoteBehindProxy: true } : direct;
  const peer = forwardedPeer(direct, forwardedFor, proxies);
  // A proxy that names its client in another header may pass on the client's own X-Forwarded-For.
  const isContradicted = !isLocalAddress(header('x-real-ip')) || /\bfor=(?!"?(?:127\.|\[::1\]))/i.test(header('forwarded'));
  return peer !== null && isContradicted ? { ...peer, isRemoteBehindProxy: true } : peer;
}

/**
 * Finds the client in the header X-Forwarded-For of a trusted proxy. Each proxy appends the address of its peer, so the client is the last
 * entry that is not a trusted proxy. The entries before it come from the client, and may be forged.
 * @returns null if that entry is not an IP address. With the proxy's address instead, the client could pass for a local one.
 */
function forwardedPeer(direct: PeerFacts, header: string, proxies: readonly IpNetwork[]): PeerFacts | null {
  let isRemoteBehindProxy = !isLocalAddress(direct.address);
  let end = header.length;
  for (let hop = 0; hop < HOPS_MAX; hop += 1) {
    const comma = header.lastIndexOf(',', end - 1);
    const entry = header.slice(comma + 1, end).trim();
    if (entry.length > ENTRY_LENGTH_MAX) return null;
    const text = bareAddress(entry);
    const parsed = parseAddress(text);
    if (parsed === null) return null;
    const address = canonicalText(text);
    isRemoteBehindProxy ||= !isLocalAddress(address);
    if (comma < 0 || !isTrustedProxy(parsed, proxies)) return { ...direct, address, port: 0, isRemoteBehindProxy };
    end = comma;
  }
  return null;
}

/** Removes the zone, and the port that some proxies add: `192.0.2.1:4711`, `[2001:db8::1]:4711`. */
function bareAddress(entry: string): string {
  return (/^\[(.+)\](?::\d+)?$/.exec(entry)?.[1] ?? /^([\d.]+):\d+$/.exec(entry)?.[1] ?? entry).split('%')[0];
}

/** Limits for each address compare texts, so an address must have one spelling. The result is a new string, not a slice of the request. */
function canonicalText(address: string): string {
  return new SocketAddress({ address, family: address.includes(':') ? 'ipv6' : 'ipv4' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}
