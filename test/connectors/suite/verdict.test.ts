import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fleet } from './fleet.js';
import { faultsOf } from './verdict.js';

test('the suite for sinks notices each kind of fault', () => {
  const fleet = new Fleet('plant');
  const rows = [null, null, null, null, 'all'].map((badFor) => Object.assign(fleet.make({}, badFor), { isAcknowledged: true }).reading);
  const type = { name: 'test', promise: 'once' } as const;
  assert.deepEqual(faultsOf(type, fleet.messages, rows.slice(0, 4), [4]), {});
  const faults = faultsOf(type, fleet.messages, [rows[1], rows[1], { ...rows[2], big: -1n }, rows[3], rows[4]], [3]);
  assert.deepEqual(faults, { missing: [0], doubled: [1], changed: [2], unwanted: [4], wrongDeadLetters: [3, 4] });
});
