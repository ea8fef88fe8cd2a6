import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPool } from '../../src/base/buffer-pool.js';

const MIB = 2 ** 20;

test('buffer pool: a released buffer serves the next request of its size, once', () => {
  const pool = new BufferPool();
  const first = pool.join([Uint8Array.of(1, 2), new Uint8Array(0), Uint8Array.of(3)]);
  assert.deepEqual([...first], [1, 2, 3]);
  assert.notEqual(pool.take(3).buffer, first.buffer);
  pool.release(first.subarray(1));
  pool.release(first);
  assert.notEqual(pool.take(5000).buffer, first.buffer);
  assert.equal(pool.take(300).buffer, first.buffer);
  assert.notEqual(pool.take(300).buffer, first.buffer);
});

test('buffer pool: foreign memory is never handed out', () => {
  const pool = new BufferPool();
  const foreign = new Uint8Array(1024);
  pool.release(foreign);
  assert.notEqual(pool.take(1024).buffer, foreign.buffer);
});

test('buffer pool: it keeps 16 MiB at most', () => {
  const pool = new BufferPool();
  const taken = Array.from({ length: 20 }, () => pool.take(MIB));
  for (const bytes of taken) pool.release(bytes);
  const known = new Set(taken.map(({ buffer }) => buffer));
  assert.equal(taken.filter(() => known.has(pool.take(MIB).buffer)).length, 16);
});
