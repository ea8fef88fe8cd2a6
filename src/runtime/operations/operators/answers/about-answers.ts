import {
  CLUSTER_BEGIN_ANEW,
  CLUSTER_HEALTH,
  CLUSTER_JOIN,
  CLUSTER_LEAVE,
  CLUSTER_MEMBERS,
  CLUSTER_SHOW,
  CLUSTER_STATUS,
  CLUSTER_TRANSFER,
  type ClusterPage,
} from '../../../../admin/questions/cluster.js';
import { NODE_SHOW, SETTING_LIST, type SettingListAsk, type SettingRow } from '../../../../admin/questions/node.js';
import { DONE, type Done, type Page } from '../../../../admin/questions/question.js';
import { matchesGlob } from '../../../../base/glob.js';
import { isSet, settingRows } from '../../../../settings/setting-rows.js';
import type { ClusterQuestion } from '../../../cluster/formation/ports.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { pageOfAll } from './pages.js';

/* The node itself, its cluster and its settings. */

async function showCluster(node: AskedNode): Promise<ClusterPage> {
  const [status, members] = await Promise.all([node.askCluster({ verb: 'cluster-status' }), node.askCluster({ verb: 'cluster-members' })]);
  const page = { ...CLUSTER_STATUS.parse(status), ...CLUSTER_MEMBERS.parse(members) };
  // Only the leader knows whom it reaches, but every node knows its own links.
  const { plan } = node.shards;
  const unlinked = (plan?.nodes ?? []).filter(({ id }) => id !== plan?.self && node.cluster?.isLinked(id) === false).map(({ id }) => id);
  return {
    ...page,
    members: page.members.map((member) =>
      member.isReachable === null && unlinked.includes(member.id) ? { ...member, isReachable: false } : member,
    ),
  };
}

async function changeCluster(node: AskedNode, change: ClusterQuestion): Promise<Done> {
  return DONE.parse(await node.askCluster(change));
}

async function listSettings({ about }: AskedNode, { match, isChanged, ...page }: SettingListAsk): Promise<Page<SettingRow>> {
  const { settings, origins } = about();
  const rows = settingRows(settings, origins).filter((row) => (match === '' || matchesGlob(match, row.name)) && (!isChanged || isSet(row)));
  return pageOfAll(rows, page);
}

export const ABOUT_ANSWERS: readonly Answerer[] = [
  answerer(NODE_SHOW, async ({ about }) => about().page()),
  answerer(CLUSTER_SHOW, showCluster),
  answerer(CLUSTER_HEALTH, async (node) => CLUSTER_HEALTH.answers.parse(await node.askCluster({ verb: 'cluster-health' }))),
  answerer(CLUSTER_JOIN, (node, ask) => changeCluster(node, { verb: 'cluster-join', ...ask })),
  answerer(CLUSTER_LEAVE, (node, ask) => changeCluster(node, { verb: 'cluster-leave', ...ask })),
  answerer(CLUSTER_TRANSFER, (node, ask) => changeCluster(node, { verb: 'cluster-transfer', ...ask })),
  answerer(CLUSTER_BEGIN_ANEW, (node, ask) => changeCluster(node, { verb: 'cluster-begin-anew', ...ask })),
  answerer(SETTING_LIST, listSettings),
];
