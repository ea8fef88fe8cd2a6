import { type BrokerApi, brokerApis } from './broker-api.js';
import { isReady, type Kubernetes, type Stored } from './kubernetes.js';
import { log, messageOf } from './log.js';
import { condition, record, report } from './reporting.js';
import { nameInBroker, type RobustCluster, selectorOf } from './resources.js';
import { applyStream, deleteStream } from './streams.js';
import { applyUser, deleteUser } from './users.js';

const FINALIZER = 'robustmq.io/delete-from-cluster';

export type StoredEntry = Stored<'Stream'> | Stored<'User'>;

/** Reconciles the streams and users that name one cluster. */
export class EntryController {
  readonly #kubernetes: Kubernetes;
  #epoch = -1;

  constructor(kubernetes: Kubernetes) {
    this.#kubernetes = kubernetes;
  }

  /** @param epoch changes when entries that are ready should be compared with the cluster again. */
  async reconcile(cluster: RobustCluster | undefined, entries: readonly StoredEntry[], epoch: number): Promise<void> {
    const due = epoch === this.#epoch ? entries.filter((entry) => !isSettled(entry)) : entries;
    this.#epoch = epoch;
    if (due.length === 0) return;
    const api = await this.#connect(cluster).catch(messageOf);
    // Of several resources for the same stream or user, the one that has been applied wins, and otherwise the oldest.
    const rankOf = ({ status, metadata }: StoredEntry): string =>
      `${status?.applied ? 0 : 1} ${new Date(metadata.creationTimestamp ?? 0).toISOString()} ${metadata.name}`;
    const owners = new Map(entries.toSorted((a, b) => (rankOf(a) < rankOf(b) ? 1 : -1)).map((entry) => [targetOf(entry), entry]));
    for (const entry of due) {
      const owner = owners.get(targetOf(entry));
      try {
        if (entry.metadata.deletionTimestamp) await this.#remove(entry, cluster === undefined || owner !== entry ? null : api);
        else if (owner !== entry) throw new Error(`${entry.kind} ${owner?.metadata.name} already manages "${nameInBroker(entry)}"`);
        else await this.#apply(entry, api);
      } catch (error) {
        await report(this.#kubernetes, entry, [condition('Ready', false, 'Failed', messageOf(error))]).catch((failure) =>
          log('warn', 'status.refused', messageOf(failure)),
        );
      }
    }
  }

  /** @returns the reason, as text, if the cluster cannot be changed now. */
  async #connect(cluster: RobustCluster | undefined): Promise<BrokerApi | string> {
    if (cluster === undefined) return 'the RobustCluster does not exist in this namespace';
    if (cluster.spec.paused) return 'the RobustCluster is paused';
    if (!cluster.status?.clusterId) return 'the cluster has not formed yet';
    const pods = await this.#kubernetes.list('Pod', cluster.metadata.namespace, `${selectorOf(cluster)},robustmq.io/broker=true`);
    const pod = pods.find(isReady);
    return pod === undefined ? 'no broker is ready' : (await brokerApis(this.#kubernetes, cluster))(pod);
  }

  async #apply(entry: StoredEntry, api: BrokerApi | string): Promise<void> {
    const kubernetes = this.#kubernetes;
    if (typeof api === 'string') return await report(kubernetes, entry, [condition('Ready', false, 'Waiting', api)]);
    await this.#setFinalizer(entry, entry.spec.deletionPolicy === 'Delete');
    const applied = await (entry.kind === 'Stream' ? applyStream(api, entry) : applyUser(kubernetes, api, entry));
    await report(kubernetes, entry, [condition('Ready', true, 'Applied')], { applied });
    if (applied !== entry.status?.applied)
      await record(kubernetes, entry, 'Applied', `Wrote "${nameInBroker(entry)}" to ${entry.spec.cluster}`);
  }

  /** @param api is null if the cluster has nothing that belongs to this resource. */
  async #remove(entry: StoredEntry, api: BrokerApi | string | null): Promise<void> {
    if (api !== null && entry.spec.deletionPolicy === 'Delete' && entry.metadata.finalizers?.includes(FINALIZER)) {
      if (typeof api === 'string') throw new Error(`it cannot be deleted yet: ${api}`);
      if (entry.kind === 'User') await deleteUser(api, entry);
      // A resource that the cluster has never accepted must not take an existing stream with it.
      else if (entry.status?.applied) await deleteStream(api, entry);
    }
    await this.#setFinalizer(entry, false);
  }

  async #setFinalizer(entry: StoredEntry, isWanted: boolean): Promise<void> {
    const { finalizers: before = [], resourceVersion } = entry.metadata;
    if (before.includes(FINALIZER) === isWanted) return;
    const finalizers = isWanted ? [...before, FINALIZER] : before.filter((name) => name !== FINALIZER);
    await this.#kubernetes.patch(entry, { metadata: { resourceVersion, finalizers } });
  }
}

function targetOf(entry: StoredEntry): string {
  return JSON.stringify([entry.kind, entry.spec.tenant, nameInBroker(entry)]);
}

function isSettled({ metadata, status }: StoredEntry): boolean {
  return !metadata.deletionTimestamp && status?.observedGeneration === metadata.generation && status?.conditions?.[0]?.status === 'True';
}
