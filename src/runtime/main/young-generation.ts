import { Session } from 'node:inspector';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

/** The collection stops the thread. With a larger heap, the pause would cost more than the memory is worth. */
const HEAP_BYTES_MAX = 64 * 2 ** 20;

/**
 * Shrinks the main thread's young generation if it has grown beyond this size. Unlike a worker's, its size cannot be limited once the
 * process runs. V8 doubles it whenever the survivors since it last grew add up to its capacity, so a steady trickle of connections takes it
 * to its maximum. An ordinary full collection does not undo that, but the one that the inspector offers does.
 */
export function shrinkYoungGeneration(bytesMax: number): void {
  const young = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
  if (young === undefined || young.space_size <= bytesMax) return;
  if (getHeapStatistics().used_heap_size - young.space_used_size > HEAP_BYTES_MAX) return;
  const session = new Session();
  try {
    session.connect();
  } catch {
    return; // Node's permission model can forbid the inspector. The node then keeps the memory.
  }
  // Disconnecting inside the callback would deadlock, because V8 holds a lock there.
  session.post('HeapProfiler.collectGarbage', () => setImmediate(() => session.disconnect()));
}
