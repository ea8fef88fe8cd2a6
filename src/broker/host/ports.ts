import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import type { ConnectionId, PeerAddress, Transport } from '../../transport/ports.js';
import type { Login } from '../admission/ports.js';
import type { Connection } from '../topics/clients/connection.js';

/* What a protocol without sessions needs of its shard to run connections. Call everything within a turn. */

export type { Connection };

/** The protocol's half of a connection. */
export interface HostedClient {
  /** As users write it. Empty until it is known. */
  readonly protocolVersion: string;
  /** A ban, an operator or the state of the node ends the connection. The protocol tells the client why, and closes. */
  end(reason: string): void;
  /** A pause for a rate of deliveries has begun, or a pause for any rate is over. */
  onMeterChanged?(): void;
}

/** The broker's half of a connection. */
export interface Hosted {
  readonly connection: Connection;
  readonly login: Login;
}

/** What the node lacks so much that publishers should wait. */
export type Shortage = 'memory' | 'disk';

export interface ProtocolHost {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Logger;
  /** The shard's counters, by `COUNT`. */
  readonly counts: Float64Array;
  /** Why this shard serves no clients now, or null if it does. */
  readonly unavailable: string | null;
  /** The turn has lasted so long that further work should go to `later`. */
  readonly isTurnSpent: boolean;
  /** Runs the work soon, in a turn of its own. */
  later(work: () => void): void;
  /** The current shortage. Call it every tick while there are clients: it asks the leaders of the log groups once a second. */
  watchShortage(): Shortage | null;
  /** Registers a new connection, so that metrics count it, operators see it, and bans and quotas apply to it. */
  enter(id: ConnectionId, listenerTag: number, client: HostedClient): Hosted;
  /** The client's address. Behind a proxy it is the one that the proxy names. */
  addressOf(connection: Connection): PeerAddress;
  /** The socket is not read until every `pause` has had its `resume`. Rate limits pause it too. */
  pause(connection: Connection): void;
  resume(connection: Connection): void;
  /** Releases the quotas and the number of a connection whose socket is closed. */
  leave(connection: Connection): void;
}
