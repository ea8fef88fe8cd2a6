import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../src/log.js';

export const DEPLOY = fileURLToPath(new URL('../../../..', import.meta.url));
export const CHART = `${DEPLOY}helm/robustmq`;
export const OPERATOR = `${DEPLOY}operator`;
/** One wait can span ten restarts of the operator, on a machine that runs other jobs too. */
const DEADLINE_MS = 600_000;

/** @returns the standard output. @throws with the standard error if the program fails. */
export function run(program: string, args: readonly string[], input = '', env = process.env): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { env, timeout: DEADLINE_MS, maxBuffer: 2 ** 28 }, (error, output) => (error ? reject(error) : resolve(output)))
      .stdin?.on('error', () => null)
      .end(input);
  });
}

/** Repeats the check until it neither throws nor returns false. */
export async function eventually<T>(what: string, check: () => Promise<T | false> | T | false): Promise<T> {
  let last = '';
  for (const endMs = performance.now() + DEADLINE_MS; performance.now() < endMs; await delay(300)) {
    try {
      const result = await check();
      if (result !== false) return result;
    } catch (error) {
      last = messageOf(error);
    }
  }
  throw new Error(`timed out waiting until ${what}. ${last}`);
}
