import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import type { SegmentEntry, SegmentId } from '../../../src/storage/ports.js';
import { TEST_SEED } from '../../seed.js';
import { newDirectory } from './lane-directory.js';
import { type Commit, keyOf, LaneLife, type Left } from './lane-life.js';

const LANES = Number(process.env.LIVES ?? 5);
const LIVES_OF_LANE = 5;
const STEPS_MAX = 40;
const NO_BYTES = new Uint8Array(0);

/** A lane over several lives, and what has to be in it. */
class Lane {
  readonly #context: TestContext;
  readonly #random: SeededRandom;
  /** Entries that are in it, by segment. */
  readonly #expected = new Map<SegmentId, Map<string, Uint8Array>>();
  #left: Left = { segments: new Map(), files: new Map() };
  #newest = 0;
  /** Of the last life. */
  #commits: readonly Commit[] = [];
  /** Of the last entry. */
  #index = 0;

  constructor(context: TestContext, random: SeededRandom) {
    this.#context = context;
    this.#random = random;
  }

  async live(): Promise<void> {
    const life = await this.#start();
    this.#check(life);
    const random = this.#random;
    const full: Promise<void>[] = [];
    let longShare = 0;
    let active = [...life.segments].findLast(([, { isSealed }]) => !isSealed)?.[0] ?? this.#create(life);
    for (let step = 0, last = random.below(STEPS_MAX); step < last; step += 1) {
      if (step % 10 === 0) longShare = random.below(5);
      for (let count = random.below(4); count > 0; count -= 1) life.append(active, this.#entries(), random.below(4) < longShare);
      if (random.below(8) === 0) {
        full.push(life.seal(active));
        active = this.#create(life);
      }
      await new Promise((resolve) => setImmediate(resolve));
    }
    const isOrderly = random.below(4) === 0;
    if (!isOrderly) this.#left = life.cut();
    this.#commits = life.commits.map((commit) => ({ ...commit }));
    await Promise.all(full);
    const closed = await life.close();
    if (isOrderly) [this.#left, this.#commits] = [closed, life.commits];
  }

  async end(): Promise<void> {
    const life = await this.#start();
    this.#check(life);
    await life.close();
  }

  /** Now and then it is interrupted, twice in a row too. */
  async #start(): Promise<LaneLife> {
    for (;;) {
      const life = new LaneLife(newDirectory(this.#context), this.#left, this.#random);
      if (this.#random.below(3) > 0) {
        life.begin();
        return life;
      }
      this.#left = life.cut();
      await life.close();
    }
  }

  #create(life: LaneLife): SegmentId {
    this.#newest += 1;
    life.segments.set(this.#newest, { entries: new Map(), isSealed: false });
    this.#expected.set(this.#newest, new Map());
    return this.#newest;
  }

  #entries(): SegmentEntry[] {
    this.#index += 1;
    const random = this.#random;
    const [count, length] = [
      [1, 20],
      [3, 20],
      [400, 20],
      [2, 3000],
      [1, 50_000],
    ][random.below(5)];
    const text = (group: number): string => `${group}.${this.#index} ${random.below(1e6)} `.padEnd(length, 'x');
    return Array.from({ length: count }, (_, group) => ({ group, index: this.#index, bytes: Buffer.from(text(group)) }));
  }

  /** What was told is so; of the others the first are there. */
  #check(life: LaneLife): void {
    const found = new Map([...life.segments.keys()].map((id) => [id, life.entriesOf(id)]));
    let isBehindGap = false;
    const refused = new Set<readonly SegmentEntry[]>();
    for (const { segment, entries, answer, follows } of this.#commits) {
      const there = entries.filter((entry) => found.get(segment)?.get(keyOf(entry))?.length === entry.bytes.length).length;
      const isThere = there === entries.length;
      const what = `${answer} ${keyOf(entries[0])} of segment ${segment}`;
      assert.ok(isThere || there === 0, `a part of ${what}`);
      if (answer !== 'none') assert.equal(isThere, answer === 'stored', what);
      else assert.ok(!isThere || !isBehindGap, `${what} is behind a gap`);
      assert.ok(!isThere || !follows.some((before) => refused.has(before.entries)), `${what} is behind a refusal`);
      if (answer === 'refused') refused.add(entries);
      isBehindGap ||= answer === 'none' && !isThere;
      if (isThere) for (const entry of entries) this.#expected.get(segment)?.set(keyOf(entry), entry.bytes);
    }
    for (const [id, expected] of this.#expected) {
      const entries = found.get(id) ?? new Map<string, Uint8Array>();
      const wrong = [...expected].filter(([key, bytes]) => Buffer.compare(entries.get(key) ?? NO_BYTES, bytes) !== 0);
      assert.deepEqual([wrong.map(([key]) => key), entries.size], [[], expected.size], `segment ${id}`);
    }
  }
}

test(`long commits: over ${LIVES_OF_LANE} lives of each of ${LANES} lanes whatever was told is so, and nothing is behind a gap`, async (context) => {
  const random = new SeededRandom(TEST_SEED);
  context.diagnostic(`seed ${random.seed}`);
  for (let lane = 0; lane < LANES; lane += 1) {
    const tested = new Lane(context, random);
    for (let life = 0; life < LIVES_OF_LANE; life += 1) await tested.live();
    await tested.end();
  }
});
