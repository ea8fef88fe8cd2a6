import type { Identity } from '../../auth/ports.js';
import { authorityOf } from '../../base/authority.js';
import { matchesGlob } from '../../base/glob.js';
import { matchesTenant } from '../../base/tenant-patterns.js';
import type { Connection } from '../topics/clients/connection.js';
import type { ShardContext } from '../topics/context.js';
import type { ClientFilter } from './ports.js';

/** A scan gives up its turn after this time. It reads the clock once for every `CLOCK_STEP` connections. */
const STEP_MS = 2;
const CLOCK_STEP = 16;

/** A connection of a client that has logged in. */
export interface ClientConnection {
  readonly connection: Connection;
  readonly identity: Identity;
  readonly clientId: string;
}

export const ANY_CLIENT: ClientFilter = { match: '', protocol: '', user: '', address: '', tenant: '', listener: '' };

/** One client, or with an empty protocol all clients of this id. */
export interface ClientName {
  readonly tenant: string;
  readonly clientId: string;
  readonly protocol: string;
}

/** Identifies a client on all shards. Keys sort by tenant, client id and protocol. */
export function clientKeyOf({ connection, identity, clientId }: ClientConnection): string {
  return `${identity.tenant}\0${clientId}\0${connection.protocol}`;
}

export function hasName({ connection, identity, clientId }: ClientConnection, name: ClientName): boolean {
  const isMeant = name.clientId === '' ? connection.identity?.clientId === '' : clientId === name.clientId;
  return isMeant && identity.tenant === name.tenant && (name.protocol === '' || name.protocol === connection.protocol);
}

/** Visits the matching connections of this shard, of all protocols. A long scan takes several turns. */
export async function forEachConnection(
  context: ShardContext,
  filter: ClientFilter,
  visit: (client: ClientConnection) => void,
): Promise<void> {
  const { connections, clock } = context;
  let untilMs = clock.monotonicMs() + STEP_MS;
  for (let id = 0; id < connections.length; id += 1) {
    if (id % CLOCK_STEP === CLOCK_STEP - 1 && clock.monotonicMs() > untilMs) {
      await new Promise<void>((resolve) => context.later(resolve));
      untilMs = clock.monotonicMs() + STEP_MS;
    }
    const client = clientOf(context, connections[id]);
    if (client !== null && matches(context, client, filter)) visit(client);
  }
}

function clientOf(context: ShardContext, connection: Connection | null): ClientConnection | null {
  if (connection === null || connection.phase !== 'connected' || !connection.isOpen) return null;
  const { session } = connection;
  const identity = session?.identity ?? connection.identity;
  if (identity === null || (session !== null && session.connection !== connection)) return null;
  return { connection, identity, clientId: session?.clientId ?? (identity.clientId || nameByAddress(context, connection)) };
}

/** Connections without a name have nothing in common, so each is a client of its own. Access rules and bans never see this name. */
function nameByAddress(context: ShardContext, { id }: Connection): string {
  const { address, port } = context.access.originOf(id);
  return authorityOf(address, port);
}

function matches(context: ShardContext, { connection, identity, clientId }: ClientConnection, filter: ClientFilter): boolean {
  const fits = (pattern: string, text: string): boolean => pattern === '' || matchesGlob(pattern, text);
  return (
    fits(filter.protocol, connection.protocol) &&
    matchesTenant(filter.tenant, identity.tenant) &&
    fits(filter.match, clientId) &&
    fits(filter.user, identity.user) &&
    fits(filter.address, identity.address) &&
    (filter.listener === '' || matchesGlob(filter.listener, context.access.originOf(connection.id).listener))
  );
}
