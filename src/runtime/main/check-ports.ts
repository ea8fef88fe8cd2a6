import dns from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../settings/contradictions.js';
import { listenersOf, managementOf, tableOfListener } from '../../settings/listeners.js';
import type { Settings } from '../../settings/schema.js';
import { isPortTaken, portOwner } from '../../transport/port-owner.js';
import type { WorldFault } from './settings-check.js';

/* Finds the addresses and ports that a start could not bind. It binds none of them. */

const CAP_NET_BIND_SERVICE = 1n << 10n;

interface WantedPort {
  readonly table: string;
  readonly host: string;
  readonly port: number;
  /** The server starts without this port if it cannot have it. */
  readonly isOptional?: boolean;
  /** The acceptor of the protocols' listeners resolves no names. */
  readonly needsAddress?: boolean;
}

/** @param running pid of the broker that has the data directory, whose ports will be free. Null if none runs. */
export async function faultsOfPorts(settings: Settings, running: number | null): Promise<WorldFault[]> {
  const faults: WorldFault[] = [];
  const claimed: WantedPort[] = [];
  for (const wanted of portsOf(settings)) {
    const { table, host, port, isOptional, needsAddress } = wanted;
    const path = `${table}.port`;
    const hostFault = await faultOfHost(wanted);
    if (hostFault !== null) {
      const at = host === settings.tls.host ? 'tls.host' : path;
      const what = `${at.replace(/port$/, 'host')} = "${host}" ${hostFault}`;
      // Without a running server, the file may be meant for another machine that has this name.
      const isWarning = isOptional || (!needsAddress && isIP(host) === 0 && running === null);
      if (!faults.some(([known]) => known === at)) faults.push(isWarning ? [at, what, 'warning'] : [at, what]);
    } else if (port !== 0 && !isOptional) {
      const fault = faultOfPort(wanted, claimed, running);
      if (fault !== null) faults.push([path, fault]);
      else if (!mayBind('self', port) && (running === null || !mayBind(running, port))) {
        const what = `${path} = ${port} needs root or the capability CAP_NET_BIND_SERVICE`;
        // Without a running server, the file may be meant for a service that has the capability.
        faults.push(running === null ? [path, what, 'warning'] : [path, what]);
      }
      claimed.push(wanted);
    }
  }
  return faults;
}

function portsOf(settings: Settings): WantedPort[] {
  const { mqtt, grpc, cluster, http } = settings;
  const ports: WantedPort[] = listenersOf(settings)
    .filter(({ kind }) => kind !== 'unix')
    .map((listener) => ({ ...listener, table: tableOfListener(mqtt, listener), needsAddress: listener.engine !== 'uws' }));
  if (grpc.enabled) ports.push({ table: 'grpc', host: grpc.host, port: grpc.port });
  if (grpc.enabled && cluster.port !== 'auto') ports.push({ table: 'cluster', host: grpc.host, port: cluster.port });
  if (http.enabled) ports.push({ table: 'http', host: http.host, port: http.port });
  const management = managementOf(settings);
  if (management !== null) ports.push({ ...management, table: 'amqp.management', isOptional: management.enabled === 'auto' });
  return ports;
}

async function faultOfHost({ host, needsAddress }: WantedPort): Promise<string | null> {
  if (needsAddress && isIP(host) === 0 && host !== 'localhost')
    return 'must be an IP address to listen on, such as "0.0.0.0"; the public host name belongs in node.advertised_host';
  return (await addressesOf(host)).some(isOfThisMachine) ? null : 'is not an address of this machine';
}

function faultOfPort({ table, host, port }: WantedPort, claimed: readonly WantedPort[], running: number | null): string | null {
  const rival = claimed.find((other) => other.port === port && overlaps(other.host, host));
  if (rival !== undefined) return `${table}.port = ${port} is the same as ${rival.table}.port; give each listener its own port`;
  if (!isPortTaken(host, port)) return null;
  const owner = portOwner(port);
  if (running !== null && (owner === running || owner === null)) return null; // An owner that cannot be seen is most likely that broker.
  return `${table}.port = ${port}: ${host}:${port} is in use${owner === null ? '' : ` by pid ${owner}`}`;
}

function mayBind(pid: number | 'self', port: number): boolean {
  try {
    if (port >= Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'utf8'))) return true;
    const capabilities = /^CapEff:\s*(\w+)$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
    return capabilities === undefined || (BigInt(`0x${capabilities}`) & CAP_NET_BIND_SERVICE) !== 0n;
  } catch {
    return true; // This system hides the files, so only a start can tell.
  }
}

function overlaps(one: string, other: string): boolean {
  const covers = (wide: string, host: string): boolean => wide === (isIP(host) === 6 ? '::' : '0.0.0.0');
  return one === other || covers(one, other) || covers(other, one);
}

/** Resolves a name as a start does. An unknown name has no addresses. */
async function addressesOf(host: string): Promise<string[]> {
  if (isIP(host) !== 0 || isLoopback(host)) return [host];
  return (await dns.lookup(host, { all: true }).catch(() => [])).map(({ address }) => address);
}

function isOfThisMachine(host: string): boolean {
  if (host === '0.0.0.0' || host === '::' || isLoopback(host)) return true;
  return Object.values(networkInterfaces()).some((addresses = []) => addresses.some(({ address }) => address === host));
}
