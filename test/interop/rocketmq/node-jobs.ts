import assert from 'node:assert/strict';
import { eventually } from '../../resilience/deadline.js';

export const NUMBERS: readonly string[] = Array.from({ length: 12 }, (_, at) => String(10 + at));

/** Waits until as many bodies have come as are expected. */
export async function expectBodies(bodies: readonly string[], expected: readonly string[], isOrdered = false): Promise<void> {
  await eventually(`${expected} have come`, () => bodies.length >= expected.length, 90_000);
  assert.deepEqual(isOrdered ? bodies : [...bodies].sort(), expected);
}

/** Runs the jobs at once, each with the topic and group that prepare.ts has made for it, and ends the process. */
export async function runAndExit(jobs: Readonly<Record<string, (name: string) => Promise<void>>>): Promise<void> {
  await Promise.all(
    Object.entries(jobs).map(async ([name, job]) => {
      await job(`${process.env.TOPIC}-${name}`);
      process.stdout.write(`ok ${name}\n`);
    }),
  );
  process.exit(0);
}
