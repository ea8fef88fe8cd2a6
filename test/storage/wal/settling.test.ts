import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import type { SegmentEntry, SegmentId } from '../../../src/storage/ports.js';
import type { LongCommit } from '../../../src/storage/wal/append-order.js';
import type { SettleDone } from '../../../src/storage/wal/half.js';
import { HALF_BYTES, readFrames } from '../../../src/storage/wal/read-frames.js';
import { WriteAheadLog } from '../../../src/storage/wal/write-ahead-log.js';
import { append, entryOf, seal } from '../conformance/under-test.js';
import { newDirectory } from '../lmdb/lane-directory.js';

const HALF_ENTRIES = 1024;
const ENTRY_BYTES = 30_000;

/** A write-ahead log whose segments take their entries when they are told to. */
class Lane {
  readonly path: string;
  readonly log: WriteAheadLog;
  readonly settling: { readonly segment: SegmentId; readonly done: SettleDone }[] = [];

  constructor(context: TestContext) {
    this.path = join(newDirectory(context), 'log');
    const settle = (segment: SegmentId, _entries: readonly SegmentEntry[], done: SettleDone): void => {
      this.settling.push({ segment, done });
    };
    this.log = new WriteAheadLog({ path: this.path, settle, spareTime: null });
  }

  append(segment: SegmentId, entries: readonly SegmentEntry[]): Promise<unknown> {
    return new Promise((resolve) => this.log.append(segment, entries, resolve));
  }

  appendLong(segment: SegmentId, entries: readonly SegmentEntry[]): Promise<unknown> {
    const write: LongCommit['write'] = (_order, done) => queueMicrotask(() => done(null));
    return new Promise((resolve) => this.log.appendLong(segment, { write, erase: (done) => done(null), places: entries }, resolve));
  }
}

function entries(group: number, count: number): SegmentEntry[] {
  return Array.from({ length: count }, (_, i) => entryOf(group, i + 1));
}

test('settling: a segment that is sealed before its entries are settled takes no others along', async (context) => {
  const lane = new Lane(context);
  await lane.append(1, entries(1, HALF_ENTRIES));
  await lane.append(2, entries(2, 1));
  assert.deepEqual(
    lane.settling.map(({ segment }) => segment),
    [1],
  );
  lane.log.beginSeal(1);
  lane.log.endSeal(1, true);
  await lane.append(2, entries(3, HALF_ENTRIES));
  await lane.append(2, entries(4, 1));
  lane.settling[0].done(null);
  assert.equal(lane.log.entriesOf(2).length, HALF_ENTRIES + 2);
});

test('settling: entries of a segment that could not be sealed meanwhile stay', async (context) => {
  const lane = new Lane(context);
  await lane.append(1, entries(1, 10));
  await lane.append(2, entries(2, HALF_ENTRIES));
  lane.log.beginSeal(1);
  await lane.append(2, entries(3, 1));
  assert.deepEqual(
    lane.settling.map(({ segment }) => segment),
    [2],
  );
  lane.log.endSeal(1, false);
  lane.settling[0].done(null);
  assert.equal(lane.log.entriesOf(1).length, 10);
});

test('settling: the salt of long commits is there whatever frame is torn', async (context) => {
  const lane = new Lane(context);
  for (let group = 1; group <= 2; group += 1) {
    await lane.appendLong(1, entries(group, HALF_ENTRIES));
    for (const { done } of lane.settling.splice(0)) done(null);
  }
  await lane.appendLong(1, entries(3, 1));
  const before = readFileSync(lane.path);
  await lane.append(1, [entryOf(4, 1, 5000)]);
  const after = readFileSync(lane.path);
  const { salt } = readFrames(after);
  let torn = after.length;
  while (after[torn - 1] === before[torn - 1]) torn -= 1;
  after.fill(0, torn - 100, torn);
  assert.equal(readFrames(after).salt, salt);
  assert.notEqual(salt, 0);
});

test('settling: appends that wait for the room of a segment which is being sealed get it, though their answers come first', async (context) => {
  const store = openLmdbStore({ directory: newDirectory(context), flushDeadlineMs: 8000 });
  const [full, next] = [store.create(1), store.create(2)];
  const halfFull = Math.floor(HALF_BYTES / ENTRY_BYTES);
  for (let index = 1; index <= halfFull; index += 1) await append(full, [entryOf(1, index, ENTRY_BYTES)]);
  const appends = Array.from({ length: 2 * halfFull }, (_, i) => append(next, [entryOf(2, i + 1, ENTRY_BYTES)]));
  await Promise.all([...appends, seal(full)]);
  await store.close();
});
