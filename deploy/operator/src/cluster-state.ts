import { z } from 'zod';

/* One look at a cluster, as plain data. The operator remembers nothing between two looks, so it can be killed at any time. */

/** The response of `/api/v1/cluster`. Only the leader knows `isReachable`. */
export const CATALOGUE = z.object({
  clusterId: z.string(),
  nodeId: z.int(),
  nodeName: z.string(),
  role: z.string(),
  term: z.int(),
  voters: z.array(z.int()),
  members: z.array(
    z.object({
      id: z.int(),
      name: z.string(),
      roles: z.array(z.string()),
      version: z.string(),
      state: z.string(),
      isReachable: z.boolean().nullable(),
    }),
  ),
});

/** The response of `/api/v1/cluster/lanes`. Two nodes of the same name are called `name#id` in it. */
export const LANES = z.object({
  lanes: z.array(
    z.object({
      lane: z.int(),
      state: z.string(),
      copies: z.array(z.object({ node: z.string(), state: z.string(), isVoter: z.boolean() })),
    }),
  ),
});

export type Catalogue = z.infer<typeof CATALOGUE>;
export type Member = Catalogue['members'][number];

export interface PoolState {
  /** The name of its StatefulSet. */
  readonly name: string;
  readonly replicas: number;
  readonly wanted: number;
  /** False until Kubernetes has worked out the revision of the latest pod template. */
  readonly isObserved: boolean;
}

export interface PodState {
  readonly name: string;
  readonly uid: string;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
  readonly isOutdated: boolean;
  /** Null if the pod does not answer, or answers for another cluster. */
  readonly nodeId: number | null;
  /** Why the pod does not answer, or why its `/health/safe-to-stop` fails. Null if it can be stopped. */
  readonly risk: string | null;
}

export interface ClaimState {
  readonly pod: string;
  readonly uid: string;
  readonly isTerminating: boolean;
  /** Its volume is lost, or a user has asked for a new one. */
  readonly needsReplacing: boolean;
  /** The node with this volume that the operator has told to leave; null if there is none. */
  readonly leavingId: number | null;
  /** The size that the spec asks for, if the claim has less. */
  readonly growTo: string | null;
}

export interface ClusterState {
  readonly pools: readonly PoolState[];
  readonly pods: readonly PodState[];
  readonly claims: readonly ClaimState[];
  /** The view of the leader; null if no single leader answers. */
  readonly catalogue: Catalogue | null;
  /** Empty for a node that is a broker by itself; null if unknown. */
  readonly lanes: z.infer<typeof LANES>['lanes'] | null;
}

export function liveMembers({ catalogue }: ClusterState): Member[] {
  return catalogue?.members.filter(({ state }) => state !== 'removed') ?? [];
}

/** A founder votes before it has registered. */
export function hasFormed({ catalogue }: ClusterState): boolean {
  return catalogue?.voters.every((id) => catalogue.members.some((member) => member.id === id)) ?? false;
}

export function podNames(pool: PoolState, count: number): string[] {
  return Array.from({ length: count }, (_, ordinal) => `${pool.name}-${ordinal}`);
}

/** The first reason why the cluster lacks its full redundancy; null if all members run and all copies are in sync. */
export function weaknessOf(state: ClusterState): string | null {
  if (state.catalogue === null) {
    const silent = state.pods.find(({ risk }) => risk !== null);
    return `no single leader of the cluster answers${silent === undefined ? '' : ` (${silent.name}: ${silent.risk})`}`;
  }
  if (!hasFormed(state)) return 'a founder has not started yet';
  for (const { id, name, state: phase, isReachable } of liveMembers(state)) {
    const pod = state.pods.find((it) => it.name === name);
    if (phase !== 'active') return `node ${name} (${id}) is ${phase}`;
    if (pod?.isReady !== true) return `pod ${name} is not ready${pod?.nodeId === null ? `: ${pod.risk}` : ''}`;
    if (pod.nodeId !== id || isReachable === false) return `node ${name} (${id}) is unreachable`;
  }
  if (state.lanes === null) return 'no node reports on the lanes';
  for (const { lane, state: health, copies } of state.lanes) {
    if (health === 'no-leader') return `lane ${lane} has no leader`;
    const late = copies.find((copy) => copy.state !== 'in-sync');
    if (late !== undefined) return `the copy of lane ${lane} on ${late.node} is ${late.state}`;
  }
  return null;
}

/** Whether the catalogue and every lane keep a working majority if the volume of this pod is erased. */
export function survivesWithout(state: ClusterState, pod: string): boolean {
  const { catalogue, lanes, pods } = state;
  if (catalogue === null) return false;
  const members = liveMembers(state);
  const own = members.filter(({ name }) => name === pod);
  if (own.length === 0) return true;
  if (lanes === null || (lanes.length === 0 && own.some(({ roles }) => roles.includes('journal')))) return false;
  const others = members.filter(({ id, name }) => name !== pod && pods.some(({ nodeId, isReady }) => nodeId === id && isReady));
  if (2 * others.filter(({ id }) => catalogue.voters.includes(id)).length <= catalogue.voters.length) return false;
  const names = others.flatMap(({ id, name }) => [name, `${name}#${id}`]);
  return lanes.every(({ copies }) => {
    const voters = copies.filter(({ isVoter }) => isVoter);
    return 2 * voters.filter((copy) => copy.state === 'in-sync' && names.includes(copy.node)).length > voters.length;
  });
}
