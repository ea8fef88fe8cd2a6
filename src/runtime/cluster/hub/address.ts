import { authorityOf } from '../../../base/authority.js';
import { CLUSTER_PORT_USUAL, peersOf } from '../../../settings/peers.js';
import type { Settings } from '../../../settings/schema.js';
import type { ListenAddress } from './orders.js';

const WILDCARD_HOSTS: readonly string[] = ['0.0.0.0', '::'];

/** Splits `host:port` or `[host]:port`. @returns null if the text has another form. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  return match === null || port < 1 || port > 65_535 ? null : { host: match[1] ?? match[2], port };
}

/** @param lastPort the port of the thread that is being replaced, or 0. Other nodes still dial it, so it is tried first. */
export function listenAddressOf({ grpc, cluster }: Settings, lastPort: number): ListenAddress {
  const port = cluster.port === 'auto' ? CLUSTER_PORT_USUAL : cluster.port;
  const givesWay = cluster.port === 'auto' || port === 0;
  return { host: grpc.host, port: givesWay && lastPort !== 0 ? lastPort : port, givesWay };
}

/** The host:port that other nodes dial. */
export function advertisedAddressOf({ cluster, grpc, metadata, node }: Settings, port: number): string {
  if (cluster.advertised !== '') return cluster.advertised;
  const asPeer = WILDCARD_HOSTS.includes(grpc.host) ? peersOf(metadata).find(({ name }) => name === node.id) : undefined;
  const grpcAddress = splitAddress(grpc.advertised) ?? splitAddress(asPeer?.address ?? '');
  return authorityOf(grpcAddress?.host ?? grpc.host, port);
}
