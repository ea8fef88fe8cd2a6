import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bridgeLines } from '../../src/launcher/bridge-lines.js';

const DROPPED = { loop: 7, unmapped: 0, refused: 0, 'too-large': 0 };
const RUNNING = { name: 'hq', state: 'running', lastFault: 'old', lastDropped: '', sent: 5, received: 2, held: 0, dropped: DROPPED };

test('status: a bridge that runs is a line, and one with troubles says which', () => {
  const broken = { ...RUNNING, name: 'b', state: 'waiting', lastFault: 'no route', lastDropped: 'a/b: too long', held: 3 };
  const node = {
    shards: [{ bridges: [RUNNING] }, { phase: 'starting' }, { bridges: [{ ...broken, dropped: { ...DROPPED, refused: 1 } }] }],
  };
  assert.deepEqual(bridgeLines(node), [
    'hq  running, 5 out, 2 in',
    'b  waiting, 5 out, 2 in, 3 held for retry, 1 dropped\n  no route\n  a/b: too long',
  ]);
  assert.deepEqual(bridgeLines({ transport: 'native' }), [], 'a node without shards has none');
});
