import type { Chart } from './chart.js';
import { applyObjects } from './cluster-objects.js';
import { type ClaimState, type ClusterState, hasFormed, liveMembers, weaknessOf } from './cluster-state.js';
import { fingerprint } from './fingerprint.js';
import { HttpError } from './http-error.js';
import type { Kubernetes, Reference } from './kubernetes.js';
import { messageOf } from './log.js';
import { CLAIM_PREFIX, LEAVING, type Observation, observe } from './observe.js';
import { plan, type Step, type Task } from './plan.js';
import { condition, record, report } from './reporting.js';
import type { ClusterStatus, Condition, RobustCluster } from './resources.js';

/** Reconciles one RobustCluster. Its fields only save work: a new instance reaches the same decisions. */
export class ClusterController {
  readonly #kubernetes: Kubernetes;
  readonly #chart: Chart;
  /** The fingerprint of the inputs with which the objects were last applied without a failure. */
  #applied = '';

  constructor(kubernetes: Kubernetes, chart: Chart) {
    this.#kubernetes = kubernetes;
    this.#chart = chart;
  }

  /** @param epoch changes when the objects should be applied again, to undo changes by others. */
  async reconcile(cluster: RobustCluster, epoch: number): Promise<void> {
    const kubernetes = this.#kubernetes;
    const failures: string[] = [];
    let mayAct = cluster.spec.paused !== true;
    const inputs = fingerprint(cluster.metadata.uid, cluster.metadata.generation, cluster.status?.clusterId, epoch);
    if (mayAct && inputs !== this.#applied) {
      try {
        failures.push(...(await applyObjects(kubernetes, this.#chart, cluster)));
        if (failures.length === 0) this.#applied = inputs;
      } catch (error) {
        failures.push(messageOf(error));
        mayAct = false; // No node may be removed because of an invalid spec.
      }
    }
    const observation = await observe(kubernetes, cluster).catch((error) => void failures.push(messageOf(error)));
    if (observation === undefined) {
      await report(kubernetes, cluster, [condition('Ready', false, 'Failed', failures.join('; '))]);
      return;
    }
    const tasks = plan(observation.state);
    for (const { step, message } of mayAct ? tasks : []) {
      if (step === undefined) continue;
      try {
        await record(kubernetes, cluster, step.action, await this.#take(cluster, step, observation));
        break;
      } catch (error) {
        failures.push(`${message}: ${messageOf(error)}`);
        // Without a clear refusal the step may have happened, and a second one could be unsafe.
        if (!(error instanceof HttpError) || error.status >= 500 || error.status === 409) break;
      }
    }
    await report(kubernetes, cluster, conditionsOf(cluster, observation.state, tasks, failures), statusOf(cluster, observation.state));
  }

  /** @returns the message of the event. */
  async #take({ metadata: { namespace } }: RobustCluster, step: Step, { state, api }: Observation): Promise<string> {
    const kubernetes = this.#kubernetes;
    const referenceTo = ({ pod, uid }: ClaimState): Reference => ({
      kind: 'PersistentVolumeClaim',
      metadata: { namespace, name: CLAIM_PREFIX + pod, uid },
    });
    switch (step.action) {
      case 'RestartPod':
        await kubernetes.delete({ kind: 'Pod', metadata: { namespace, name: step.pod.name, uid: step.pod.uid } });
        return `Restarting ${step.pod.name}: ${step.why}`;
      case 'MarkVolume': {
        const annotations = { [LEAVING]: `${state.catalogue?.clusterId}/${step.member.id}` };
        await kubernetes.patch(referenceTo(step.claim), { metadata: { uid: step.claim.uid, annotations } });
        return `The volume of ${step.claim.pod} will be deleted when its node has left`;
      }
      case 'RemoveNode':
        if (api === null) throw new Error('no node with the role broker or journal answers');
        await api('DELETE', `/api/v1/cluster/members/${step.member.id}`);
        return `Node ${step.member.name} (${step.member.id}) is leaving: ${step.why}`;
      case 'ScaleDown': {
        const { name, replicas } = step.pool;
        this.#applied = '';
        await kubernetes.patch({ kind: 'StatefulSet', metadata: { namespace, name } }, { spec: { replicas: replicas - 1 } });
        return `Removing pod ${name}-${replicas - 1}: it is not a member`;
      }
      case 'DeleteVolume':
        await kubernetes.delete(referenceTo(step.claim));
        return `Deleting the volume of ${step.claim.pod}: ${step.why}`;
      case 'ExpandVolume':
        await kubernetes.patch(referenceTo(step.claim), { spec: { resources: { requests: { storage: step.claim.growTo } } } });
        return `Requested ${step.claim.growTo} for the volume of ${step.claim.pod}`;
    }
  }
}

function conditionsOf({ spec }: RobustCluster, state: ClusterState, tasks: readonly Task[], failures: readonly string[]): Condition[] {
  const weakness = weaknessOf(state);
  const brokers = liveMembers(state).filter(({ roles }) => roles.includes('broker'));
  const isAvailable = state.pods.some((pod) => pod.isReady && brokers.some(({ name }) => name === pod.name));
  const work = tasks.map(({ message }) => message).join('; ');
  const phase = spec.paused ? 'Paused' : (tasks.at(0)?.reason ?? 'Reconciled');
  let ready = condition('Ready', true, phase);
  if (failures.length > 0) ready = condition('Ready', false, 'Failed', failures.join('; '));
  else if (spec.paused || tasks.length > 0) ready = condition('Ready', false, phase, work);
  else if (weakness !== null) ready = condition('Ready', false, 'Degraded', weakness);
  return [
    ready,
    condition('Available', isAvailable, isAvailable ? 'BrokerReady' : 'NoBrokerReady'),
    condition('Progressing', tasks.length > 0 && !spec.paused, phase, work),
    condition('Degraded', weakness !== null, weakness === null ? 'InSync' : 'RedundancyReduced', weakness ?? ''),
  ];
}

function statusOf({ metadata }: RobustCluster, state: ClusterState): Partial<ClusterStatus> {
  return {
    ...(hasFormed(state) && { clusterId: state.catalogue?.clusterId }),
    replicas: state.pools.find(({ name }) => name === metadata.name)?.replicas ?? 0,
    readyNodes: state.pods.filter(({ isReady }) => isReady).length,
    leader: state.catalogue?.nodeName ?? '',
    version: [...new Set(liveMembers(state).map(({ version }) => version))].sort().join(),
  };
}
