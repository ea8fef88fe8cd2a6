import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { type ChannelCredentials, type ChannelOptions, Client, credentials, experimental } from '@grpc/grpc-js';
import { peerNameCheck } from '../../base/peer-name.js';
import { channelTargetOf } from './name-resolver.js';

/**
 * gRPC always sends the dialled host as the TLS server name. RFC 6066 forbids an IP address there, and Node.js refuses to connect.
 * The servers of RobustMQ's nodes ignore this name.
 */
const SERVER_NAME_FOR_ADDRESSES = 'robustmq.invalid';
/** Far more than a cluster has nodes. Only nodes whose addresses keep changing, such as pods, fill the cache. */
const CACHED_ADDRESSES_MAX = 256;

export interface ClientTls {
  readonly ca: Buffer;
  /** The value of `grpc.tls.peer_name`. */
  readonly peerName?: string | undefined;
  /** The client's certificate, or null if the node asks for none. */
  readonly own: { readonly cert: Buffer; readonly key: Buffer } | null;
}

/**
 * Opens gRPC channels to nodes. With TLS, a node's certificate must have the host that was dialled. If that is an IP address, the peer name
 * is accepted too.
 */
export class Channels {
  readonly #tls: ClientTls | null;
  readonly #credentials: ChannelCredentials;
  /** Credentials by IP address. Each has a TLS context, which is too costly to build for every dial of a node that is down. */
  readonly #forAddresses = new Map<string, ChannelCredentials>();

  constructor(tls: ClientTls | null) {
    this.#tls = tls;
    this.#credentials = tls === null ? credentials.createInsecure() : credentialsOf(tls, checkServerIdentity);
  }

  /** @param address host:port. */
  open(address: string, options: ChannelOptions): Client {
    const target = channelTargetOf(address);
    const host = experimental.splitHostPort(address)?.host ?? '';
    if (this.#tls === null || isIP(host) === 0) return new Client(target, this.#credentials, options);
    const check = peerNameCheck(this.#tls.peerName).checkServerIdentity ?? checkServerIdentity;
    const forAddress = this.#forAddresses.get(host) ?? credentialsOf(this.#tls, (_serverName, certificate) => check(host, certificate));
    if (this.#forAddresses.size >= CACHED_ADDRESSES_MAX) this.#forAddresses.clear();
    this.#forAddresses.set(host, forAddress);
    return new Client(target, forAddress, { ...options, 'grpc.ssl_target_name_override': SERVER_NAME_FOR_ADDRESSES });
  }
}

function credentialsOf({ ca, own }: ClientTls, check: typeof checkServerIdentity): ChannelCredentials {
  return credentials.createSsl(ca, own?.key ?? null, own?.cert ?? null, { checkServerIdentity: check });
}
