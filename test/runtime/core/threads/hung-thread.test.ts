import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = fileURLToPath(new URL('./hung-thread-process.js', import.meta.url));

test('hung thread: it ends at whichever step the time of the debugger runs out', async () => {
  const limitsMs = ['0', '1', '2', '3', '5', '10', '20', '30', '100'];
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, ...limitsMs], { timeout: 60_000, killSignal: 'SIGKILL' });
  assert.deepEqual(stdout.trim().split('\n'), limitsMs);
});
