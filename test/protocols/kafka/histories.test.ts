import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare } from '../../interop/histories/compare.js';

/** `npm run interop` runs it against Apache Kafka. */
export const AGAINST_APACHE_KAFKA: URL = new URL('../../interop/histories/run.js', import.meta.url);

test('kafka histories: answers are compared field by field, and lists in any order except those of records', () => {
  const answer = (offsets: readonly number[], ...errorCodes: readonly number[]) => ({
    partitions: errorCodes.map((errorCode, index) => ({ index, errorCode, records: offsets })),
  });
  const paths = (ours: unknown, theirs: unknown): string[] => compare(ours, theirs).map(({ path }) => path);
  assert.deepEqual(paths(answer([1], 0, 3), { partitions: answer([1], 0, 3).partitions.reverse() }), []);
  assert.deepEqual(paths(answer([1], 0, 3), answer([1], 0, 100)), ['partitions.errorCode']);
  assert.deepEqual(paths(answer([1], 0), answer([1], 0, 0)), ['partitions']);
  assert.deepEqual(paths(answer([1, 2], 0), answer([2, 1], 0)), ['partitions.records', 'partitions.records']);
});
