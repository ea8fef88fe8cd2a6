import type { JSX } from 'preact';
import { ProtocolBadge } from '../../parts/badge.js';
import { linkToCause } from '../../parts/causes.js';
import { Empty } from '../../parts/empty.js';
import { List, useList } from '../../parts/list.js';
import { rate, sizeRate } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';

const ROWS = 5;
const AGAIN_MS = 3000;

/** The clients that send the most messages now, over all protocols. */
export function BusiestClients(): JSX.Element {
  const list = useList('client-list', { tenant: useTenant(), sort: 'messagesInRate' }, AGAIN_MS, ROWS);
  const busy = list.value && { ...list.value, items: list.value.items.filter((row) => row.messagesInRate > 0) };
  return (
    <Box title={t.overview.sends} side={<a href={linkToCause('busiest')}>{t.overview.allClients}</a>}>
      <List
        list={{ ...list, value: busy }}
        isShort
        caption={t.overview.sends}
        keyOf={({ protocol, tenant, clientId }) => `${protocol} ${tenant} ${clientId}`}
        empty={<Empty title={t.overview.sendsNobody} examples={['mqtt-publish', 'kafka-produce']} />}
        columns={[
          { name: t.words.client, cell: (row) => <ClientLink of={row} /> },
          { name: t.words.protocol, cell: ({ protocol }) => <ProtocolBadge protocol={protocol} /> },
          { name: t.overview.messagesIn, isNumber: true, cell: (row) => rate(row.messagesInRate) },
          { name: t.overview.bytesIn, isNumber: true, isExtra: true, cell: (row) => sizeRate(row.bytesInRate) },
        ]}
      />
    </Box>
  );
}
