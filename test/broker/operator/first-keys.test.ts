import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { matchesFilter } from '../../../src/base/filter-match.js';
import { FirstKeys, firstRows } from '../../../src/broker/operator/first-keys.js';
import { randomRuns } from '../../seed.js';

test('first keys: the same as sorting all, from where on and as many as wanted', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.string({ maxLength: 4 })),
      fc.string({ maxLength: 3 }),
      fc.integer({ min: 1, max: 6 }),
      (keys, after, limit) => {
        const first = new FirstKeys(after, limit);
        for (const key of keys) first.offer(key);
        const all = keys.filter((key) => key > after).sort((left, right) => (left < right ? -1 : 1));
        assert.deepEqual(first.keys, all.slice(0, limit));
        assert.equal(first.isCut, all.length > limit);
      },
    ),
    randomRuns(),
  );
});

test('first keys: with values the largest come first, equal ones by key, and the next page goes on where this one ended', async () => {
  const rows = fc.uniqueArray(fc.tuple(fc.string({ maxLength: 4 }), fc.integer({ min: 0, max: 3 })), { selector: ([key]) => key });
  await fc.assert(
    fc.property(rows, fc.integer({ min: 1, max: 6 }), (offered, limit) => {
      const found: string[] = [];
      for (let [after, afterValue] = ['', Number.POSITIVE_INFINITY]; ;) {
        const first = new FirstKeys(after, limit, afterValue);
        for (const [key, value] of offered) first.offer(key, value);
        found.push(...first.keys);
        if (!first.isCut) break;
        after = found[found.length - 1];
        afterValue = offered.find(([key]) => key === after)?.[1] ?? Number.NaN;
      }
      const all = [...offered].sort(([key, value], [other, otherValue]) => otherValue - value || (key < other ? -1 : 1));
      assert.deepEqual(
        found,
        all.map(([key]) => key),
      );
    }),
    randomRuns(),
  );
});

test('filter matches: as the specification has it', () => {
  const yes = ['a/b a/b', 'a/+ a/b', 'a/# a', 'a/# a/b/c', '# a/b', '+/+ /a', '/+ /a', 'a/+/# a/b', '$SYS/# $SYS/x', 'a/+ a/', '+ a'];
  const no = ['a/b a/c', 'a/+ a', 'a/+ a/b/c', '# $SYS/x', '+/x $SYS/x', 'a/b a/b/c', 'a/b/c a/b', 'a/+/# a', '/+ a'];
  for (const [filter, topic] of yes.map((pair) => pair.split(' '))) assert.ok(matchesFilter(filter, topic), `${filter} ${topic}`);
  for (const [filter, topic] of no.map((pair) => pair.split(' '))) assert.ok(!matchesFilter(filter, topic), `${filter} ${topic}`);
});

test('first rows: a page is full although what was found is gone meanwhile, unless it is the last', async () => {
  const all = new Set('abcdefgh');
  const going = ['abc', 'f'];
  const find = async (limit: number): Promise<FirstKeys> => {
    const first = new FirstKeys('', limit);
    for (const key of all) first.offer(key);
    for (const key of going.shift() ?? '') all.delete(key);
    return first;
  };
  const rowOf = (key: string): string | null => (all.has(key) ? key : null);
  assert.deepEqual(await firstRows(2, find, rowOf), { rows: ['d', 'e'], isCut: true });
  assert.deepEqual(await firstRows(4, find, rowOf), { rows: ['d', 'e', 'g', 'h'], isCut: false });
});
