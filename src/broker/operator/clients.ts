import { matchesGlob } from '../../base/glob.js';
import { sessionKey } from '../../base/tenant-names.js';
import { matchesTenant } from '../../base/tenant-patterns.js';
import { TRAFFIC } from '../../transport/ports.js';
import { CAUSE } from '../topics/cause.js';
import { keepAliveMsOf } from '../topics/clients/keep-alive.js';
import { EXPIRY_NEVER, type Session } from '../topics/clients/session.js';
import type { ShardContext } from '../topics/context.js';
import { trafficOf } from './client-traffic.js';
import { dropsNow } from './drops-now.js';
import { FirstKeys } from './first-keys.js';
import { ANY_CLIENT, forEachConnection } from './matching-connections.js';
import type { ClientFacts, ClientSort, PlaceInOrder } from './ports.js';

/* The connected MQTT clients of this shard, for the `mqtt-client-*` requests. connected-clients.ts has those of all protocols. */

export interface ClientsAsk extends PlaceInOrder {
  readonly sort: ClientSort;
  readonly limit: number;
  /** Patterns with * and ?; empty: anything. */
  readonly match: string;
  readonly user: string;
  readonly address: string;
  readonly tenant: string;
  readonly listener: string;
}

export interface ClientsFound {
  readonly clients: readonly ClientFacts[];
  readonly isCut: boolean;
  /** That match, on whatever page. */
  readonly total: number;
}

/** The first behind the place that match. */
async function listClients(context: ShardContext, ask: ClientsAsk): Promise<ClientsFound> {
  const first = new FirstKeys(ask.after, ask.limit, ask.afterValue);
  let total = 0;
  // Not by sessions: those that are away may be many more.
  await forEachConnection(context, ANY_CLIENT, ({ connection: { session } }) => {
    if (session === null || !isWanted(context, session, ask)) return;
    total += 1;
    first.offer(session.key, rankOf(context, session, ask.sort));
  });
  const clients = first.keys.flatMap((key) => {
    const facts = showClient(context, { key });
    return facts === null ? [] : [facts];
  });
  return { clients, isCut: first.isCut, total };
}

/** What `showClient` says under the name of the order. */
function rankOf(context: ShardContext, session: Session, sort: ClientSort): number {
  switch (sort) {
    case 'name':
      return 0;
    case 'messagesInRate':
      return context.observers.rates.of(session.slot, TRAFFIC.messagesIn);
    case 'messagesOutRate':
      return context.observers.rates.of(session.slot, TRAFFIC.messagesOut);
    case 'bytesInRate':
      return context.observers.rates.of(session.slot, TRAFFIC.bytesIn);
    case 'bytesOutRate':
      return context.observers.rates.of(session.slot, TRAFFIC.bytesOut);
    case 'queued':
      return session.queue?.length ?? 0;
    case 'inFlight':
      return session.outbound?.inFlight ?? 0;
    case 'drops':
      return dropsNow(context, session);
    case 'connectedAtMs':
      return session.claimedAtMs;
  }
}

/** Null: it is not connected here. */
function showClient(context: ShardContext, { key }: { readonly key: string }): ClientFacts | null {
  const session = context.sessions.get(key);
  const connection = session?.connection ?? null;
  if (session === undefined || connection === null) return null;
  const { address, port, listener } = context.access.originOf(connection.id);
  return {
    key,
    clientId: session.clientId,
    tenant: session.tenant,
    user: userOf(session),
    address,
    port,
    listener,
    version: connection.version,
    connectedAtMs: session.claimedAtMs,
    keepAliveSeconds: Math.floor(keepAliveMsOf(connection.silenceTicksMax) / 1000),
    expirySeconds: session.expirySeconds === EXPIRY_NEVER ? null : session.expirySeconds,
    subscriptions: context.broker.subscriptionCountOf(session),
    queued: session.queue?.length ?? 0,
    inFlight: session.outbound?.inFlight ?? 0,
    outputBytes: context.transport.outputBytesOf(connection.id),
    isCongested: session.isCongested,
    ...trafficOf(context, connection),
    drops: dropsNow(context, session),
  };
}

/** Empty: nobody in particular. */
function userOf(session: Session): string {
  return session.identity?.user ?? session.owner ?? '';
}

/** The client hears why. False: it is not connected here. */
function disconnectClient(context: ShardContext, ask: { readonly tenant: string; readonly clientId: string }): boolean {
  const connection = context.sessions.get(sessionKey(ask.tenant, ask.clientId))?.connection ?? null;
  if (connection === null) return false;
  connection.end(CAUSE.administrative, 'an operator ended the connection');
  return true;
}

function isWanted(context: ShardContext, session: Session, { match, user, address, tenant, listener }: ClientsAsk): boolean {
  const { connection } = session;
  if (connection === null || connection.phase !== 'connected') return false;
  if (match !== '' && !matchesGlob(match, session.clientId)) return false;
  if (!matchesTenant(tenant, session.tenant)) return false;
  if (user !== '' && !matchesGlob(user, userOf(session))) return false;
  if (address === '' && listener === '') return true;
  const origin = context.access.originOf(connection.id);
  return (address === '' || matchesGlob(address, origin.address)) && (listener === '' || matchesGlob(listener, origin.listener));
}

export const CLIENT_QUERIES = [
  { name: 'clients', on: 'all', isRepeatable: true, run: listClients },
  { name: 'client', on: 'all', isRepeatable: true, run: showClient },
  { name: 'disconnect-client', on: 'all', run: disconnectClient },
] as const;
