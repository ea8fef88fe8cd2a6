import { Option } from 'commander';
import {
  CLUSTER_BEGIN_ANEW,
  CLUSTER_HEALTH,
  CLUSTER_JOIN,
  CLUSTER_LEAVE,
  CLUSTER_SHOW,
  CLUSTER_TRANSFER,
} from '../../admin/questions/cluster.js';
import { CLUSTER_LANES } from '../../admin/questions/cluster-lanes.js';
import type { Done, Question } from '../../admin/questions/question.js';
import { EXIT } from '../command-line.js';
import { askHealth } from './cluster-health.js';
import { follow, joinProgress, leaveProgress, noWait, showChange } from './cluster-progress.js';
import { listGroups, showCluster } from './cluster-status.js';
import { columns, counted, json, numberText } from './columns.js';
import { firstLine } from './password-file.js';
import { PLACEMENT_VERBS } from './placement-verbs.js';
import { RECOVER_LANE } from './recover-lane.js';
import { confirm } from './terminal.js';
import { type RunCall, type VerbGroup, verb, type YesFlag, yes } from './verb.js';

/* The cluster, as the node that is asked sees it. */

interface ChangeFlags {
  readonly discardMessages?: boolean;
  readonly wait: boolean;
}

type LeaveFlags = YesFlag & ChangeFlags & { readonly cancel?: boolean };

const JOIN_WARNING = 'Lanes that split or move to this node pause briefly, and their streams in memory lose their records';

export const CLUSTER: VerbGroup = {
  topic: 'cluster',
  summary: 'Nodes of the cluster, and the copies of its messages',
  verbs: [
    verb({
      verb: 'status',
      summary: 'Show the state of the cluster: its nodes, its metadata and the copies of its messages',
      args: [],
      options: [],
      examples: ['cluster status', 'cluster status -o json', 'cluster status --data-path ./data'],
      covers: [CLUSTER_SHOW, CLUSTER_HEALTH],
      run: showCluster,
    }),
    verb({
      verb: 'groups',
      summary: 'List the log groups, each with its leader and its copies',
      description:
        'List the log groups, each with its lane, its leader and its copies. The lag is that of the slowest copy, in Raft entries',
      args: [],
      options: [],
      examples: ['cluster groups', 'cluster groups -o json', 'cluster groups --data-path ./data'],
      covers: [CLUSTER_LANES],
      run: listGroups,
    }),
    verb({
      verb: 'members',
      summary: 'List the nodes of the cluster, and which of them vote',
      description: 'List the nodes of the cluster, and which of them vote. Only the leader knows the lag of each node',
      args: [],
      options: [],
      examples: ['cluster members', 'cluster members -o json', 'cluster members --data-path ./data'],
      run: listMembers,
    }),
    verb<ChangeFlags & { readonly token?: string; readonly tokenFile?: string }>({
      verb: 'join',
      summary: 'Join the cluster of another node',
      description:
        'Join the cluster of another node, and wait until this node has its copies and the leads have moved. It gives up its own metadata and ' +
        `messages, so it must not have streams, users or rules. ${JOIN_WARNING}`,
      args: ['<address>'],
      options: [
        new Option('--token <token>', 'token of the cluster (metadata.token)').conflicts('tokenFile'),
        new Option('--token-file <file>', 'file with the token in its first line; - reads standard input'),
        new Option('--discard-messages', 'join although this node has messages or persistent sessions; its journal is set aside'),
        noWait(),
      ],
      examples: [
        'cluster join 10.0.0.1:1228 --token-file cluster.token',
        'cluster join node-1.example.org:1228 --token "$TOKEN" --data-path ./data',
        'cluster join 127.0.0.1:1228 --token "$TOKEN" -o json',
      ],
      covers: [CLUSTER_JOIN],
      faultOf: ([address], { token, tokenFile }) => {
        if (token === undefined && tokenFile === undefined) return 'pass the token of the cluster with --token-file or --token';
        return /^\S+:\d{1,5}$/.test(address) ? null : 'the address must be host:port';
      },
      run: (call, [address], { token: given = '', tokenFile, discardMessages, wait }) => {
        const token = tokenFile === undefined ? given : firstLine(tokenFile).trim();
        const ask = { address, token, discardsMessages: discardMessages === true };
        if (call.form !== 'json') call.terminal.err(`${JOIN_WARNING}.\n`);
        return change(call, CLUSTER_JOIN, ask, wait ? () => follow(call, joinProgress) : null);
      },
    }),
    verb<LeaveFlags>({
      verb: 'leave',
      summary: 'Remove a node from the cluster permanently',
      description:
        'Remove a node from the cluster permanently: this node, another one, or one that has failed. Its copies are first rebuilt on the ' +
        'other nodes. With an empty data_path it can join again as a new node',
      args: ['<node>'],
      options: [
        new Option('--discard-messages', 'for a separate broker: give up the messages, retained messages and sessions that only it has'),
        new Option('--cancel', 'keep a node that is still leaving').conflicts('discardMessages'),
        noWait(),
        yes(),
      ],
      examples: ['cluster leave node-3', 'cluster leave 3 --yes --no-wait', 'cluster leave node-3 --cancel'],
      covers: [CLUSTER_LEAVE],
      run: (call, [node], flags) => leave(call, node, flags),
    }),
    ...PLACEMENT_VERBS,
    RECOVER_LANE,
    verb<YesFlag & { readonly discardLanes?: boolean }>({
      verb: 'begin-anew',
      summary: 'Continue as a single-node cluster after the other nodes are permanently lost',
      description:
        'Continue as a single-node cluster, with the metadata and the copies of this node, after a majority of the nodes is permanently lost. ' +
        'Messages that only those nodes had are lost. If one of them comes back, it is refused',
      args: [],
      options: [new Option('--discard-lanes', 'go on although other running nodes have lanes that this node lacks'), yes()],
      examples: ['cluster begin-anew', 'cluster begin-anew --yes', 'cluster begin-anew --data-path ./data'],
      covers: [CLUSTER_BEGIN_ANEW],
      run: (call, _args, flags) => beginAnew(call, flags.yes === true, flags.discardLanes === true),
    }),
    verb({
      verb: 'transfer',
      summary: 'Make another node the leader',
      args: ['<node>'],
      options: [],
      examples: ['cluster transfer node-2', 'cluster transfer 2', 'cluster transfer node-2 -o json'],
      covers: [CLUSTER_TRANSFER],
      run: (call, [node]) => change(call, CLUSTER_TRANSFER, { node }),
    }),
  ],
};

async function listMembers({ node, form, terminal }: RunCall): Promise<number> {
  const { members } = await node.put(CLUSTER_SHOW, {});
  if (form === 'json') {
    await terminal.out(json({ members }));
    return EXIT.ok;
  }
  const rows = members.map((member) => [
    String(member.id),
    member.name,
    member.isLeader ? 'leader' : member.membership,
    member.state,
    member.isReachable === null ? '-' : member.isReachable ? 'yes' : 'no',
    member.lag === null ? '-' : numberText(member.lag),
    member.address,
    member.roles.join(','),
    member.version,
  ]);
  await terminal.out(columns(['>ID', 'NAME', 'MEMBERSHIP', 'STATE', 'REACHABLE', '>LAG', 'ADDRESS', 'ROLES', 'VERSION'], rows));
  return EXIT.ok;
}

async function beginAnew(call: RunCall, isConfirmed: boolean, discardsLanes: boolean): Promise<number> {
  const { members, nodeId } = await call.node.put(CLUSTER_SHOW, {});
  const others = members.filter(({ id, state }) => id !== nodeId && state !== 'removed').map(({ name }) => name);
  await confirm(
    call.terminal,
    isConfirmed,
    `Continue permanently without ${others.join(', ') || 'the other nodes'}? Messages that only they have will be lost.`,
  );
  return await change(call, CLUSTER_BEGIN_ANEW, { discardsLanes });
}

async function leave(call: RunCall, wanted: string, flags: LeaveFlags): Promise<number> {
  const ask = { node: wanted, discardsMessages: flags.discardMessages === true, cancels: flags.cancel === true };
  if (ask.cancels) return await change(call, CLUSTER_LEAVE, ask);
  const { nodes, nodeId, isOneBroker, replicas } = (await askHealth(call.node)).membership;
  const node = nodes.find(({ id }) => String(id) === wanted) ?? nodes.find(({ name }) => name === wanted);
  const hasCopies = isOneBroker && node?.roles.includes('journal') === true;
  const remaining = nodes.filter((other) => other !== node && other.roles.includes('journal') && other.state !== 'leaving').length;
  const warning =
    hasCopies && remaining < replicas ? `Only ${counted(remaining, 'journal node')} would remain for ${replicas} copies. ` : '';
  // The last journal node is refused by the server, so there is nothing to confirm.
  if (!hasCopies || remaining > 0)
    await confirm(call.terminal, flags.yes === true, `${warning}Remove ${wanted} from the cluster permanently?`);
  if (node === undefined || !hasCopies || !flags.wait) return await change(call, CLUSTER_LEAVE, ask);
  const ifStopped =
    node.id === nodeId ? 'this node has stopped; `robust-ctl cluster members` on another node shows whether it has left' : null;
  return await change(call, CLUSTER_LEAVE, ask, () => follow(call, (health) => leaveProgress(health, node.id, node.name), ifStopped));
}

async function change<A extends object>(
  call: RunCall,
  question: Question<A, Done>,
  ask: A,
  wait: (() => Promise<string>) | null = null,
): Promise<number> {
  return await showChange(call, await call.node.put(question, ask), wait);
}
