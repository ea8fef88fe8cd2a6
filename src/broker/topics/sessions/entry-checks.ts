import { type Identity, identityIn, type Origin, visitorIn } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import type { Task } from '../../../base/task.js';
import type { ConnectionId } from '../../../transport/ports.js';
import { CAUSE } from '../cause.js';
import type { Connection } from '../clients/connection.js';
import { eachConnection } from '../clients/passes.js';
import type { ShardContext } from '../context.js';
import { takeIdentity } from './rights.js';
import { storeSessionRow } from './rows.js';

/* What let a client in may end while it is here: its credentials expire, its source knows it no more, or it is banned. */

/** Each connection is looked at once a second: so many ticks of 100 ms. */
const ROUND_TICKS = 10;

/** Ends connections whose credentials have ended. Bounded: a tenth of all on each tick. */
export function endExpired(context: ShardContext): void {
  const { connections, nowMs } = context;
  if (connections.length === 0) return;
  for (let left = Math.ceil(connections.length / ROUND_TICKS); left > 0; left -= 1) {
    context.access.expiryAt = context.access.expiryAt >= connections.length - 1 ? 0 : context.access.expiryAt + 1;
    const connection = connections[context.access.expiryAt];
    if (connection === null || connection.expiresAtMs === 0 || connection.expiresAtMs > nowMs) continue;
    connection.end(CAUSE.credentialsExpired, 'the credentials have expired');
  }
}

/** A ban was added: whoever it hits goes. */
export function endBanned(context: ShardContext): Task {
  return eachConnection(context, (connection) => {
    const identity = connection.session?.identity ?? connection.identity;
    if (identity === null || connection.phase !== 'connected') return;
    if (context.gate.banOf(identity) !== null) connection.end(CAUSE.administrative, 'banned');
  });
}

/** A connection that names its tenant after the credentials has logged in, or its account has changed. */
export function takeAccount(context: ShardContext, connection: Connection, account: Identity): void {
  const { deferred, identity } = connection;
  assert(deferred !== null, 'only a deferred entry has an account');
  deferred.account = account;
  connection.expiresAtMs = account.expiresAtMs;
  context.access.authenticator.keep(connection.id, account);
  if (identity === null) return;
  const { tenant, clientId } = identity;
  connection.identity = identity.account === undefined ? { ...account, clientId } : identityIn(tenant, account, clientId);
  deferred.onChanged();
}

/** Disconnects a client whose way of logging in is no longer allowed. */
export function endIfUnwelcome(context: ShardContext, connection: Connection, origin: Origin, identity: Identity): void {
  const why = origin.internal === undefined ? context.access.authenticator.whyUnwelcome(origin, identity) : null;
  if (why !== null) connection.end(CAUSE.notAuthorized, why);
}

/** Disconnects the clients whose way of logging in is no longer allowed. */
export function endUnwelcome(context: ShardContext): Task {
  return eachConnection(context, (connection) => {
    const identity = connection.session?.identity ?? connection.identity;
    if (identity !== null && connection.phase === 'connected')
      endIfUnwelcome(context, connection, context.access.originOf(connection.id), identity);
  });
}

/** The source of a client says otherwise than when it came. null: it does not let it in any more. */
export function onIdentityChanged(context: ShardContext, connectionId: ConnectionId, now: Identity | null): void {
  const connection = context.connections[connectionId] ?? null;
  if (connection === null || connection.phase === 'closing') return;
  const { session } = connection;
  if (session === null && connection.identity === null && connection.deferred === null) return;
  if (now === null) connection.end(CAUSE.notAuthorized, 'the account was changed or deleted');
  else if (session?.identity?.loggedInAs !== undefined) takeIdentity(context, connection, session, visitorIn(session.tenant, now));
  else if (session !== null) {
    takeIdentity(context, connection, session, now);
    storeSessionRow(context, session); // After a crash, the will is judged by the stored roles.
  } else if (connection.deferred !== null) takeAccount(context, connection, now);
  else {
    connection.identity = now;
    connection.expiresAtMs = now.expiresAtMs;
    context.access.authenticator.keep(connection.id, now);
  }
}
