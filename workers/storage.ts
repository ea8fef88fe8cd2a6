import { runThread } from '../src/runtime/core/threads/hand-over.js';
import { isStorageHandOver, runStorage } from '../src/runtime/serving/storage/thread.js';

/* The storage thread. runtime/serving/storage/spawn.ts starts it on a node that has `storage.remote.url`. */
runThread(isStorageHandOver, runStorage);
