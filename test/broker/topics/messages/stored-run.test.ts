import assert from 'node:assert/strict';
import { test } from 'node:test';
import { agedFrame, type StoredRun } from '../../../../src/broker/topics/messages/stored-run.js';
import { buildPublish } from '../../../../src/wire/frame/build-frame.js';
import { expiryOffsetOf } from '../../../../src/wire/frame/frame-expiry.js';

/** Properties that precede the expiry interval: none, a payload format, and a user property with a long content type. */
const PRECEDING = ['', '0101', `2600016b000176030080${'61'.repeat(128)}`];

function runOf(count: number, seconds: number): StoredRun {
  const fields = { version: 5, qos: 1, isRetained: false, isDuplicate: false, packetId: 1, payload: Buffer.of(2) } as const;
  const frames = PRECEDING.slice(0, count).map((hex, i) => {
    const properties = Buffer.concat([Buffer.from(hex, 'hex'), Buffer.of(2, 0, 0, 0, seconds)]);
    return buildPublish({ ...fields, topic: Buffer.alloc(i + 1, 't'), properties });
  });
  const bytes = new Uint8Array(Buffer.concat(frames));
  return { bytes, count, version: 5, receivedAtMs: 0, expiresAtMs: seconds * 1000, expiryOffset: expiryOffsetOf(bytes, 0) };
}

test('a single frame is copied only when its expiry interval has changed', () => {
  const run = runOf(1, 60);
  assert.equal(agedFrame(run, 999), run.bytes);
  assert.deepEqual(agedFrame(run, 1000), runOf(1, 59).bytes);
  assert.deepEqual(run.bytes, runOf(1, 60).bytes);
});

test('every frame of a run ages, down to one second', () => {
  const run = runOf(3, 60);
  assert.deepEqual(agedFrame(run, 10_000), runOf(3, 50).bytes);
  assert.deepEqual(agedFrame(run, 70_000), runOf(3, 1).bytes);
});
