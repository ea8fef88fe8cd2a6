import { Option } from 'commander';
import { CLUSTER_MEMBERS, CLUSTER_SHOW, CLUSTER_STATUS } from '../../admin/questions/cluster.js';
import { DONE } from '../../admin/questions/question.js';
import { EXIT } from '../command-line.js';
import type { ControlQuestion } from '../control-wire.js';
import { columns, facts, json, numberText } from './columns.js';
import { firstLine } from './password-file.js';
import { confirm } from './terminal.js';
import { type RunCall, type VerbGroup, verb, type YesFlag, yes } from './verb.js';

/* The cluster, as the node that is asked sees it. */

export const CLUSTER: VerbGroup = {
  topic: 'cluster',
  summary: 'Nodes of the cluster and their leader',
  verbs: [
    verb({
      verb: 'status',
      summary: 'Show the leader of the cluster and the state of its metadata',
      args: [],
      options: [],
      examples: ['cluster status', 'cluster status -o json', 'cluster status --data-path ./data'],
      covers: [CLUSTER_SHOW],
      run: showCluster,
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
    verb<{ readonly token?: string; readonly tokenFile?: string }>({
      verb: 'join',
      summary: 'Join the cluster of another node',
      description: 'Join the cluster of another node. This node discards its own metadata, so it must not have streams, users or rules',
      args: ['<address>'],
      options: [
        new Option('--token <token>', 'token of the cluster (metadata.token)').conflicts('tokenFile'),
        new Option('--token-file <file>', 'file with the token in its first line; - reads standard input'),
      ],
      examples: [
        'cluster join 10.0.0.1:1228 --token-file cluster.token',
        'cluster join node-1.example.org:1228 --token "$TOKEN" --data-path ./data',
        'cluster join 127.0.0.1:1228 --token "$TOKEN" -o json',
      ],
      faultOf: ([address], { token, tokenFile }) => {
        if (token === undefined && tokenFile === undefined) return 'pass the token of the cluster with --token-file or --token';
        return /^\S+:\d{1,5}$/.test(address) ? null : 'the address must be host:port';
      },
      run: (call, [address], { token = '', tokenFile }) =>
        change(call, { verb: 'cluster-join', address, token: tokenFile === undefined ? token : firstLine(tokenFile).trim() }),
    }),
    verb<YesFlag & { readonly discardMessages?: boolean }>({
      verb: 'leave',
      summary: 'Remove a node from the cluster permanently',
      description:
        'Remove a node from the cluster permanently: this node, or one that has failed. With an empty data_path it can join again as a new node',
      args: ['<node>'],
      options: [new Option('--discard-messages', 'delete the messages, retained messages and sessions that only this node has'), yes()],
      examples: [
        'cluster leave node-3 --discard-messages',
        'cluster leave 3 --yes',
        'cluster leave node-3 --discard-messages --yes -o json',
      ],
      run: async (call, [node], flags) => {
        await confirm(call.terminal, flags.yes === true, `Remove ${node} from the cluster permanently?`);
        return await change(call, { verb: 'cluster-leave', node, discardsMessages: flags.discardMessages === true });
      },
    }),
    verb<YesFlag>({
      verb: 'begin-anew',
      summary: 'Continue as a single-node cluster after the other nodes are permanently lost',
      description:
        'Continue as a single-node cluster, with the metadata of this node, after a majority of the nodes is permanently lost. Messages that only ' +
        'those nodes had are lost. If one of them comes back, it is refused',
      args: [],
      options: [yes()],
      examples: ['cluster begin-anew', 'cluster begin-anew --yes', 'cluster begin-anew --data-path ./data'],
      run: (call, _args, flags) => beginAnew(call, flags.yes === true),
    }),
    verb({
      verb: 'transfer',
      summary: 'Make another node the leader',
      args: ['<node>'],
      options: [],
      examples: ['cluster transfer node-2', 'cluster transfer 2', 'cluster transfer node-2 -o json'],
      run: (call, [node]) => change(call, { verb: 'cluster-transfer', node }),
    }),
  ],
};

async function showCluster({ node, form, terminal }: RunCall): Promise<number> {
  const status = await node.ask({ verb: 'cluster-status' }, CLUSTER_STATUS);
  const text = facts([
    ['Cluster', status.clusterId],
    ['Node', `${status.nodeName} (${status.nodeId}), ${status.role}`],
    ['Leader', status.leader === 0 ? 'none; metadata cannot be changed' : `${status.leaderName} (${status.leader}), term ${status.term}`],
    ['Voters', String(status.voters.length)],
    ['Learners', String(status.learners.length)],
    ['Revision', numberText(status.revision)],
    [
      'Log',
      `committed to ${numberText(status.commitIndex)}, applied to ${numberText(status.appliedIndex)}, snapshot at ${numberText(status.snapshotIndex)}`,
    ],
  ]);
  await terminal.out(form === 'json' ? json(status) : text);
  return EXIT.ok;
}

async function listMembers({ node, form, terminal }: RunCall): Promise<number> {
  const { members } = await node.ask({ verb: 'cluster-members' }, CLUSTER_MEMBERS);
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

async function beginAnew(call: RunCall, isConfirmed: boolean): Promise<number> {
  const { members } = await call.node.ask({ verb: 'cluster-members' }, CLUSTER_MEMBERS);
  const { nodeId } = await call.node.ask({ verb: 'cluster-status' }, CLUSTER_STATUS);
  const others = members.filter(({ id, state }) => id !== nodeId && state !== 'removed').map(({ name }) => name);
  await confirm(
    call.terminal,
    isConfirmed,
    `Continue permanently without ${others.join(', ') || 'the other nodes'}? Messages that only they have will be lost.`,
  );
  return await change(call, { verb: 'cluster-begin-anew' });
}

/** The node says in a sentence what became of it. */
async function change({ node, form, terminal }: RunCall, question: ControlQuestion): Promise<number> {
  const answer = await node.ask(question, DONE);
  await terminal.out(form === 'json' ? json(answer) : `${answer.text}\n`);
  return EXIT.ok;
}
