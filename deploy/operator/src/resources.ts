import type { V1ObjectMeta, V1OwnerReference } from '@kubernetes/client-node';

/* The custom resources. The API server has validated them, and filled in the defaults, by the definitions in manifests/. */

export const API_VERSION = 'robustmq.io/v1alpha1';

export type Metadata = V1ObjectMeta & { name: string; namespace: string; uid: string };

export interface Condition {
  readonly type: 'Ready' | 'Available' | 'Progressing' | 'Degraded';
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
  readonly lastTransitionTime?: string;
  readonly observedGeneration?: number;
}

export interface CustomResource<Spec = object, Status = object> {
  readonly kind: 'RobustCluster' | 'Stream' | 'User';
  readonly metadata: Metadata;
  readonly spec: Spec;
  readonly status?: Partial<Status> & { readonly observedGeneration?: number; readonly conditions?: readonly Condition[] };
}

/** The values of the chart. Only those that the operator reads are named. */
export interface ClusterSpec {
  readonly paused?: boolean;
  readonly replicas: number;
  readonly pools?: readonly { readonly name: string; readonly replicas: number }[];
  readonly auth?: { readonly existingSecret?: string };
  readonly tls?: { readonly nodeSecret?: string };
  readonly cluster?: { readonly domain?: string; readonly bootstrap?: 'auto' | 'always' | 'never' };
}

export interface ClusterStatus {
  /** Set once all founders have registered. From then on no pod may start a cluster. */
  readonly clusterId: string;
  /** The pods of the main pool, for `kubectl scale`. */
  readonly replicas: number;
  readonly readyNodes: number;
  readonly leader: string;
  readonly version: string;
}

export type RobustCluster = CustomResource<ClusterSpec, ClusterStatus>;

/** What streams and users share. Both are entries of a cluster's catalogue. */
export interface EntrySpec {
  readonly cluster: string;
  readonly tenant: string;
  /** Empty: the name of the resource. */
  readonly name: string;
  readonly deletionPolicy: 'Retain' | 'Delete';
}

/** `applied` is a fingerprint of the last write and its result, by which a change on either side is noticed. */
export type Entry<Spec = object> = CustomResource<EntrySpec & Spec, { readonly applied: string }>;

/** All further fields are settings of the stream, in camel case. */
export type Stream = Entry<{ readonly storage: 'lmdb' | 'memory' }>;

export type User = Entry<{
  readonly superuser: boolean;
  readonly secretKey: boolean;
  readonly passwordSecret?: { readonly name: string; readonly key: string };
  readonly rules: readonly { readonly permission: 'allow' | 'deny'; readonly actions: string[]; readonly filter: string; order?: number }[];
}>;

export function nameInBroker({ spec, metadata }: Entry): string {
  return spec.name || metadata.name;
}

export function secretNamesOf({ spec, metadata }: RobustCluster): { readonly auth: string; readonly node: string } {
  return { auth: spec.auth?.existingSecret || `${metadata.name}-auth`, node: spec.tls?.nodeSecret || `${metadata.name}-node-tls` };
}

export function selectorOf({ metadata }: RobustCluster): string {
  return `app.kubernetes.io/name=robustmq,app.kubernetes.io/instance=${metadata.name}`;
}

export function ownerReferenceTo({ kind, metadata: { name, uid } }: CustomResource): V1OwnerReference {
  return { apiVersion: API_VERSION, kind, name, uid, controller: true };
}

export function isOwnedBy(object: { readonly metadata: Metadata }, owner: { readonly metadata: Metadata }): boolean {
  return object.metadata.ownerReferences?.some(({ uid }) => uid === owner.metadata.uid) ?? false;
}
