import {
  type ClaimState,
  type ClusterState,
  hasFormed,
  liveMembers,
  type Member,
  type PodState,
  type PoolState,
  podNames,
  survivesWithout,
  weaknessOf,
} from './cluster-state.js';

/* What to do next with a cluster, as a pure function of its state. The name of an action is also the reason of its event. */

export type Step =
  | { readonly action: 'RestartPod'; readonly pod: PodState; readonly why: string }
  | { readonly action: 'MarkVolume'; readonly claim: ClaimState; readonly member: Member }
  | { readonly action: 'RemoveNode'; readonly member: Member; readonly why: string }
  | { readonly action: 'ScaleDown'; readonly pool: PoolState }
  | { readonly action: 'DeleteVolume'; readonly claim: ClaimState; readonly why: string }
  | { readonly action: 'ExpandVolume'; readonly claim: ClaimState };

/** Unfinished work. Without a step it has to wait, and the message says for what. */
export interface Task {
  readonly reason: 'Upgrading' | 'Replacing' | 'ScalingDown' | 'Starting' | 'Expanding';
  readonly message: string;
  readonly step?: Step;
}

/** All unfinished work, the most urgent first. Every step is safe by itself, so only one may be taken before the next look. */
export function plan(state: ClusterState): Task[] {
  return [brokenPods, supersededNodes, emptiedPods, volumes, surplusNodes, missingNodes, outdatedPods, smallVolumes].flatMap((find) =>
    find(state),
  );
}

/** A broken pod is updated without waiting for a healthy cluster, since the update may be its repair. */
function brokenPods(state: ClusterState): Task[] {
  const { pods } = state;
  const isAnotherRestarting = pods.some(({ isTerminating, isOutdated, nodeId }) => isTerminating || (!isOutdated && nodeId === null));
  return pods
    .filter((pod) => needsUpdate(state, pod) && !pod.isReady && !pod.isTerminating && (pod.nodeId === null || !isAnotherRestarting))
    .sort((a, b) => Number(a.nodeId !== null) - Number(b.nodeId !== null))
    .map((pod) => ({
      reason: 'Upgrading',
      message: `updating ${pod.name}`,
      step: { action: 'RestartPod', pod, why: 'it is outdated and not ready' },
    }));
}

/** A pod that comes back with an empty volume joins under a new id. Its former id can never return. */
function supersededNodes(state: ClusterState): Task[] {
  return liveMembers(state)
    .filter(({ id, name }) => state.pods.some((pod) => pod.name === name && pod.nodeId !== null && pod.nodeId > id))
    .map((member) => ({
      reason: 'Replacing',
      message: `rebuilding the copies of ${member.name}`,
      step: member.state === 'leaving' ? undefined : { action: 'RemoveNode', member, why: 'its volume was replaced' },
    }));
}

/** The last pod of a pool goes when its node has left. */
function emptiedPods(state: ClusterState): Task[] {
  return state.pools
    .filter(({ replicas, wanted }) => replicas > wanted)
    .map((pool) => ({
      reason: 'ScalingDown',
      message: `${pool.name} shrinks from ${pool.replicas} to ${pool.wanted} pods`,
      step: hasFormed(state) && !isMember(state, `${pool.name}-${pool.replicas - 1}`) ? { action: 'ScaleDown', pool } : undefined,
    }));
}

function volumes(state: ClusterState): Task[] {
  return state.claims.flatMap((claim): Task[] => {
    const pod = state.pods.find(({ name }) => name === claim.pod);
    const hasLeft = !isMember(state, claim.pod) && state.catalogue?.members.some(({ id }) => id === claim.leavingId) === true;
    if (!hasLeft && !claim.needsReplacing && !claim.isTerminating) return [];
    const task: Task = { reason: hasLeft ? 'ScalingDown' : 'Replacing', message: `deleting the volume of ${claim.pod}` };
    // Until the pool has shrunk, Kubernetes would bring the pod back with a new volume.
    if (hasLeft && state.pools.some((pool) => podNames(pool, pool.replicas).slice(pool.wanted).includes(claim.pod))) return [task];
    if (claim.isTerminating && (pod === undefined || pod.isTerminating)) return [task];
    const obstacle = hasLeft ? null : obstacleToErasing(state, claim, pod);
    if (obstacle !== null) return [{ ...task, message: `the volume of ${claim.pod} is kept, because ${obstacle}` }];
    // Kubernetes keeps a deleted claim for as long as its pod exists.
    if (claim.isTerminating && pod !== undefined)
      return [{ ...task, step: { action: 'RestartPod', pod, why: 'its volume is being deleted' } }];
    return [{ ...task, step: { action: 'DeleteVolume', claim, why: hasLeft ? 'its node has left' : 'it is to be replaced' } }];
  });
}

function obstacleToErasing(state: ClusterState, claim: ClaimState, pod: PodState | undefined): string | null {
  if (!survivesWithout(state, claim.pod)) return 'the other nodes do not have a majority of all copies';
  if (!claim.isTerminating && state.claims.some(({ isTerminating }) => isTerminating)) return 'another volume is being deleted';
  return pod?.isReady ? weaknessOf(state) : null;
}

/** Nodes leave one at a time. Unreachable ones go first, because they count against the majority. */
function surplusNodes(state: ClusterState): Task[] {
  const wanted = wantedPods(state);
  const members = liveMembers(state);
  const surplus = members
    .filter(({ name }) => !wanted.includes(name) && state.pools.some((pool) => pool.name === name.replace(/-\d+$/, '')))
    .sort((a, b) => Number(a.isReachable !== false) - Number(b.isReachable !== false) || highestFirst(a, b));
  const [member] = surplus;
  if (member === undefined) return [];
  const waitFor = (what: string): Task[] => [{ reason: 'ScalingDown', message: `waiting for ${what}` }];
  const leaving = members.find((it) => it.state === 'leaving');
  // Copies are still planned on a dead node until it leaves too, so it must not wait for another departure.
  const dead = surplus.find((it) => it.isReachable === false && it.state !== 'leaving');
  if (leaving !== undefined && dead === undefined) return waitFor(`the copies of ${leaving.name} to move`);
  const absent = wanted.find((name) => !isServing(state, name));
  if (absent !== undefined || !hasFormed(state)) return waitFor(`${absent ?? 'all founders'} before ${member.name} leaves`);
  const next = dead ?? member;
  const claim = state.claims.find(({ pod, leavingId }) => pod === next.name && (leavingId ?? 0) < next.id);
  const step: Step = claim
    ? { action: 'MarkVolume', claim, member: next }
    : { action: 'RemoveNode', member: next, why: 'its pool shrinks' };
  return [{ reason: 'ScalingDown', message: `removing ${next.name}`, step }];
}

/** New pods join by themselves, through `metadata.join`. */
function missingNodes(state: ClusterState): Task[] {
  const absent = wantedPods(state).filter((name) => !isServing(state, name));
  return absent.length === 0 ? [] : [{ reason: 'Starting', message: `waiting for ${absent.join(', ')}` }];
}

/** The leader of the catalogue restarts last, so that its lead moves only once. */
function outdatedPods(state: ClusterState): Task[] {
  if (state.pools.some(({ isObserved }) => !isObserved))
    return [{ reason: 'Upgrading', message: 'waiting for the StatefulSet controller' }];
  const leads = ({ nodeId }: PodState): number => Number(nodeId === state.catalogue?.nodeId);
  const wanted = wantedPods(state);
  const [pod] = state.pods
    .filter((it) => needsUpdate(state, it) && wanted.includes(it.name))
    .sort((a, b) => leads(a) - leads(b) || highestFirst(a, b));
  if (pod === undefined) return [];
  const obstacle = pod.isTerminating ? 'it is stopping' : (weaknessOf(state) ?? pod.risk);
  if (obstacle !== null) return [{ reason: 'Upgrading', message: `${pod.name} waits for its update: ${obstacle}` }];
  const step: Step = { action: 'RestartPod', pod, why: 'it is outdated, and all copies are in sync' };
  return [{ reason: 'Upgrading', message: `updating ${pod.name}`, step }];
}

function smallVolumes({ claims }: ClusterState): Task[] {
  return claims
    .filter(({ growTo, isTerminating }) => growTo !== null && !isTerminating)
    .map((claim) => ({ reason: 'Expanding', message: `expanding the volume of ${claim.pod}`, step: { action: 'ExpandVolume', claim } }));
}

/** Restarting a pod whose claim was deleted erases its volume, so `volumes` decides about that pod. */
function needsUpdate({ claims }: ClusterState, { name, isOutdated }: PodState): boolean {
  return isOutdated && !claims.some(({ pod, isTerminating }) => pod === name && isTerminating);
}

function wantedPods({ pools }: ClusterState): string[] {
  return pools.flatMap((pool) => podNames(pool, pool.wanted));
}

function isMember(state: ClusterState, pod: string): boolean {
  return liveMembers(state).some(({ name }) => name === pod);
}

function isServing(state: ClusterState, name: string): boolean {
  const pod = state.pods.find((it) => it.name === name);
  return pod?.isReady === true && liveMembers(state).some((member) => member.id === pod.nodeId && member.state === 'active');
}

function highestFirst(a: { readonly name: string }, b: { readonly name: string }): number {
  return b.name.localeCompare(a.name, 'en', { numeric: true });
}
