import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  groupsOfLane,
  isLaterLayout,
  type JournalShape,
  laneNumbersOf,
  laneOfGroup,
  memorySiblingOf,
} from '../../src/journal/placement.js';

const GROUPS = 16;

/** The shapes from before a split to its end. */
function stepsOf(from: number, to: number): JournalShape[] {
  const steps = Array.from({ length: from }, (_, at) => (at + 1 < from ? { from, begun: at + 1 } : undefined));
  return [
    { groups: GROUPS, groupLanes: from, lanes: from },
    ...steps.map((split) => ({ groups: GROUPS, groupLanes: to, lanes: to, split })),
  ];
}

for (const [from, to] of [
  [1, 5],
  [3, 6],
  [3, 9],
  [6, GROUPS],
])
  test(`lane layout: each step of a split from ${from} to ${to} lanes moves only the log groups of one lane`, () => {
    const steps = stepsOf(from, to);
    for (const [lane, after] of steps.slice(1).entries()) {
      const before = steps[lane];
      assert.deepEqual([isLaterLayout(after, before), isLaterLayout(before, after), isLaterLayout(after, after)], [true, false, false]);
      const groups = laneNumbersOf(after).map((number) => groupsOfLane(number, after));
      assert.deepEqual(
        groups.map(([first]) => first),
        laneNumbersOf(after),
      );
      assert.equal(groups.flat().length, GROUPS);
      for (const group of groups.flat()) {
        assert.ok(laneOfGroup(group, before) === lane || laneOfGroup(group, before) === laneOfGroup(group, after));
        assert.equal(laneOfGroup(memorySiblingOf(group), after), laneOfGroup(group, after));
      }
    }
    assert.equal(laneNumbersOf(steps[from]).length, to);
  });
