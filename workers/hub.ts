import { isHubHandOver, runHub } from '../src/runtime/cluster/hub/thread.js';
import { runThread } from '../src/runtime/core/threads/hand-over.js';

/* The thread that has a node's links to the other nodes. Started by runtime/cluster/hub/spawn.ts, on the members of a cluster only. */
runThread(isHubHandOver, runHub);
