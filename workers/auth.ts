import { runThread } from '../src/runtime/core/threads/hand-over.js';
import { isAuthHandOver, runAuth } from '../src/runtime/serving/auth/thread.js';

/* Thread of authentication. Started by runtime/serving/auth/spawn.ts, where somebody has to prove who it is. */
runThread(isAuthHandOver, runAuth);
