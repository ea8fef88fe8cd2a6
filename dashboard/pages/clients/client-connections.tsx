import type { JSX } from 'preact';
import type { ClientDetails, ConnectedClient } from '../../../src/admin/questions/clients.js';
import { protocolName } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { nodeColumn } from '../../parts/node-column.js';
import { count, duration, rate, size } from '../../parts/numbers.js';
import { Box, Facts } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';
import { UserName } from './clients.js';

type Connection = ClientDetails['connections'][number];

export interface ConnectionsProps {
  readonly client: ConnectedClient;
  readonly connections: readonly Connection[];
}

/** The facts of a client's only connection. */
export function OneConnection({ client, connections: [connection] }: ConnectionsProps): JSX.Element {
  const { user, listener, software, keepAliveSeconds, lastActivityAtMs, outputBytes, shard, node } = connection;
  return (
    <Box title={t.client.connection}>
      <Facts
        facts={[
          [t.words.protocol, `${protocolName(client.protocol)} ${client.protocolVersion}`],
          ...(software === '' ? [] : [[t.client.software, <ForeignText key="software" of={software} />] as const]),
          [t.words.tenant, <ForeignText key="tenant" of={client.tenant} />],
          [t.words.user, <UserName key="user" user={user} />],
          [t.words.address, addressOf(connection)],
          [t.client.listener, listener],
          ...(keepAliveSeconds === 0 ? [] : [[t.client.keepAlive, duration(keepAliveSeconds * 1000)] as const]),
          [t.client.lastActivity, t.parts.ago(duration(Date.now() - lastActivityAtMs))],
          [t.client.outputBytes, size(outputBytes)],
          ...(node === undefined ? [] : [[t.words.node, node] as const]),
          [t.words.shard, shard],
        ]}
      />
    </Box>
  );
}

export function ManyConnections({ client, connections }: ConnectionsProps): JSX.Element {
  return (
    <Box title={t.client.connections}>
      <Table
        caption={t.client.connections}
        rows={connections}
        keyOf={(row) => `${addressOf(row)} ${row.shard} ${row.connectedAtMs}`}
        columns={[
          { name: t.words.address, cell: addressOf },
          { name: t.words.user, cell: ({ user }) => <UserName user={user} /> },
          { name: t.client.software, cell: ({ software }) => software !== '' && <ForeignText of={software} /> },
          { name: t.client.listener, isExtra: true, cell: ({ listener }) => listener },
          { name: t.clients.messagesIn, isNumber: true, cell: ({ messagesInRate }) => rate(messagesInRate) },
          { name: t.clients.messagesOut, isNumber: true, cell: ({ messagesOutRate }) => rate(messagesOutRate) },
          { name: t.clients.since, isNumber: true, cell: ({ connectedAtMs }) => duration(Date.now() - connectedAtMs) },
          ...nodeColumn(connections, ({ node }) => node),
          { name: t.words.shard, isNumber: true, isExtra: true, cell: ({ shard }) => shard },
        ]}
      />
      {client.connections > connections.length && (
        <p class="quiet">{t.client.firstConnections(connections.length, count(client.connections))}</p>
      )}
    </Box>
  );
}

function addressOf({ address, port }: Connection): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}
