import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { loadNative } from '../../../../src/native/binding.js';
import { chooseTimeSlice } from '../../../../src/runtime/core/threads/time-slice.js';
import { eventually } from '../../../resilience/deadline.js';
import { DEADLINE_MS, settingsFor, TRANSPORTS, withNode } from '../../running-node.js';

const OWN = '/proc/thread-self';

/** The text begins with the thread's name. It is empty if the thread has ended, or if the kernel has no such file. */
function schedulingOf(thread: string): string {
  try {
    return readFileSync(`${thread}/sched`, 'utf8');
  } catch {
    return '';
  }
}

function sliceOf(thread: string): number {
  return Number(/se\.slice\s+:\s+(\d+)/.exec(schedulingOf(thread))?.[1] ?? 0);
}

const native = loadNative();
const isShown = !('unavailable' in native) && native.setThreadSlice(0) > 0 && sliceOf(OWN) > 0;
const skip = isShown ? false : 'this needs the addon, and a kernel that shows a time slice for each thread';

test('time slice: a thread gets a short one, and then the default again', { skip }, () => {
  const usual = sliceOf(OWN);
  chooseTimeSlice(true);
  assert.equal(sliceOf(OWN), 100_000);
  chooseTimeSlice(false);
  assert.equal(sliceOf(OWN), usual);
});

test('time slice: each shard of an idle node has a short one', { skip, timeout: DEADLINE_MS }, async () => {
  const threads = () => new Set(readdirSync('/proc/self/task').map((id) => `/proc/self/task/${id}`));
  const isShortShard = (thread: string) => sliceOf(thread) === 100_000 && schedulingOf(thread).startsWith('shard');
  const earlier = threads(); // Other tests of this process may have left their shared broker running.
  await withNode(settingsFor(TRANSPORTS[0], 3), () =>
    eventually('three shards have a short slice', () => [...threads().difference(earlier)].filter(isShortShard).length === 3),
  );
});
