import { NAME_BYTES_MAX } from '../../base/name-length.js';
import { plainFilter } from '../../base/tenant-names.js';
import type { SubscribeRequest } from '../../broker/core/model.js';
import { isTopicName } from '../../broker/topics/names/topic-syntax.js';
import { publishServerMessage } from '../../broker/topics/observe/server-message.js';
import { DROP } from '../../telemetry/metrics/drops.js';
import type { MqttConnection } from './connection.js';
import type { MqttContext } from './context.js';
import type { MqttSession } from './session.js';
import { storeConnected, storeSubscribed, storeUnsubscribed } from './stored-events.js';

/*
  What clients do, for whoever subscribes to it, as JSON in the words of other brokers:

    $SYS/brokers/<node>/clients/<client id>/connected | disconnected | subscribed | unsubscribed

  It is published in the tenant of the client, so that no tenant sees the clients of another. A client identifier may have characters that a level
  cannot: / + # are %2F %2B %23 in the topic, and themselves in the JSON. An event whose topic would be longer than a topic can be is left out.
*/

const PROTOCOL_NAME = { 3: 'MQIsdp', 4: 'MQTT', 5: 'MQTT' } as const;

const SLASH = 0x2f;
const PLUS = 0x2b;
const POUND = 0x23;

type EventKind = 'connected' | 'disconnected' | 'subscribed' | 'unsubscribed';

/** Where they go; null in the context: nobody wants them, and they cost nothing. */
export interface ClientEvents {
  readonly node: string;
}

export function tellConnected(
  context: MqttContext,
  connection: MqttConnection,
  session: MqttSession,
  isClean: boolean,
  keepAlive: number,
): void {
  note(context, session, 'connected', whereText(context, connection));
  storeConnected(context, connection, session, isClean, keepAlive);
  if (context.clientEvents === null) return;
  const { expirySeconds, claimedAtMs } = session;
  publish(context, context.clientEvents, session, 'connected', () => ({
    ...whereOf(context, connection, session),
    keepalive: keepAlive,
    clean_start: isClean,
    expiry_interval: expirySeconds,
    connected_at: claimedAtMs,
    connack: 0,
  }));
}

/** @param reason in words. */
export function tellDisconnected(context: MqttContext, connection: MqttConnection, session: MqttSession, reason: string): void {
  note(context, session, 'disconnected', reason);
  if (context.clientEvents === null) return;
  publish(context, context.clientEvents, session, 'disconnected', () => ({
    ...whereOf(context, connection, session),
    reason,
    connected_at: session.claimedAtMs,
    disconnected_at: context.shard.nowMs,
  }));
}

export function tellSubscribed(context: MqttContext, session: MqttSession, { filter, options }: SubscribeRequest, isNew: boolean): void {
  note(context, session, 'subscribed', `${plainFilter(filter)} with QoS ${options.qos}`);
  storeSubscribed(context, session, filter, options.qos);
  if (context.clientEvents === null) return;
  const { qos, noLocal, retainAsPublished, retainHandling } = options;
  publish(context, context.clientEvents, session, 'subscribed', () => ({
    topic: plainFilter(filter),
    subopts: { qos, nl: noLocal ? 1 : 0, rap: retainAsPublished ? 1 : 0, rh: retainHandling, is_new: isNew },
  }));
}

/** @param filter as the client said it. */
export function tellUnsubscribed(context: MqttContext, session: MqttSession, filter: string): void {
  note(context, session, 'unsubscribed', filter);
  storeUnsubscribed(context, session, filter);
  if (context.clientEvents === null) return;
  publish(context, context.clientEvents, session, 'unsubscribed', () => ({ topic: filter }));
}

/** For who asks later (`explain`), and for who listens now. */
function note({ shard }: MqttContext, session: MqttSession, kind: EventKind, detail: string): void {
  shard.observers.recentEvents.note(session.key, kind, detail, shard.nowMs);
  shard.observers.live?.onClient(kind, session, detail, shard.nowMs);
}

/** @param fieldsOf is asked only if somebody listens: mostly nobody does. */
function publish(context: MqttContext, { node }: ClientEvents, session: MqttSession, kind: EventKind, fieldsOf: () => object): void {
  const { clientId, tenant, identity, owner } = session;
  const level = levelOf(clientId);
  const topic = `$SYS/brokers/${node}/clients/${level}/${kind}`;
  if (level === null || !isTopicName(topic)) {
    context.counts[DROP.topicTooLong] += 1;
    return;
  }
  publishServerMessage(context.shard, tenant, topic, () =>
    JSON.stringify({ clientid: clientId, username: identity?.user ?? owner ?? '', ...fieldsOf(), ts: context.shard.nowMs }),
  );
}

/** Null where it would be too long: an identifier of nothing but slashes is looked at and not rewritten, which takes a hundred times as long. */
function levelOf(clientId: string): string | null {
  let length = clientId.length;
  for (let i = 0; i < clientId.length; i += 1) {
    const unit = clientId.charCodeAt(i);
    if (unit === SLASH || unit === PLUS || unit === POUND) length += 2;
  }
  if (length === clientId.length) return clientId;
  return length > NAME_BYTES_MAX ? null : clientId.replaceAll('/', '%2F').replaceAll('+', '%2B').replaceAll('#', '%23');
}

function whereText(context: MqttContext, { id, version }: MqttConnection): string {
  const { address, port, listener } = context.shard.access.originOf(id);
  return `from ${address}:${port} on ${listener}, MQTT ${version === 5 ? '5.0' : version === 4 ? '3.1.1' : '3.1'}`;
}

function whereOf(context: MqttContext, connection: MqttConnection, { identity }: MqttSession): object {
  const { port, listener } = context.shard.access.originOf(connection.id);
  return {
    ipaddress: identity?.address ?? '',
    sockport: port,
    listener,
    proto_name: PROTOCOL_NAME[connection.version],
    proto_ver: connection.version,
  };
}
