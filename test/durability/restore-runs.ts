import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { RemoteStatus } from '../../src/admin/questions/remote-storage.js';
import type { Ended } from '../clients/run-ctl.js';
import { MAIN, NODE_FLAGS } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';
import { WAIT_MS } from './tiered-broker.js';

async function runProgram(command: string, args: readonly string[], input = ''): Promise<Ended> {
  const child = spawn(command, args, { timeout: WAIT_MS, killSignal: 'SIGKILL' });
  child.stdin.on('error', () => {}).end(input); // The exit code tells if the program ended before it had read its input.
  const [out, err, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return { code, out, err };
}

export function runRestore(settings: readonly string[], ...flags: readonly string[]): Promise<Ended> {
  return runServer(settings, 'restore', '--from-store', ...flags);
}

export function runServer(settings: readonly string[], ...words: readonly string[]): Promise<Ended> {
  const assignments = settings.flatMap((setting) => ['--set', setting]);
  return runProgram(process.execPath, [...NODE_FLAGS, MAIN, ...words, ...assignments]);
}

/** @returns the lines that kcat prints. */
export async function kcat(port: number, args: readonly string[], lines: readonly string[] = []): Promise<string[]> {
  const { code, out, err } = await runProgram(
    'kcat',
    ['-q', '-b', `127.0.0.1:${port}`, ...args],
    lines.map((line) => `${line}\n`).join(''),
  );
  assert.equal(code, 0, err);
  return out.split('\n').slice(0, -1);
}

/** Waits until all records are uploaded, and then until the checkpoints have everything up to that moment. */
export async function untilCheckpointed(status: () => Promise<RemoteStatus>): Promise<void> {
  const isUploaded = async (): Promise<boolean> => {
    const { lagBytes, silent } = await status();
    return lagBytes === 0 && silent.length === 0;
  };
  await eventually('the records are uploaded', isUploaded, WAIT_MS);
  const uploadedMs = performance.now();
  const isCovered = async (): Promise<boolean> => {
    const sinceMs = performance.now() - uploadedMs;
    const { checkpoint, silent } = await status();
    return silent.length === 0 && (checkpoint?.ageMs ?? Number.POSITIVE_INFINITY) < sinceMs;
  };
  await eventually('the checkpoints are written', isCovered, WAIT_MS);
}
