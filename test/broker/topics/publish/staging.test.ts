import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Staging } from '../../../../src/broker/topics/publish/staging.js';
import type { Transport } from '../../../../src/transport/ports.js';

const MIB = 2 ** 20;

test('staging: runs that wait for the remote store do not keep the memory of the runs between them', () => {
  let spaces = 0;
  const transport: Pick<Transport, 'registerSpace' | 'unregisterSpace'> = { registerSpace: () => ++spaces, unregisterSpace: () => {} };
  const staging = new Staging(transport as Transport);
  const frames = new Uint8Array(MIB / 2);
  const waiting = Array.from({ length: 100 }, (_, number) => {
    staging.beginTurn();
    const slab = staging.take(Uint8Array.of(number), 0, 1, true);
    for (let run = 0; run < 3; run += 1) staging.release(staging.take(frames, 0, frames.length));
    return slab;
  });
  assert.ok(staging.bytesInUse <= 4 * MIB, `${staging.bytesInUse} bytes are in use`);
  for (const [number, { bytes }] of waiting.entries()) assert.equal(bytes[number], number);
});
