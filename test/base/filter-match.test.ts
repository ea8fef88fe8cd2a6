import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { matchesFilter } from '../../src/base/filter-match.js';
import { filterArbitrary, matches, topicArbitrary } from '../broker/naive-matcher.js';
import { randomRuns } from '../seed.js';

test('filter match: agrees with the specification as it is written', async () => {
  await fc.assert(
    fc.property(filterArbitrary, topicArbitrary, (filter, topic) => {
      assert.equal(matchesFilter(filter, topic), matches(filter, topic), `${filter} and ${topic}`);
    }),
    randomRuns(20_000),
  );
});
