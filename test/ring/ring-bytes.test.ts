import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { loadNative } from '../../src/native/binding.js';
import { createRing, RING_DATA_BYTE } from '../../src/ring/layout.js';
import { ringBytesOf } from '../../src/ring/ring-bytes.js';

const skip = 'unavailable' in loadNative() && 'the native addon was not built';

test('ring bytes: they are the memory of the ring, but not marked as shared', { skip }, () => {
  const memory = createRing(1024);
  const bytes = ringBytesOf(memory);
  bytes.set([1, 2, 3], 1021);
  assert.ok(bytes.buffer instanceof ArrayBuffer);
  assert.deepEqual([...new Uint8Array(memory, RING_DATA_BYTE + 1021)], [1, 2, 3]);
  assert.deepEqual([...ringBytesOf(memory).subarray(1021)], [1, 2, 3]);
});

test('ring bytes: a view keeps the shared memory alive', { skip }, async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const { view, memory } = (() => {
    const ring = createRing(1024);
    return { view: ringBytesOf(ring).subarray(8), memory: new WeakRef(ring) };
  })();
  await new Promise(setImmediate); // A WeakRef holds its target until the end of the current job.
  collect();
  assert.notEqual(memory.deref(), undefined);
  assert.equal(view[0], 0);
});
