import { isHubHandOver, runHub } from '../src/runtime/hub/thread.js';
import { runThread } from '../src/runtime/threads/hand-over.js';

/* The thread that has a node's links to the other nodes. Started by runtime/hub/spawn.ts, on the members of a cluster only. */
runThread(isHubHandOver, runHub);
