import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KubeConfig } from '@kubernetes/client-node';
import { Agent, request as send } from 'undici';
import { HttpError } from '../../src/http-error.js';
import { Kubernetes } from '../../src/kubernetes.js';
import { eventually, run } from './processes.js';

export const FOLDER = process.env.RIG_FOLDER ?? assert.fail('run this test with `npm test`, which gives it a network of its own');
/** RIG_LOGS keeps the logs of the control plane and of all pods. */
export const LOGS = process.env.RIG_LOGS ?? join(FOLDER, 'logs');
const ADDRESS = '10.244.0.1';
const SERVER = `https://${ADDRESS}:6443`;
const KUBECONFIG = join(FOLDER, 'kubeconfig');
const TOKEN = randomUUID();
const CONTROLLERS = 'statefulset,deployment,replicaset,garbagecollector,disruption,serviceaccount,pvc-protection';

const config = new KubeConfig();
// The client needs the address at once, and the credentials only when the server has made its certificate.
config.loadFromClusterAndUser({ name: 'test', server: SERVER, skipTLSVerify: false }, { name: 'test' });
const children: ChildProcess[] = [];
const certificate = (): Buffer => readFileSync(join(FOLDER, 'certs/apiserver.crt'));

/** A client with all rights. */
export const admin = new Kubernetes(config);

export async function startControlPlane(): Promise<void> {
  mkdirSync(LOGS, { recursive: true });
  writeFileSync(join(FOLDER, 'tokens.csv'), `${TOKEN},admin,1,system:masters\n`);
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(join(FOLDER, 'accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
  start('etcd', ['--data-dir=etcd', '--unsafe-no-fsync']);
  start('kube-apiserver', [
    '--etcd-servers=http://127.0.0.1:2379',
    `--bind-address=${ADDRESS}`,
    `--advertise-address=${ADDRESS}`,
    '--endpoint-reconciler-type=none',
    '--cert-dir=certs',
    '--token-auth-file=tokens.csv',
    '--authorization-mode=RBAC',
    '--service-account-issuer=test',
    '--service-account-key-file=accounts.key',
    '--service-account-signing-key-file=accounts.key',
    '--service-cluster-ip-range=10.96.0.0/24',
  ]);
  await eventually('the API server answers', () => request('GET', '/api/v1/namespaces/default'));
  writeFileSync(KUBECONFIG, kubeconfigFor(TOKEN));
  config.loadFromFile(KUBECONFIG);
  await apply({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'folders', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'robustmq.io/test',
  });
  start('kube-controller-manager', [
    `--kubeconfig=${KUBECONFIG}`,
    '--secure-port=0',
    '--leader-elect=false',
    `--controllers=${CONTROLLERS}`,
  ]);
}

export function stopControlPlane(): void {
  for (const child of children) child.kill('SIGKILL');
}

export function kubeconfigFor(token: string): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'test', cluster: { server: SERVER, 'certificate-authority-data': certificate().toString('base64') } }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  });
}

export async function request(method: string, path: string, body?: object): Promise<unknown> {
  const response = await send(SERVER + path, {
    method,
    headers: { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' },
    body: body && JSON.stringify(body),
    dispatcher: new Agent({ connect: { ca: certificate() } }),
    signal: AbortSignal.timeout(30_000),
  });
  if (response.statusCode >= 300) throw new HttpError(response.statusCode, await response.body.text());
  return await response.body.json();
}

export function kubectl(args: readonly string[], input?: string): Promise<string> {
  return run('kubectl', [`--kubeconfig=${KUBECONFIG}`, ...args], input, { PATH: process.env.PATH, HOME: FOLDER });
}

export function helm(args: readonly string[], input?: string): Promise<string> {
  return run('helm', [`--kubeconfig=${KUBECONFIG}`, ...args], input, { PATH: process.env.PATH, HOME: FOLDER });
}

/** Fails on unknown fields, and on warnings such as those of Pod Security. */
export function apply(manifest: object | string, ...flags: readonly string[]): Promise<string> {
  const text = typeof manifest === 'string' ? manifest : JSON.stringify(manifest);
  return kubectl(['apply', '--server-side', '--validate=strict', '--warnings-as-errors', '-f', '-', ...flags], text);
}

export async function createRestrictedNamespace(name: string): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted', 'pod-security.kubernetes.io/warn': 'restricted' };
  await request('POST', '/api/v1/namespaces', { metadata: { name, labels } });
}

function start(program: string, args: readonly string[]): void {
  const log = openSync(join(LOGS, `${program}.txt`), 'w');
  children.push(spawn(program, args, { cwd: FOLDER, env: { PATH: process.env.PATH }, stdio: ['ignore', log, log] }));
}
