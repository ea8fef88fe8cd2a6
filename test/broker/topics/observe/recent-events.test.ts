import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentEvents } from '../../../../src/broker/topics/observe/recent-events.js';

test('recent events: clients with identifiers of 64 KiB are told apart, and what is kept of them is short', () => {
  const events = new RecentEvents();
  const [one, other] = ['1', '2'].map((last) => 'x'.repeat(65_534) + last);
  events.note(one, 'subscribed', 'f'.repeat(65_535), 1);
  events.note(other, 'connected', 'from here', 2);
  assert.deepEqual(events.of(other), [{ atMs: 2, kind: 'connected', detail: 'from here' }]);
  const [{ detail }] = events.of(one);
  assert.ok(detail.startsWith('fff') && detail.length < 1000);
});
