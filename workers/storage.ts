import { isStorageHandOver, runStorage } from '../src/runtime/storage/thread.js';
import { runThread } from '../src/runtime/threads/hand-over.js';

/* The storage thread. runtime/storage/spawn.ts starts it on a node that has `storage.remote.url`. */
runThread(isStorageHandOver, runStorage);
