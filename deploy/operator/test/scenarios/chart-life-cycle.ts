import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { admin, createRestrictedNamespace, helm, request } from '../rig/control-plane.js';
import { Installation } from '../rig/installation.js';
import type { Kubelet } from '../rig/kubelet.js';
import { Load } from '../rig/load.js';
import { CHART, eventually } from '../rig/processes.js';

/** The chart without the operator, by the steps in docs/kubernetes.md, under load. */
export async function chartLifeCycle(context: TestContext, kubelet: Kubelet): Promise<void> {
  const mq = new Installation(kubelet, 'chart');
  const { namespace } = mq;
  const install = (values: string): Promise<string> =>
    helm(['upgrade', '--install', 'mq', CHART, '-n', namespace, '-f', `${CHART}/examples/cluster.yaml`, '--set', values]);
  await createRestrictedNamespace(namespace);
  await install('replicas=3');
  context.after(async () => {
    await helm(['uninstall', 'mq', '-n', namespace]);
    for (const pod of mq.pods) pod.kill();
  });

  await mq.stage(context, 'three pods that start together form one cluster (rabbitmq/cluster-operator#989)', async () => {
    await mq.untilWhole(3);
    assert.deepEqual((await mq.catalogue()).voters, [1, 2, 3]);
    await mq.api('POST', '/api/v1/streams', { name: 'orders', partitions: 6, filters: ['orders/#'] });
    assert.match(await mq.pod('mq-0').ctl('node', 'settings', '--changed'), /mqtt.session_expiry_max +"?7d/);
  });
  const load = new Load(mq.host, 'admin', await mq.secret('mq-auth', 'client-password'));
  context.after(() => load.stop());
  const stage = (name: string, body: () => Promise<void>): Promise<void> => mq.stage(context, name, () => load.progresses().then(body));

  await stage('it grows to five nodes without a restart', async () => {
    const before = mq.pods;
    await install('replicas=5');
    await mq.untilWhole(5);
    assert.ok(before.every(({ exits }) => exits.length === 0));
    assert.equal((await mq.get('ConfigMap', 'mq-discovery')).data?.peers, undefined);
  });

  await stage('it shrinks to three, but only after two nodes have left', async () => {
    await assert.rejects(install('replicas=3'), /would lose nodes/);
    for (const name of ['mq-4', 'mq-3']) await mq.pod('mq-0').ctl('cluster', 'leave', name, '--yes');
    await install('replicas=3,nodesHaveLeft=true');
    await mq.untilWhole(3);
  });

  await stage('the first pod gets a new volume, and joins instead of starting a cluster', async () => {
    await admin.delete(await mq.get('PersistentVolumeClaim', 'data-mq-0'));
    await admin.delete(mq.pod('mq-0').pod);
    await eventually('it has joined', async () => (await mq.idOf('mq-0')) > 5 && mq.pod('mq-0').isReady);
    await mq.pod('mq-1').ctl('cluster', 'leave', '1', '--yes');
    await mq.untilWhole(3);
  });

  await stage('an upgrade restarts one pod at a time, and a larger volume does not make it fail', async () => {
    await mq.expectRollingUpdate(async () =>
      assert.match(await install('image.tag=next,storage.size=60Gi,stopWaitSeconds=3'), /Resize each claim/),
    );
  });

  await stage('with one node down, an eviction is refused and a stop has a deadline (rabbitmq/cluster-operator#622)', async () => {
    const [down, second] = mq.pods;
    const { name } = second.pod.metadata;
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    const evict = (): Promise<unknown> => request('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction?dryRun=All`, eviction);
    await eventually('the budget allows an eviction', evict);
    down.isHeldDown = true;
    down.kill();
    await eventually('the budget is used up', () => assert.rejects(evict(), /disruption budget/));
    await admin.delete(second.pod);
    await eventually('the pod has stopped', () => second.isGone);
    assert.deepEqual([second.wasSafeToStop, second.exits], [false, [0]]);
  });

  await mq.stage(context, 'after all pods have ended, the cluster comes back (rabbitmq/cluster-operator#609)', async () => {
    const before = await admin.list('Pod', namespace);
    await Promise.all(before.map((pod) => admin.delete(pod, { gracePeriodSeconds: 0 })));
    await eventually('all are gone', () => mq.pods.every(({ pod }) => before.every(({ metadata }) => metadata.uid !== pod.metadata.uid)));
    await mq.untilWhole(3);
  });

  await mq.stage(context, 'nothing that was acknowledged is lost', async () => context.diagnostic(await load.verify()));
}
