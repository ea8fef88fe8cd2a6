import assert from 'node:assert/strict';
import { test } from 'node:test';
import { boundedEntry } from '../../../../src/runtime/core/audit/bounded-entry.js';

test('bounded audit entry: an ordinary entry stays as it is, and a long text hides nothing after it', () => {
  const ordinary = { ask: { sql: 'x'.repeat(4000), qos: [0, 1], tenant: null }, by: 'ann' };
  assert.deepEqual(boundedEntry('operator.done', ordinary), ordinary);
  assert.deepEqual(boundedEntry('operator.failed', ordinary), {
    ask: { sql: `${'x'.repeat(512)}... (4000 characters)`, qos: [0, 1], tenant: null },
    by: 'ann',
  });
});

test('bounded audit entry: a refused request of any shape takes a few kilobytes, and keeps its author', () => {
  const long = '\0'.repeat(100_000);
  const wide = Array(10_000).fill(Number.MAX_VALUE);
  for (const ask of [{ [long]: long }, wide, { ...wide }, Buffer.from(long), JSON.parse('['.repeat(9000) + ']'.repeat(9000))]) {
    const text = JSON.stringify(boundedEntry('operator.failed', { ask, by: 'ann' }));
    assert.ok(text.length < 8192 && text.endsWith('"by":"ann"}'), `${text.length} characters`);
  }
});
