import * as z from 'zod';
import { count, file, MIB, secretFile, size } from './forms.js';
import { host, isReachableAddress } from './hosts.js';
import type { Infer } from './infer.js';
import { CLUSTER_TOKEN_STEP, peersOf, VOTERS_MAX } from './peers.js';

/* Settings of the metadata service and of the gRPC port, by which nodes and operators reach it. Sizes are bytes. */

const PEER_FORM = /^([A-Za-z0-9][A-Za-z0-9._-]{0,62})=(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):(\d{1,5})$/;
const ADDRESS_FORM = /^$|^(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):(\d{1,5})$/;
const JOIN_ADDRESSES_MAX = 64;
const UNREACHABLE = 'must be an address that other nodes can connect to (not 0.0.0.0), with a port from 1 to 65535';

/** The schema of a host:port that other nodes are told to connect to. It may be empty, which is its default. */
export function advertisedAddress(meaning: string): z.ZodDefault<z.ZodString> {
  return z
    .string()
    .regex(ADDRESS_FORM, { error: 'must be host:port', abort: true })
    .refine((address) => address === '' || isReachableAddress(address), UNREACHABLE)
    .default('')
    .describe(meaning);
}

export const METADATA_SCHEMA = z.strictObject({
  peers: z
    .array(
      z
        .string()
        .regex(PEER_FORM, { error: 'must be name=host:port', abort: true })
        .refine((peer) => isReachableAddress(peer.slice(peer.indexOf('=') + 1)), UNREACHABLE),
    )
    .max(VOTERS_MAX)
    .default([])
    .describe('Initial members of a new cluster as name=host:port, this node included; empty: the node starts alone'),
  join: z
    .array(z.string().regex(ADDRESS_FORM, { error: 'must be host:port', abort: true }).refine(isReachableAddress, UNREACHABLE))
    .max(JOIN_ADDRESSES_MAX)
    .default([])
    .describe('Members (host:port) whose cluster a node with an empty data_path joins before it serves; it need not be in peers then'),
  token: z
    .string()
    .regex(/^$|^[\x21-\x7e]{16,256}$/, 'must be 16 to 256 printable characters without spaces')
    .default('')
    .describe('Shared secret of a cluster, for its nodes and gRPC clients; without one, clients send data_path/secrets/grpc-token'),
  token_file: secretFile('token'),
  snapshot_bytes: size(64 * MIB, 64 * 1024, 1024 * MIB, 'Size of the metadata log at which a snapshot is taken'),
});
export type MetadataSettings = Infer<typeof METADATA_SCHEMA>;

export const GRPC_SCHEMA = z.strictObject({
  enabled: z.boolean().default(true).describe('Serve gRPC, for other nodes and for operators'),
  host: host('listen', 'Address to listen on'),
  port: count(1228, 0, 65_535, 'Port to listen on; 0 picks a free one'),
  advertised: advertisedAddress('Address (host:port) at which other nodes reach this one; empty: host and port'),
  tls: z
    .strictObject({
      cert: file('Certificate of this node (PEM file)'),
      key: file('Private key of this node (PEM file)'),
      ca: file('CA that signed the certificates of all nodes (PEM file)'),
      peer_name: z
        .string()
        .regex(/^[A-Za-z0-9.-]{0,253}$/, 'must be a host name')
        .default('')
        .describe('Host name that the certificate of a node may have instead of the IP address at which that node is reached'),
    })
    .prefault({}),
});
export type GrpcSettings = Infer<typeof GRPC_SCHEMA>;
export type GrpcTlsSettings = Omit<GrpcSettings['tls'], 'peer_name'> & { readonly peer_name?: string };

/** What is wrong with the two together. */
export function faultsOfMetadata(
  nodeName: string,
  metadata: MetadataSettings,
  grpc: GrpcSettings,
  isLoopback: boolean,
): readonly (readonly [path: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  const names = peersOf(metadata).map(({ name }) => name);
  if (new Set(names).size < names.length) faults.push(['metadata.peers', 'contains the same name twice']);
  const joins = metadata.join.length > 0;
  if (joins && metadata.token === '') faults.push(['metadata.join', 'needs metadata.token']);
  if (joins && grpc.port === 0) faults.push(['metadata.join', 'needs a grpc.port other than 0']);
  if (names.length > 0 && !joins && !names.includes(nodeName))
    faults.push(['metadata.peers', `must include this node, node.id = "${nodeName}"`]);
  if ((names.length > 1 || joins) && !grpc.enabled) faults.push(['grpc.enabled', 'must be true on the nodes of a cluster']);
  const { cert, key, ca } = grpc.tls;
  const given = [cert, key, ca].filter((path) => path !== '').length;
  if (given !== 0 && given !== 3) faults.push(['grpc.tls.cert', 'must be set together with key and ca']);
  if (grpc.enabled && !isLoopback && given === 0)
    faults.push(['grpc.host', 'is reachable from other machines, which requires grpc.tls.cert, key and ca']);
  if (grpc.enabled && !isLoopback && metadata.token === '')
    faults.push(['metadata.token', 'is required when grpc.host is reachable from other machines']);
  else if (names.length > 1 && !joins && metadata.token === '') faults.push(['metadata.token', CLUSTER_TOKEN_STEP]);
  return faults;
}
