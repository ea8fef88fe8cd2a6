import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RetainedStore } from '../../../../src/broker/topics/retained/retained.js';
import type { ThreadCatalogue } from '../../../../src/runtime/core/threads/thread-catalogue.js';
import { retainedLimits } from '../../../../src/runtime/serving/shard/retained-limits.js';

test('retained limits: a tenant whose settings limit only the bytes can retain messages within them', () => {
  const settings = { messagesMax: 0, bytesMax: 1000, payloadBytesMax: 0, expiryMs: 0 };
  const reader = { get: (kind: string) => (kind === 'retained-settings' ? settings : null) };
  const limitsOf = retainedLimits({ reader } as unknown as ThreadCatalogue); // It reads nothing else.
  const store = new RetainedStore({ ...settings, messagesMax: 100, bytesMax: 0 }, 1, () => limitsOf('default'));
  assert.equal(store.hasRoomFor('a', 10), true);
  assert.equal(store.hasRoomFor('a', 1001), false);
});
