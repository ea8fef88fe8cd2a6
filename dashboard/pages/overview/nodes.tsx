import type { JSX } from 'preact';
import type { NodeOverview } from '../../../src/admin/questions/overview.js';
import { count, rate, size } from '../../parts/numbers.js';
import { Box, State } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

/** Shows each node's part of the totals of a cluster. */
export function Nodes({ nodes }: { readonly nodes: readonly NodeOverview[] }): JSX.Element {
  return (
    <Box title={t.overview.nodes}>
      <Table
        caption={t.overview.nodes}
        rows={nodes}
        keyOf={({ name }) => name}
        columns={[
          { name: t.words.node, cell: ({ name }) => name },
          {
            name: t.overview.connections,
            isNumber: true,
            cell: ({ totals }) => (totals === null ? <State tone="bad">{t.overview.notServing}</State> : count(totals.connections)),
          },
          { name: t.overview.messagesIn, isNumber: true, cell: ({ rates }) => rate(rates?.messagesIn) },
          { name: t.overview.freeDisk, isNumber: true, cell: ({ disk }) => size(disk?.freeBytes) },
        ]}
      />
    </Box>
  );
}
