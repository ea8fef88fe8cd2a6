import type { ConnectionId } from '../../transport/ports.js';
import type { Connection } from '../clients/connection.js';

/*
  How a protocol without sessions lets its clients in. The protocol carries the bytes of SASL in its own frames; the broker does the rest:

    mechanism --> tenant --> sources of accounts --> bans --> quotas --> admitted | refused

  A client may log in again at any time, as the same user. That renews credentials which expire.
*/

export type LoginOutcome =
  /** The mechanism's next message for the client, and whether the client is admitted now. */
  | { readonly bytes: Uint8Array; readonly isIn: boolean }
  /** A sentence for the client. It does not say whether the user name or the password was wrong. */
  | { readonly refusal: string };

/** The login of one connection. `done` may be called before the method returns, and is not called after `abandon`. */
export interface Login {
  /** The SASL mechanisms of the connection's listener. */
  readonly mechanisms: readonly string[];
  /** The chosen mechanism; null if none is chosen. */
  readonly mechanism: string | null;
  /** Starts a login, and abandons one that is under way. @returns false if the mechanism is not offered; then none is chosen. */
  begin(mechanism: string): boolean;
  /** Takes the client's next message of the chosen mechanism. */
  step(clientId: string, bytes: Uint8Array, done: (outcome: LoginOutcome) => void): void;
  /** Logs in by the client's certificate or pre-shared key, or anonymously if the listener allows that. */
  withoutSasl(clientId: string, done: (outcome: LoginOutcome) => void): void;
  abandon(): void;
}

/** The connections of one protocol on one shard. */
export interface Admission {
  /** Whether `withoutSasl` is certain to fail. */
  needsSasl(connection: ConnectionId): boolean;
  /** Registers a new connection, so that metrics count it and bans and operators can end it. */
  enter(connection: Connection): Login;
  /** Releases the quotas and the number of a connection whose socket is closed. */
  leave(connection: Connection): void;
}
