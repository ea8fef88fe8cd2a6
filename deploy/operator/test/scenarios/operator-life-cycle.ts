import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { CHART_OF_OPERATOR, containerOf, folderOfClaim } from '../rig/container-spec.js';
import { admin, createRestrictedNamespace, kubectl } from '../rig/control-plane.js';
import { Installation } from '../rig/installation.js';
import type { Kubelet } from '../rig/kubelet.js';
import { Load } from '../rig/load.js';
import { eventually, OPERATOR } from '../rig/processes.js';
import { untilReady } from './conditions.js';
import { manageStreams, manageUsers } from './entries.js';

const CLAIMS = ['data-mq-0', 'data-mq-1', 'data-mq-2'];
const STEPS = [
  'Applied',
  'Created',
  'DeleteVolume',
  'Deleted',
  'ExpandVolume',
  'MarkVolume',
  'RemoveNode',
  'RestartPod',
  'ScaleDown',
  'Updated',
];

/** The operator runs from its Deployment, with its own rights, and gets SIGKILL after every step that it logs. */
export async function operatorLifeCycle(context: TestContext, kubelet: Kubelet): Promise<void> {
  const mq = new Installation(kubelet, 'robustmq');
  const { namespace } = mq;
  const killedAfter = new Set<string>();
  kubelet.onLine = (pod, line) => {
    if (!line.includes('"event":"step"')) return;
    pod.kill();
    killedAfter.add(JSON.parse(line).reason);
  };
  await createRestrictedNamespace(namespace);
  await kubectl(['apply', '--validate=strict', '--warnings-as-errors', '-k', join(OPERATOR, 'manifests')]);

  await mq.stage(context, 'the examples give three nodes, a stream and a user', async () => {
    await kubectl(['apply', '-n', namespace, '-f', join(OPERATOR, 'examples')]);
    await untilSettled(mq, 3);
    await untilReady(mq, 'Stream', 'orders');
    await untilReady(mq, 'User', 'shop');
    await eventually(
      'no pod can start a cluster any more',
      async () => (await mq.get('ConfigMap', 'mq-discovery')).data?.peers === undefined,
    );
    assert.match(await kubectl(['get', 'robustclusters', '-n', namespace]), /mq +\w+ +\w+ +3 +\d+\.\d+/);
  });
  const [operator] = kubelet.select(namespace, { 'app.kubernetes.io/name': 'robustmq-operator' });
  const load = new Load(mq.host, 'shop', await mq.secret('shop-credentials', 'password'));
  context.after(() => load.stop());

  for (const [name, stage] of Object.entries({
    'streams and users follow their resources': () => Promise.all([manageStreams(mq), manageUsers(mq)]),
    'it grows to five nodes, and a new chart in the operator restarts no pod (RabbitMQ operator 2.13.0)': grow,
    'a paused cluster and an invalid spec lose no node': holdBack,
    'it shrinks to three, and leaves no member or volume behind (rabbitmq/cluster-operator#223, emqx/emqx-operator#933)': shrink,
    'it replaces a lost volume': replaceVolume,
    'it upgrades in place while another step is blocked (emqx/emqx-operator#1021, strimzi/strimzi-kafka-operator#9654)': upgrade,
    'a broken update stops at one pod, which is then repaired first (strimzi/strimzi-kafka-operator#3710)': breakAndRepair,
    'a pool is added and removed again': addAndRemovePool,
    'nothing that was acknowledged is lost': async () => context.diagnostic(await load.verify()),
  }))
    await mq.stage(context, name, () => load.progresses().then(async () => void (await stage(mq))));

  await mq.stage(context, 'every kind of step was followed by a kill, and is an event', async () => {
    assert.deepEqual([...killedAfter].sort(), STEPS);
    const events = (await admin.list('Event', namespace)).filter(({ source }) => source?.component === 'robustmq-operator');
    assert.deepEqual(new Set(events.map(({ reason }) => reason)), new Set([...STEPS, 'Failed']));
    assert.deepEqual(new Set(operator.exits), new Set(['SIGKILL']));
    context.diagnostic(`the operator was killed ${operator.exits.length} times`);
  });

  await mq.stage(context, 'deleting the cluster keeps its volumes and Secrets, and releases its users', async () => {
    await kubectl(['delete', '-n', namespace, '-f', join(OPERATOR, 'examples')]);
    await eventually('the StatefulSet is gone', async () => (await mq.names('StatefulSet')).length === 0);
    for (const name of CLAIMS) assert.equal((await mq.get('PersistentVolumeClaim', name)).metadata.deletionTimestamp, undefined);
    await mq.get('Secret', 'mq-auth');
  });
}

/** Changes the spec, and waits for a condition if one is given. */
async function change(mq: Installation, spec: object, expected?: RegExp): Promise<void> {
  await admin.patch(await mq.get('RobustCluster', 'mq'), { spec });
  if (expected !== undefined) await untilReady(mq, 'RobustCluster', 'mq', expected);
}

async function untilSettled(mq: Installation, nodes: number): Promise<void> {
  await untilReady(mq, 'RobustCluster', 'mq');
  await mq.untilWhole(nodes);
}

async function grow(mq: Installation): Promise<void> {
  const before = mq.pods;
  const template = join(CHART_OF_OPERATOR, 'templates/_pod.tpl');
  writeFileSync(template, readFileSync(template, 'utf8').replace('failureThreshold: 900', 'failureThreshold: 901'));
  await kubectl(['scale', 'robustcluster', 'mq', '-n', mq.namespace, '--replicas=5']);
  await untilSettled(mq, 5);
  assert.ok(before.every(({ exits }) => exits.length === 0));
}

async function holdBack(mq: Installation): Promise<void> {
  await change(mq, { paused: true, replicas: 3 }, /Paused: mq shrinks/);
  await change(mq, { paused: null, settings: '[mqtt' }, /Failed: settings is not valid TOML/);
  assert.ok((await admin.list('Event', mq.namespace)).every(({ reason }) => reason !== 'MarkVolume'));
  await mq.untilWhole(5);
}

async function shrink(mq: Installation): Promise<void> {
  await change(mq, { replicas: 3, settings: null });
  await untilSettled(mq, 3);
  assert.deepEqual(await mq.names('PersistentVolumeClaim'), CLAIMS);
}

async function replaceVolume(mq: Installation): Promise<void> {
  const claim = await mq.get('PersistentVolumeClaim', 'data-mq-0');
  const pod = mq.pod('mq-0');
  pod.isHeldDown = true;
  pod.kill();
  await eventually('the process has ended', () => !pod.isRunning);
  rmSync(folderOfClaim(claim), { recursive: true });
  await admin.patch(claim, { status: { phase: 'Lost' } }, '/status');
  await eventually('the pod has joined again', async () => (await mq.idOf('mq-0')) > 5);
  await untilSettled(mq, 3);
}

async function addAndRemovePool(mq: Installation): Promise<void> {
  const before = mq.pods;
  await change(mq, { pools: [{ name: 'edge', replicas: 1, roles: ['broker'] }] });
  await untilSettled(mq, 4);
  await change(mq, { pools: null });
  await untilSettled(mq, 3);
  assert.deepEqual([await mq.names('StatefulSet'), await mq.names('PersistentVolumeClaim')], [['mq'], CLAIMS]);
  assert.ok(before.every(({ isRunning }) => isRunning));
}

async function breakAndRepair(mq: Installation): Promise<void> {
  const before = mq.pods;
  await change(mq, { settings: 'no_such_setting = 1' }, /waits for its update: pod mq-\d is not ready: CrashLoopBackOff/);
  await eventually('the new pod has failed', () => mq.pods.some((pod) => !before.includes(pod) && pod.exits.length > 0));
  const { conditions } = (await mq.get('RobustCluster', 'mq')).status ?? {};
  assert.deepEqual(
    conditions?.filter(({ status }) => status === 'True').map(({ type }) => type),
    ['Available', 'Progressing', 'Degraded'],
  );
  await change(mq, { settings: null });
  await untilSettled(mq, 3);
  assert.equal(before.filter(({ isRunning }) => isRunning).length, 2);
}

async function upgrade(mq: Installation): Promise<void> {
  const identities = async (): Promise<unknown> => [
    (await mq.catalogue()).members.map(({ id }) => id),
    (await admin.list('PersistentVolumeClaim', mq.namespace)).map(({ metadata }) => metadata.uid),
  ];
  const before = await identities();
  await change(mq, { storage: { size: '60Gi' }, disruptionBudget: { enabled: false } }, /Failed: expanding .* must support resize/);
  await mq.expectRollingUpdate(() => change(mq, { image: { tag: 'next' }, serviceMonitor: { enabled: true } }));
  await kubectl(['patch', 'storageclass', 'folders', '-p', '{"allowVolumeExpansion":true}']);
  await untilSettled(mq, 3);
  assert.deepEqual(await identities(), before);
  for (const { image, startupProbe } of mq.pods.map(({ pod }) => containerOf(pod)))
    assert.deepEqual([image, startupProbe?.failureThreshold], ['robustmq:next', 901]);
  for (const name of CLAIMS) assert.equal((await mq.get('PersistentVolumeClaim', name)).spec?.resources?.requests?.storage, '60Gi');
  assert.deepEqual([await mq.names('PodDisruptionBudget'), await mq.names('ServiceMonitor')], [[], ['mq']]);
}
