import { Agent, type RequestOptions } from 'node:https';
import type * as k8s from '@kubernetes/client-node';
import { nullIfAbsent, requestJson } from './https-json.js';
import { API_VERSION, type Metadata, type RobustCluster, type Stream, type User } from './resources.js';

const REQUEST_MS_MAX = 15_000;
const PAGE_SIZE = '500';

/** Responses are plain JSON, so the fields that these types declare as dates are strings. */
interface Kinds {
  ConfigMap: k8s.V1ConfigMap;
  Event: k8s.CoreV1Event;
  Lease: k8s.V1Lease;
  PersistentVolumeClaim: k8s.V1PersistentVolumeClaim;
  Pod: k8s.V1Pod;
  PodDisruptionBudget: k8s.V1PodDisruptionBudget;
  RobustCluster: RobustCluster;
  Secret: k8s.V1Secret;
  Service: k8s.V1Service;
  ServiceMonitor: object;
  StatefulSet: k8s.V1StatefulSet & { spec: k8s.V1StatefulSetSpec & { replicas: number } };
  Stream: Stream;
  User: User;
}

export type Kind = keyof Kinds;
export type Stored<K extends Kind> = Kinds[K] & { kind: K; metadata: Metadata };

export interface Reference {
  readonly kind: Kind;
  readonly metadata: { readonly namespace: string; readonly name: string; readonly uid?: string };
}

/** All other kinds are in the core group. */
const GROUPS: Partial<Record<Kind, string>> = {
  Lease: 'coordination.k8s.io/v1',
  PodDisruptionBudget: 'policy/v1',
  RobustCluster: API_VERSION,
  ServiceMonitor: 'monitoring.coreos.com/v1',
  StatefulSet: 'apps/v1',
  Stream: API_VERSION,
  User: API_VERSION,
};

/** The calls that the operator makes. The client library supplies credentials; its own requests have no deadline and no keep-alive. */
export class Kubernetes {
  readonly #config: k8s.KubeConfig;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 16 });
  readonly #isLeader: () => boolean;

  /** @param isLeader keeps a process that was suspended beyond its lease from acting on what it saw before. */
  constructor(config: k8s.KubeConfig, isLeader: () => boolean = () => true) {
    this.#isLeader = isLeader;
    this.#config = config;
  }

  get<K extends Kind>(kind: K, namespace: string, name: string): Promise<Stored<K> | null> {
    return this.#call<Stored<K>>('GET', pathOf({ kind, metadata: { namespace, name } })).catch(nullIfAbsent);
  }

  /** @param namespace is empty for all namespaces. */
  async list<K extends Kind>(kind: K, namespace: string, labelSelector = ''): Promise<Stored<K>[]> {
    const all: Stored<K>[] = [];
    let next = '';
    do {
      const query = new URLSearchParams({ labelSelector, limit: PAGE_SIZE, continue: next });
      const page = await this.#call<{ items: Stored<K>[]; metadata: { continue?: string } }>(
        'GET',
        `${listPath(kind, namespace)}?${query}`,
      );
      for (const item of page.items) all.push({ ...item, kind });
      next = page.metadata.continue ?? '';
    } while (next !== '');
    return all;
  }

  create<T extends Reference>(object: T): Promise<Stored<T['kind']>> {
    return this.#call('POST', listPath(object.kind, object.metadata.namespace), { apiVersion: GROUPS[object.kind] ?? 'v1', ...object });
  }

  /** Server-side apply, which leaves the fields of other writers alone. */
  apply<T extends Reference>(object: T): Promise<Stored<T['kind']>> {
    return this.#call('PATCH', `${pathOf(object)}?fieldManager=robustmq-operator&force=true`, object, 'application/apply-patch+yaml');
  }

  /** A merge patch. With `metadata.resourceVersion` in it, it fails if the object has changed. */
  async patch(object: Reference, changes: object, subresource: '' | '/status' = ''): Promise<void> {
    await this.#call('PATCH', pathOf(object) + subresource, changes, 'application/merge-patch+json');
  }

  /** Never deletes a newer object of the same name. */
  async delete(object: Reference, options: k8s.V1DeleteOptions = {}): Promise<void> {
    await this.#call('DELETE', pathOf(object), { ...options, preconditions: { uid: object.metadata.uid } }).catch(nullIfAbsent);
  }

  async #call<T>(method: string, path: string, body?: object, type = 'application/json'): Promise<T> {
    const options: RequestOptions = { method, headers: { 'content-type': type, 'user-agent': 'robustmq-operator' } };
    await this.#config.applyToHTTPSOptions(options);
    if (!this.#isLeader()) throw new Error('the lease has expired');
    const url = `${this.#config.getCurrentCluster()?.server}${path}`;
    return (await requestJson(url, { ...options, agent: this.#agent }, body, REQUEST_MS_MAX)) as T;
  }
}

/** Like the broker's reader of secret files, this drops a byte order mark and the final line end. */
export function secretText(secret: Stored<'Secret'> | null, name: string, key: string): string {
  if (secret === null) throw new Error(`the Secret ${name} does not exist`);
  const text = Buffer.from(secret.data?.[key] ?? '', 'base64')
    .toString()
    .replace(/^\uFEFF|\r?\n$/g, '');
  if (text === '') throw new Error(`the key ${key} of the Secret ${name} is missing or empty`);
  if (text.includes('\uFFFD') || text.includes('\0')) throw new Error(`the key ${key} of the Secret ${name} is not UTF-8 text`);
  return text;
}

export function isReady({ status, metadata }: Stored<'Pod'>): boolean {
  return metadata.deletionTimestamp === undefined && status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}

function listPath(kind: Kind, namespace: string): string {
  const root = kind in GROUPS ? `/apis/${GROUPS[kind]}` : '/api/v1';
  return `${root}${namespace === '' ? '' : `/namespaces/${encodeURIComponent(namespace)}`}/${kind.toLowerCase()}s`;
}

function pathOf({ kind, metadata }: Reference): string {
  return `${listPath(kind, metadata.namespace)}/${encodeURIComponent(metadata.name)}`;
}
