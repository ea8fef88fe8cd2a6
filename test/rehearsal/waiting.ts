import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';

/** Four nodes and all clients share one machine, so this is long. */
export const DEADLINE_MS = 180_000;
/** `cluster join` returns only when all lanes have split, one after another. */
const PROGRAM_MS_MAX = 600_000;
const POLL_MS = 1000;

/** Waits until `findFaults` returns nothing, and otherwise fails with its last result. */
export async function until(what: string, findFaults: () => readonly string[] | Promise<readonly string[]>): Promise<void> {
  const endMs = performance.now() + DEADLINE_MS;
  for (let faults = await findFaults(); faults.length > 0; faults = await findFaults()) {
    if (performance.now() > endMs) throw new Error(`Waited in vain until ${what}:\n  ${faults.join('\n  ')}`);
    await sleep(POLL_MS);
  }
}

/** Runs a program to its end, and returns its standard output. A failure has all that it printed. */
export function runProgram([program, ...words]: readonly string[], cwd?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, words, { cwd, timeout: PROGRAM_MS_MAX }, (error, output) =>
      error === null ? resolve(output) : reject(new Error(`${error.message}${output}`)),
    );
  });
}

export function report(text: string): void {
  console.log(`${String(Math.round(performance.now() / 1000)).padStart(5)} s  ${text}`);
}
