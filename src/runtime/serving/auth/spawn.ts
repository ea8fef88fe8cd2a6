import { takeThread } from '../../core/threads/early-threads.js';
import { AUTH_THREAD } from '../../core/threads/thread-kinds.js';
import { followWorker, type Thread, type ThreadEvents } from '../../core/threads/worker.js';
import type { AuthHandOver, AuthNotice, AuthOrder } from './orders.js';

export type SpawnAuth = (handOver: AuthHandOver, events: ThreadEvents<AuthNotice>) => Thread<AuthOrder>;

/** Starts authentication in a thread of its own, so that no shard waits for a source or loads its driver. */
export function spawnAuth(handOver: AuthHandOver, events: ThreadEvents<AuthNotice>): Thread<AuthOrder> {
  const { worker, handOver: port } = takeThread(AUTH_THREAD);
  port.postMessage(handOver);
  return followWorker(worker, events);
}
