import type { Identity, Origin } from '../../auth/ports.js';
import type { ConnectionId } from '../../transport/ports.js';
import type { Connection } from '../topics/clients/connection.js';
import type { ActivityLog } from '../topics/clients/ports.js';

/*
  How a protocol without sessions lets its clients in. The protocol carries the bytes of SASL in its own frames; the broker does the rest:

    mechanism --> tenant --> sources of accounts --> bans --> quotas --> admitted | refused

  A client may log in again at any time, as the same user. That renews credentials which expire.
*/

export type LoginOutcome =
  /** The mechanism's next message for the client, and whether the client is admitted now. */
  { readonly bytes: Uint8Array; readonly isIn: boolean } | LoginRefusal;

export interface LoginRefusal {
  /** A sentence for the client. It does not say whether the user name or the password was wrong. */
  readonly refusal: string;
  /** The broker is busy, a source does not answer, or a quota is used up. The protocol must respond so that clients retry. */
  readonly isTemporary?: boolean;
}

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
  /** For a protocol that names the tenant after the credentials. From now on `isIn` only says that the credentials are good. */
  deferEntry(): DeferredEntry;
}

/** The second half of a login: the protocol decides which tenant the account may enter, and the broker applies bans and quotas. */
export interface DeferredEntry {
  readonly origin: Origin;
  /** Whether the listener lets in clients without credentials. */
  readonly takesAnonymous: boolean;
  /** Who has logged in. Null until the credentials are good. */
  readonly account: Identity | null;
  /** The account in the tenant that it has entered. Null until then. */
  readonly identity: Identity | null;
  /** Called within a turn, when `identity` has been replaced. */
  onChanged: () => void;
  /** Logs in, or in again. Credentials that no source has checked are refused. */
  withPassword(userName: string | null, password: Uint8Array, done: (outcome: LoginOutcome) => void): void;
  /**
   * Logs in a client that proves its password without sending it. A name that no source checks is ignored, as with MQTT.
   * @param client its tenant is null if it names none apart from its user name.
   * @param passwordOf returns the password of that user if the client's proof is good for it, and null otherwise.
   */
  withProof(
    client: { readonly userName: string | null; readonly tenant: string | null; readonly clientId: string },
    passwordOf: (tenant: string, user: string) => Uint8Array | null,
    done: (outcome: LoginOutcome) => void,
  ): void;
  /** For a client that says its id after it has entered. @returns why it is refused under that id, or null. */
  rename(clientId: string): string | null;
  /** Counts and audits a login that the protocol itself refuses. */
  noteRefusal(userName: string, sentence: string): void;
  /**
   * @param tenant the tenant of an AMQP vhost, whose permission the protocol then checks itself. Other protocols pass null: the client
   * stays in the tenant of its account, and its rights include the permission.
   * @returns why the client is refused, or null if it is connected now.
   */
  enter(tenant: string | null, clientId: string): LoginRefusal | null;
  /** Takes what operators see of the client. It is null until the client has entered. */
  readonly activity: ActivityLog | null;
  /** Counts messages of the client against its rates. That may pause the connection. */
  meter(messages: number, bytes: number): void;
  /** The same for messages that go to the client. */
  meterOutput(messages: number, bytes: number): void;
  /** The tenant has used up its storage quota. */
  readonly isStorageFull: boolean;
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
