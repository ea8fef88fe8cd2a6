import { TEST_SEED } from '../../seed.js';

/** CURSOR_RUNS overrides the number of runs. */
export function randomRuns(usual: number): { numRuns: number; seed: number } {
  return { numRuns: Number(process.env.CURSOR_RUNS ?? usual), seed: TEST_SEED };
}
