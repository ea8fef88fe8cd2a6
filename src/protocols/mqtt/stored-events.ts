import type { Identity } from '../../auth/ports.js';
import { plainFilter } from '../../base/tenant-names.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { connackCodeFor, NO_CONNACK, reasonName } from './errors.js';
import type { ConnectPacket } from './packets.js';
import type { MqttSession } from './session.js';

/* Client events for streams with a filter below `$events/`. Topics, fields and reasons are those of EMQX's rule engine. */

/** The connection ended without a DISCONNECT from either side. */
export const SOCKET_CLOSED = -1;

/** By the return code of MQTT 3. The spelling of the fourth is EMQX's. */
const RETURN_CODES: readonly string[] = [
  'connection_accepted',
  'unacceptable_protocol_version',
  'client_identifier_not_valid',
  'server_unavaliable',
  'malformed_username_or_password',
  'unauthorized_client',
];
const DISCONNECT_REASONS: ReadonlyMap<number, string> = new Map([
  [SOCKET_CLOSED, 'tcp_closed'],
  [REASON.success, 'normal'],
  [REASON.administrativeAction, 'kicked'],
  [REASON.keepAliveTimeout, 'keepalive_timeout'],
  [REASON.sessionTakenOver, 'takenover'],
]);

type Client = Pick<Identity, 'tenant' | 'clientId' | 'user' | 'address'>;

/** A CONNECT that has no answer yet. */
export interface ConnectAttempt extends Client {
  readonly packet: ConnectPacket;
}

export function storesEvents({ shard }: MqttContext, tenant: string): boolean {
  return shard.publishes.intake?.storesEvents(tenant) === true;
}

/** The names in the event are what the client claimed. */
export function storeRefusal(context: MqttContext, connection: MqttConnection, attempt: ConnectAttempt, reasonCode: number): void {
  const { version, keepAliveSeconds, cleanStart, sessionExpirySeconds } = attempt.packet;
  const code = connackCodeFor(version, reasonCode);
  if (code === NO_CONNACK) return;
  store(context, attempt, 'client/connack', {
    ...connectionFields(context, connection),
    keepalive: keepAliveSeconds,
    clean_start: cleanStart,
    expiry_interval: sessionExpirySeconds,
    reason_code: version === 5 ? wordOf(code) : RETURN_CODES[code],
  });
}

export function storeConnected(
  context: MqttContext,
  connection: MqttConnection,
  session: MqttSession,
  isClean: boolean,
  keepAlive: number,
): void {
  if (!storesEvents(context, session.tenant)) return;
  const client = clientOf(session);
  const fields = {
    ...connectionFields(context, connection),
    keepalive: keepAlive,
    clean_start: isClean,
    expiry_interval: session.expirySeconds,
    connected_at: session.claimedAtMs,
  };
  store(context, client, 'client/connack', { ...fields, reason_code: connection.version === 5 ? 'success' : RETURN_CODES[0] });
  store(context, client, 'client/connected', { ...fields, is_bridge: connection.isBridge });
}

export function storeDisconnected(context: MqttContext, connection: MqttConnection, session: MqttSession, reasonCode: number): void {
  if (!storesEvents(context, session.tenant)) return;
  store(context, clientOf(session), 'client/disconnected', {
    ...connectionFields(context, connection),
    reason: DISCONNECT_REASONS.get(reasonCode) ?? wordOf(reasonCode),
    connected_at: session.claimedAtMs,
    disconnected_at: context.shard.nowMs,
  });
}

export function storeSubscribed(context: MqttContext, session: MqttSession, filter: string, qos: number): void {
  if (storesEvents(context, session.tenant)) store(context, clientOf(session), 'session/subscribed', { topic: plainFilter(filter), qos });
}

/** @param filter as the client wrote it. */
export function storeUnsubscribed(context: MqttContext, session: MqttSession, filter: string): void {
  if (storesEvents(context, session.tenant)) store(context, clientOf(session), 'session/unsubscribed', { topic: filter });
}

function store({ shard }: MqttContext, { tenant, clientId, user, address }: Client, kind: string, fields: object): void {
  const event = { event: kind.replace('/', '.'), clientid: clientId, username: user, peerhost: address, ...fields };
  shard.publishes.intake?.storeEvent(tenant, `$events/${kind}`, clientId, event);
}

function clientOf({ identity, tenant, clientId, owner }: MqttSession): Client {
  return identity ?? { tenant, clientId, user: owner ?? '', address: '' };
}

function connectionFields({ shard }: MqttContext, { id, version }: MqttConnection): object {
  const { address, port, listener } = shard.access.originOf(id);
  return { peername: `${address}:${port}`, listener, proto_name: version === 3 ? 'MQIsdp' : 'MQTT', proto_ver: version };
}

function wordOf(reasonCode: number): string {
  return reasonName(reasonCode).replace('user name', 'username').replaceAll(' ', '_');
}
