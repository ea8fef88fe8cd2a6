import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishedOf, type PlacedLong } from '../../../src/storage/lmdb/long-commits.js';
import { AppendOrder, type LongCommit, type Order } from '../../../src/storage/wal/append-order.js';

const FULL = new Error('ENOSPC');

/** A disk that answers when it is told to. */
class Disk {
  readonly order = new AppendOrder(7, 0);
  readonly answers: [number, unknown][] = [];
  /** What a start would find. */
  readonly heads = new Map<number, Order>();
  readonly #writes = new Map<number, (error: unknown) => void>();

  short(): number {
    return this.order.begin();
  }

  long(segment = 1): number {
    const position = this.order.begin();
    const write = (order: Order | null, done: (error: unknown) => void): void => {
      this.#writes.set(position, (error) => {
        if (order === null) this.heads.delete(position);
        else this.heads.set(position, order); // Also of one that found no room for its end.
        done(error);
      });
    };
    const commit: LongCommit = { places: [], write, erase: (done) => write(null, done) };
    this.order.write(segment, position, commit, (error) => this.answers.push([position, error]));
    return position;
  }

  get refused(): number[] {
    return this.answers.filter(([, error]) => error !== null).map(([position]) => position);
  }

  isWriting(position: number): boolean {
    return this.#writes.has(position);
  }

  written(position: number, error: unknown = null): void {
    const done = this.#writes.get(position);
    assert.ok(done !== undefined, `${position} is being written`);
    this.#writes.delete(position);
    done(error);
  }

  /** @param answered what the write-ahead log has. */
  left(answered: number): number[] {
    const commits = [...this.heads.values()].map((order): PlacedLong => ({ ...order, from: 0, entries: [] }));
    return finishedOf(commits, answered, () => true).finished.map(({ position }) => position);
  }
}

test('append order: long commits are written at once and answered in order, and one counts when all before it are there', () => {
  const disk = new Disk();
  const [short, first, second] = [disk.short(), disk.long(), disk.long()];
  disk.written(second);
  assert.deepEqual(disk.left(short), []);
  disk.written(first);
  assert.deepEqual(disk.answers, []);
  assert.deepEqual(disk.left(0), [], 'the short one is not there');
  assert.deepEqual(disk.left(short), [first, second]);
  disk.order.end(short, false);
  disk.order.advance();
  assert.deepEqual(disk.answers, [
    [first, null],
    [second, null],
  ]);
});

test('append order: nobody is answered while something else is appended', () => {
  const disk = new Disk();
  const [short, first] = [disk.short(), disk.long()];
  disk.written(first);
  disk.order.end(short, false);
  const second = disk.long();
  assert.deepEqual(disk.answers, []);
  disk.written(second);
  assert.deepEqual(disk.answers, [
    [first, null],
    [second, null],
  ]);
});

test('append order: a commit that found no room takes those behind it along, and no start finds one of them', () => {
  const disk = new Disk();
  const [first, second] = [disk.long(), disk.long()];
  disk.written(second);
  disk.written(first, FULL);
  assert.deepEqual(disk.answers, [], 'its head is still there');
  disk.written(first);
  assert.deepEqual(disk.answers, [[first, FULL]]);
  assert.deepEqual(disk.left(0), []);
  const third = disk.long();
  assert.ok(!disk.isWriting(third), 'it would say that the first was answered, and the second would count');
  disk.written(second);
  assert.deepEqual(disk.refused, [first, second, third]);
  assert.equal(disk.heads.size, 0);
  const later = disk.long();
  disk.written(later);
  assert.deepEqual([disk.answers[3], disk.left(0)], [[later, null], [later]]);
});

test('append order: what is behind a short one that was refused is erased before it is answered', () => {
  const disk = new Disk();
  const [short, long] = [disk.short(), disk.long()];
  disk.written(long);
  disk.order.end(short, true);
  disk.order.advance();
  assert.deepEqual(disk.answers, []);
  disk.written(long);
  assert.deepEqual([disk.refused, disk.left(short)], [[long], []]);
});

test('append order: a long commit of another segment waits, since the first may be sealed and gone when the second is looked at', () => {
  const disk = new Disk();
  const [first, second] = [disk.long(1), disk.long(2)];
  assert.ok(!disk.isWriting(second));
  disk.written(first);
  disk.written(second);
  assert.deepEqual(disk.left(0), [first, second]);
  disk.heads.delete(first);
  assert.deepEqual(disk.left(0), [second]);
});

test('append order: a start finds an answered long commit that follows a refused append', () => {
  const disk = new Disk();
  const [slow, refused] = [disk.long(), disk.short()];
  disk.order.end(refused, true); // The log has no room, and says so before the first commit is answered.
  disk.order.advance();
  const later = [disk.long(), disk.long()];
  disk.written(slow);
  for (const position of later) disk.written(position);
  assert.deepEqual([disk.answers.length, disk.refused], [3, []]);
  assert.deepEqual(disk.left(0), [slow, ...later]);
});
