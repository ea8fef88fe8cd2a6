import type { JSX } from 'preact';
import type { ClusterPage as Cluster } from '../../../src/admin/questions/cluster.js';
import { useAnswer } from '../../api/use-answer.js';
import { Badge } from '../../parts/badge.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count } from '../../parts/numbers.js';
import { Box, Page, type Tone } from '../../parts/page.js';
import { capitalized } from '../../parts/prose.js';
import { Table } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ActiveAlarm } from '../alarms/active-alarm.js';
import { Evacuate } from './evacuate.js';
import { Lanes } from './lanes.js';
import { Checks, NodeFacts } from './node-facts.js';
import { Certificates, Listeners, NodeShards } from './node-tables.js';

const AGAIN_MS = 5000;
const ALARMS_SHOWN = 5;
/** An election takes a few seconds, and the node answers this from its memory. */
const LANES_AGAIN_MS = 2000;

/** The nodes of the cluster, and what this one is doing. */
export function ClusterPage(): JSX.Element {
  const cluster = useAnswer('cluster-show', {}, { everyMs: AGAIN_MS });
  const node = useAnswer('node-show', {}, { everyMs: AGAIN_MS });
  const lanes = useAnswer('cluster-lanes', {}, { everyMs: LANES_AGAIN_MS });
  const alarms = useAnswer('alarm-list', { limit: ALARMS_SHOWN }, { everyMs: AGAIN_MS }).value?.items ?? [];
  const unlinked = lanes.value?.nodes.filter(({ isLinked }) => !isLinked).map(({ name }) => name) ?? [];
  // The node's own checks pass while another node is down.
  const linkChecks = unlinked.length === 0 ? [] : [{ name: t.cluster.members, isWell: false, sentence: t.lanes.unlinked(unlinked) }];
  const replicated = lanes.value?.isReplicated === true ? lanes.value : null;
  const leader = cluster.value === null ? null : cluster.value.leaderName;
  return (
    <Page title={t.cluster.title} about={leader === null ? null : leader === '' ? t.cluster.noLeader : t.cluster.led(leader)}>
      <ProblemNotice problem={cluster.problem ?? lanes.problem ?? node.problem} />
      {alarms.map((alarm) => (
        <ActiveAlarm key={`${alarm.name} ${alarm.subject} ${alarm.node}`} alarm={alarm} hasAdvice />
      ))}
      {alarms.length > 0 && <a href={linkTo(['alarms'])}>{t.cluster.allAlarms}</a>}
      {replicated !== null && <Lanes of={replicated} />}
      {cluster.value !== null && <Members of={cluster.value} title={replicated === null ? t.cluster.members : t.cluster.metadataMembers} />}
      {node.value !== null && (
        <>
          <div class="boxes">
            <Checks checks={[...linkChecks, ...node.value.checks]} />
            <NodeFacts node={node.value} />
          </div>
          <NodeShards shards={node.value.shards} />
          <Listeners listeners={node.value.listeners} />
          <Certificates certificates={node.value.certificates} />
        </>
      )}
    </Page>
  );
}

function Members({ of: { members, nodeId }, title }: { readonly of: Cluster; readonly title: string }): JSX.Element {
  const evacuations = useAnswer('node-evacuation-list', {}, { everyMs: LANES_AGAIN_MS });
  return (
    <Box title={title}>
      <Table
        caption={title}
        rows={members}
        keyOf={({ id }) => String(id)}
        columns={[
          {
            name: t.words.name,
            cell: ({ id, name }) => (
              <>
                {name} {id === nodeId && <Badge>{t.cluster.thisOne}</Badge>}
              </>
            ),
          },
          {
            name: t.words.state,
            cell: ({ state, isReachable }) => (
              <Badge tone={toneOf(state, isReachable)}>{isReachable === false ? t.cluster.notReached : capitalized(state)}</Badge>
            ),
          },
          { name: t.operators.role, cell: ({ isLeader, membership }) => (isLeader ? t.cluster.leads : capitalized(membership)) },
          { name: t.cluster.lag, isNumber: true, cell: ({ lag }) => count(lag) },
          { name: t.words.address, isExtra: true, cell: ({ address }) => address },
          { name: t.cluster.version, isExtra: true, cell: ({ version }) => version },
          {
            name: t.evacuation.connections,
            cell: ({ name }) => <Evacuate row={evacuations.value?.nodes.find(({ node }) => node === name)} onChanged={evacuations.again} />,
          },
        ]}
      />
    </Box>
  );
}

function toneOf(state: string, isReachable: boolean | null): Tone {
  if (isReachable === false) return 'bad';
  return state === 'serving' || isReachable === true ? 'good' : 'plain';
}
