import { takeThread } from '../../core/threads/early-threads.js';
import { closeHungThread } from '../../core/threads/hung-thread.js';
import { shardThread } from '../../core/threads/thread-kinds.js';
import { followWorker, type Thread, type ThreadEvents } from '../../core/threads/worker.js';
import type { ShardHandOver, ShardNotice, ShardOrder } from './orders.js';

export type SpawnShard = (handOver: ShardHandOver, events: ThreadEvents<ShardNotice>) => Thread<ShardOrder>;

/**
 * Starts a shard in a thread of its own. When it is terminated, where it stood is noticed as its last words.
 * @param entry of the thread, if it is not the usual one.
 */
export function spawnShard(handOver: ShardHandOver, events: ThreadEvents<ShardNotice>, entry?: URL): Thread<ShardOrder> {
  const { worker, handOver: port } = takeThread(shardThread(handOver.shard, entry));
  port.postMessage(handOver);
  return {
    ...followWorker<ShardOrder, ShardNotice>(worker, events),
    terminate: () =>
      closeHungThread(worker.threadId, (stack) => {
        events.onNotice({ kind: 'failed', error: new Error(`terminated while executing ${stack.join(', ') || 'native code'}`) });
        void worker.terminate();
      }),
  };
}
