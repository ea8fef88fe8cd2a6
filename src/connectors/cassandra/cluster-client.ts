import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import cassandra, { type Client } from 'cassandra-driver';
import { CONNECT_TIMEOUT_MS, endpointOf, formatEndpoint, parametersOf, parseEndpoint } from '../databases/database-url.js';
import { hasCertificates, tlsOptionsFor } from '../options/tls.js';
import { type Target, Unavailable } from '../ports.js';
import type { CassandraOptions } from './cassandra-sink.js';

const { errors, policies } = cassandra;

/** The protocol's errors from "unavailable" to "write failure" are about the state of the cluster. */
const PASSING_CODES = { first: 0x1000, last: 0x1500 } as const;

/** The driver gets only addresses that `reach` has returned. It leaves out a discovered node that `reach` refuses. */
export async function connectToCluster({ url, user, password, options, reach }: Target<CassandraOptions>): Promise<Client> {
  parametersOf(url, []);
  const first = endpointOf(url, 9042);
  const seeds = [first, ...options.hosts.map((host) => parseEndpoint(host, first.port))];
  const nameByAddress = new Map<string, string>();
  const resolved = await Promise.allSettled(
    seeds.map(async ({ host, port }) => {
      const address = await reach.resolve(host, port);
      nameByAddress.set(address, host);
      return formatEndpoint({ host: address, port });
    }),
  );
  const contactPoints = resolved.flatMap((seed) => (seed.status === 'fulfilled' ? [seed.value] : []));
  if (contactPoints.length === 0 && resolved[0].status === 'rejected') throw resolved[0].reason;

  const addressResolution = Object.assign(new (Reflect.get(policies.addressResolution, 'AddressTranslator'))(), {
    translate: (host: string, port: number, done: (endpoint: string | null) => void): void =>
      void reach.resolve(host, port).then(
        (address) => done(`${address}:${port}`),
        () => done(null),
      ),
  });
  const { DCAwareRoundRobinPolicy, RoundRobinPolicy, TokenAwarePolicy } = policies.loadBalancing;
  const nodes = options.datacenter === '' ? new RoundRobinPolicy() : new DCAwareRoundRobinPolicy(options.datacenter);
  const client = new cassandra.Client({
    contactPoints,
    ...(user !== '' && { credentials: { username: user, password } }),
    ...((options.tls || hasCertificates(options)) && { sslOptions: tlsOf(first.host, nameByAddress, options) }),
    protocolOptions: { port: first.port, maxVersion: 4 },
    policies: { addressResolution, loadBalancing: new TokenAwarePolicy(nodes), retry: new policies.retry.FallthroughRetryPolicy() },
    socketOptions: { connectTimeout: CONNECT_TIMEOUT_MS },
    encoding: { map: Map, useBigIntAsLong: true, useBigIntAsVarint: true, useUndefinedAsUnset: true },
    monitorReporting: { enabled: false },
  });
  try {
    await client.connect();
    return client;
  } catch (error) {
    await client.shutdown();
    throw classified(error);
  }
}

/** @returns Unavailable for an error that passes by itself, and otherwise its cause. */
export function classified(error: unknown): unknown {
  if (error instanceof errors.NoHostAvailableError) {
    const causes = Object.values<unknown>(error.innerErrors ?? {}).filter((cause) => cause instanceof Error);
    return (
      causes.map(classified).find((cause) => !(cause instanceof Unavailable)) ?? new Unavailable(causes[0]?.message ?? 'No node is up.')
    );
  }
  if (!(error instanceof Error)) return error;
  const isPassing =
    error instanceof errors.ResponseError
      ? error.code >= PASSING_CODES.first && error.code <= PASSING_CODES.last
      : ['DriverError', 'OperationTimedOutError', 'BusyConnectionError'].includes(error.name) || 'syscall' in error;
  return isPassing ? new Unavailable(error.message) : error;
}

/** Discovered nodes are known only by address, so their certificates may have that address or the host of the URL. */
function tlsOf(host: string, nameByAddress: ReadonlyMap<string, string>, options: CassandraOptions): ConnectionOptions {
  return {
    ...tlsOptionsFor(host, options),
    servername: '',
    checkServerIdentity: (address, certificate) =>
      checkServerIdentity(nameByAddress.get(address) ?? address, certificate) && checkServerIdentity(host, certificate),
  };
}
