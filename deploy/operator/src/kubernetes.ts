import * as k8s from '@kubernetes/client-node';
import { HttpError, nullIfAbsent } from './http-error.js';
import { API_VERSION, type Metadata, type RobustCluster, type Stream, type User } from './resources.js';

const REQUEST_MS_MAX = 15_000;
const FIELD_MANAGER = 'robustmq-operator';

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

interface Changes {
  readonly metadata?: object;
  readonly [field: string]: unknown;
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

/** Reports a kind that the cluster lacks as "not found", as its API server would. */
class ObjectApi extends k8s.KubernetesObjectApi {
  protected override async resource(apiVersion: string, kind: string): Promise<k8s.V1APIResource> {
    const resource = await super.resource(apiVersion, kind);
    if (resource === undefined) throw new HttpError(404, `the cluster has no kind ${kind} in ${apiVersion}`);
    return resource;
  }
}

/** The library has no call for a subresource of any kind of object. */
class StatusApi extends ObjectApi {
  protected override async specUriPath(spec: k8s.KubernetesObject): Promise<string> {
    return `${await super.specUriPath(spec, 'patch')}/status`;
  }
}

/** The calls that the operator makes, typed by kind. They reject with an HttpError if the API server refuses. */
export class Kubernetes {
  readonly #objects: k8s.KubernetesObjectApi;
  readonly #statuses: StatusApi;

  /** @param isLeader keeps a process that was suspended beyond its lease from acting on what it saw before. */
  constructor(config: k8s.KubeConfig, isLeader: () => boolean = () => true) {
    let dispatcher: ReturnType<k8s.RequestContext['getDispatcher']>;
    const pre = async (request: k8s.RequestContext): Promise<k8s.RequestContext> => {
      if (!isLeader()) throw new Error('the lease has expired');
      // By itself the library sets no deadline, and opens a new connection for each request.
      request.setSignal(AbortSignal.timeout(REQUEST_MS_MAX));
      dispatcher ??= request.getDispatcher();
      if (dispatcher !== undefined) request.setDispatcher(dispatcher);
      request.setHeaderParam('User-Agent', FIELD_MANAGER);
      return request;
    };
    const post = async (response: k8s.ResponseContext): Promise<k8s.ResponseContext> => {
      if (response.httpStatusCode >= 300) throw new HttpError(response.httpStatusCode, await response.body.text());
      return response;
    };
    const configuration = k8s.createConfiguration({
      baseServer: new k8s.ServerConfiguration(config.getCurrentCluster()?.server ?? '', {}),
      authMethods: { default: config },
      promiseMiddleware: [{ pre, post }],
    });
    this.#objects = new ObjectApi(configuration);
    this.#statuses = new StatusApi(configuration);
  }

  get<K extends Kind>(kind: K, namespace: string, name: string): Promise<Stored<K> | null> {
    return this.#objects.read(headerOf({ kind, metadata: { namespace, name } })).catch(nullIfAbsent) as Promise<Stored<K> | null>;
  }

  /** Asks for no pages, because the library drops the token of the next page of custom resources. @param namespace is empty for all. */
  async list<K extends Kind>(kind: K, namespace: string, labelSelector = ''): Promise<Stored<K>[]> {
    const version = GROUPS[kind] ?? 'v1';
    const { items } = await this.#objects.list<Stored<K>>(
      version,
      kind,
      namespace,
      undefined,
      undefined,
      undefined,
      undefined,
      labelSelector,
    );
    return items.map((item) => ({ ...item, kind }));
  }

  create<T extends Reference>(object: T): Promise<Stored<T['kind']>> {
    return this.#objects.create<k8s.KubernetesObject>({ ...headerOf(object), ...object }) as Promise<Stored<T['kind']>>;
  }

  /** Server-side apply, which leaves the fields of other writers alone. */
  apply<T extends Reference>(object: T): Promise<Stored<T['kind']>> {
    const strategy = k8s.PatchStrategy.ServerSideApply;
    return this.#objects.patch<k8s.KubernetesObject>(object, undefined, undefined, FIELD_MANAGER, true, strategy) as Promise<
      Stored<T['kind']>
    >;
  }

  /** A merge patch. With `metadata.resourceVersion` in it, it fails if the object has changed. */
  async patch(object: Reference, changes: Changes, subresource: '' | '/status' = ''): Promise<void> {
    const header = headerOf(object);
    const patch = { ...header, ...changes, metadata: { ...header.metadata, ...changes.metadata } };
    const api = subresource === '' ? this.#objects : this.#statuses;
    await api.patch(patch, undefined, undefined, undefined, undefined, k8s.PatchStrategy.MergePatch);
  }

  /** Never deletes a newer object of the same name. */
  async delete(object: Reference, options: k8s.V1DeleteOptions = {}): Promise<void> {
    const body = { ...options, preconditions: { uid: object.metadata.uid } };
    await this.#objects.delete(headerOf(object), undefined, undefined, undefined, undefined, undefined, body).catch(nullIfAbsent);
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

function headerOf({ kind, metadata: { namespace, name } }: Reference): Reference & { apiVersion: string } {
  return { apiVersion: GROUPS[kind] ?? 'v1', kind, metadata: { namespace, name } };
}
