import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPartlyCutOff } from '../../../../src/runtime/cluster/member/partial-cuts.js';

const cutOffAmong = (journalNodes: number[], links: Record<number, number[]>) =>
  journalNodes.filter((node) => isPartlyCutOff(node, journalNodes, (other) => links[other] ?? null));

test('partial cuts: two nodes that cannot reach each other are cut off, and the one that reaches both is not', () => {
  assert.deepEqual(cutOffAmong([1, 2, 3], { 1: [1, 2, 3], 2: [1, 2], 3: [1, 3] }), [2, 3]);
});

test('partial cuts: a dead node cuts nobody off, nor does a missing link to a node without lanes', () => {
  assert.deepEqual(cutOffAmong([1, 2, 3], { 1: [1, 2], 2: [1, 2] }), []);
  assert.deepEqual(cutOffAmong([1, 2, 3], { 1: [1, 2, 3, 4], 2: [1, 2, 3], 3: [1, 2, 3], 4: [1, 4] }), []);
});

test('partial cuts: no node is cut off if none is better linked', () => {
  assert.deepEqual(cutOffAmong([1, 2, 3, 4], { 1: [4, 1, 2], 2: [1, 2, 3], 3: [2, 3, 4], 4: [3, 4, 1] }), []);
});
