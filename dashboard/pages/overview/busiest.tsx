import type { JSX } from 'preact';
import type { ClientRow } from '../../../src/admin/questions/mqtt-clients.js';
import { List, useList } from '../../parts/list.js';
import { rate, sizeRate } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';

const ROWS = 5;
const AGAIN_MS = 3000;

/** Who sends most, now. */
export function BusiestClients(): JSX.Element {
  const list = useList<ClientRow>('/mqtt/clients', { sort: 'messagesInRate' }, AGAIN_MS, ROWS);
  const busy = list.value === null ? null : { ...list.value, items: list.value.items.filter((row) => row.messagesInRate > 0) };
  return (
    <Box title={t.overview.sends} side={<a href={linkTo(['clients'], { sort: 'messagesInRate' })}>{t.overview.allClients}</a>}>
      <List
        list={{ ...list, value: busy }}
        isShort
        caption={t.overview.sends}
        keyOf={(row) => `${row.tenant} ${row.clientId}`}
        empty={t.overview.sendsNobody}
        columns={[
          { name: t.words.client, cell: (row) => <ClientLink of={row} /> },
          { name: t.overview.messagesIn, cell: (row) => rate(row.messagesInRate), isNumber: true },
          { name: t.overview.bytesIn, cell: (row) => sizeRate(row.bytesInRate), isNumber: true },
        ]}
      />
    </Box>
  );
}
