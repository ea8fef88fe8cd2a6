import assert from 'node:assert/strict';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import { pageFrom } from '../../../src/storage/lmdb/long-commits.js';
import { AHEAD_FILE, dataName, segmentName } from '../../../src/storage/lmdb/names.js';
import type { SegmentEntry, SegmentStore, WritableSegment } from '../../../src/storage/ports.js';
import { HALF_BYTES, readFrames } from '../../../src/storage/wal/read-frames.js';
import { crc32c } from '../../../src/wire/crc32c.js';
import { TEST_SEED } from '../../seed.js';
import { append, bytesOf, entriesOf, entryOf, seal } from '../conformance/under-test.js';
import { newDirectory } from '../lmdb/lane-directory.js';

const LIVES = Number(process.env.LIVES ?? 20);

function open(directory: string): SegmentStore {
  return openLmdbStore({ directory, flushDeadlineMs: 5000 });
}

/** What a process that ends now leaves behind. Nothing is under way. */
function crash(context: TestContext, directory: string): string {
  const left = newDirectory(context);
  for (const name of readdirSync(directory)) if (!name.endsWith('-lock')) copyFileSync(join(directory, name), join(left, name));
  return left;
}

function aheadOf(directory: string): string {
  return join(directory, AHEAD_FILE);
}

/** A lane with one segment, whose entries 1.1 to 1.`count` are in the write-ahead log alone. */
async function laneWith(context: TestContext, count: number): Promise<string> {
  const directory = newDirectory(context);
  const store = open(directory);
  const segment = store.create(1);
  for (let index = 1; index <= count; index += 1) await append(segment, [entryOf(1, index, 100)]);
  const left = crash(context, directory);
  await store.close();
  return left;
}

function names(count: number, from = 1): string[] {
  return Array.from({ length: count }, (_, i) => `1.${from + i}`);
}

test('write-ahead log: a file is read as its format says', () => {
  const entry = Buffer.concat([Buffer.from('000000000007' + '0102' + '000000000009' + '00000003', 'hex'), Buffer.from('abc')]);
  const rest = Buffer.concat([Buffer.from('0badcafe' + '00000015' + '000000000005' + '000000000004', 'hex'), entry]);
  const sum = Buffer.alloc(4);
  sum.writeUInt32BE(crc32c(rest, 0, rest.length));
  const file = Buffer.alloc(2 * HALF_BYTES);
  Buffer.concat([Buffer.from('RMQW'), sum, rest]).copy(file, HALF_BYTES);
  const { halves, ...content } = readFrames(file);
  assert.deepEqual(content, { settled: 4, salt: 0x0badcafe, isDamaged: false, answered: 0 });
  assert.deepEqual(halves[0], { number: 0, end: 0, entries: [] });
  const end = HALF_BYTES + 8 + rest.length;
  assert.deepEqual(halves[1], {
    number: 5,
    end,
    entries: [{ segment: 7, group: 0x0102, index: 9, from: end - 3, length: 3, bytes: null }],
  });
});

test('write-ahead log: what was appended is there after a crash, and in the segment alone after an orderly end', async (context) => {
  const directory = await laneWith(context, 5);
  const store = open(directory);
  const segment = store.reopen(1);
  assert.deepEqual(entriesOf(segment), names(5));
  assert.deepEqual(entriesOf(segment, 1, 4), names(2, 4));
  assert.equal(segment.lastIndexOf(1), 5);
  await append(segment, [entryOf(1, 6), entryOf(0, 1)]);
  assert.deepEqual(entriesOf(open(crash(context, directory)).reopen(1)), ['0.1', ...names(6)]);
  await store.close();
  assert.ok(!existsSync(aheadOf(directory)));
  const again = open(directory);
  assert.deepEqual(entriesOf(again.reopen(1)), ['0.1', ...names(6)]);
  await again.close();
});

test('write-ahead log: the last frame is torn where the power went, and those before it are there', async (context) => {
  const directory = await laneWith(context, 5);
  const file = readFileSync(aheadOf(directory));
  const { halves } = readFrames(file);
  file.fill(0, halves[0].end - 50, halves[0].end);
  writeFileSync(aheadOf(directory), file);
  const store = open(directory);
  const segment = store.reopen(1);
  assert.deepEqual(entriesOf(segment), names(4));
  await append(segment, [entryOf(1, 5)]);
  assert.deepEqual(entriesOf(open(crash(context, directory)).reopen(1)), names(5));
  assert.ok(!readdirSync(directory).some((name) => name.startsWith('quarantine-')), 'that is no damage');
  await store.close();
});

for (const [what, at] of [
  ['first', 100],
  ['second', 260],
] as const)
  test(`write-ahead log: a wrong bit in the ${what} frame costs that frame, is reported, and the file is kept`, async (context) => {
    const directory = await laneWith(context, 5);
    const file = readFileSync(aheadOf(directory));
    file[at] ^= 4;
    writeFileSync(aheadOf(directory), file);
    const store = open(directory);
    assert.deepEqual(
      entriesOf(store.reopen(1)),
      names(5).filter((_, i) => i !== (what === 'first' ? 0 : 1)),
    );
    assert.equal(store.list().filter(({ isQuarantined }) => isQuarantined).length, 1);
    await store.close();
  });

test('write-ahead log: one that cannot be opened is not passed over', async (context) => {
  const directory = await laneWith(context, 3);
  rmSync(aheadOf(directory));
  mkdirSync(aheadOf(directory)); // As root, who may read everything.
  assert.throws(() => open(directory), { fault: 'io-error' });
});

test('write-ahead log: a new segment that the directory did not have when the power went is there again', async (context) => {
  const directory = await laneWith(context, 3);
  rmSync(join(directory, segmentName(1)));
  const store = open(directory);
  assert.deepEqual(entriesOf(store.reopen(1)), names(3));
  await store.close();
});

test('write-ahead log: a segment gets nothing of one that had its number before', async (context) => {
  const directory = await laneWith(context, 3);
  const store = open(directory);
  store.remove(1);
  await append(store.create(1), [entryOf(1, 7)]);
  assert.deepEqual(entriesOf(open(crash(context, directory)).reopen(1)), ['1.7']);
  await store.close();
});

test('write-ahead log: of a segment that is set aside there is what it had not got yet', async (context) => {
  const directory = await laneWith(context, 3);
  writeFileSync(join(directory, segmentName(1)), 'not what it was');
  const store = open(directory);
  assert.throws(() => store.reopen(1), { fault: 'corrupt' });
  const rest = store.quarantine(1, 'it is not what it was');
  assert.ok(rest !== null);
  assert.deepEqual(entriesOf(rest), names(3));
  await append(rest, [entryOf(1, 4)]);
  await store.close();
  const again = open(directory);
  assert.deepEqual(entriesOf(again.reopen(1)), names(4));
  await again.close();
});

const LONG = 300_000;
const LONG_ON_DISK = pageFrom(LONG);

/** What the power left of long commits. */
function cutData(directory: string, bytes: number): void {
  truncateSync(join(directory, dataName(segmentName(1))), bytes);
}

function dataBytesOf(directory: string): number {
  return statSync(join(directory, dataName(segmentName(1))), { throwIfNoEntry: false })?.size ?? 0;
}

test('write-ahead log: a long commit is one write, and there after a crash without any frame that tells of it', async (context) => {
  const directory = newDirectory(context);
  const store = open(directory);
  const segment = store.create(1);
  for (let index = 1; index <= 3; index += 1) await append(segment, [entryOf(1, index, LONG), entryOf(2, index)]);
  const left = crash(context, directory);
  assert.deepEqual(
    readFrames(readFileSync(aheadOf(left))).halves.flatMap(({ entries }) => entries),
    [],
  );
  const next = open(left);
  assert.deepEqual(entriesOf(next.reopen(1)), [...names(3), '2.1', '2.2', '2.3']);
  await next.close();
  assert.ok(!existsSync(aheadOf(left)));
  const last = open(left);
  assert.deepEqual(entriesOf(last.reopen(1)), [...names(3), '2.1', '2.2', '2.3'], 'the segment has them');
  await Promise.all([store.close(), last.close()]);
});

test('write-ahead log: long commits are found whatever frame has a wrong bit', async (context) => {
  const directory = newDirectory(context);
  const store = open(directory);
  const segment = store.create(1);
  for (let index = 1; index <= 3; index += 1) await append(segment, [entryOf(1, index, LONG)]);
  for (const at of [9, HALF_BYTES + 9]) {
    const left = crash(context, directory);
    const file = readFileSync(aheadOf(left));
    file[at] ^= 1;
    writeFileSync(aheadOf(left), file);
    const next = open(left);
    assert.deepEqual(entriesOf(next.reopen(1)), names(3));
    await next.close();
  }
  await store.close();
});

test('write-ahead log: a long commit that the power interrupted is not there, and what follows gets its place', async (context) => {
  const directory = newDirectory(context);
  const store = open(directory);
  const segment = store.create(1);
  await append(segment, [entryOf(1, 1, LONG)]);
  await append(segment, [entryOf(1, 2, LONG)]);
  const left = crash(context, directory);
  await store.close();
  cutData(left, LONG_ON_DISK + 50_000);
  const next = open(left);
  assert.deepEqual(entriesOf(next.reopen(1)), names(1));
  assert.ok(!readdirSync(left).some((name) => name.startsWith('quarantine-')), 'that is no damage');
  await append(next.reopen(1), [entryOf(1, 2)]);
  assert.deepEqual(entriesOf(open(crash(context, left)).reopen(1)), names(2));
  await next.close();
});

test('write-ahead log: a long commit that was answered is damaged if it is gone, and what followed it stays', async (context) => {
  const directory = newDirectory(context);
  const store = open(directory);
  const segment = store.create(1);
  await append(segment, [entryOf(1, 1, LONG)]);
  await append(segment, [entryOf(1, 2)]);
  const left = crash(context, directory);
  await store.close();
  cutData(left, 50_000);
  const lengths: number[] = [];
  open(left)
    .reopen(1)
    .scan((_group, _index, { length }) => lengths.push(length) > 0);
  assert.deepEqual(lengths, [0, entryOf(1, 2).bytes.length]);
});

test(`write-ahead log: after ${LIVES} ends while long and short commits are under way, those that were answered are there, and of the others the first`, async (context) => {
  const random = new SeededRandom(TEST_SEED);
  context.diagnostic(`seed ${random.seed}`);
  const isEntry = ({ bytes }: SegmentEntry): boolean => bytes.length > 0 && !bytes.includes(0);
  for (let life = 0; life < LIVES; life += 1) {
    let directory = newDirectory(context);
    let store = openLmdbStore({ directory, flushDeadlineMs: 5000, isEntry });
    let segment = store.create(1);
    let index = 0;
    // The second crash comes where the first one left something.
    for (let crashes = 0; crashes < 2; crashes += 1) {
      let answered = index;
      let flushedBytes = pageFrom(dataBytesOf(directory)); // After a cut the file ends anywhere, and the next commit begins on a page.
      const last = index + 3 + random.below(12);
      const all: Promise<void>[] = [];
      while (index < last) {
        index += 1;
        const isLong = random.below(2) === 0;
        all.push(
          append(segment, [entryOf(1, index, isLong ? LONG : 100)]).then(() => {
            answered += 1;
            if (isLong) flushedBytes += LONG_ON_DISK;
          }),
        );
      }
      const enough = answered + random.below(all.length);
      while (answered < enough) await new Promise((resolve) => setImmediate(resolve));
      const before = answered;
      const left = newDirectory(context);
      const kept = flushedBytes;
      for (const name of readdirSync(directory)) if (!name.endsWith('-lock')) copyFileSync(join(directory, name), join(left, name));
      // Of what nobody was told of the disk may have as little as it likes.
      const extraBytes = random.below(4) === 0 ? 0 : random.below(2 * LONG_ON_DISK);
      if (existsSync(join(left, dataName(segmentName(1))))) cutData(left, kept + extraBytes);
      await Promise.all(all);
      await store.close();
      store = openLmdbStore({ directory: left, flushDeadlineMs: 5000, isEntry });
      segment = store.reopen(1);
      const found = entriesOf(segment);
      assert.deepEqual(found, names(found.length), `life ${life}`);
      assert.ok(found.length >= before, `life ${life}: ${found.length} of ${before}`);
      index = found.length;
      directory = left;
    }
    await store.close();
  }
});

/** Segments of a store, and what has to be in them. */
class Life {
  readonly store: SegmentStore;
  readonly model = new Map<number, string[]>();
  active: WritableSegment;
  #index = 0;
  readonly #random: SeededRandom;

  constructor(directory: string, random: SeededRandom) {
    this.store = open(directory);
    this.#random = random;
    this.active = this.#create(1);
  }

  async step(): Promise<void> {
    const random = this.#random;
    const { id } = this.active;
    if (random.below(20) === 0) {
      const full = this.active;
      this.active = this.#create(id + 1);
      await Promise.all([seal(full, [[bytesOf('f'), bytesOf('of it')]]), this.#append(this.active)]);
      if (random.below(3) === 0) {
        this.store.remove(id);
        this.model.delete(id);
      }
    } else await Promise.all(Array.from({ length: 1 + random.below(4) }, () => this.#append(this.active)));
  }

  #create(id: number): WritableSegment {
    this.model.set(id, []);
    return this.store.create(id);
  }

  /** Short ones, some that fill half a log, and some that are too long for it. */
  #append(segment: WritableSegment): Promise<void> {
    const random = this.#random;
    const length = [50, 50, 5_000, 100_000, 300_000][random.below(5)];
    const entries: SegmentEntry[] = [];
    for (let i = 1 + random.below(3); i > 0; i -= 1) {
      this.#index += 1;
      entries.push(entryOf(this.#index % 3, this.#index, length));
    }
    this.model.get(segment.id)?.push(...entries.map(({ group, index }) => `${group}.${index}`));
    return append(segment, entries);
  }
}

test(`write-ahead log: after each of ${LIVES} random lives that end in a crash every segment has what was appended to it`, async (context) => {
  const random = new SeededRandom(TEST_SEED);
  context.diagnostic(`seed ${random.seed}`);
  for (let number = 0; number < LIVES; number += 1) {
    const directory = newDirectory(context);
    const life = new Life(directory, random);
    for (let step = random.below(60); step > 0; step -= 1) await life.step();
    const left = crash(context, directory);
    await life.store.close();
    for (const place of [left, directory]) {
      const store = open(place);
      for (const { id, isSealed } of store.list()) {
        const segment = isSealed ? store.open(id) : store.reopen(id);
        const found = entriesOf(segment).sort();
        assert.deepEqual(found, life.model.get(id)?.sort(), `segment ${id}, life ${number}`);
      }
      assert.deepEqual(
        store.list().map(({ id }) => id),
        [...life.model.keys()],
      );
      await store.close();
    }
  }
});
