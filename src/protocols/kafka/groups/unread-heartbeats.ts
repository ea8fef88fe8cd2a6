import { sessionKey } from '../../../base/tenant-names.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import type { RequestKind } from '../../../broker/core/peers/ports.js';
import type { KafkaConnection } from '../connection.js';
import { CONSUMER_GROUP_HEARTBEAT } from '../messages/consumer-groups.js';
import { HEARTBEAT } from '../messages/groups.js';
import { SHARE_GROUP_HEARTBEAT } from '../messages/share-groups.js';
import type { KafkaContext } from '../route.js';
import type { Coordinators } from './coordinators.js';

type Broker = Pick<KafkaContext['broker'], 'clock' | 'journal' | 'peers'>;

const KEEP_MEMBER: RequestKind<readonly [group: string, memberId: string], never> = { name: 'kafka-keep-member', whenLeadEnds: 'unknown' };

const HEARTBEAT_KEYS: ReadonlySet<number> = new Set(
  [HEARTBEAT, CONSUMER_GROUP_HEARTBEAT, SHARE_GROUP_HEARTBEAT].map(({ definition }) => definition.key),
);
/** It is far below the shortest session timeout. */
const RENEW_EVERY_MS = 1000;
/** Further members on one connection replace the oldest. */
const MEMBERS_MAX = 64;

interface HeartbeatFields {
  readonly groupId?: string;
  readonly memberId?: string | null;
  readonly errorCode?: number;
}

/**
 * Renews the sessions of the group members on a connection that the broker does not read, for example because of a quota. Their heartbeats
 * wait in the socket, so the coordinator would remove living members and rebalance their consumer group.
 */
export class UnreadHeartbeats {
  readonly #broker: Broker;
  /** The group members that sent heartbeats on each connection. The inner map gives the tenant and group of each member id. */
  readonly #members = new Map<KafkaConnection, Map<string, string>>();
  #renewAtMs = 0;

  constructor(broker: Broker, coordinators: Pick<Coordinators, 'of'>) {
    this.#broker = broker;
    broker.peers.serve(KEEP_MEMBER, ([group, memberId]) => coordinators.of(group).keepAlive(group, memberId));
  }

  /** Only an accepted heartbeat shows that the client may speak for the member. */
  onResponse(connection: KafkaConnection, key: number, request: HeartbeatFields, response: HeartbeatFields): void {
    if (!HEARTBEAT_KEYS.has(key) || response.errorCode !== 0 || connection.isGone) return;
    const members = this.#members.get(connection) ?? new Map<string, string>();
    this.#members.set(connection, members);
    members.set(response.memberId || request.memberId || '', sessionKey(connection.tenantName, request.groupId ?? ''));
    for (const oldest of members.keys()) if (members.size > MEMBERS_MAX) members.delete(oldest);
  }

  onClosed(connection: KafkaConnection): void {
    this.#members.delete(connection);
  }

  onTick(): void {
    if (this.#members.size === 0) return;
    const { clock, journal, peers } = this.#broker;
    if (clock.monotonicMs() < this.#renewAtMs) return;
    this.#renewAtMs = clock.monotonicMs() + RENEW_EVERY_MS;
    for (const [connection, members] of this.#members)
      if (connection.isHeldByBroker)
        for (const [memberId, group] of members) peers.tell(KEEP_MEMBER, homeOf(journal, group), [group, memberId]);
  }
}
