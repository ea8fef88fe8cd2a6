import { CAUSE } from '../topics/cause.js';
import type { Connection } from '../topics/clients/connection.js';
import type { ShardContext } from '../topics/context.js';
import { addClient, addRanks } from './client-sums.js';
import { trafficOf } from './client-traffic.js';
import { dropsNow } from './drops-now.js';
import { FirstKeys } from './first-keys.js';
import { ANY_CLIENT, type ClientConnection, type ClientName, clientKeyOf, forEachConnection, hasName } from './matching-connections.js';
import type { ClientFilter, ClientSummary, ConnectedSort, PlaceInOrder } from './ports.js';

/*
  The connected clients of all protocols. A client with a session has one connection. A client without one, such as a Kafka client, may
  have many, on several shards, so only main can rank it. A page therefore takes two requests:

    client-ranks   each shard sends the sort values of its first clients with a session, and of all its other clients
    client-rows    each shard sends its part of the clients that main chose for the page
*/

/** Clients without a session whose sort values one shard sends. The rest, with the lowest values, are left out of the list. */
const SPREAD_CLIENTS_MAX = 20_000;

export interface ClientRanksAsk extends PlaceInOrder {
  readonly filter: ClientFilter;
  readonly sort: ConnectedSort;
  readonly limit: number;
}

export type ClientRank = readonly [key: string, value: number];

export interface ClientRanks {
  /** The first clients with a session after the place, and how many such clients match in all. */
  readonly single: readonly ClientRank[];
  readonly singleTotal: number;
  readonly isCut: boolean;
  /** The other clients, with the value of their connections on this shard. */
  readonly spread: readonly ClientRank[];
}

async function rankClients(context: ShardContext, { filter, sort, limit, after, afterValue }: ClientRanksAsk): Promise<ClientRanks> {
  const first = new FirstKeys(after, limit, afterValue);
  const values = new Map<string, number>();
  const spread = new Map<string, number>();
  let singleTotal = 0;
  await forEachConnection(context, filter, (client) => {
    const key = clientKeyOf(client);
    const value = rankOf(context, client.connection, sort);
    if (client.connection.session === null) {
      spread.set(key, addRanks(sort, spread.get(key), value));
      return;
    }
    singleTotal += 1;
    if (first.offer(key, value)) values.set(key, value);
  });
  const all = [...spread];
  return {
    single: [...new Set(first.keys)].map((key) => [key, values.get(key) ?? 0]),
    singleTotal,
    isCut: first.isCut,
    spread: all.length <= SPREAD_CLIENTS_MAX ? all : all.sort((left, right) => right[1] - left[1]).slice(0, SPREAD_CLIENTS_MAX),
  };
}

function rankOf(context: ShardContext, connection: Connection, sort: ConnectedSort): number {
  const { session } = connection;
  switch (sort) {
    case 'name':
      return 0;
    case 'queued':
      return session?.queue?.length ?? 0;
    case 'inFlight':
      return session?.outbound?.inFlight ?? 0;
    case 'drops':
      return session === null ? 0 : dropsNow(context, session);
    case 'refused':
      return session?.refusals?.publishes.total ?? connection.activity?.refusedRecords ?? 0;
    case 'connectedAtMs':
      return connectedAtOf(connection);
    default:
      return trafficOf(context, connection)[sort];
  }
}

function connectedAtOf({ session, activity }: Connection): number {
  return session?.claimedAtMs ?? activity?.connectedAtMs ?? 0;
}

export interface ClientRowsAsk {
  readonly filter: ClientFilter;
  readonly keys: readonly string[];
}

/** The sums of the connections that the named clients have on this shard. */
async function sumClients(
  context: ShardContext,
  { filter, keys }: ClientRowsAsk,
): Promise<readonly (readonly [key: string, part: ClientSummary])[]> {
  const wanted = new Set(keys);
  const rows = new Map<string, ClientSummary>();
  await forEachConnection(context, filter, (client) => {
    const key = clientKeyOf(client);
    if (wanted.has(key)) rows.set(key, addClient(rows.get(key), summaryOf(context, client)));
  });
  return [...rows];
}

/** Describes a client by one of its connections. */
export function summaryOf(context: ShardContext, { connection, identity, clientId }: ClientConnection): ClientSummary {
  const { session } = connection;
  return {
    clientId,
    protocol: connection.protocol,
    tenant: identity.tenant,
    user: identity.user,
    address: identity.address,
    listener: context.access.originOf(connection.id).listener,
    protocolVersion: connection.protocolVersion,
    software: connection.software,
    connections: 1,
    ...(session === null && identity.clientId === '' ? { isUnnamed: true } : {}),
    hasOtherUsers: false,
    hasOtherAddresses: false,
    hasSession: session !== null,
    connectedAtMs: connectedAtOf(connection),
    ...trafficOf(context, connection),
    queued: rankOf(context, connection, 'queued'),
    inFlight: rankOf(context, connection, 'inFlight'),
    drops: rankOf(context, connection, 'drops'),
    refused: rankOf(context, connection, 'refused'),
  };
}

export interface DisconnectAsk extends ClientName {
  /** Patterns that select some of its connections; empty for all. */
  readonly user: string;
  readonly address: string;
}

/** @returns how many connections were closed. */
async function disconnectConnections(context: ShardContext, ask: DisconnectAsk): Promise<number> {
  const found: Connection[] = [];
  await forEachConnection(context, { ...ANY_CLIENT, user: ask.user, address: ask.address }, (client) => {
    if (hasName(client, ask)) found.push(client.connection);
  });
  // A scan continues after a turn has ended, but commands to the transport must be given within one.
  await new Promise<void>((resolve) =>
    context.later(() => {
      for (const connection of found)
        if (connection.phase === 'connected') connection.end(CAUSE.administrative, 'an operator ended the connection');
      resolve();
    }),
  );
  return found.length;
}

export const CONNECTED_CLIENT_QUERIES = [
  { name: 'client-ranks', on: 'all', isRepeatable: true, run: rankClients },
  { name: 'client-rows', on: 'all', isRepeatable: true, run: sumClients },
  { name: 'disconnect-connections', on: 'all', run: disconnectConnections },
] as const;
