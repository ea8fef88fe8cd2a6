import { z } from 'zod';
import { nodeField, type OnNode, type Question, type Silence, silenceFields, tenantAsk } from './question.js';

/* The remote store and the tiered streams. Long work answers within seconds, with a `next` that the caller sends back until it is null. */

export interface StreamScope {
  /** Empty means all streams of all tenants. */
  readonly stream: string;
  readonly tenant: string;
}

export interface StepAsk {
  readonly after: string;
}

export interface Step extends Silence {
  /** Null when the work is finished. */
  readonly next: string | null;
}

export interface DryRunAsk {
  readonly isDryRun: boolean;
}

const scopeAsk = { stream: z.string().max(249).default('').describe('Only this stream; by default all streams'), tenant: tenantAsk };
const stepAsk = { after: z.string().max(1024).default('').describe('The `next` value of the previous answer') };
const dryRunAsk = { isDryRun: z.boolean().default(false).describe('Only count, and change nothing') };
const stepFields = { next: z.string().nullable(), ...silenceFields };

export interface ObjectProblem {
  readonly name: string;
  /** `missing` or `damaged`; any other fault means that the object could not be checked. */
  readonly fault: string;
  readonly message: string;
}

const objectProblem = z.looseObject({ name: z.string(), fault: z.string(), message: z.string() });

/** One node's view of the store. The counts begin when the node starts. */
export interface StoreRow extends OnNode {
  /** Empty if the node has no `storage.remote.url`. */
  readonly url: string;
  /** `starting`, `ok`, `failing`, `foreign` or `not-configured`. */
  readonly state: string;
  /** Why the state is `failing` or `foreign`; otherwise null. */
  readonly fault: string | null;
  /** By the kind of request. */
  readonly requests: Readonly<Record<string, number>>;
  readonly failures: number;
  readonly bytesUp: number;
  readonly bytesDown: number;
  readonly cacheBytes: number;
  readonly cacheHits: number;
  readonly cacheMisses: number;
  readonly badObjects: readonly ObjectProblem[];
}

export interface TierSizes {
  /** Records that are in both places count in both. In a cluster, the local size is that of the leaders' copies. */
  readonly localBytes: number;
  readonly remoteBytes: number;
  /** Bytes that wait for their upload, and for how long the oldest of them has waited. */
  readonly lagBytes: number;
  readonly lagMs: number;
}

export interface TierRow extends TierSizes {
  readonly tenant: string;
  readonly name: string;
  /** `off` for a stream that is no longer tiered but still has records in the store. */
  readonly tier: string;
}

export interface RemoteStatus extends TierSizes, Silence {
  /** Empty if no node has a remote store. */
  readonly nodes: readonly StoreRow[];
  /** At most 1,000, those with the largest upload lag first. The sizes above cover all `streamCount`. */
  readonly streams: readonly TierRow[];
  readonly streamCount: number;
  /** Objects of all streams, and those that wait for their deletion. */
  readonly objects: number;
  readonly expiredObjects: number;
  /** Why the last uploads failed. */
  readonly uploadFaults: readonly string[];
  /**
   * The checkpoints in the store have the state of `ageMs` ago. That is null until a node or a new leader has checked them for the first
   * time. `fault` says why the last attempt failed. The field is absent if checkpoints are turned off.
   */
  readonly checkpoint?: { readonly ageMs: number | null; readonly fault: string | null } | undefined;
}

const sizes = { localBytes: z.number(), remoteBytes: z.number(), lagBytes: z.number(), lagMs: z.number() };

const storeRow = z.looseObject({
  node: nodeField,
  url: z.string(),
  state: z.string(),
  fault: z.string().nullable(),
  requests: z.record(z.string(), z.number()),
  failures: z.number(),
  bytesUp: z.number(),
  bytesDown: z.number(),
  cacheBytes: z.number(),
  cacheHits: z.number(),
  cacheMisses: z.number(),
  badObjects: z.array(objectProblem),
});

export const STORAGE_STATUS: Question<StreamScope, RemoteStatus> = {
  name: 'storage-status',
  summary: 'Shows the state of the remote store on each node, and the local size, remote size and upload lag of tiered streams',
  asks: z.strictObject(scopeAsk),
  answers: z.looseObject({
    nodes: z.array(storeRow),
    streams: z.array(z.looseObject({ tenant: z.string(), name: z.string(), tier: z.string(), ...sizes })),
    streamCount: z.int(),
    ...sizes,
    objects: z.int(),
    expiredObjects: z.int(),
    uploadFaults: z.array(z.string()),
    checkpoint: z.looseObject({ ageMs: z.number().nullable(), fault: z.string().nullable() }).optional(),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/storage/status' },
};

export interface ProbeRow extends OnNode {
  readonly check: string;
  /** `ok`, `warning` or `failed`. */
  readonly outcome: string;
  readonly detail: string;
  readonly milliseconds: number;
}

export interface Probed extends Step {
  /** The checks of the nodes that have finished. */
  readonly checks: readonly ProbeRow[];
}

export const STORAGE_PROBE: Question<StepAsk, Probed> = {
  name: 'storage-probe',
  summary: 'Tests from each node what the remote store really does, with a few objects that are deleted afterwards',
  asks: z.strictObject(stepAsk),
  answers: z.looseObject({
    checks: z.array(
      z.looseObject({ node: nodeField, check: z.string(), outcome: z.string(), detail: z.string(), milliseconds: z.number() }),
    ),
    ...stepFields,
  }),
  http: { method: 'POST', path: '/storage/probe' },
};

export const STORAGE_UPLOAD: Question<StreamScope, Silence> = {
  name: 'storage-upload',
  summary: 'Starts the upload of all committed records of tiered streams; the upload lag in the status shows the progress',
  asks: z.strictObject(scopeAsk),
  answers: z.looseObject(silenceFields),
  http: { method: 'POST', path: '/storage/upload' },
};

export const STORAGE_EVICT: Question<StreamScope & DryRunAsk, { readonly bytes: number } & Silence> = {
  name: 'storage-evict',
  summary: 'Removes the local copies of uploaded records in closed segments, whatever their local retention is',
  asks: z.strictObject({ ...scopeAsk, ...dryRunAsk }),
  answers: z.looseObject({ bytes: z.number(), ...silenceFields }),
  http: { method: 'POST', path: '/storage/evict' },
};

/** The objects of one step. The work ends early if the store cannot be read. */
export interface Verified extends Step {
  /** The objects that are intact, and their size. */
  readonly objects: number;
  readonly bytes: number;
  readonly problems: readonly ObjectProblem[];
}

export const STORAGE_VERIFY: Question<StreamScope & StepAsk, Verified> = {
  name: 'storage-verify',
  summary: 'Reads the next objects that the manifests name from the remote store, and reports those that are missing or damaged',
  asks: z.strictObject({ ...scopeAsk, ...stepAsk }),
  answers: z.looseObject({ objects: z.int(), bytes: z.number(), problems: z.array(objectProblem), ...stepFields }),
  http: { method: 'POST', path: '/storage/verify' },
};

/** The sums of the shards that have finished. */
export interface Collection extends Step {
  /** Objects whose records have expired, objects that no manifest ever named, and the size of both. */
  readonly expired: number;
  readonly orphans: number;
  readonly bytes: number;
  /** Objects of both kinds whose grace period has not ended. */
  readonly waiting: number;
  /** Why shards could not finish. */
  readonly faults: readonly string[];
}

export const STORAGE_GC: Question<StepAsk & DryRunAsk, Collection> = {
  name: 'storage-gc',
  summary: 'Deletes expired and orphaned objects whose grace period has ended from the remote store',
  asks: z.strictObject({ ...stepAsk, ...dryRunAsk }),
  answers: z.looseObject({
    expired: z.int(),
    orphans: z.int(),
    bytes: z.number(),
    waiting: z.int(),
    faults: z.array(z.string()),
    ...stepFields,
  }),
  http: { method: 'POST', path: '/storage/gc' },
};
