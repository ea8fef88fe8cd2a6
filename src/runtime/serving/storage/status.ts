import type { ObjectFault, ObjectStore } from '../../../storage/objects/ports.js';

export type RequestKind = 'put' | 'create' | 'get' | 'head' | 'list' | 'delete';

export interface StoreFault {
  readonly fault: ObjectFault;
  readonly message: string;
  /** Milliseconds since the epoch. */
  readonly atMs: number;
}

/** An object that was found missing or damaged. */
export interface BadObject extends StoreFault {
  readonly name: string;
}

/** The counts begin at zero when the storage thread starts or is replaced. */
export interface StoreCounts {
  readonly requests: Record<RequestKind, number>;
  /** Failed attempts, and answers that had the wrong bytes. */
  readonly failures: Record<ObjectFault, number>;
  bytesUp: number;
  bytesDown: number;
}

export interface CacheCounts {
  readonly cacheBytes: number;
  /** A load is a hit if it needed no request of its own, and a miss otherwise. */
  readonly cacheHits: number;
  readonly cacheMisses: number;
}

/** The status of the remote store on one node. It is plain data, at most a second old, and has no secrets. */
export interface StorageStatus extends Readonly<StoreCounts>, CacheCounts {
  readonly url: string;
  readonly engine: ObjectStore['engine'];
  /** `starting` lasts until the store has answered or failed for the first time. */
  readonly state: 'starting' | 'ok' | 'failing' | 'foreign';
  /** While the state is `failing` or `foreign`, this is the reason. Otherwise it is the latest fault, if there was one. */
  readonly lastFault: StoreFault | null;
  /** At most `BAD_OBJECTS_MAX`. */
  readonly badObjects: readonly BadObject[];
}

export const BAD_OBJECTS_MAX = 20;

export function zeroCounts(): StoreCounts {
  return {
    requests: { put: 0, create: 0, get: 0, head: 0, list: 0, delete: 0 },
    failures: {
      unavailable: 0,
      timeout: 0,
      credentials: 0,
      denied: 0,
      'no-bucket': 0,
      missing: 0,
      damaged: 0,
      foreign: 0,
      'not-configured': 0,
    },
    bytesUp: 0,
    bytesDown: 0,
  };
}

/** The status before the storage thread has reported. */
export function firstStatus(url: string): StorageStatus {
  const engine = /^s3:/i.test(url) ? 's3' : /^file:/i.test(url) ? 'file' : 'webhdfs';
  return { url, engine, state: 'starting', lastFault: null, badObjects: [], ...zeroCounts(), cacheBytes: 0, cacheHits: 0, cacheMisses: 0 };
}
