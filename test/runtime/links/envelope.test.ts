import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unpack } from 'msgpackr';
import type { PeerMessage } from '../../../src/broker/topics/peer-messages.js';
import { decodeFromRing, encodeControl, encodeForRing } from '../../../src/runtime/links/envelope.js';

const MESSAGES: PeerMessage[] = [
  { kind: 'request', ticket: 7, name: 'store-bundle', group: 3, body: [1, 'two'] },
  { kind: 'front-request', ticket: 0, name: 'push-marks', body: { atMs: 5 } },
  { kind: 'response', ticket: 7, body: null },
  { kind: 'runs-dropped' },
];

test('envelope: messages cross a ring unchanged', () => {
  for (const message of MESSAGES) assert.deepEqual(decodeFromRing(Buffer.concat(encodeForRing(message))), message);
});

test('envelope: messages for other nodes are maps, which every released version reads', () => {
  for (const message of MESSAGES) assert.deepEqual(unpack(Buffer.concat(encodeControl(message))), message);
});
