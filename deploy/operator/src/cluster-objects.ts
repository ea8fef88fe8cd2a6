import type { Chart, Manifest } from './chart.js';
import { fingerprint } from './fingerprint.js';
import { nullIfAbsent } from './http-error.js';
import type { Kubernetes, Reference, Stored } from './kubernetes.js';
import { messageOf } from './log.js';
import { record } from './reporting.js';
import { isOwnedBy, ownerReferenceTo, type RobustCluster, secretNamesOf, selectorOf } from './resources.js';

const POD_SPEC = 'robustmq.io/pod-spec';
/** A change of these fields must restart no pod, even if the chart has changed with the operator. */
const NOT_OF_PODS = new Set(['paused', 'replicas', 'pools', 'storage', 'service', 'podServices', 'disruptionBudget', 'cluster']);

export function poolOf(set: Stored<'StatefulSet'>): string {
  return set.metadata.labels?.['robustmq.io/pool'] ?? '';
}

export async function statefulSetsOf(kubernetes: Kubernetes, cluster: RobustCluster): Promise<Stored<'StatefulSet'>[]> {
  return (await kubernetes.list('StatefulSet', cluster.metadata.namespace, selectorOf(cluster))).filter((set) => isOwnedBy(set, cluster));
}

/**
 * Creates and updates the Kubernetes objects of a cluster. It never takes a pod away: plan.ts decides that.
 * @returns what failed. One object that is refused does not keep the others from being applied. @throws if the spec is invalid.
 */
export async function applyObjects(kubernetes: Kubernetes, chart: Chart, cluster: RobustCluster): Promise<string[]> {
  const { name, namespace } = cluster.metadata;
  const sets = await statefulSetsOf(kubernetes, cluster);
  const values = valuesOf(cluster, sets);
  const finalValues = valuesOf(cluster, []);
  // The chart must also accept the cluster that remains after it has shrunk.
  if (fingerprint(values) !== fingerprint(finalValues)) await chart.render(namespace, name, finalValues);
  const manifests = await chart.render(namespace, name, values);
  const failures: string[] = [];
  for (const manifest of manifests) {
    await applyOne(kubernetes, cluster, manifest).catch((error) =>
      failures.push(`${manifest.kind} ${manifest.metadata.name}: ${messageOf(error)}`),
    );
  }
  await prune(kubernetes, cluster, manifests, sets);
  return failures;
}

async function prune(kubernetes: Kubernetes, cluster: RobustCluster, manifests: Manifest[], sets: Stored<'StatefulSet'>[]): Promise<void> {
  const isRendered = ({ kind, metadata }: Reference): boolean =>
    manifests.some((it) => it.kind === kind && it.metadata.name === metadata.name);
  // A pool that was removed from the spec keeps its StatefulSet and the Services of its pods until its nodes have left.
  const draining = sets.filter((set) => !isRendered(set) && set.spec.replicas > 0).map(({ metadata }) => metadata.name);
  for (const kind of ['Service', 'PodDisruptionBudget', 'ServiceMonitor', 'StatefulSet'] as const) {
    for (const object of (await kubernetes.list(kind, cluster.metadata.namespace, selectorOf(cluster)).catch(nullIfAbsent)) ?? []) {
      const { name, deletionTimestamp } = object.metadata;
      if (isRendered(object) || deletionTimestamp || !isOwnedBy(object, cluster) || draining.includes(name.replace(/-\d+$/, ''))) continue;
      await kubernetes.delete(object);
      await record(kubernetes, cluster, 'Deleted', `Deleted ${kind} ${name}`);
    }
  }
}

function valuesOf(cluster: RobustCluster, sets: readonly Stored<'StatefulSet'>[]): object {
  const { paused: _, ...spec } = cluster.spec;
  const atLeastNow = (pool: string, wanted: number): number =>
    Math.max(wanted, sets.find((set) => poolOf(set) === pool)?.spec.replicas ?? 0);
  return {
    ...spec,
    updateStrategy: 'OnDelete',
    replicas: atLeastNow('main', spec.replicas),
    pools: (spec.pools ?? []).map((pool) => ({ ...pool, replicas: atLeastNow(pool.name, pool.replicas) })),
  };
}

async function applyOne(kubernetes: Kubernetes, cluster: RobustCluster, manifest: Manifest): Promise<void> {
  const { kind, metadata } = manifest;
  const existing = (await kubernetes.get(kind, metadata.namespace, metadata.name)) as Manifest | null;
  if (kind === 'Secret') {
    if (existing !== null) return;
    if (cluster.status?.clusterId && metadata.name === secretNamesOf(cluster).auth)
      throw new Error('it is missing, and the nodes would refuse new tokens; restore it');
    await kubernetes.create(manifest); // It has no owner, because the volumes outlive the cluster too.
    await record(kubernetes, cluster, 'Created', `Created Secret ${metadata.name}`);
    return;
  }
  if (existing !== null && !isOwnedBy(existing, cluster)) throw new Error('it exists and does not belong to this RobustCluster');
  metadata.ownerReferences = [ownerReferenceTo(cluster)];
  if (manifest.kind === 'ConfigMap') settlePeers(cluster, manifest, existing?.kind === 'ConfigMap' ? existing : null);
  if (manifest.kind === 'StatefulSet') keepPods(cluster, manifest, existing?.kind === 'StatefulSet' ? existing : null);
  const applied = await kubernetes.apply(manifest);
  const versionOf = (object: Pick<Manifest, 'metadata'>): unknown => object.metadata.generation ?? object.metadata.resourceVersion;
  if (existing !== null && versionOf(applied) === versionOf(existing)) return;
  const reason = existing === null ? 'Created' : 'Updated';
  await record(kubernetes, cluster, reason, `${reason} ${kind} ${metadata.name}`);
}

/** The peers stay the same until the cluster has formed, and are then removed, so that empty pods can only join. */
function settlePeers({ spec, status }: RobustCluster, manifest: Stored<'ConfigMap'>, existing: Stored<'ConfigMap'> | null): void {
  if ((spec.cluster?.bootstrap ?? 'auto') !== 'auto') return;
  const { peers: _, ...data } = manifest.data ?? {};
  const peers = status?.clusterId ? undefined : (existing ?? manifest).data?.peers;
  manifest.data = peers === undefined ? data : { ...data, peers };
}

/** The pod template changes only when the resource does, so that a new operator restarts no cluster. */
function keepPods({ spec }: RobustCluster, manifest: Stored<'StatefulSet'>, existing: Stored<'StatefulSet'> | null): void {
  const pool = spec.pools?.find(({ name }) => name === poolOf(manifest)) ?? {};
  const ofPods = (fields: object): unknown => Object.entries(fields).filter(([key]) => !NOT_OF_PODS.has(key));
  const podSpec = fingerprint(ofPods(spec), ofPods(pool), spec.cluster?.domain);
  manifest.metadata.annotations = { ...manifest.metadata.annotations, [POD_SPEC]: podSpec };
  if (existing === null) return;
  const before = existing.metadata.annotations ?? {};
  if (before['robustmq.io/roles'] !== manifest.metadata.annotations['robustmq.io/roles'])
    throw new Error('its roles cannot be changed; add a pool instead');
  const classOf = (set: Stored<'StatefulSet'>): unknown => set.spec.volumeClaimTemplates?.[0].spec?.storageClassName;
  if (classOf(existing) !== classOf(manifest)) throw new Error('its storage class cannot be changed; add a pool instead');
  manifest.spec.volumeClaimTemplates = existing.spec.volumeClaimTemplates;
  if (before[POD_SPEC] === podSpec) manifest.spec.template = existing.spec.template;
}
