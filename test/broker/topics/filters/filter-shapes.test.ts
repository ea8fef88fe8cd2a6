import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { matchesFilter } from '../../../../src/base/filter-match.js';
import { filterOfShape, hashOfFilter, hashOfFit, patternOf, shapesOf } from '../../../../src/broker/topics/filters/filter-shapes.js';
import { TEST_SEED } from '../../../seed.js';

test('filter shapes: levels with a digit vary first, and wildcards, tenants and a leading $ never do', () => {
  const cases = [
    ['devices/7/commands/#', 'devices/++/commands/#', 'devices/++/++/#'],
    ['devices/alice/+', null, 'devices/++/+'],
    ['a1b2/down', '++/down', '++/++'],
    ['down/7', 'down/++', null],
    ['$aws1/7', '$aws1/++', null],
    ['$tenant/t1/d/7/x', '$tenant/t1/d/++/x', '$tenant/t1/d/++/++'],
    ['$tenant/t1$/$x1/7', '$tenant/t1$/$x1/++', null],
    ['#', null, null],
  ] as const;
  for (const [filter, numbered, loose] of cases) assert.deepEqual(shapesOf(filter), { numbered, loose }, filter);
});

test('filter shapes: a shape indexes a topic under a filter exactly if the topic matches that filter', async () => {
  const levels = (...more: string[]) => fc.array(fc.constantFrom('a', 'b1', '2', '', '$c', ...more), { minLength: 1, maxLength: 4 });
  const property = fc.property(levels('+'), fc.boolean(), levels(), (filterLevels, isOpen, topicLevels) => {
    const filter = [...filterLevels, ...(isOpen ? ['#'] : [])].join('/');
    const topic = topicLevels.join('/');
    for (const shape of Object.values(shapesOf(filter))) {
      if (shape === null) continue;
      assert.equal(matchesFilter(patternOf(shape), topic) && filterOfShape(shape, topic) === filter, matchesFilter(filter, topic));
    }
  });
  await fc.assert(property, { seed: TEST_SEED, numRuns: 5000 });
});

test('filter shapes: a topic hashes to the filter that its shape makes of it', async () => {
  const levels = (...more: string[]) => fc.array(fc.constantFrom('a', 'b1', '2', '', 'ü3', ...more), { minLength: 1, maxLength: 4 });
  const property = fc.property(levels('+'), fc.boolean(), levels(), (filterLevels, isOpen, topicLevels) => {
    const topic = topicLevels.join('/');
    const frame = Buffer.from(`head${topic}/tail`);
    for (const shape of Object.values(shapesOf([...filterLevels, ...(isOpen ? ['#'] : [])].join('/')))) {
      if (shape === null || !matchesFilter(patternOf(shape), topic)) continue;
      assert.equal(hashOfFit(Buffer.from(shape), frame, 4, frame.length - 5), hashOfFilter(filterOfShape(shape, topic)));
    }
  });
  await fc.assert(property, { seed: TEST_SEED, numRuns: 5000 });
});

test('filter shapes: the hash of a filter is 32-bit FNV-1a, because nodes exchange it', () => {
  assert.equal(hashOfFilter('foobar'), 0xbf9cf968);
});
