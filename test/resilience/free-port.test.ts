import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePort } from '../harness/free-port.js';

test('free ports: a port is handed out once, even if no server listens on it yet', async () => {
  const ports = new Set<number>();
  for (let count = 0; count < 200; count += 1) ports.add(await freePort());
  assert.equal(ports.size, 200);
});
