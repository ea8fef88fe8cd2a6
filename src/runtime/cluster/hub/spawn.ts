import { startThread } from '../../core/threads/hand-over.js';
import { HUB_THREAD } from '../../core/threads/thread-kinds.js';
import { followWorker, type Thread, type ThreadEvents } from '../../core/threads/worker.js';
import type { HubHandOver, HubOrder, HubReport } from './orders.js';

export type SpawnHub = (handOver: HubHandOver, events: ThreadEvents<HubReport>) => Thread<HubOrder>;

/** Starts the hub in a thread of its own, so that a busy shard does not make its node look dead. */
export function spawnHub(handOver: HubHandOver, events: ThreadEvents<HubReport>): Thread<HubOrder> {
  const { worker, handOver: port } = startThread(HUB_THREAD);
  port.postMessage(handOver);
  return followWorker(worker, events);
}
