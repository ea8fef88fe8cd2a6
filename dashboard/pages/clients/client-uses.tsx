import type { JSX } from 'preact';
import type { ClientDetails } from '../../../src/admin/questions/clients.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { rate } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';
import { ExchangeLink, QueueLink } from '../amqp/amqp-parts.js';
import { isPlainTopic, TopicLink } from '../topics/topic-link.js';
import { GroupLink } from './client-backlog.js';

type Use = ClientDetails['uses'][number];

/** The topics, streams, consumer groups and transactional IDs that a client uses. */
export function ClientUses({ details: { tenant, uses, hasMoreUses } }: { readonly details: ClientDetails }): JSX.Element {
  return (
    <Box title={t.client.uses}>
      <Table
        caption={t.client.uses}
        rows={uses}
        keyOf={({ action, name }) => `${action} ${name}`}
        empty={t.client.noUses}
        columns={[
          { name: t.client.use, cell: ({ action }) => t.client.useActions[action] },
          {
            name: t.words.name,
            cell: (use) => (
              <>
                <UseName tenant={tenant} use={use} /> {use.access !== 'allow' && <Badge tone="bad">{t.client.access[use.access]}</Badge>}
              </>
            ),
          },
          {
            name: t.client.detail,
            isNumber: true,
            cell: ({ qos, messagesRate }) => (qos !== null ? t.client.qosOf(qos) : messagesRate !== null && rate(messagesRate)),
          },
        ]}
      />
      {hasMoreUses && <p class="quiet">{t.client.moreUses}</p>}
    </Box>
  );
}

function UseName({ tenant, use: { action, name } }: { readonly tenant: string; readonly use: Use }): JSX.Element {
  if (action === 'write-exchange') return <ExchangeLink tenant={tenant} name={name} />;
  if (action === 'read-queue') return <QueueLink tenant={tenant} name={name} />;
  if (action === 'use-group') return <GroupLink tenant={tenant} group={name} />;
  return action !== 'use-transaction' && isPlainTopic(name) ? <TopicLink tenant={tenant} topic={name} /> : <ForeignText of={name} />;
}
