import assert from 'node:assert/strict';
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Owner } from '../../auth/sources/real-server.js';

const START_MS_MAX = 240_000;

process.setMaxListeners(0); // Each running server listens for the exit.

export function serverFolder(owner?: Owner): string {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-sink-'));
  if (owner !== undefined) chownSync(folder, owner.uid, owner.gid);
  return folder;
}

/** A server that can be killed and started again. It has a process group of its own, so that its children die with it. */
export class ServerProcess {
  readonly #spawn: () => ChildProcess;
  readonly #probe: () => Promise<unknown>;
  #child: ChildProcess | null = null;

  /** @param probe rejects until the server serves. */
  constructor(program: string, args: readonly string[], probe: () => Promise<unknown>, options: SpawnOptions = {}) {
    this.#spawn = () => spawn(program, args, { ...options, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#probe = probe;
  }

  async start(): Promise<void> {
    const child = this.#spawn();
    await once(child, 'spawn');
    this.#child = child;
    process.once('exit', this.#onExit);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        output = (output + chunk).slice(-4000);
      });
    }
    for (const deadlineMs = performance.now() + START_MS_MAX; ; await pause(200)) {
      try {
        await this.#probe();
        return;
      } catch (cause) {
        if (this.#isRunning && performance.now() < deadlineMs) continue;
        await this.kill();
        throw new Error(`${child.spawnfile} does not serve: ${output}`, { cause });
      }
    }
  }

  get pid(): number {
    return this.#child?.pid ?? assert.fail('the server was not started');
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    process.off('exit', this.#onExit);
    if (this.#child === null || !this.#isRunning) return;
    process.kill(-this.pid, signal);
    await once(this.#child, 'exit');
  }

  get #isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  readonly #onExit = (): void => {
    if (this.#isRunning) process.kill(-this.pid, 'SIGKILL');
  };
}
