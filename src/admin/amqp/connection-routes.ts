import { patternOfTenant } from '../../base/tenant-patterns.js';
import type { ChannelRow, ConnectionRow, ConsumerRow, JsonTable, OfConnection } from '../../protocols/amqp/operator/ports.js';
import { AMQP_CHANNEL_LIST, AMQP_CONNECTION_CLOSE, AMQP_CONNECTION_LIST, AMQP_CONSUMER_LIST } from '../questions/amqp-connections.js';
import type { ManagedNode } from './managed-node.js';
import { readVisible } from './requests.js';
import { hasTag } from './rights.js';
import { type ManagementCall, type ManagementReply, type ManagementRoute, NO_CONTENT, notAuthorized, notFound, ok } from './route.js';

/* Connections, channels and consumers. Users without the tag monitoring see only their own connections and channels. */

const REASON_LENGTH_MAX = 200;

function connectionJson(row: ConnectionRow, node: ManagedNode): JsonTable {
  const { connection_name: givenName } = row.clientProperties;
  return {
    name: row.connection,
    node: row.node ?? node.name,
    vhost: row.vhost,
    user: row.user,
    type: 'network',
    state: row.state,
    protocol: row.protocol,
    auth_mechanism: row.mechanism,
    ssl: row.isTls,
    host: row.host,
    port: row.port,
    peer_host: row.peerHost,
    peer_port: row.peerPort,
    connected_at: Math.round(row.connectedAtMs),
    timeout: row.heartbeatSeconds,
    frame_max: row.frameMax,
    channel_max: row.channelMax,
    channels: row.channels,
    client_properties: row.clientProperties,
    ...(typeof givenName === 'string' ? { user_provided_name: givenName } : {}),
  };
}

function channelName({ connection }: OfConnection, number: number): string {
  return `${connection} (${number})`;
}

function channelJson(row: ChannelRow, node: ManagedNode): JsonTable {
  return {
    name: channelName(row, row.number),
    number: row.number,
    node: row.node ?? node.name,
    vhost: row.vhost,
    user: row.user,
    state: 'running',
    connection_details: { name: row.connection, peer_host: row.peerHost, peer_port: row.peerPort },
    consumer_count: row.consumers,
    confirm: row.isConfirming,
    transactional: row.isTransactional,
    prefetch_count: row.prefetch,
    global_prefetch_count: row.globalPrefetch,
    messages_unacknowledged: row.unacknowledged,
    messages_unconfirmed: row.unconfirmed,
    messages_uncommitted: row.uncommitted,
  };
}

export function consumerJson(row: ConsumerRow, node: ManagedNode): JsonTable {
  return {
    consumer_tag: row.tag,
    queue: { name: row.queue, vhost: row.vhost },
    channel_details: {
      name: channelName(row, row.channel),
      number: row.channel,
      connection_name: row.connection,
      node: row.node ?? node.name,
      peer_host: row.peerHost,
      peer_port: row.peerPort,
      user: row.user,
    },
    active: true,
    activity_status: 'up',
    ack_required: row.isAcknowledging,
    exclusive: row.isExclusive,
    prefetch_count: row.prefetch,
    consumer_timeout: row.timeoutMs ?? 0,
    arguments: row.arguments,
  };
}

function filterOf({ user, params }: ManagementCall): { readonly connection: string; readonly username: string } {
  const isMonitor = hasTag(user, 'monitoring');
  if (!isMonitor && params.username !== undefined && params.username !== user.name)
    throw notAuthorized('User not authorised to access object');
  if (params.connection === '' || params.username === '') throw notFound();
  return { connection: params.connection ?? '', username: isMonitor ? (params.username ?? '') : user.name };
}

async function close(call: ManagementCall): Promise<number> {
  const { user, headers, ask } = call;
  const filter = filterOf(call);
  const found = await readVisible(call, AMQP_CONNECTION_LIST, filter);
  if (!hasTag(user, 'administrator') && found.some((row) => row.user !== user.name))
    throw notAuthorized('User not authorised to access object');
  const reason = String(headers['x-reason'] ?? 'Closed via management plugin').slice(0, REASON_LENGTH_MAX);
  for (const tenant of new Set(found.map((row) => row.tenant)))
    await ask(AMQP_CONNECTION_CLOSE, { ...filter, tenant: patternOfTenant(tenant), reason });
  return found.length;
}

export function connectionRoutes(node: ManagedNode): readonly ManagementRoute[] {
  const connections = async (call: ManagementCall): Promise<JsonTable[]> =>
    (await readVisible(call, AMQP_CONNECTION_LIST, filterOf(call))).map((row) => connectionJson(row, node));
  const channels = async (call: ManagementCall): Promise<JsonTable[]> =>
    (await readVisible(call, AMQP_CHANNEL_LIST, filterOf(call))).map((row) => channelJson(row, node));
  const consumers = async (call: ManagementCall): Promise<JsonTable[]> =>
    (await readVisible(call, AMQP_CONSUMER_LIST)).map((row) => consumerJson(row, node));
  const showChannel = async (call: ManagementCall): Promise<ManagementReply> => {
    const { channel: name } = call.params;
    const filter = { ...filterOf(call), connection: name.replace(/ \(\d+\)$/, '') };
    const channel = (await readVisible(call, AMQP_CHANNEL_LIST, filter)).find((row) => channelName(row, row.number) === name);
    if (channel === undefined) throw notFound();
    const own = (await readVisible(call, AMQP_CONSUMER_LIST, filter)).filter((row) => row.channel === channel.number);
    return ok({ ...channelJson(channel, node), consumer_details: own.map((row) => consumerJson(row, node)) });
  };
  const needs = 'management';
  const lists = [
    ['/connections', connections],
    ['/connections/username/:username', connections],
    ['/vhosts/:vhost/connections', connections],
    ['/channels', channels],
    ['/connections/:connection/channels', channels],
    ['/vhosts/:vhost/channels', channels],
    ['/consumers', consumers],
    ['/consumers/:vhost', consumers],
  ] as const;
  return [
    ...lists.map(([path, list]): ManagementRoute => ({ method: 'GET', path, needs, answer: async (call) => ok(await list(call)) })),
    { method: 'GET', path: '/channels/:channel', needs, answer: showChannel },
    {
      method: 'GET',
      path: '/connections/:connection',
      needs,
      answer: async (call) => {
        const [connection] = await connections(call);
        if (connection === undefined) throw notFound();
        return ok(connection);
      },
    },
    {
      method: 'DELETE',
      path: '/connections/:connection',
      needs,
      answer: async (call) => {
        if ((await close(call)) === 0) throw notFound();
        return NO_CONTENT;
      },
    },
    {
      method: 'DELETE',
      path: '/connections/username/:username',
      needs,
      answer: async (call) => {
        await close(call);
        return NO_CONTENT;
      },
    },
  ];
}
