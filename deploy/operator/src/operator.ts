import { setTimeout as delay } from 'node:timers/promises';
import type { Chart } from './chart.js';
import { ClusterController } from './cluster-controller.js';
import { EntryController, type StoredEntry } from './entry-controller.js';
import type { Kubernetes } from './kubernetes.js';
import { log, messageOf } from './log.js';

/** Unchanged resources are applied again after this number of intervals. */
const RESYNC_INTERVALS = 12;

/** A controller for each key. They run beside each other, so a cluster that hangs delays no other. */
class Controllers<Controller> {
  readonly #all = new Map<string, { readonly controller: Controller; idleSinceMs: number }>();
  readonly #create: () => Controller;

  constructor(create: () => Controller) {
    this.#create = create;
  }

  /** A controller that was still working at `listedMs` is skipped, because the list may lack its latest writes. */
  run<Input>(
    inputs: ReadonlyMap<string, Input>,
    listedMs: number,
    work: (controller: Controller, input: Input, key: string) => Promise<void>,
  ): void {
    for (const [key, { idleSinceMs }] of this.#all) if (!inputs.has(key) && idleSinceMs <= listedMs) this.#all.delete(key);
    for (const [key, input] of inputs) {
      const slot = this.#all.get(key) ?? { controller: this.#create(), idleSinceMs: 0 };
      if (slot.idleSinceMs > listedMs) continue;
      this.#all.set(key, slot);
      slot.idleSinceMs = Number.POSITIVE_INFINITY;
      void work(slot.controller, input, key)
        .catch((error) => log('warn', 'reconcile.failed', messageOf(error), { cluster: key }))
        .finally(() => {
          slot.idleSinceMs = performance.now();
        });
    }
  }
}

/**
 * Polls instead of watching: the state of the copies is not in Kubernetes and has to be polled anyway, and a poll cannot die silently.
 * @param namespace is empty for all namespaces.
 */
export async function operate(kubernetes: Kubernetes, chart: Chart, namespace: string, intervalMs: number): Promise<never> {
  const ofClusters = new Controllers(() => new ClusterController(kubernetes, chart));
  const ofEntries = new Controllers(() => new EntryController(kubernetes));
  for (let round = 0; ; round += 1) {
    const epoch = Math.floor(round / RESYNC_INTERVALS);
    const listedMs = performance.now();
    try {
      const listed = (await kubernetes.list('RobustCluster', namespace)).filter(({ metadata }) => !metadata.deletionTimestamp);
      const clusters = new Map(listed.map((cluster) => [`${cluster.metadata.namespace}/${cluster.metadata.name}`, cluster]));
      ofClusters.run(clusters, listedMs, (controller, cluster) => controller.reconcile(cluster, epoch));

      const entries = new Map<string, StoredEntry[]>();
      for (const entry of [...(await kubernetes.list('Stream', namespace)), ...(await kubernetes.list('User', namespace))]) {
        const key = `${entry.metadata.namespace}/${entry.spec.cluster}`;
        if (!entries.has(key)) entries.set(key, []);
        entries.get(key)?.push(entry);
      }
      ofEntries.run(entries, listedMs, (controller, own, key) => controller.reconcile(clusters.get(key), own, epoch));
    } catch (error) {
      log('warn', 'list.failed', messageOf(error), { namespace });
    }
    await delay(intervalMs);
  }
}
