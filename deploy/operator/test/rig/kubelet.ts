import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Stored } from '../../src/kubernetes.js';
import { admin, FOLDER } from './control-plane.js';
import { RunningPod } from './running-pod.js';

/** The hosts file is overwritten in place at a constant size, so that no reader finds it truncated. */
const HOSTS_BYTES = 4000;

/** Stands in for the scheduler, a kubelet and the DNS of Services. */
export class Kubelet {
  /** Every pod that there has been, in the order of creation. */
  readonly history: RunningPod[] = [];
  onLine: (pod: RunningPod, line: string) => void = () => {};
  #isStopped = false;

  async run(): Promise<void> {
    for (; !this.#isStopped; await delay(300)) {
      const lists = await Promise.all([admin.list('Pod', ''), admin.list('Service', '')]).catch(() => null);
      if (lists === null || this.#isStopped) continue;
      const [pods, services] = lists;
      for (const known of this.history) {
        const pod = pods.find(({ metadata }) => metadata.uid === known.pod.metadata.uid);
        if (pod === undefined) known.isGone = true;
        else known.pod = pod;
      }
      for (const pod of pods.filter((it) => !this.history.some((known) => known.pod === it))) {
        const started = new RunningPod(pod, this.history.length);
        started.onLine = (line) => this.onLine(started, line);
        this.history.push(started);
        void started.live();
      }
      const hosts = ['127.0.0.1 localhost', ...services.flatMap((service) => this.#namesOf(service))];
      writeFileSync(join(FOLDER, 'hosts'), `${hosts.join('\n')}\n`.padEnd(HOSTS_BYTES, '\n'), { flag: 'r+' });
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const pod of this.history) {
      pod.isGone = true;
      pod.kill();
    }
  }

  select(namespace: string, labels: Record<string, string>): RunningPod[] {
    return this.history
      .filter(({ isGone, pod }) => !isGone && pod.metadata.namespace === namespace)
      .filter(({ pod }) => Object.entries(labels).every(([key, value]) => pod.metadata.labels?.[key] === value));
  }

  pod(namespace: string, name: string): RunningPod {
    return this.select(namespace, {}).find(({ pod }) => pod.metadata.name === name) ?? assert.fail(`there is no pod ${name}`);
  }

  /** An ordinary Service resolves to a random one of its pods, in place of a proxy. */
  #namesOf({ metadata: { name, namespace }, spec }: Stored<'Service'>): string[] {
    if (spec?.selector === undefined) return [];
    const domain = `${name}.${namespace}.svc.cluster.local`;
    const endpoints = this.select(namespace, spec.selector).filter(({ isReady }) => isReady || spec.publishNotReadyAddresses);
    if (spec.clusterIP === 'None')
      return endpoints.filter(({ pod }) => pod.spec?.subdomain === name).map(({ ip, pod }) => `${ip} ${pod.spec?.hostname}.${domain}`);
    return endpoints.length === 0 ? [] : [`${endpoints[Math.floor(Math.random() * endpoints.length)].ip} ${domain}`];
  }
}
