import { randomInt } from 'node:crypto';

/*
  All random tests take one seed. The runner derives it from the state of `src` (bin/testing/seed.js), so two runs of one commit make the
  same choices. A test file that is started without the runner and without the variable draws a seed.
*/

function readSeed(text: string | undefined): number {
  if (text === undefined) return randomInt(1, 2 ** 28);
  if (!/^\d{1,10}$/.test(text) || Number(text) >= 2 ** 31) throw new Error(`TEST_SEED must be a whole number below 2^31, not "${text}"`);
  return Number(text);
}

export const TEST_SEED: number = readSeed(process.env.TEST_SEED);

/** Returns the parameters for a property of fast-check. */
export function randomRuns(numRuns = 100): { numRuns: number; seed: number } {
  return { numRuns, seed: TEST_SEED };
}

/** A costly matrix runs every second case, and the seed decides which half. TEST_MATRIX=all runs all cases. */
export function isSampled(caseIndex: number): boolean {
  return process.env.TEST_MATRIX === 'all' || (caseIndex + TEST_SEED) % 2 === 0;
}
