import { runThread } from '../src/runtime/core/threads/hand-over.js';
import { isShardHandOver, runShard } from '../src/runtime/serving/shard/thread.js';

/* Thread of one shard. Started by runtime/serving/shard/spawn.ts. */
runThread(isShardHandOver, runShard);
