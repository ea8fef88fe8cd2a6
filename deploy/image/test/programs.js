import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';

/** The folder in which .ci/image has prepared the image and the clients. */
export const WORK = process.env.IMAGE_WORK ?? assert.fail('run these tests with .ci/image');
const DEADLINE_MS = 120_000;
const POLL_MS = 200;

/** A child process with its output. */
export class Program {
  out = '';
  err = '';
  hasEnded = false;

  /** @param {string[]} command @param {import('node:child_process').SpawnOptions} options */
  constructor([program, ...args], options = {}) {
    this.child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
    this.child.stdout.on('data', (bytes) => (this.out += bytes));
    this.child.stderr.on('data', (bytes) => (this.err += bytes));
    /** @type {Promise<number | null>} */
    this.exitCode = once(this.child, 'close').then(([code]) => {
      this.hasEnded = true;
      return code;
    });
  }

  /** The command and the end of its output, for the message of a failure. @returns {string} */
  get report() {
    return `${this.child.spawnargs.join(' ')}\n${this.out.slice(-3000)}${this.err.slice(-3000)}`;
  }

  /** Fails if the program ends first. @param {string} what @param {() => boolean | Promise<boolean>} isSo */
  async until(what, isSo) {
    const deadlineMs = performance.now() + DEADLINE_MS;
    while (!(await isSo())) {
      assert.ok(!this.hasEnded && performance.now() < deadlineMs, `waited in vain until ${what}: ${this.report}`);
      await delay(POLL_MS);
    }
  }

  async kill() {
    this.child.kill('SIGKILL');
    await this.exitCode;
  }
}

/** @param {string[]} command that must succeed. @returns {Promise<string>} its output. */
export async function run(...command) {
  const program = new Program(command, { timeout: DEADLINE_MS });
  assert.equal(await program.exitCode, 0, program.report);
  return program.out;
}
