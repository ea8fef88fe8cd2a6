import type { JSX } from 'preact';
import type { ClusterLanes, LaneCopyRow, LaneNodeRow, LaneRow } from '../../../src/admin/questions/cluster-lanes.js';
import { Badge } from '../../parts/badge.js';
import { count, share, size } from '../../parts/numbers.js';
import { Box, type Tone } from '../../parts/page.js';
import { capitalized } from '../../parts/prose.js';
import { type Stat, Stats } from '../../parts/stats.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

const LANE_TONES: Readonly<Record<string, Tone>> = { healthy: 'good', 'under-replicated': 'warning', 'no-leader': 'bad' };
const COPY_TONES: Readonly<Record<string, Tone>> = { 'in-sync': 'good', behind: 'warning', unreachable: 'bad' };
/** Lanes that need attention come first. */
const WORST_FIRST: readonly string[] = ['no-leader', 'under-replicated', 'moving', 'healthy'];

/** Shows who leads, who is behind, and which lanes have too few copies. */
export function Lanes({ of: { nodes, lanes } }: { readonly of: ClusterLanes }): JSX.Element {
  return (
    <>
      <Stats stats={statsOf(nodes, lanes)} />
      <LaneNodes nodes={nodes} lanes={lanes} />
      <LaneTable lanes={lanes} />
    </>
  );
}

function statsOf(nodes: readonly LaneNodeRow[], lanes: readonly LaneRow[]): Stat[] {
  const unlinked = nodes.filter(({ isLinked }) => !isLinked).map(({ name }) => name);
  const lanesIn = (wanted: string): number => lanes.filter(({ state }) => state === wanted).length;
  // A lane without a leader reports no copies, so those on linked nodes are counted.
  const lacksCopies = ({ state, copies, copiesWanted }: LaneRow): boolean =>
    state === 'no-leader' ? copies.filter(({ node }) => !unlinked.includes(node)).length < copiesWanted : state === 'under-replicated';
  const short = lanes.filter(lacksCopies).length;
  const filling = lanes.flatMap(({ copies }) => copies.filter(({ state }) => state === 'filling'));
  const left = filling.reduce((sum, { copiedBytes, totalBytes }) => sum + Math.max(0, totalBytes - copiedBytes), 0);
  const ofLanes = (number: number): string => t.parts.usage(count(number), count(lanes.length));
  return [
    {
      label: t.lanes.linked,
      value: t.parts.usage(count(nodes.length - unlinked.length), count(nodes.length)),
      about: unlinked.length > 0 && t.lanes.unlinked(unlinked),
      tone: unlinked.length > 0 ? 'bad' : 'plain',
    },
    { label: t.lanes.leaderless, value: ofLanes(lanesIn('no-leader')), tone: lanesIn('no-leader') > 0 ? 'bad' : 'plain' },
    { label: t.lanes.short, value: ofLanes(short), tone: short > 0 ? 'warning' : 'plain' },
    { label: t.lanes.filling, value: count(filling.length), about: filling.length > 0 && t.lanes.leftToCopy(size(left)) },
  ];
}

function LaneNodes({ nodes, lanes }: Pick<ClusterLanes, 'nodes' | 'lanes'>): JSX.Element {
  return (
    <Box title={t.lanes.nodes}>
      <Table
        caption={t.lanes.nodes}
        rows={nodes}
        keyOf={({ id }) => String(id)}
        columns={[
          {
            name: t.words.name,
            cell: ({ name, isSelf }) => (
              <>
                {name} {isSelf && <Badge>{t.cluster.thisOne}</Badge>}
              </>
            ),
          },
          {
            name: t.words.state,
            cell: (node) => <NodeState of={node} lanes={lanes} />,
          },
          { name: t.lanes.roles, isExtra: true, cell: ({ roles }) => roles.join(', ') },
          { name: t.lanes.zone, isExtra: true, cell: ({ zone }) => zone },
          { name: t.lanes.leads, isNumber: true, cell: ({ leads }) => count(leads) },
          { name: t.lanes.copies, isNumber: true, cell: ({ copies }) => count(copies) },
        ]}
      />
    </Box>
  );
}

function NodeState({ of: node, lanes }: { readonly of: LaneNodeRow; readonly lanes: readonly LaneRow[] }): JSX.Element {
  const { name, state, isLinked, isDrained, fault } = node;
  if (!isLinked) return <Badge tone="bad">{t.cluster.notReached}</Badge>;
  if (isDrained === true && state !== 'leaving') {
    const left = lanes.filter(({ leader, copies }) => leader === name || copies.some((copy) => copy.node === name && !copy.isPlanned));
    return <Badge>{left.length === 0 ? t.lanes.drained : t.lanes.draining(left.length)}</Badge>;
  }
  if (fault) return <Badge tone="warning">{t.lanes.faults[fault] ?? fault}</Badge>;
  return <Badge tone={state === 'active' ? 'good' : 'plain'}>{capitalized(state)}</Badge>;
}

function LaneTable({ lanes }: { readonly lanes: readonly LaneRow[] }): JSX.Element {
  const rows = [...lanes].sort((left, right) => WORST_FIRST.indexOf(left.state) - WORST_FIRST.indexOf(right.state));
  return (
    <Box title={t.lanes.title}>
      <p class="quiet">{t.lanes.about}</p>
      <Table
        caption={t.lanes.title}
        rows={rows}
        keyOf={({ lane }) => String(lane)}
        columns={[
          { name: t.lanes.lane, cell: ({ lane }) => lane },
          { name: t.words.state, cell: ({ state }) => <Badge tone={LANE_TONES[state] ?? 'plain'}>{t.lanes.states[state] ?? state}</Badge> },
          { name: t.cluster.leads, cell: (lane) => <Leader of={lane} /> },
          { name: t.lanes.copies, isWide: true, cell: ({ copies }) => copies.map((copy) => <Copy key={copy.node} of={copy} />) },
          { name: t.words.size, isNumber: true, cell: ({ bytes }) => size(bytes) },
          { name: t.lanes.term, isNumber: true, isExtra: true, cell: ({ term }) => count(term) },
          { name: t.lanes.groups, isNumber: true, isExtra: true, cell: ({ groups }) => count(groups.length) },
        ]}
      />
    </Box>
  );
}

function Leader({ of: { state, leader, preferredLeader, isPinned } }: { readonly of: LaneRow }): JSX.Element {
  const isMoving = state === 'moving' && leader !== null && leader !== preferredLeader;
  return (
    <>
      {isMoving ? t.lanes.leadMoving(leader, preferredLeader) : leader} {isPinned === true && <Badge>{t.lanes.pinned}</Badge>}
    </>
  );
}

function Copy({ of: copy }: { readonly of: LaneCopyRow }): JSX.Element {
  const text = copy.isPlanned ? copyText(copy) : t.lanes.copyLeaving(copyText(copy));
  return (
    <>
      <Badge tone={COPY_TONES[copy.state] ?? 'plain'}>{`${copy.node}: ${text}`}</Badge>{' '}
    </>
  );
}

function copyText({ state, lagEntries, copiedBytes, totalBytes }: LaneCopyRow): string {
  if (state === 'behind') return t.lanes.behind(lagEntries ?? 0);
  if (state === 'filling') return t.lanes.filled(share(totalBytes === 0 ? 0 : copiedBytes / totalBytes));
  return t.lanes.copyStates[state] ?? state;
}
