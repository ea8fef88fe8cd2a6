import * as z from 'zod';
import type { Infer, InferFields } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, defineQuestion, nodeField, openObject, silenceFields, tenantAsk } from './question.js';

/* The remote store and the tiered streams. Long work answers within seconds, with a `next` that the caller sends back until it is null. */

const scopeAsk = { stream: z.string().max(249).default('').describe('Only this stream; by default all streams'), tenant: tenantAsk };
const stepAsk = { after: z.string().max(1024).default('').describe('The `next` value of the previous answer') };
const dryRunAsk = { isDryRun: z.boolean().default(false).describe('Only count, and change nothing') };
export type DryRunAsk = InferFields<typeof dryRunAsk>;
const stepFields = {
  next: z.string().nullable().describe('The `after` value that continues the work; null when it is finished'),
  ...silenceFields,
};
export type Step = InferFields<typeof stepFields>;

const objectProblem = openObject({
  name: z.string(),
  fault: z.string().describe('`missing` or `damaged`; any other fault means that the object could not be checked'),
  message: z.string(),
});
export type ObjectProblem = Infer<typeof objectProblem>;

const sizes = {
  localBytes: z.number().describe("Bytes on the local disk, whether uploaded or not; in a cluster, those of the leaders' copies"),
  remoteBytes: z.number(),
  lagBytes: z.number().describe('Bytes that are waiting to be uploaded'),
  lagMs: z.number().describe('How long the oldest record has waited to be uploaded'),
};
export type TierSizes = InferFields<typeof sizes>;

const storeRow = openObject({
  node: nodeField,
  url: z.string().describe('URL of the store; empty if the node has no `storage.remote.url`'),
  state: z.string().describe('`starting`, `ok`, `failing`, `foreign` or `not-configured`'),
  fault: z.string().nullable().describe('Why the state is `failing` or `foreign`; otherwise null'),
  requests: z.record(z.string(), z.number()).describe('Numbers of requests since the node started, by kind'),
  failures: z.number(),
  bytesUp: z.number(),
  bytesDown: z.number(),
  cacheBytes: z.number(),
  cacheHits: z.number(),
  cacheMisses: z.number(),
  badObjects: z.array(objectProblem),
});
/** One node's view of the store. The counts begin when the node starts. */
export type StoreRow = Infer<typeof storeRow>;

const tierRow = openObject({
  tenant: z.string(),
  name: z.string(),
  tier: z.string().describe('`off` for a stream that is no longer tiered but still has records in the store'),
  ...sizes,
});
export type TierRow = Infer<typeof tierRow>;

export const STORAGE_STATUS = defineQuestion({
  name: 'storage-status',
  summary: 'Shows the state of the remote store on each node, and the local size, remote size and upload lag of tiered streams',
  asks: z.strictObject(scopeAsk),
  answers: openObject({
    nodes: z.array(storeRow).describe('State of the store on each node; empty if no node has a remote store'),
    streams: z.array(tierRow).describe('Up to 1,000 streams, largest upload lag first; the total sizes cover all streams'),
    streamCount: z.int(),
    ...sizes,
    objects: z.int().describe('Number of objects of all streams'),
    expiredObjects: z.int().describe('Objects that are waiting to be deleted'),
    uploadFaults: z.array(z.string()).describe('Why the last uploads failed'),
    checkpoint: openObject({
      ageMs: z.number().nullable().describe('Age of the saved state; null until a node or a new leader has first checked it'),
      fault: z.string().nullable().describe('Why the last attempt failed'),
    })
      .optional()
      .describe('State of the checkpoints in the store; absent if checkpoints are turned off'),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/storage/status' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type StreamScope = AskOf<typeof STORAGE_STATUS>;
export type RemoteStatus = AnswerOf<typeof STORAGE_STATUS>;

const probeRow = openObject({
  node: nodeField,
  check: z.string(),
  outcome: z.string().describe('`ok`, `warning` or `failed`'),
  detail: z.string(),
  milliseconds: z.number(),
});
export type ProbeRow = Infer<typeof probeRow>;

export const STORAGE_PROBE = defineQuestion({
  name: 'storage-probe',
  summary: 'Tests from each node what the remote store really does, with a few objects that are deleted afterwards',
  asks: z.strictObject(stepAsk),
  answers: openObject({
    checks: z.array(probeRow).describe('The checks of the nodes that have finished'),
    ...stepFields,
  }),
  http: { method: 'POST', path: '/storage/probe' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type StepAsk = AskOf<typeof STORAGE_PROBE>;
export type Probed = AnswerOf<typeof STORAGE_PROBE>;

export const STORAGE_UPLOAD = defineQuestion({
  name: 'storage-upload',
  summary: 'Starts the upload of all committed records of tiered streams; the upload lag in the status shows the progress',
  asks: z.strictObject(scopeAsk),
  answers: openObject(silenceFields),
  http: { method: 'POST', path: '/storage/upload' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

export const STORAGE_EVICT = defineQuestion({
  name: 'storage-evict',
  summary: 'Removes the local copies of uploaded records in closed segments, whatever their local retention is',
  asks: z.strictObject({ ...scopeAsk, ...dryRunAsk }),
  answers: openObject({ bytes: z.number(), ...silenceFields }),
  http: { method: 'POST', path: '/storage/evict' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

export const STORAGE_VERIFY = defineQuestion({
  name: 'storage-verify',
  summary: 'Reads the next objects that the manifests name from the remote store, and reports those that are missing or damaged',
  asks: z.strictObject({ ...scopeAsk, ...stepAsk }),
  answers: openObject({
    objects: z.int().describe('Number of intact objects in this step'),
    bytes: z.number().describe('Size of the intact objects'),
    problems: z.array(objectProblem),
    ...stepFields,
  }),
  http: { method: 'POST', path: '/storage/verify' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
});
/** The objects of one step. The work ends early if the store cannot be read. */
export type Verified = AnswerOf<typeof STORAGE_VERIFY>;

export const STORAGE_GC = defineQuestion({
  name: 'storage-gc',
  summary: 'Deletes expired and orphaned objects whose grace period has ended from the remote store',
  asks: z.strictObject({ ...stepAsk, ...dryRunAsk }),
  answers: openObject({
    expired: z.int().describe('Objects whose records have expired'),
    orphans: z.int().describe('Objects that no manifest ever named'),
    bytes: z.number().describe('Size of the expired and orphaned objects'),
    waiting: z.int().describe('Expired and orphaned objects whose grace period has not ended'),
    faults: z.array(z.string()).describe('Why shards could not finish'),
    ...stepFields,
  }),
  http: { method: 'POST', path: '/storage/gc' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
/** The sums of the shards that have finished. */
export type Collection = AnswerOf<typeof STORAGE_GC>;
