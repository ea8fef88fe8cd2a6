import type { Identity } from '../../../auth/ports.js';
import type { ActivityLog } from '../../../broker/topics/clients/ports.js';
import type { Refusal } from '../message/refusal.js';

/** A virtual host is a tenant. */
export interface Vhost {
  /** As clients write it: `/` for the default tenant. */
  readonly name: string;
  readonly tenant: string;
  /** Never that of another vhost, not even of an earlier one with the same name. Stored state is keyed by it. */
  readonly id: number;
  readonly defaultQueueType: 'classic' | 'quorum' | 'stream';
  /** How many queues it may have. Null or absent: there is no limit. */
  readonly queuesMax?: number | null;
}

/** The vhosts that this shard knows. */
export interface Vhosts {
  all(): readonly Vhost[];
  find(name: string): Vhost | null;
  findById(id: number): Vhost | null;
  /** True only if the vhost has certainly been deleted. A catalogue that lags behind does not know a new vhost either. */
  isDeleted(id: number): boolean;
  /** The hook runs within a turn, after vhosts or the rights of any client may have changed. */
  onChanged(hook: () => void): void;
}

export type Right = 'configure' | 'write' | 'read';

/** What one client may do in its vhost. Every call follows the current rules, and a refusal is audited unless `isTrial`. */
export interface Access {
  readonly vhost: Vhost;
  /** The name that `user-id` must have. */
  readonly user: string;
  readonly identity: Identity;
  readonly mayImpersonate: boolean;
  /** Null for an operator, who has no connection. */
  readonly activity: ActivityLog | null;
  /** Changes whenever an answer of this object may have changed, so that callers can cache answers. */
  readonly version: number;
  /** The default exchange is named `amq.default`. `any` is for a passive declaration. @returns null if the client has the right. */
  check(right: Right | 'any', kind: 'queue' | 'exchange', name: string, isTrial?: boolean): Refusal | null;
  /** Checks the routing key of a publish to a topic exchange, or of a binding from one. */
  checkTopic(right: 'write' | 'read', exchange: string, routingKey: string): Refusal | null;
  /** Counts published messages against rates and quotas. That may pause the connection. */
  meter(messages: number, bytes: number): void;
  /** The same for deliveries. The socket is congested while the client is over its rate. */
  meterOutput(messages: number, bytes: number): void;
  /** The tenant has used up its storage quota, so its messages are refused. */
  readonly isStorageFull: boolean;
  /** Counts a channel or session against the limit of the user. Those that are open when the connection closes need no `closeChannel`. */
  openChannel(): Refusal | null;
  closeChannel(): void;
}

/** The login of one connection. AMQP names the vhost after the credentials. `done` is not called after `abandon`. */
export interface AmqpLogin {
  readonly mechanisms: readonly string[];
  /**
   * Takes the client's next SASL message. `false`: the login has failed, or the mechanism is not offered. A `Refusal`: the credentials
   * cannot be checked now, and the client should reconnect.
   */
  step(mechanism: string, response: Uint8Array, done: (outcome: boolean | Refusal | { readonly challenge: Uint8Array }) => void): void;
  /** Follows a successful `step`. @param vhost null for the default one. @param clientName what the client calls its connection. */
  open(vhost: string | null, clientName: string, done: (access: Access | Refusal) => void): void;
  /** Renews a token that expires. The connection keeps its `Access`. */
  updateSecret(secret: Uint8Array, done: (refusal: Refusal | null) => void): void;
  /** The socket is closed. It also gives back what the connection counts against limits. */
  abandon(): void;
}
