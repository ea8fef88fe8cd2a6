import { authorityOf } from '../../../base/authority.js';
import type { Vhost } from '../access/ports.js';
import { Refusal } from '../message/refusal.js';
import { jsonOfTable } from './json-fields.js';
import { firstPage, keyOf, scan } from './pages.js';
import type {
  ChannelRow,
  ClientTotals,
  ConnectionFilter,
  ConnectionRights,
  ConnectionRow,
  ConsumerRow,
  KeyedRows,
  ListAsk,
  Named,
  OfConnection,
} from './ports.js';
import { inVhost, type OpenConnection, type OperatorSite, vhostsOf } from './site.js';

/* The connections of this shard, with their channels and consumers. */

/** Connections of one client whose rights are looked at. */
const RIGHTS_MAX = 100;
const ANY: ConnectionFilter = { connection: '', clientId: '', username: '' };

function nameOf({ peerHost, peerPort, host, port }: OpenConnection): string {
  return `${authorityOf(peerHost, peerPort)} -> ${authorityOf(host, port)}`;
}

/** The list of clients names a connection without a name by its address. */
function hasId({ clientId, peerHost, peerPort }: OpenConnection, id: string): boolean {
  return clientId === id || (clientId === '' && authorityOf(peerHost, peerPort) === id);
}

async function matching(site: OperatorSite, filter: ConnectionFilter & { readonly tenant: string }): Promise<readonly OpenConnection[]> {
  const vhosts = new Set(vhostsOf(site, filter.tenant).map(({ id }) => id));
  const found: OpenConnection[] = [];
  await scan(site, site.connections(), (connection) => {
    const { access } = connection;
    if (!vhosts.has(access.vhost.id) || (filter.username !== '' && access.user !== filter.username)) return;
    if (filter.clientId !== '' && !hasId(connection, filter.clientId)) return;
    if (filter.connection === '' || nameOf(connection) === filter.connection) found.push(connection);
  });
  return found;
}

function ofConnection(connection: OpenConnection): OfConnection {
  const { access, clientId, peerHost, peerPort } = connection;
  return { ...inVhost(access.vhost), connection: nameOf(connection), clientId, user: access.user, peerHost, peerPort };
}

function numberKey(number: number): string {
  return String(number).padStart(10, '0');
}

async function listConnections(site: OperatorSite, ask: ListAsk & ConnectionFilter): Promise<KeyedRows<ConnectionRow>> {
  return await firstPage(site, ask, await matching(site, ask), nameOf, (connection) => {
    const { state, host, port, isTls, connectedAtMs, channels } = connection;
    const { protocol, mechanism, heartbeatSeconds, frameMax, channelMax, clientProperties } = connection.report;
    return {
      ...ofConnection(connection),
      protocol,
      state,
      host,
      port,
      isTls,
      mechanism,
      connectedAtMs,
      heartbeatSeconds,
      frameMax,
      channelMax,
      channels: channels.size,
      clientProperties: jsonOfTable(clientProperties),
    };
  });
}

function* channelsOf(connections: readonly OpenConnection[]) {
  for (const connection of connections) {
    const name = nameOf(connection);
    for (const channel of connection.channels) {
      const report = channel.report();
      yield { connection, channel, report, key: keyOf(name, numberKey(report.number)) };
    }
  }
}

async function listChannels(site: OperatorSite, ask: ListAsk & ConnectionFilter): Promise<KeyedRows<ChannelRow>> {
  return await firstPage(
    site,
    ask,
    channelsOf(await matching(site, ask)),
    ({ key }) => key,
    ({ connection, channel, report }) => {
      return { ...ofConnection(connection), ...report, consumers: channel.subscriptions.size, unacknowledged: channel.unacknowledged };
    },
  );
}

async function listConsumers(
  site: OperatorSite,
  ask: ListAsk & ConnectionFilter & { readonly queue: string },
): Promise<KeyedRows<ConsumerRow>> {
  const connections = await matching(site, ask);
  function* all() {
    for (const found of channelsOf(connections)) {
      yield null; // A channel without consumers counts towards the slice of a scan, too.
      for (const subscription of found.channel.subscriptions) yield { ...found, subscription };
    }
  }
  const { rows, isCut } = await firstPage(
    site,
    ask,
    all(),
    (found) => {
      if (found === null || (ask.queue !== '' && found.subscription.queue.name !== ask.queue)) return null;
      return keyOf(found.connection.access.vhost.name, found.subscription.queue.name, found.key, found.subscription.options.name);
    },
    (found) => found as NonNullable<typeof found>,
  );
  return {
    isCut,
    rows: rows.map(([key, { connection, report, subscription }]) => {
      const { queue, options } = subscription;
      const row: ConsumerRow = {
        ...ofConnection(connection),
        queue: queue.name,
        tag: options.name,
        channel: report.number,
        prefetch: options.prefetch,
        isExclusive: options.isExclusive,
        isAcknowledging: !options.acceptsAtOnce,
        unacknowledged: subscription.held,
        timeoutMs: queue.settings.consumerTimeoutMs,
        arguments: jsonOfTable(options.arguments),
      };
      return [key, row];
    }),
  };
}

type Totals = { -readonly [Name in keyof ClientTotals]: ClientTotals[Name] };

export async function countClients(site: OperatorSite, { tenant }: { readonly tenant: string }): Promise<readonly ClientTotals[]> {
  const totals = new Map<number, Totals>();
  const totalOf = (vhost: Vhost): Totals => {
    const total = totals.get(vhost.id) ?? { ...inVhost(vhost), connections: 0, channels: 0, consumers: 0 };
    totals.set(vhost.id, total);
    return total;
  };
  await scan(site, await matching(site, { ...ANY, tenant }), ({ access: { vhost }, channels }) => {
    const total = totalOf(vhost);
    total.connections += 1;
    total.channels += channels.size;
    for (const { subscriptions } of channels) total.consumers += subscriptions.size;
  });
  for (const vhost of vhostsOf(site, tenant)) {
    const unroutable = site.traffic.unroutableIn(vhost.id);
    if (unroutable !== undefined) totalOf(vhost).unroutable = unroutable;
  }
  return [...totals.values()];
}

async function closeConnections(
  site: OperatorSite,
  ask: ConnectionFilter & { readonly tenant: string; readonly reason: string },
): Promise<number> {
  const connections = await matching(site, ask);
  const why = new Refusal('CONNECTION_FORCED', ask.reason);
  await scan(site, connections, (connection) =>
    site.inTurn(() => {
      connection.end(why);
      site.model.flush();
    }),
  );
  return connections.length;
}

/** The exchange is the default one if a queue has the name and no exchange does. */
async function listRights(
  site: OperatorSite,
  { tenant, clientId, name }: Named & { readonly clientId: string },
): Promise<readonly ConnectionRights[]> {
  // A client that has not named its connection has the empty id, which the filter takes for any.
  const connections = (await matching(site, { ...ANY, tenant, clientId })).filter((connection) => hasId(connection, clientId));
  return connections.slice(0, RIGHTS_MAX).map(({ access, report, state }) => {
    const exchange = site.topology.view(access.vhost.id).exchange(name) === undefined ? 'amq.default' : name;
    const read = access.check('read', 'queue', name, true)?.text ?? null;
    return { protocol: report.protocol, state, read, write: access.check('write', 'exchange', exchange, true)?.text ?? null };
  });
}

export const CONNECTION_QUERIES = [
  { name: 'connections', on: 'fronts', run: listConnections, needsTopology: false },
  { name: 'channels', on: 'fronts', run: listChannels, needsTopology: false },
  { name: 'consumers', on: 'fronts', run: listConsumers, needsTopology: false },
  { name: 'client-totals', on: 'fronts', run: countClients, needsTopology: false },
  { name: 'close', on: 'fronts', run: closeConnections, needsTopology: false },
  { name: 'rights', on: 'fronts', run: listRights },
] as const;
