import type { JSX } from 'preact';
import type { OverviewAnswer } from '../../../src/admin/questions/overview.js';
import { count, share, size } from '../../parts/numbers.js';
import { Box, State } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { Bar } from '../../parts/usage.js';
import { t } from '../../texts/texts.js';

export function Shards({ shards }: { readonly shards: OverviewAnswer['shards'] | null }): JSX.Element {
  return (
    <Box title={t.overview.shards}>
      <Table
        caption={t.overview.shards}
        rows={shards}
        keyOf={({ shard }) => String(shard)}
        columns={[
          { name: t.words.shard, cell: ({ shard }) => shard },
          {
            name: t.overview.busy,
            cell: ({ shard, busy, isServing }) =>
              isServing ? (
                <span class="usage">
                  {share(busy)}
                  <Bar label={t.overview.loadOf(shard)} share={busy} />
                </span>
              ) : (
                <State tone="bad">{t.overview.notServing}</State>
              ),
          },
          { name: t.overview.connections, isNumber: true, cell: ({ connections }) => count(connections) },
          { name: t.overview.unsent, isNumber: true, isExtra: true, cell: ({ outputBytes }) => size(outputBytes) },
        ]}
      />
    </Box>
  );
}
