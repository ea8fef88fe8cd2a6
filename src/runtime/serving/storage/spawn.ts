import { takeThread } from '../../core/threads/early-threads.js';
import { STORAGE_THREAD } from '../../core/threads/thread-kinds.js';
import { followWorker, type Thread, type ThreadEvents } from '../../core/threads/worker.js';
import type { StorageHandOver, StorageNotice, StorageOrder } from './orders.js';

export type SpawnStorage = (handOver: StorageHandOver, events: ThreadEvents<StorageNotice>) => Thread<StorageOrder>;

/** Starts the storage thread, so that no shard spends its time on the sockets, TLS and checksums of the remote store. */
export function spawnStorage(handOver: StorageHandOver, events: ThreadEvents<StorageNotice>): Thread<StorageOrder> {
  const { worker, handOver: port } = takeThread(STORAGE_THREAD);
  port.postMessage(handOver);
  return followWorker(worker, events);
}
