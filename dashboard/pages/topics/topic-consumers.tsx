import type { JSX } from 'preact';
import type { TopicDetails } from '../../../src/admin/questions/topics.js';
import { ProtocolBadge } from '../../parts/badge.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { List, useList } from '../../parts/list.js';
import { count, duration, rate } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { GroupLink } from '../clients/client-backlog.js';
import { ClientLink } from '../clients/client-link.js';

/* Who writes and reads one topic. */

const AGAIN_MS = 5000;
const ROWS = 10;

interface TopicProps {
  readonly details: TopicDetails;
}

export function TopicClients({ details: { tenant, writers, readers } }: TopicProps): JSX.Element {
  const rows = [
    ...writers.map((client) => ({ ...client, tenant, role: t.topic.writes })),
    ...readers.map((client) => ({ ...client, tenant, role: t.topic.reads })),
  ];
  return (
    <Box title={t.topic.clients}>
      <Table
        caption={t.topic.clients}
        rows={rows}
        empty={t.topic.noClients}
        keyOf={({ role, protocol, clientId }) => `${role} ${protocol} ${clientId}`}
        columns={[
          { name: t.words.client, cell: (row) => <ClientLink of={row} /> },
          { name: t.words.protocol, cell: ({ protocol }) => <ProtocolBadge protocol={protocol} /> },
          { name: t.topic.role, cell: ({ role }) => role },
          { name: t.topics.messages, isNumber: true, cell: ({ messagesRate }) => rate(messagesRate) },
        ]}
      />
    </Box>
  );
}

/** The consumer groups of the topic's stream. Their lag is that of the whole stream. */
export function TopicGroups({ details: { tenant, stream, isStream } }: TopicProps): JSX.Element | null {
  const list = useList(stream === null ? null : 'consumer-list', { tenant, kind: 'consumer-group', stream: stream ?? '' }, AGAIN_MS, ROWS);
  if (stream === null) return null;
  const title = isStream ? t.topic.groups : t.topic.groupsOf(stream);
  return (
    <Box title={title}>
      <List
        list={list}
        caption={title}
        empty={t.topic.noGroups}
        keyOf={({ name }) => name}
        columns={[
          { name: t.topic.group, cell: ({ name }) => <GroupLink tenant={tenant} group={name} /> },
          { name: t.topic.members, isNumber: true, cell: ({ members }) => count(members) },
          { name: t.topic.lag, isNumber: true, cell: ({ lag }) => count(lag) },
          { name: t.topic.lagTime, isNumber: true, cell: ({ lagMs }) => duration(lagMs) },
        ]}
      />
    </Box>
  );
}

/** Each row links to the explanation of whether that client receives the messages. */
export function TopicSubscribers({ details: { tenant, topic } }: TopicProps): JSX.Element {
  const list = useList('mqtt-subscription-list', { topic, tenant }, AGAIN_MS, ROWS);
  return (
    <Box title={t.topic.subscribers}>
      <List
        list={list}
        caption={t.topic.subscribers}
        empty={t.topic.noSubscribers}
        keyOf={({ clientId, filter }) => `${clientId}\0${filter}`}
        columns={[
          { name: t.words.client, cell: ({ clientId }) => <ForeignText of={clientId} lengthMax={60} /> },
          { name: t.client.filter, cell: ({ filter }) => <ForeignText of={filter} lengthMax={60} /> },
          { name: t.client.qos, isNumber: true, cell: ({ qos }) => qos },
          {
            name: t.words.actions,
            isActions: true,
            cell: ({ clientId }) => (
              <a href={linkTo(['clients', tenant, clientId], { topic })} aria-label={t.topic.explainFor(plainText(clientId, 60))}>
                {t.client.explain}
              </a>
            ),
          },
        ]}
      />
    </Box>
  );
}
