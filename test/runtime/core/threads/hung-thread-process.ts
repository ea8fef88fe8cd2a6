import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { closeHungThread } from '../../../../src/runtime/core/threads/hung-thread.js';

/* Started by hung-thread.test.ts. A process with a thread that stays paused cannot exit, so the test kills it at its deadline. */

const HANG = `require('node:worker_threads').parentPort.postMessage(0); for (;;) Array.from({ length: 100 });`;

for (const closeMsMax of process.argv.slice(2).map(Number)) {
  const worker = new Worker(HANG, { eval: true });
  await once(worker, 'message');
  closeHungThread(worker.threadId, () => void worker.terminate(), closeMsMax);
  await once(worker, 'exit');
  writeSync(1, `${closeMsMax}\n`);
}
