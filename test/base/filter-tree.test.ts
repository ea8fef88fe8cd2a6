import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { matchesFilter } from '../../src/base/filter-match.js';
import { FilterTree } from '../../src/base/filter-tree.js';
import { randomRuns } from '../seed.js';

test('filter tree: it finds exactly the filters that match a topic', async () => {
  const levelsOf = (...names: string[]) => fc.array(fc.constantFrom('a', 'b', '', '$c', ...names), { minLength: 1, maxLength: 4 });
  const filters = fc.array(fc.tuple(levelsOf('+'), fc.boolean()).map(([levels, isOpen]) => (isOpen ? levels.with(-1, '#') : levels)));
  const findsAll = (all: string[][], levels: string[]): void => {
    const tree = new FilterTree<string>();
    for (const filter of all) tree.add(filter, filter.join('/'));
    const topic = levels.join('/');
    const expected = all.map((filter) => filter.join('/')).filter((filter) => matchesFilter(filter, topic));
    assert.deepEqual(tree.matching(topic).sort(), expected.sort());
  };
  await fc.assert(fc.property(filters, levelsOf(), findsAll), randomRuns());
});
