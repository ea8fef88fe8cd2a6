/* What RabbitMQ knows about vhosts and users, beside what a tenant and a user of the catalogue have. A limit of -1 is none. */

export const NO_LIMIT = -1;

/** The settings of a tenant as a vhost. The description is the comment of the tenant. A tenant without this record has the defaults. */
export interface VhostValue {
  readonly tenant: string;
  readonly defaultQueueType: 'classic' | 'quorum' | 'stream';
  readonly tags: readonly string[];
  readonly connectionsMax: number;
  readonly queuesMax: number;
}

/** The tags and limits of a user. The record is deleted with the user. */
export interface AmqpUserValue {
  readonly tenant: string;
  /** Empty for the anonymous clients of the tenant. */
  readonly name: string;
  readonly tags: readonly string[];
  readonly connectionsMax: number;
  readonly channelsMax: number;
}

/** Regular expressions for the routing keys of one topic exchange. */
export interface TopicPermission {
  readonly exchange: string;
  readonly write: string;
  readonly read: string;
}

/** What a user may do in one vhost. The record is deleted with the user, and with the tenant of the vhost. */
export interface PermissionValue {
  /** The tenant that has the user. */
  readonly tenant: string;
  /** Empty for the anonymous clients of `tenant`. */
  readonly user: string;
  /** The tenant that is the vhost. */
  readonly vhostTenant: string;
  /** False: the user cannot enter the vhost, even if it is the user's own tenant. */
  readonly isGranted: boolean;
  /** Regular expressions for the names of queues and exchanges. */
  readonly configure: string;
  readonly write: string;
  readonly read: string;
  readonly topics: readonly TopicPermission[];
}

export interface AmqpValueByKind {
  readonly vhost: VhostValue;
  readonly 'amqp-user': AmqpUserValue;
  readonly permission: PermissionValue;
}

export interface AmqpKeyByKind {
  readonly vhost: Pick<VhostValue, 'tenant'>;
  readonly 'amqp-user': Pick<AmqpUserValue, 'tenant' | 'name'>;
  readonly permission: Pick<PermissionValue, 'tenant' | 'user' | 'vhostTenant'>;
}

export const AMQP_KINDS: readonly (keyof AmqpValueByKind)[] = ['vhost', 'amqp-user', 'permission'];
