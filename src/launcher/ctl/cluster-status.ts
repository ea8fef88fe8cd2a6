import { CLUSTER_SHOW, type Membership } from '../../admin/questions/cluster.js';
import type { LaneRow } from '../../admin/questions/cluster-lanes.js';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { askHealth, type ClusterHealth, copyText, lanesText } from './cluster-health.js';
import { columns, counted, facts, json, numberText } from './columns.js';
import type { RunCall } from './verb.js';

/* `cluster status` and `cluster groups`. */

export async function showCluster({ node, form, terminal }: RunCall): Promise<number> {
  const { members: _, ...status } = await node.put(CLUSTER_SHOW, {});
  const health = await askHealth(node);
  const { mode, reason, level, levelMax, replicas } = health.membership;
  const { nodes, lanes } = health.placement;
  const problems = problemsOf(health);
  if (form === 'json') {
    await terminal.out(json({ ...status, mode, reason, level, levelMax, replicas, nodes, lanes, problems }));
    return EXIT.ok;
  }
  const healthy = lanes.filter(({ state }) => state === 'healthy').length;
  const moving = lanes.filter(({ state }) => state === 'moving');
  const pinned = lanes.filter(({ isPinned }) => isPinned === true);
  const text = facts([
    ['Cluster', status.clusterId],
    ['Node', `${status.nodeName} (${status.nodeId}), ${status.role}`],
    ['Mode', modeText(health.membership)],
    ['Level', `${level}; this version supports up to ${levelMax}`],
    ['Leader', status.leader === 0 ? 'none; metadata cannot be changed' : `${status.leaderName} (${status.leader}), term ${status.term}`],
    ['Voters', String(status.voters.length)],
    ['Learners', String(status.learners.length)],
    ['Revision', numberText(status.revision)],
    [
      'Log',
      `committed to ${numberText(status.commitIndex)}, applied to ${numberText(status.appliedIndex)}, snapshot at ${numberText(status.snapshotIndex)}`,
    ],
    ...(lanes.length === 0 ? [] : [['Lanes', `${healthy} of ${lanes.length} healthy; copies of each: ${lanes[0].copiesWanted}`] as const]),
    ...(moving.length === 0 ? [] : [['Moving', lanesText(moving)] as const]),
    ...(pinned.length === 0 ? [] : [['Pinned', lanesText(pinned)] as const]),
    ...problems.map((problem, at) => [at === 0 ? 'Problems' : '', problem] as const),
  ]);
  const rows = nodes.map(({ name, state, isDrained, isLinked, zone, roles, leads, copies }) => {
    const isDraining = lanes.some((lane) => lane.leader === name || lane.copies.some((copy) => copy.node === name && !copy.isPlanned));
    const drainState = isDraining ? 'draining' : 'drained';
    return [
      name,
      isDrained === true && state !== 'leaving' ? drainState : state,
      isLinked ? 'yes' : 'no',
      zone || '-',
      roles.join(','),
      String(leads),
      String(copies),
    ];
  });
  const table = rows.length === 0 ? '' : `\n${columns(['NODE', 'STATE', 'REACHABLE', 'ZONE', 'ROLES', '>LEADS', '>COPIES'], rows)}`;
  await terminal.out(text + table);
  return EXIT.ok;
}

/** @throws BrokerError RMQ-1023 if the node is not a member. */
export async function listGroups({ node, form, terminal }: RunCall): Promise<number> {
  const { membership, placement } = await askHealth(node);
  if (membership.mode !== 'member')
    throw new BrokerError('RMQ-1023', `(this node has no replicated log groups; its mode is ${modeText(membership)})`, {
      cure: 'Ask a member of the cluster with the role broker or journal; `robust-ctl journal status` shows the journal of this node',
    });
  const groups = placement.lanes
    .flatMap(({ groups: numbers, lane, state, leader, term, copies }) =>
      numbers.map((group) => ({ group, lane, state, leader, term, copies })),
    )
    .sort((a, b) => a.group - b.group);
  const rows = groups.map(({ group, lane, state, leader, copies }) => {
    const lags = copies.flatMap(({ lagEntries }) => lagEntries ?? []);
    const names = copies.map((copy) => (copy.state === 'in-sync' ? copy.node : `${copy.node} (${copyText(copy)})`));
    return [String(group), String(lane), state, leader ?? '-', lags.length === 0 ? '-' : numberText(Math.max(...lags)), names.join(', ')];
  });
  await terminal.out(
    form === 'json' ? json({ groups, ...placement }) : columns(['>GROUP', '>LANE', 'STATE', 'LEADER', '>LAG', 'COPIES'], rows),
  );
  return EXIT.ok;
}

function modeText({ mode, reason, isOneBroker }: Membership): string {
  if (mode === 'member') return 'member of one broker';
  if (mode === 'metadata') return `metadata only${isOneBroker ? '; ask a node with the role broker or journal about the lanes' : ''}`;
  return `${mode}: ${reason === '' ? 'this node has the only copy of its messages' : reason}`;
}

/** One sentence for each kind of problem, the worst first. */
export function problemsOf({ membership, placement: { nodes, lanes } }: ClusterHealth): string[] {
  const about = (what: string, isSo: (lane: LaneRow) => boolean): string[] => {
    const found = lanes.filter(isSo);
    return found.length === 0 ? [] : [`${what}: ${lanesText(found)}`];
  };
  const copiesOf = (name: string, state: string) => (lane: LaneRow) =>
    lane.copies.some((copy) => copy.node === name && copy.state === state);
  const unreachable = nodes.filter(({ isLinked }) => !isLinked).map(({ name }) => name);
  const journalNodes = nodes.filter(({ roles, state }) => roles.includes('journal') && state !== 'leaving').length;
  const isFragile = nodes.length > 0 && journalNodes < membership.replicas;
  return [
    ...about('no leader', ({ state }) => state === 'no-leader'),
    ...(unreachable.length === 0 ? [] : [`unreachable: ${unreachable.join(', ')}`]),
    ...nodes.flatMap(({ name, fault }) => (fault ? [`${name} has the fault ${fault}`] : [])),
    ...nodes.flatMap(({ name, isPartlyCutOff }) => (isPartlyCutOff === true ? [`${name} lacks a link to another node`] : [])),
    ...about('too few copies in sync', ({ state }) => state === 'under-replicated'),
    ...nodes.flatMap(({ name }) => [
      ...about(`${name} is behind`, copiesOf(name, 'behind')),
      ...about(`${name} is filling its copies`, copiesOf(name, 'filling')),
    ]),
    ...about('copies share a zone', ({ sharedZones }) => sharedZones.length > 0),
    ...(isFragile ? [`only ${counted(journalNodes, 'journal node')} for ${membership.replicas} copies`] : []),
  ];
}
