import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

/*
  Addresses and networks as the broker compares them:

    ::ffff:10.1.2.3     is 10.1.2.3, which is how a dual-stack socket shows an IPv4 client
    fe80::1%eth0        is fe80::1, because the zone says nothing about the client
    010.1.2.3, 10.1     are refused, although the library would read them

  An IPv6 network, however large, holds no IPv4 address.
*/

export type IpAddress = ipaddr.IPv4 | ipaddr.IPv6;

export interface IpNetwork {
  readonly address: IpAddress;
  /** Leading bits that count: 32 or 128 for a single address. */
  readonly bits: number;
}

const MAPPED_BITS = 96;

/** Returns null if the text is no address. */
export function parseAddress(text: string): IpAddress | null {
  const plain = text.includes(':') ? text.split('%', 1)[0] : text;
  // The library would take ::10.1.2.3 for a mapped address.
  return isIP(plain) === 0 ? null : ipaddr.process(plain.replace(/^::(?=\d+\.)/, '0::'));
}

/** Parses an address, or a network such as 10.0.0.0/8. Returns null if the text is neither. */
export function parseNetwork(text: string): IpNetwork | null {
  const [, written = '', prefix] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const address = parseAddress(written);
  if (address === null) return null;
  const bitsMax = address.kind() === 'ipv4' ? 32 : 128;
  if (prefix === undefined) return { address, bits: bitsMax };
  // ::ffff:10.0.0.0/104 is 10.0.0.0/8.
  const bits = Number(prefix) - (bitsMax === 32 && written.includes(':') ? MAPPED_BITS : 0);
  return bits < 0 || bits > bitsMax ? null : { address, bits };
}

/** Null is neither a network nor an address of one. */
export function containsAddress(network: IpNetwork | null, address: IpAddress | null): boolean {
  return network !== null && address?.kind() === network.address.kind() && address.match(network.address, network.bits);
}

/** A text that is the same for all addresses of the network, and for no other network. */
export function networkKey(address: IpAddress, bits: number): string {
  const mask = (address.kind() === 'ipv4' ? ipaddr.IPv4 : ipaddr.IPv6).subnetMaskFromPrefixLength(bits).toByteArray();
  return `${address.toByteArray().map((byte, at) => byte & mask[at])}/${bits}`;
}

/** Whether a client with this address is on the broker's machine. That of a unix socket is empty. */
export function isLocalAddress(address: string): boolean {
  return address === '' || address === '::1' || /^(?:::ffff:)?127\./.test(address);
}
