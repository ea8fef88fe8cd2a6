import { realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';
import type { AllowedTarget } from '../../base/allowed-target.js';
import { parseAllowedTarget } from '../../base/allowed-target.js';
import { HOST_LOOKUPS } from '../../base/host-lookups.js';
import type { IpNetwork } from '../../base/ip-network.js';
import { containsAddress, parseAddress, parseNetwork } from '../../base/ip-network.js';
import type { Reach } from '../ports.js';

/* Whoever controls a name can point it anywhere, so an allowed name does not open these networks. They need an entry of their own. */

/** Addresses of the node itself and of its link, where clouds serve credentials, and IPv6 addresses that stand for IPv4 ones. */
const LOCAL_NETWORKS = [
  ...['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '100.100.100.200', '192.0.0.0/24', '224.0.0.0/3'],
  ...['::/96', '64:ff9b::/32', '2002::/16', 'fd00:ec2::/32', 'fe00::/7'],
].map(parseNetwork);
/** An exact name may have such an address, but a name below a wildcard may not. */
const PRIVATE_NETWORKS = ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16', '198.18.0.0/15', 'fc00::/7'].map(parseNetwork);

export type LookUp = (host: string) => Promise<readonly string[]>;

/** Servers that listen on one family mostly listen on IPv4. */
const lookUpHost: LookUp = async (host) =>
  (await HOST_LOOKUPS.addressesOf(host)).toSorted((a, b) => a.family - b.family).map(({ address }) => address);

/** @param entries gives the setting `connectors.allow` as it is now. Null: the connector may reach everything. */
export function reachOf(entries: (() => readonly string[]) | null, lookUp: LookUp = lookUpHost): Reach {
  return {
    isRestricted: entries !== null,
    async resolve(given, port) {
      const host = plainHost(given);
      if (host === '') throw new Error('the URL has no host');
      const candidates = entries && targetsIn(entries()).filter((target) => mayMatch(target, host, port));
      const addresses = candidates?.length === 0 ? [] : await lookUp(host);
      const allowed = addresses.find((address) => candidates?.some((target) => allowsAddress(target, address)) ?? true);
      if (allowed === undefined)
        throw new Error(`${given}:${port} is not allowed; an operator can add its address to the setting connectors.allow`);
      return allowed;
    },
    async folder(path) {
      const real = await realPathOf(resolve(path));
      if (entries === null) return real;
      for (const target of targetsIn(entries())) {
        const root = target.kind === 'folder' ? await realPathOf(target.path) : null;
        if (root !== null && join(real, sep).startsWith(join(root, sep))) return real;
      }
      throw new Error(`the folder ${path} is not allowed; an operator can add it to the setting connectors.allow`);
    },
  };
}

function targetsIn(entries: readonly string[]): AllowedTarget[] {
  return entries.flatMap((entry) => parseAllowedTarget(entry) ?? []);
}

function mayMatch(target: AllowedTarget, host: string, port: number): boolean {
  if (target.kind === 'folder' || (target.port ?? port) !== port) return false;
  return target.kind === 'network' || (target.kind === 'host' ? host === target.name : host.endsWith(target.suffix));
}

function allowsAddress(target: AllowedTarget, text: string): boolean {
  const address = parseAddress(text);
  const isIn = (network: IpNetwork | null): boolean => containsAddress(network, address);
  if (target.kind === 'network') return isIn(target.network);
  if (target.kind === 'host') return target.name === 'localhost' || !LOCAL_NETWORKS.some(isIn);
  return !LOCAL_NETWORKS.some(isIn) && !PRIVATE_NETWORKS.some(isIn);
}

function plainHost(host: string): string {
  return host.toLowerCase().replace(/[[\]]|\.$/g, '');
}

/** Follows the links of the part of the path that exists. */
async function realPathOf(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return join(await realPathOf(dirname(path)), basename(path));
  }
}
