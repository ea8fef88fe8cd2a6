import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { LongCommit } from '../../../src/storage/wal/append-order.js';
import { openFlushedFile } from '../../../src/storage/wal/flushed-file.js';
import { HALF_BYTES, readFrames } from '../../../src/storage/wal/read-frames.js';
import { WriteAheadLog } from '../../../src/storage/wal/write-ahead-log.js';
import { entryOf } from '../conformance/under-test.js';
import { newDirectory } from '../lmdb/lane-directory.js';

const FULL = new Error('ENOSPC');
const SECTOR_BYTES = 512;

/** A write-ahead log on a file system that copies on write: while it is full a flush fails, and what was written may be there all the same. */
function openLog(context: TestContext, disk: { isFull: boolean }) {
  const path = join(newDirectory(context), 'log');
  const log = new WriteAheadLog({
    ...{ path, spareTime: null },
    settle: (_segment, _entries, done) => done(null),
    openFile: (...given) => {
      const file = openFlushedFile(...given);
      return {
        write: (from, length, mayBlock, done) => file.write(from, length, mayBlock, (error) => done(disk.isFull ? FULL : error)),
        close: () => file.close(),
      };
    },
  });
  context.after(() => log.close());
  /** Entries of its frames, as a start would find them. */
  const left = (): number => readFrames(readFileSync(path)).halves.flatMap(({ entries }) => entries).length;
  const leftAtLongs: number[] = [];
  const long: LongCommit = {
    places: [],
    write: (_order, done) => {
      leftAtLongs.push(left());
      setImmediate(done, null);
    },
    erase: (done) => done(null),
  };
  return {
    leftAtLongs,
    short: (index: number) => new Promise((resolve) => log.append(1, [entryOf(1, index)], resolve)),
    long: () => new Promise((resolve) => log.appendLong(1, long, resolve)),
  };
}

test('refused frames: one is off the disk before a long commit gets the indexes of its entries', async (context) => {
  const disk = { isFull: false };
  const { short, long, leftAtLongs } = openLog(context, disk);
  assert.equal(await short(1), null);
  disk.isFull = true;
  assert.deepEqual([await short(2), await long()], [FULL, FULL]);
  disk.isFull = false;
  assert.equal(await long(), null);
  assert.deepEqual(leftAtLongs, [1]);
});

test('refused frames: a new log that found no room is used when there is some', async (context) => {
  const disk = { isFull: true };
  const { short, long } = openLog(context, disk);
  assert.deepEqual([await short(1), await long()], [FULL, FULL]);
  disk.isFull = false;
  assert.deepEqual([await short(1), await long()], [null, null]);
});

test('frames: one that is torn over those of an earlier use of its half is no damage, though its first sector is missing', async (context) => {
  const path = join(newDirectory(context), 'log');
  const damaged: number[] = [];
  const log = new WriteAheadLog({
    ...{ path, spareTime: null },
    settle: (_segment, _entries, done) => done(null),
    openFile: (...given) => {
      const file = openFlushedFile(...given);
      const write: typeof file.write = (from, length, mayBlock, done) => {
        if (from % HALF_BYTES === 0 && length > SECTOR_BYTES && length < HALF_BYTES) {
          const torn = readFileSync(path);
          torn.set(given[1].subarray(from + SECTOR_BYTES, from + length), from + SECTOR_BYTES);
          damaged.push(Number(readFrames(torn).isDamaged));
        }
        file.write(from, length, mayBlock, done);
      };
      return { write, close: () => file.close() };
    },
  });
  for (let index = 1; index <= 80; index += 1) await new Promise((resolve) => log.append(1, [entryOf(1, index, 30_000)], resolve));
  await log.close();
  assert.deepEqual(damaged, [0, 0]);
});
