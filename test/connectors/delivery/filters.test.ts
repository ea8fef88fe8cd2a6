import assert from 'node:assert/strict';
import { test } from 'node:test';
import { matchesFilter } from '../../../src/base/filter-match.js';
import { filterCovers, filtersOverlap } from '../../../src/connectors/delivery/filters.js';

function pathsOf(names: readonly string[], levels: number): string[] {
  return levels === 0 ? [] : [...names, ...pathsOf(names, levels - 1).flatMap((path) => names.map((name) => `${path}/${name}`))];
}

test('filters: overlapping and covering agree with the topics that match', () => {
  const topics = pathsOf(['a', 'b', 'c', '$s'], 4);
  const filters = ['#', ...pathsOf(['a', 'b', '+', '$s'], 2).flatMap((path) => [path, `${path}/#`])];
  for (const inner of filters) {
    const matched = topics.filter((topic) => matchesFilter(inner, topic));
    for (const outer of filters) {
      const both = matched.filter((topic) => matchesFilter(outer, topic));
      assert.equal(filtersOverlap(outer, inner), both.length > 0, `${outer} overlaps ${inner}`);
      assert.equal(filterCovers(outer, inner), both.length === matched.length, `${outer} covers ${inner}`);
    }
  }
});
