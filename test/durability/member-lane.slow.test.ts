import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parseBorrowedName } from '../../src/storage/lmdb/names.js';
import { setFormat } from '../journal/replication/member-files.js';
import { Disk, mountSmall, powerGate } from './mounts.js';
import { countOf, seededRandom, TEST_DISK } from './run-options.js';

const PROGRAM = fileURLToPath(new URL('./member-lane-process.js', import.meta.url));
const ROUNDS = countOf('MEMBER_CRASHES', 3);
const skip = await powerGate();

/** Starts the lane again and again, and checks that each start has all that was acknowledged before. */
class Lives {
  readonly #dataPath: string;
  readonly #random = seededRandom();
  #acknowledged = 0;
  #hasBorrowed = false;

  constructor(t: TestContext, dataPath: string) {
    t.diagnostic(`TEST_SEED=${this.#random.seed}`);
    this.#dataPath = dataPath;
    setFormat(dataPath, 15);
  }

  /** Kills the process after some commits. @param beforeKill runs while it still writes. @returns its error output. */
  async run(beforeKill: (ended: Promise<unknown>, pid?: number) => Promise<unknown> = async () => {}): Promise<string> {
    const child = spawn(process.execPath, [PROGRAM, this.#dataPath]);
    const ended = once(child, 'close');
    const numbers: number[] = [];
    const commits = 20 + this.#random.below(80);
    let errors = '';
    child.stderr.on('data', (text) => {
      errors += text;
    });
    const hasWritten = new Promise<void>((resolve) => {
      createInterface(child.stdout).on('line', (line) => numbers.push(Number(line)) > commits && resolve());
    });
    try {
      await Promise.race([hasWritten, ended]);
      assert.ok(numbers.length > commits, errors);
      this.#hasBorrowed ||= readdirSync(join(this.#dataPath, 'journal/lane-0/raft')).some((name) => parseBorrowedName(name) !== null);
      await beforeKill(ended, child.pid);
    } finally {
      child.kill('SIGKILL');
      await ended;
    }
    assert.ok(numbers[0] >= this.#acknowledged, `${this.#acknowledged} commits were acknowledged, and ${numbers[0]} are stored`);
    this.#acknowledged = numbers[numbers.length - 1];
    return errors;
  }

  async finish(): Promise<void> {
    await this.run();
    assert.ok(this.#hasBorrowed, "the Raft log wrote into the segments' data files");
  }
}

test("a member's lane keeps every acknowledged commit when its process is killed", async (t) => {
  const dataPath = mkdtempSync(join(TEST_DISK, 'robustmq-member-lane-'));
  t.after(() => rmSync(dataPath, { recursive: true }));
  const lives = new Lives(t, dataPath);
  for (let round = 0; round < ROUNDS; round += 1) assert.equal(await lives.run(), '');
  await lives.finish();
});

test("a member's lane keeps every acknowledged commit when the power is cut", { skip }, async (t) => {
  const disk = Disk.create();
  t.after(() => disk.dispose());
  disk.mount();
  const lives = new Lives(t, disk.dataPath);
  for (let round = 0; round < ROUNDS; round += 1) {
    const cut = await disk.armCut();
    await lives.run((_, pid) => cut(pid));
    await disk.remount();
  }
  await lives.finish();
});

test("a member's lane stops on a full disk, and continues without a loss when there is space", { skip }, async (t) => {
  const dataPath = mountSmall(t, 96);
  const lives = new Lives(t, dataPath);
  const ballast = join(dataPath, 'ballast');
  writeFileSync(ballast, new Uint8Array(72 * 2 ** 20));
  assert.match(await lives.run((ended) => ended), /disk-full/);
  rmSync(ballast);
  await lives.finish();
});
