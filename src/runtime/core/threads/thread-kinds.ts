import type { ThreadKind } from './hand-over.js';

/* The threads of a node beside main. */

/** With 48, a burst of large gRPC requests would add more than 20 MiB to the process. */
const METADATA_YOUNG_GENERATION_MB = 12;

export const METADATA_THREAD: ThreadKind = {
  entry: new URL('../../../../workers/raft.js', import.meta.url),
  name: 'raft',
  resourceLimits: { maxYoungGenerationSizeMb: METADATA_YOUNG_GENERATION_MB },
};

/** Half of V8's default, which a thread would keep after a burst. */
const USUAL_LIMITS = { maxYoungGenerationSizeMb: 48 };

export const AUTH_THREAD: ThreadKind = {
  entry: new URL('../../../../workers/auth.js', import.meta.url),
  name: 'auth',
  resourceLimits: USUAL_LIMITS,
};

export const HUB_THREAD: ThreadKind = {
  entry: new URL('../../../../workers/hub.js', import.meta.url),
  name: 'hub',
  resourceLimits: USUAL_LIMITS,
};

export const STORAGE_THREAD: ThreadKind = {
  entry: new URL('../../../../workers/storage.js', import.meta.url),
  name: 'storage',
  resourceLimits: USUAL_LIMITS,
};

/** Each minor collection copies the batches in flight, so a smaller size costs CPU. V8 uses this much only while the thread is busy. */
const CONNECTOR_YOUNG_GENERATION_MB = 48;

export const CONNECTOR_THREAD: ThreadKind = {
  entry: new URL('../../../../workers/connector.js', import.meta.url),
  name: 'connectors',
  resourceLimits: { maxYoungGenerationSizeMb: CONNECTOR_YOUNG_GENERATION_MB },
};

/**
 * Three semi-spaces of 4 MiB: a shard makes little garbage, and with 16 MiB each a storm of connections leaves memory behind that counts as
 * a kilobyte for each of 10,000 of them. This bounds no heap, so it cannot end a thread.
 */
const YOUNG_GENERATION_MB = 12;

/** @param entry of one that serves more than the product does: it runs `runShard`, too. */
export function shardThread(shard: number, entry: URL = new URL('../../../../workers/shard.js', import.meta.url)): ThreadKind {
  return { entry, name: `shard ${shard}`, resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB } };
}
