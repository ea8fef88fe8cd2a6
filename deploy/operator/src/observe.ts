import { quantityToScalar } from '@kubernetes/client-node/dist/util.js';
import { type BrokerApi, brokerApis } from './broker-api.js';
import { poolOf, statefulSetsOf } from './cluster-objects.js';
import { CATALOGUE, type Catalogue, type ClaimState, type ClusterState, LANES, type PodState, type PoolState } from './cluster-state.js';
import { isReady, type Kubernetes, type Stored } from './kubernetes.js';
import { messageOf } from './log.js';
import { isOwnedBy, type RobustCluster, selectorOf } from './resources.js';

/** On a claim, `CLUSTER-ID/NODE-ID`. It lets a later look tell that the volume belongs to a node which has left. */
export const LEAVING = 'robustmq.io/leaving';
export const CLAIM_PREFIX = 'data-';

export interface Observation {
  readonly state: ClusterState;
  /** A node that accepts changes; null if there is none. */
  readonly api: BrokerApi | null;
}

interface Answer {
  readonly pod: Stored<'Pod'>;
  readonly view: Catalogue | null;
  readonly risk: string | null;
}

export async function observe(kubernetes: Kubernetes, cluster: RobustCluster): Promise<Observation> {
  const { namespace } = cluster.metadata;
  const sets = await statefulSetsOf(kubernetes, cluster);
  const claims = await kubernetes.list('PersistentVolumeClaim', namespace, selectorOf(cluster));
  const pods = (await kubernetes.list('Pod', namespace, selectorOf(cluster))).filter((pod) => sets.some((set) => isOwnedBy(pod, set)));
  const apiOf = await brokerApis(kubernetes, cluster);
  const answers = await Promise.all(pods.map((pod) => ask(pod, apiOf(pod))));

  const leaders = answers.flatMap(({ view }) => (view?.role === 'leader' ? [view] : [])).sort((a, b) => b.term - a.term);
  const catalogue = new Set(leaders.map(({ clusterId }) => clusterId)).size === 1 ? leaders[0] : null;
  const idOf = (view: Catalogue | null): number | null => (view && view.clusterId === (catalogue ?? view).clusterId ? view.nodeId : null);
  // A node with only the role meta knows no lanes and accepts no changes.
  const dataNodes = catalogue?.members.filter(({ roles, state }) => state === 'active' && roles.some((role) => role !== 'meta')) ?? [];
  const candidates = answers.filter(({ view }) => dataNodes.some(({ id }) => id === idOf(view))).map(({ pod }) => pod);
  const chosen = candidates.find(isReady) ?? candidates.at(0);
  const api = chosen === undefined ? null : apiOf(chosen);
  const lanes = LANES.safeParse(await api?.('GET', '/api/v1/cluster/lanes').catch(() => null)).data?.lanes ?? null;

  const state: ClusterState = {
    catalogue,
    lanes: lanes?.length === 0 && dataNodes.length > 1 ? null : lanes,
    pools: poolStates(cluster, sets),
    pods: answers.map((answer) => podState(answer, idOf(answer.view), sets)),
    claims: claims.map((claim) => claimState(claim, sets, catalogue)),
  };
  return { state, api };
}

async function ask(pod: Stored<'Pod'>, api: BrokerApi): Promise<Answer> {
  try {
    const view = CATALOGUE.parse(await api('GET', '/api/v1/cluster'));
    // All pods have the same certificate, and the address of a pod that has just ended may be in use again.
    if (view.nodeName !== pod.metadata.name) throw new Error(`node "${view.nodeName}" answers at its address`);
    return { pod, view, risk: await api('GET', '/health/safe-to-stop?verbose').then(() => null, messageOf) };
  } catch (error) {
    return { pod, view: null, risk: pod.status?.containerStatuses?.[0]?.state?.waiting?.reason ?? messageOf(error) };
  }
}

/** A pool without a StatefulSet counts too, so that no node leaves before its successors exist. */
function poolStates({ spec, metadata }: RobustCluster, sets: readonly Stored<'StatefulSet'>[]): PoolState[] {
  const wanted = new Map(spec.pools?.map(({ name, replicas }) => [`${metadata.name}-${name}`, replicas])).set(metadata.name, spec.replicas);
  const existing = new Map(sets.map((set) => [set.metadata.name, set]));
  return [...new Set([...existing.keys(), ...wanted.keys()])].map((name) => {
    const set = existing.get(name);
    return { name, replicas: set?.spec.replicas ?? 0, wanted: wanted.get(name) ?? 0, isObserved: set === undefined || isObserved(set) };
  });
}

function isObserved({ metadata, status }: Stored<'StatefulSet'>): boolean {
  return status?.observedGeneration === metadata.generation;
}

function podState({ pod, view, risk }: Answer, nodeId: number | null, sets: readonly Stored<'StatefulSet'>[]): PodState {
  const { name, uid, labels, deletionTimestamp } = pod.metadata;
  return {
    name,
    uid,
    isReady: isReady(pod),
    isTerminating: deletionTimestamp !== undefined,
    isOutdated: sets.some(
      (set) => isOwnedBy(pod, set) && isObserved(set) && set.status?.updateRevision !== labels?.['controller-revision-hash'],
    ),
    nodeId,
    risk: view !== null && nodeId === null ? 'it belongs to another cluster' : risk,
  };
}

function claimState(
  { metadata, spec, status }: Stored<'PersistentVolumeClaim'>,
  sets: readonly Stored<'StatefulSet'>[],
  catalogue: Catalogue | null,
): ClaimState {
  const [clusterId, nodeId] = (metadata.annotations?.[LEAVING] ?? '').split('/');
  const set = sets.find((it) => poolOf(it) === metadata.labels?.['robustmq.io/pool']);
  const size = set?.metadata.annotations?.['robustmq.io/storage-size'] ?? '0';
  const isSmall = status?.phase === 'Bound' && quantityToScalar(spec?.resources?.requests?.storage ?? size) < quantityToScalar(size);
  return {
    pod: metadata.name.slice(CLAIM_PREFIX.length),
    uid: metadata.uid,
    isTerminating: metadata.deletionTimestamp !== undefined,
    needsReplacing: status?.phase === 'Lost' || metadata.annotations?.['robustmq.io/replace'] === 'true',
    leavingId: clusterId === catalogue?.clusterId ? Number(nodeId) : null,
    growTo: isSmall ? size : null,
  };
}
