import type { MessagePort } from 'node:worker_threads';
import type { ObjectFault, ObjectRange, ObjectStoreOptions, StoredObject } from '../../../storage/objects/ports.js';
import type { Sightings } from '../../../storage/objects/probe.js';
import type { ThreadNotice } from '../../core/threads/worker.js';
import type { ClaimAnswer, ClaimRequest } from './claim-record.js';
import type { StorageStatus } from './status.js';

/*
  Messages between main, the storage thread and its callers. The callers are the shard threads and main itself.

    main                             storage                            caller
      hand-over, config, cluster -->
      caller (with a port) -------->    ------- opened, eviction ------>
      <------- status, log              <----------- request -----------
                                        ---- extended, done, failed --->
*/

/** Everything here can change while the thread runs, except for the URL. */
export interface StorageConfig {
  readonly store: ObjectStoreOptions;
  readonly requestTimeoutMs: number;
  readonly cacheBytes: number;
  /** The cache leaves this much of the disk free. */
  readonly freeBytesMin: number;
}

export interface StorageHandOver {
  readonly config: StorageConfig;
  readonly cacheDirectory: string;
  /** Null while the node's cluster is not settled. */
  readonly clusterId: string | null;
  /** Memory of ThreadCells, for the log level. */
  readonly cells: SharedArrayBuffer;
}

export type StorageOrder =
  /** The thread serves the port until its other end is closed. */
  | { readonly kind: 'caller'; readonly port: MessagePort }
  | { readonly kind: 'config'; readonly config: StorageConfig }
  | { readonly kind: 'cluster'; readonly clusterId: string | null }
  | { readonly kind: 'sightings'; readonly name: string; readonly sightings: Sightings }
  | { readonly kind: 'claim-answer'; readonly id: string; readonly answer: ClaimAnswer }
  | { readonly kind: 'stop' };

/** The thread reports each second, which is also its sign of life. */
export type StorageNotice =
  | { readonly kind: 'status'; readonly status: StorageStatus }
  /** Main asks the other nodes whether they see this object, and answers with `sightings`. */
  | { readonly kind: 'ask-other-nodes'; readonly name: string }
  /** Main asks the catalogue, and responds with `claim-answer`. The id is unique among all storage threads of the process. */
  | { readonly kind: 'claim-request'; readonly id: string; readonly request: ClaimRequest }
  | ThreadNotice;

export type StorageCall =
  | { readonly verb: 'upload'; readonly name: string; readonly pieces: readonly Uint8Array[] }
  | { readonly verb: 'load'; readonly range: ObjectRange }
  | { readonly verb: 'verify'; readonly object: StoredObject }
  | { readonly verb: 'has'; readonly name: string }
  | { readonly verb: 'read'; readonly name: string }
  | { readonly verb: 'list'; readonly folder: string; readonly next: string | null }
  | { readonly verb: 'remove'; readonly name: string }
  | { readonly verb: 'probe' };

export interface StorageRequest {
  readonly id: number;
  readonly call: StorageCall;
}

export type StorageResponse =
  /** The engine is loaded. */
  | { readonly kind: 'opened'; readonly settleMs: number }
  /** See `RemoteStorage.mayEvict`. */
  | { readonly kind: 'eviction'; readonly mayEvict: boolean }
  /** The bytes of the call still flow, so its time begins again. */
  | { readonly kind: 'extended'; readonly id: number }
  | { readonly kind: 'done'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'failed'; readonly id: number; readonly fault: ObjectFault; readonly message: string };

/** The memory that is transferred with these bytes. */
export function buffersOf(pieces: readonly Uint8Array[]): ArrayBuffer[] {
  return [...new Set(pieces.map(({ buffer }) => buffer))].filter((buffer) => buffer instanceof ArrayBuffer);
}
