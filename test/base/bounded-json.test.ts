import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseBoundedJson, REQUEST_DEPTH_MAX } from '../../src/base/bounded-json.js';

const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

test('bounded JSON: the greatest depth is parsed, and one level more is refused', () => {
  const deepest = nested(REQUEST_DEPTH_MAX);
  assert.deepEqual(parseBoundedJson(deepest), JSON.parse(deepest));
  for (const text of [`[${deepest}]`, `{"a":${deepest}}`, `["]\\\\",${deepest}]`])
    assert.throws(() => parseBoundedJson(text), /nested more than 256 levels deep/);
});

test('bounded JSON: siblings and brackets in strings add no depth', () => {
  const value = [`"${'['.repeat(1000)}`, ...Array.from({ length: 1000 }, () => ({}))];
  assert.deepEqual(parseBoundedJson(JSON.stringify(value)), value);
});
