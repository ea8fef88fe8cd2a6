import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unpack } from 'msgpackr';
import type { PeerMessage } from '../../../../src/broker/topics/peer-messages.js';
import { decodeFromRing, encodeControl, encodeForRing } from '../../../../src/runtime/core/links/envelope.js';

const ADD = { kind: 'interest-add', ticket: 2 ** 40, filter: 'ü/7/#', wantsRetained: false, members: 0, group: 0 } as const;
const ADDED = { kind: 'interest-added', ticket: 9, retained: [], more: [] } as const;
const PLAIN_INTEREST: PeerMessage[] = [
  ADD,
  { ...ADD, awaitsRetained: true },
  { ...ADD, wantsRetained: true },
  ADDED,
  { kind: 'interest-remove', filter: '12' },
];
const OTHER_INTEREST: PeerMessage[] = [
  { ...ADD, filter: '$share/g/a', members: 2, group: 5 },
  { ...ADD, wantsRetained: true, awaitsRetained: true },
  { ...ADDED, more: [{ group: 1, epoch: 2, node: 3 }] },
];

const MESSAGES: PeerMessage[] = [
  ...PLAIN_INTEREST,
  ...OTHER_INTEREST,
  { kind: 'interest-batch', messages: PLAIN_INTEREST },
  { kind: 'interest-batch', messages: [...PLAIN_INTEREST, ...OTHER_INTEREST] },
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
