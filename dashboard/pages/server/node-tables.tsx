import type { JSX } from 'preact';
import type { NodeCertificate, NodeListener, NodeShard } from '../../../src/admin/questions/node.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { count, duration, share, size } from '../../parts/numbers.js';
import { Box, State, type Tone } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

const DAY_MS = 86_400_000;
/** Time enough to get another certificate. */
const SOON_MS = 30 * DAY_MS;

export function NodeShards({ shards }: { readonly shards: readonly NodeShard[] }): JSX.Element {
  return (
    <Box title={t.overview.shards}>
      <Table
        caption={t.overview.shards}
        rows={shards}
        keyOf={({ shard }) => String(shard)}
        columns={[
          { name: t.words.shard, cell: ({ shard }) => shard },
          { name: t.words.state, cell: (shard) => <ShardState of={shard} /> },
          { name: t.overview.busy, isNumber: true, cell: ({ busy }) => share(busy) },
          { name: t.overview.connections, isNumber: true, cell: ({ connections }) => count(connections) },
          { name: t.cluster.sessions, isNumber: true, isExtra: true, cell: ({ sessions }) => count(sessions) },
          { name: t.cluster.subscriptions, isNumber: true, isExtra: true, cell: ({ subscriptions }) => count(subscriptions) },
          { name: t.overview.unsent, isNumber: true, isExtra: true, cell: ({ outputBytes }) => size(outputBytes) },
        ]}
      />
    </Box>
  );
}

function ShardState({ of: { isServing, isOverloaded } }: { readonly of: NodeShard }): JSX.Element {
  if (!isServing) return <Badge tone="bad">{t.overview.notServing}</Badge>;
  return isOverloaded ? <Badge tone="warning">{t.cluster.overloaded}</Badge> : <Badge tone="good">{t.cluster.serves}</Badge>;
}

export function Listeners({ listeners }: { readonly listeners: readonly NodeListener[] }): JSX.Element {
  return (
    <Box title={t.cluster.listeners}>
      <Table
        caption={t.cluster.listeners}
        rows={listeners}
        keyOf={({ name }) => name}
        columns={[
          { name: t.words.name, cell: ({ name }) => name },
          { name: t.words.address, isWide: true, cell: ({ address }) => <span class="id">{address}</span> },
          { name: t.cluster.encryption, cell: ({ isTls }) => (isTls ? <Badge tone="good">{t.cluster.tls}</Badge> : t.cluster.noTls) },
          { name: t.overview.connections, isNumber: true, cell: ({ connections }) => count(connections) },
        ]}
      />
    </Box>
  );
}

export function Certificates({ certificates }: { readonly certificates: readonly NodeCertificate[] }): JSX.Element {
  return (
    <Box title={t.cluster.certificates}>
      <Table
        caption={t.cluster.certificates}
        rows={certificates}
        empty={t.cluster.noCertificates}
        keyOf={({ listener, host, kind, name }) => `${listener} ${host} ${kind} ${name}`}
        columns={[
          { name: t.words.name, isWide: true, cell: ({ name }) => <ForeignText of={name} lengthMax={80} /> },
          { name: t.cluster.listener, cell: ({ listener, host }) => `${listener}${host === '' ? '' : ` (${host})`}` },
          { name: t.words.type, isExtra: true, cell: ({ kind }) => kind },
          { name: t.operators.ends, cell: ({ endsAtMs }) => <End atMs={endsAtMs} /> },
        ]}
      />
    </Box>
  );
}

function End({ atMs }: { readonly atMs: number | null }): JSX.Element {
  if (atMs === null) return <>{t.parts.never}</>;
  const left = atMs - Date.now();
  const tone: Tone = left <= 0 ? 'bad' : left < SOON_MS ? 'warning' : 'good';
  return <State tone={tone}>{left <= 0 ? t.cluster.over : t.cluster.endsIn(duration(left))}</State>;
}
