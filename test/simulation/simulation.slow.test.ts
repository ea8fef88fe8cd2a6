import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { TEST_SEED } from '../seed.js';
import { DIST, mutate } from './find-mutants.js';
import { MUTANTS } from './mutants.js';
import { runSeed } from './run.js';

const SEEDS = Number(process.env.SIMULATION_SEEDS ?? 3);
const SAFETY_MS = 3 * 60_000;

// `node dist/test/simulation/run.js --seed S --minutes 3 --trace` replays one seed.
test(`simulation: clusters keep their promises whatever befalls them, and live when it is over (seeds from ${TEST_SEED})`, () => {
  for (let seed = TEST_SEED; seed < TEST_SEED + SEEDS; seed += 1) {
    const { failure, options, operations } = runSeed(seed, SAFETY_MS);
    assert.equal(failure, null, `seed ${seed}: ${JSON.stringify(options)}`);
    assert.ok(operations > 0, `seed ${seed}: no client was answered`);
  }
});

test('simulation: a seed is the same run each time', () => {
  for (const seed of [1, 2]) {
    const first = runSeed(seed, 60_000);
    const again = runSeed(seed, 60_000);
    assert.deepEqual([again.hash, again.events, again.operations], [first.hash, first.events, first.operations], `seed ${seed}`);
  }
});

test('simulation: every seeded bug has its place in the program, once', () => {
  const names = new Set(MUTANTS.map(({ name }) => name));
  assert.equal(names.size, MUTANTS.length);
  const lost = MUTANTS.filter((mutant) => mutate(readFileSync(join(DIST, mutant.file), 'utf8'), mutant) === null);
  assert.deepEqual(
    lost.map(({ name, file }) => `${name}: ${file}`),
    [],
  );
});
