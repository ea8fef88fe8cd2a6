import { takeThread } from '../../core/threads/early-threads.js';
import { METADATA_THREAD } from '../../core/threads/thread-kinds.js';
import { followWorker, type Thread, type ThreadEvents } from '../../core/threads/worker.js';
import type { MetadataHandOver, MetadataNotice, MetadataOrder } from './orders.js';

export type SpawnMetadata = (handOver: MetadataHandOver, events: ThreadEvents<MetadataNotice>) => Thread<MetadataOrder>;

/** Starts the metadata service in a thread of its own, where no load of clients delays its heartbeats. */
export function spawnMetadata(handOver: MetadataHandOver, events: ThreadEvents<MetadataNotice>): Thread<MetadataOrder> {
  const { worker, handOver: port } = takeThread(METADATA_THREAD);
  port.postMessage(handOver);
  return followWorker(worker, events);
}
