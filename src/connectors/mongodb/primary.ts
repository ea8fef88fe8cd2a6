import { MongoClient, MongoNetworkError, MongoServerError, MongoServerSelectionError } from 'mongodb';
import * as z from 'zod';
import { CONNECT_TIMEOUT_MS, databaseOf, type Endpoint, formatEndpoint, parseEndpoint } from '../databases/database-url.js';
import { hasCertificates, tlsOptionsFor } from '../options/tls.js';
import { type Target, Unavailable } from '../ports.js';
import type { MongodbOptions } from './mongodb-sink.js';
import { DEFAULT_PORT, type Seeds, seedsOf } from './seeds.js';

/* The driver's own discovery would connect to any address that a server names. So each client has one direct connection. */

const SERVERS_MAX = 16;
const SELECTION_TIMEOUT_MS = 5000;
const HELLO = z.object({ isWritablePrimary: z.boolean(), primary: z.string().optional(), setName: z.string().optional() });

/** The codes of the specification "Retryable Writes", with time limits (50, 64) and a full disk (14031). */
const PASSING_CODES = new Set([6, 7, 50, 64, 89, 91, 189, 262, 9001, 10_107, 11_600, 11_602, 13_435, 13_436, 14_031]);

export async function connectToPrimary(target: Target<MongodbOptions>): Promise<MongoClient> {
  const { endpoints, parameters } = await seedsOf(target.url, target.options.hosts);
  const waiting = [...endpoints];
  const tried = new Set<string>();
  let fault: unknown = null;
  for (let endpoint = waiting.shift(); endpoint !== undefined && tried.size < SERVERS_MAX; endpoint = waiting.shift()) {
    if (tried.has(formatEndpoint(endpoint))) continue;
    tried.add(formatEndpoint(endpoint));
    let client: MongoClient | undefined;
    try {
      client = await clientFor(endpoint, target, parameters);
      await client.connect();
      const { isWritablePrimary, primary, setName } = HELLO.parse(await client.db('admin').command({ hello: 1 }));
      const wanted = parameters.get('replicaSet') ?? setName;
      if (wanted !== setName) throw new Error(`${formatEndpoint(endpoint)} is not a member of the replica set "${wanted}".`);
      if (isWritablePrimary) return client;
      if (primary !== undefined && parameters.get('directConnection') !== 'true') waiting.unshift(parseEndpoint(primary, DEFAULT_PORT));
    } catch (error) {
      if (fault === null || fault instanceof Unavailable) fault = classified(error);
    }
    await client?.close();
  }
  throw fault ?? new Unavailable('None of the servers is the primary.');
}

/** @returns Unavailable for an error that passes by itself, and otherwise the error. */
export function classified(error: unknown): unknown {
  if (error instanceof MongoServerError) {
    // insertMany wraps errors of the connection in this class too, without a code.
    return typeof error.code !== 'number' || PASSING_CODES.has(error.code) ? new Unavailable(error.message) : error;
  }
  const isLost = error instanceof MongoNetworkError || error instanceof MongoServerSelectionError;
  return isLost && !/certificate/.test(error.message) ? new Unavailable(error.message) : error;
}

async function clientFor({ host, port }: Endpoint, target: Target<MongodbOptions>, parameters: Seeds['parameters']): Promise<MongoClient> {
  const { url, user, password, options, reach } = target;
  const usesTls = (parameters.get('tls') ?? parameters.get('ssl') ?? 'false').toLowerCase() !== 'false' || hasCertificates(options);
  return new MongoClient(`mongodb://${formatEndpoint({ host: await reach.resolve(host, port), port })}`, {
    ...(user !== '' && { auth: { username: user, password }, authSource: parameters.get('authSource') ?? databaseOf(url) }),
    ...(usesTls && { tls: true, ...tlsOptionsFor(host, options) }),
    appName: parameters.get('appName') ?? 'robustmq',
    directConnection: true,
    maxPoolSize: 1,
    retryReads: false,
    retryWrites: false,
    serverMonitoringMode: 'poll',
    connectTimeoutMS: CONNECT_TIMEOUT_MS,
    serverSelectionTimeoutMS: SELECTION_TIMEOUT_MS,
    writeConcern: { w: 'majority', journal: true },
  });
}
