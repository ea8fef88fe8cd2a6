import { tmpdir } from 'node:os';
import { SeededRandom } from '../../src/base/random.js';
import { TEST_SEED } from '../seed.js';

/** Folder of a real disk: other tests may keep their files in memory (bin/testing/folders.js). */
export const TEST_DISK: string = process.env.TEST_DISK ?? tmpdir();

/** Randomness of one run. `TEST_SEED` plays a run again; the caller prints `seed`. */
export function seededRandom(): SeededRandom {
  return new SeededRandom(TEST_SEED);
}

/** A count from the environment. */
export function countOf(variable: string, defaultCount: number): number {
  const text = process.env[variable];
  if (text === undefined) return defaultCount;
  if (!/^[1-9]\d{0,6}$/.test(text)) throw new Error(`${variable}=${text} is not a count`);
  return Number(text);
}

/** For tests of a loop itself, that it sees what it looks for. They run where its length is given, as in .ci/run. @returns why one is skipped, or false. */
export function unlessGiven(variable: string): string | false {
  return process.env[variable] === undefined && `${variable} runs it, as .ci/run does`;
}
