import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { type BrokerApi, brokerApis } from '../../src/broker-api.js';
import { CATALOGUE, type Catalogue, LANES } from '../../src/cluster-state.js';
import { type Kind, type Stored, secretText } from '../../src/kubernetes.js';
import { admin, LOGS } from './control-plane.js';
import type { Kubelet } from './kubelet.js';
import { eventually } from './processes.js';
import type { RunningPod } from './running-pod.js';

/** A cluster named `mq`, from the chart or from the operator, as a test sees it. */
export class Installation {
  readonly namespace: string;
  readonly host: string;
  readonly #kubelet: Kubelet;

  constructor(kubelet: Kubelet, namespace: string) {
    this.#kubelet = kubelet;
    this.namespace = namespace;
    this.host = `mq.${namespace}.svc.cluster.local`;
  }

  get pods(): RunningPod[] {
    return this.#kubelet.select(this.namespace, { 'app.kubernetes.io/name': 'robustmq' });
  }

  pod(name: string): RunningPod {
    return this.#kubelet.pod(this.namespace, name);
  }

  async get<K extends Kind>(kind: K, name: string): Promise<Stored<K>> {
    return (await admin.get(kind, this.namespace, name)) ?? assert.fail(`there is no ${kind} ${name}`);
  }

  async names(kind: Kind): Promise<string[]> {
    return (await admin.list(kind, this.namespace)).map(({ metadata }) => metadata.name);
  }

  async secret(name: string, key: string): Promise<string> {
    return secretText(await this.get('Secret', name), name, key);
  }

  readonly api: BrokerApi = async (...request) => {
    const metadata = { name: 'mq', namespace: this.namespace, uid: '' };
    const apiOf = await brokerApis(admin, { kind: 'RobustCluster', metadata, spec: { replicas: 1 } });
    const { pod } = this.pods.find(({ isReady }) => isReady) ?? assert.fail('no pod is ready');
    return await apiOf(pod)(...request);
  };

  async catalogue(): Promise<Catalogue> {
    const catalogue = CATALOGUE.parse(await this.api('GET', '/api/v1/cluster'));
    return { ...catalogue, members: catalogue.members.filter(({ state }) => state !== 'removed') };
  }

  async idOf(name: string): Promise<number> {
    return (await this.catalogue()).members.findLast((member) => member.name === name)?.id ?? assert.fail(`${name} is no member`);
  }

  /** There are exactly this many pods, they are the members, and every lane is healthy. */
  async assertWhole(count: number): Promise<void> {
    assert.deepEqual(
      this.pods.map(({ isReady }) => isReady),
      Array(count).fill(true),
    );
    const members = (await this.catalogue()).members.map(({ name, state }) => `${name} ${state}`);
    assert.deepEqual(members.sort(), this.pods.map(({ pod }) => `${pod.metadata.name} active`).sort());
    const { lanes } = LANES.parse(await this.api('GET', '/api/v1/cluster/lanes'));
    assert.ok(count === 1 || lanes.length > 0);
    assert.deepEqual(
      lanes.filter(({ state }) => state !== 'healthy'),
      [],
    );
  }

  untilWhole(count: number): Promise<void> {
    return eventually(`the cluster is whole with ${count} nodes`, () => this.assertWhole(count));
  }

  /** Makes a change that updates all pods, and checks that they stop cleanly and one at a time. */
  async expectRollingUpdate(change: () => Promise<unknown>): Promise<void> {
    const before = this.pods;
    let fewestReady = before.length;
    await change();
    await eventually('all pods are replaced', () => {
      fewestReady = Math.min(fewestReady, this.pods.filter(({ isReady }) => isReady).length);
      return before.every(({ isGone }) => isGone);
    });
    await this.untilWhole(before.length);
    assert.equal(fewestReady, before.length - 1);
    for (const { wasSafeToStop, exits } of before) assert.deepEqual([wasSafeToStop, exits.at(-1)], [true, 0]);
  }

  /** Runs a subtest that later ones build on. If it fails, the logs of the pods are shown and the scenario ends. */
  async stage(context: TestContext, name: string, body: () => Promise<void>): Promise<void> {
    let hasPassed = false;
    await context.test(name, async () => {
      await body();
      hasPassed = true;
    });
    if (hasPassed) return;
    for (const { pod } of this.#kubelet.select(this.namespace, {})) {
      const log = readFileSync(join(LOGS, `${this.namespace}.${pod.metadata.name}.log`), { encoding: 'utf8', flag: 'a+' });
      context.diagnostic(`${pod.metadata.name}:\n${log.slice(-3000)}`);
    }
    assert.fail(`the remaining stages need "${name}"`);
  }
}
