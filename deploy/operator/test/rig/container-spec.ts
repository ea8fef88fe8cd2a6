import assert from 'node:assert/strict';
import { chmodSync, chownSync, cpSync, existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { V1Container, V1Volume } from '@kubernetes/client-node';
import type { Stored } from '../../src/kubernetes.js';
import { admin, FOLDER, kubeconfigFor, request } from './control-plane.js';
import { CHART, DEPLOY, OPERATOR, run } from './processes.js';

/* Turns the spec of a pod into the command line of container.sh. */

type Pod = Stored<'Pod'>;
type Mount = readonly [mode: 'ro' | 'rw', source: string, target: string];

const NODE = '/app/bin/node';
const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
/** The chart in the operator's image. A test changes it to imitate a new version of the operator. */
export const CHART_OF_OPERATOR = join(FOLDER, 'chart');

/** By repository. Every tag has the same contents. */
const IMAGES = new Map<string, { readonly entrypoint: readonly string[]; readonly mounts: readonly Mount[] }>();

export async function buildImages(): Promise<void> {
  const product = join(FOLDER, 'product');
  await run(process.execPath, [join(DEPLOY, 'stage.js'), product]);
  IMAGES.set('robustmq', { entrypoint: [NODE, '/app/robustmq/bin/robust-server'], mounts: [['ro', product, '/app/robustmq']] });
  cpSync(CHART, CHART_OF_OPERATOR, { recursive: true });
  IMAGES.set('robustmq-operator', {
    entrypoint: [NODE, '/app/operator/dist/src/main.js', `--kubeconfig=${ACCOUNT}/kubeconfig`, '--interval=0.7'],
    mounts: [
      ['ro', OPERATOR, '/app/operator'],
      ['ro', CHART_OF_OPERATOR, '/app/helm/robustmq'],
      ['ro', (await run('which', ['helm'])).trim(), '/app/bin/helm'],
    ],
  });
}

export function folderOfClaim({ metadata }: Stored<'PersistentVolumeClaim'>): string {
  return join(FOLDER, 'volumes', metadata.uid);
}

export function containerOf(pod: Pod): V1Container {
  return pod.spec?.containers[0] ?? assert.fail('a pod has a container');
}

/** @param ctlArgs runs robust-ctl instead of the entry point. @throws while the image, a Secret or a claim is missing. */
export async function commandOf(pod: Pod, ctlArgs?: readonly string[]): Promise<{ args: string[]; env: Record<string, string> }> {
  const container = containerOf(pod);
  const image = IMAGES.get(container.image?.split(':')[0] ?? '') ?? assert.fail('ErrImagePull');
  const env: Record<string, string> = { PATH: '/app/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
  const expand = (text: string): string => text.replace(/\$\((\w+)\)/g, (whole, name) => env[name] ?? whole);
  for (const { name, value = '', valueFrom } of container.env ?? []) {
    if (valueFrom === undefined) env[name] = expand(value);
    else if (valueFrom.fieldRef) env[name] = fieldOf(pod, valueFrom.fieldRef.fieldPath);
    else if (valueFrom.secretKeyRef) {
      const source = valueFrom.secretKeyRef;
      const found = (await admin.get('Secret', pod.metadata.namespace, source.name ?? ''))?.data?.[source.key];
      if (found !== undefined) env[name] = Buffer.from(found, 'base64').toString();
      else assert.ok(source.optional, 'CreateContainerConfigError');
    } else {
      const source = valueFrom.configMapKeyRef ?? assert.fail(`the source of ${name} is not supported`);
      const found = (await admin.get('ConfigMap', pod.metadata.namespace, source.name ?? ''))?.data?.[source.key];
      if (found !== undefined) env[name] = found;
      else assert.ok(source.optional, 'CreateContainerConfigError');
    }
  }
  const ofHost = ['/usr', '/lib', '/lib64', '/etc/hosts'].filter(existsSync).map((path): Mount => ['ro', path, path]);
  const mounts: Mount[] = [...ofHost, ['ro', process.execPath, NODE], ...image.mounts];
  for (const { name, mountPath, readOnly } of container.volumeMounts ?? []) {
    const volume = pod.spec?.volumes?.find((it) => it.name === name) ?? assert.fail(name);
    mounts.push([readOnly ? 'ro' : 'rw', await folderOf(pod, volume), mountPath]);
  }
  const { runAsUser, runAsGroup } = pod.spec?.securityContext ?? {};
  const command = ctlArgs
    ? [NODE, '/app/robustmq/bin/robust-ctl', ...ctlArgs]
    : [...image.entrypoint, ...(container.args ?? []).map(expand)];
  const root = mkdtempSync(join(FOLDER, 'root-'));
  return { env, args: [join(OPERATOR, 'test/rig/container.sh'), root, `${runAsUser}:${runAsGroup}`, ...mounts.flat(), '--', ...command] };
}

function fieldOf({ metadata }: Pod, path: string): string {
  const [, field, key] = /^metadata\.(\w+)(?:\['(.+)'\])?$/.exec(path) ?? [];
  if (field === 'name' || field === 'namespace') return metadata[field];
  assert.ok(field === 'labels' || field === 'annotations', path);
  return metadata[field]?.[key] ?? '';
}

/** As under a kubelet, files belong to root and to the pod's fsGroup. */
async function folderOf(pod: Pod, { persistentVolumeClaim, secret, downwardAPI, projected }: V1Volume): Promise<string> {
  const { namespace } = pod.metadata;
  const share = (path: string, mode: number): string => {
    chownSync(path, 0, pod.spec?.securityContext?.fsGroup ?? 0);
    chmodSync(path, mode);
    return path;
  };
  if (persistentVolumeClaim) {
    const claim = (await admin.get('PersistentVolumeClaim', namespace, persistentVolumeClaim.claimName)) ?? assert.fail('FailedMount');
    assert.notEqual(claim.status?.phase, 'Lost', 'FailedMount');
    await admin.patch(claim, { status: { phase: 'Bound' } }, '/status');
    mkdirSync(join(folderOfClaim(claim), 'lost+found'), { recursive: true, mode: 0o700 });
    return share(folderOfClaim(claim), 0o2775);
  }
  const folder = share(mkdtempSync(join(FOLDER, 'volume-')), 0o755);
  const write = (name: string, content: string | Buffer): void => {
    writeFileSync(join(folder, name), content);
    share(join(folder, name), (secret ?? downwardAPI ?? projected)?.defaultMode ?? 0);
  };
  if (secret) {
    const { data = {} } = (await admin.get('Secret', namespace, secret.secretName ?? '')) ?? assert.fail('FailedMount');
    for (const [key, value] of Object.entries(data)) write(key, Buffer.from(value, 'base64'));
  }
  for (const { path, fieldRef } of downwardAPI?.items ?? []) write(path, fieldOf(pod, fieldRef?.fieldPath ?? ''));
  if (projected) {
    const granted = await request('POST', `/api/v1/namespaces/${namespace}/serviceaccounts/${pod.spec?.serviceAccountName}/token`, {});
    write('kubeconfig', kubeconfigFor((granted as { status: { token: string } }).status.token));
  }
  return folder;
}
