import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { SharedValues } from '../../../src/journal/log/shared-values.js';
import type { PartitionLog } from '../../../src/journal/ports.js';
import { forkStore } from '../../../src/journal/split/fork-store.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { FaultyStore } from '../../storage/faulty-store.js';
import { copyByBackup } from './backup-copy.js';
import { JournalRig, SETTINGS } from './rig.js';

const RUNS = Number(process.env.SHARED_VALUE_RUNS ?? 8);
const STEPS = 120;
const STREAM = 1;
const GROUPS = 8;
const PARTITIONS = 16;
const VALUE_BYTES = 8000;
const SEGMENT_BYTES = 40_000;
/** One header with the name `h` and the value `v`. */
const HEADERS = Uint8Array.of(2, 2, 0x68, 2, 0x76);

interface Stored {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
}

/** One lane, with the records that it must have. After a split it is one of the two halves. */
class World {
  disk = new MemoryDisk();
  store!: FaultyStore;
  rig!: JournalRig;
  needed: Stored[] = [];
  #lane = 0;
  #laneCount = 1;

  constructor() {
    this.start();
  }

  get partitions(): number[] {
    const { journal } = this.rig;
    return Array.from({ length: PARTITIONS }, (_, at) => at).filter((at) => journal.group(journal.groupOf(STREAM, at)) !== undefined);
  }

  start(): void {
    this.store = new FaultyStore(openMemoryStore(this.disk));
    this.rig = new JournalRig({
      store: this.store,
      groupCount: GROUPS,
      lane: this.#lane,
      laneCount: this.#laneCount,
      segmentBytes: SEGMENT_BYTES,
      tailBytes: 1024,
      cacheBytes: 1024,
    });
    const { partitions } = this;
    this.keepOnly(({ partition }) => partitions.includes(partition));
  }

  append(partitions: readonly number[], number: number): Stored[] {
    const value = String(number).padEnd(VALUE_BYTES, '.');
    return partitions.map((partition) => {
      const batch = this.#logOf(partition).openShared(1, Buffer.from(value));
      const key = Uint8Array.of(partition);
      batch.writer.append(1, key, 0, 1, key, 0, 0, HEADERS, 0, HEADERS.length);
      batch.added(1);
      return { partition, offset: batch.baseOffset, value };
    });
  }

  async publish(partitions: readonly number[], number: number): Promise<void> {
    this.needed.push(...this.append(partitions, number));
    await this.rig.settle();
  }

  keepOnly(isNeeded: (record: Stored) => boolean): void {
    this.needed = this.needed.filter(isNeeded);
    for (const partition of this.partitions) {
      const log = this.#logOf(partition);
      let from = 0;
      for (const { offset } of this.needed.filter((record) => record.partition === partition)) {
        log.discard(from, offset);
        from = offset + 1;
      }
      log.discard(from, log.nextOffset);
    }
  }

  async split(takesNewLane: boolean): Promise<void> {
    if (this.#laneCount === GROUPS / 2) return;
    await this.rig.journal.close();
    if (takesNewLane) this.#lane += this.#laneCount;
    this.#laneCount *= 2;
    if (takesNewLane) {
      const source = openMemoryStore(this.disk);
      this.disk = new MemoryDisk();
      await forkStore(source, openMemoryStore(this.disk), (group) => group % this.#laneCount === this.#lane);
    }
    this.start();
  }

  async restoreBackup(): Promise<void> {
    const { journal } = this.rig;
    this.disk = new MemoryDisk();
    assert.ok(await copyByBackup({ journal, work: () => this.work(1), onSnapshot: () => {}, interruptAfter: 1 }, this.disk));
    await journal.close();
    this.start();
  }

  async work(turns: number): Promise<void> {
    for (let turn = 0; turn < turns; turn += 1) {
      this.rig.journal.flush();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  check(): void {
    for (const { partition, offset, value } of this.needed) {
      let found: unknown = null;
      this.#logOf(partition).read(offset, 1, (batch) => {
        if (!batch.seekOffset(offset)) return false;
        const { recordsBytes, keyOffset, valueOffset, valueLength, headersCount } = batch;
        const text = Buffer.from(recordsBytes.subarray(valueOffset, valueOffset + valueLength)).toString();
        found = [recordsBytes[keyOffset], text === value, headersCount];
        return false;
      });
      assert.deepEqual(found, [partition, true, 1], `offset ${offset} of partition ${partition}`);
    }
    assert.equal(this.rig.journal.corruptEntries, 0);
  }

  #logOf(partition: number): PartitionLog {
    return this.rig.journal.partition(STREAM, partition, SETTINGS);
  }
}

async function play(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const world = new World();
  for (let step = 0; step < STEPS; step += 1) {
    const action = random.below(40);
    const some = world.partitions.filter(() => random.below(3) === 0);
    const number = step >> 1; // Consecutive commits have the same value.
    if (action < 20) await world.publish(some, number);
    else if (action < 25) world.keepOnly(() => random.below(3) === 0);
    else if (action < 29) await world.rig.elapse(11_000);
    else if (action < 33) {
      // The next step may meet a rewrite that is half done.
      world.rig.clock.advance(5000);
      world.rig.journal.onTick(world.rig.clock.nowMs());
      await world.work(random.below(8));
    } else if (action < 36) {
      world.store.hold();
      world.append(some, number);
      world.rig.journal.flush();
      const kept = random.below(3);
      await world.store.crash((waiting) => waiting < kept);
      world.start();
    } else if (action < 38) {
      world.store.fillDisk();
      world.append(some, number);
      await world.rig.settle();
      world.store.freeDisk();
      await world.rig.elapse(3000);
    } else if (action === 38) await world.split(random.below(3) > 0);
    else await world.restoreBackup();
    world.check();
  }
  world.keepOnly(() => false);
  await world.rig.elapse(20_000);
  // The active segment stays, and so does the one with the highest number.
  assert.ok(world.disk.segments.size <= 2, `${world.disk.segments.size} segments are left`);
  assert.equal(world.rig.journal.pendingBytes, 0);
  await world.rig.journal.close();
}

test('shared values: none is lost or leaked by rewrites, crashes, full disks, splits and backups', async () => {
  for (let seed = 1; seed <= RUNS; seed += 1)
    await play(seed).catch((error: Error) => Promise.reject(new Error(`seed ${seed}: ${error.message}`, { cause: error })));
});

test('shared values: a segment has one copy, and after a split a rewrite keeps only the value that is needed', async () => {
  const world = new World();
  for (let number = 0; number < 9; number += 1) await world.publish(world.partitions, number);
  assert.ok(world.disk.bytesUsed < 9 * VALUE_BYTES * 1.5, `${world.disk.bytesUsed} bytes`);
  await world.split(true);
  await world.restoreBackup();
  world.check();
  const [first] = world.needed;
  world.keepOnly((record) => record === first);
  await world.rig.elapse(30_000);
  world.check();
  // The partition's last record stays too.
  assert.ok(world.disk.bytesUsed < 3 * VALUE_BYTES, `${world.disk.bytesUsed} bytes`);
  const [{ segmentsRewritten }] = world.rig.journal.lanes;
  await world.rig.elapse(90_000);
  assert.equal(world.rig.journal.lanes[0].segmentsRewritten, segmentsRewritten);
  await world.rig.journal.close();
});

test('shared values: a view that comes for many partitions is compared once, and an idle value is forgotten', (t) => {
  const values = new SharedValues({ commitsLost: 0 });
  const first = values.intern(Buffer.alloc(VALUE_BYTES, 1));
  const equals = t.mock.method(first.bytes, 'equals');
  const view = Buffer.alloc(VALUE_BYTES, 1);
  for (let partition = 0; partition < PARTITIONS; partition += 1) assert.equal(values.intern(view), first);
  assert.equal(equals.mock.callCount(), 1);
  for (let tick = 0; tick < 20; tick += 1) values.onTick();
  const again = values.intern(Buffer.from(view));
  assert.notEqual(again, first);
  assert.deepEqual(again.bytes, view);
});

test('shared values: views that take turns are copied once each, although they exceed the memory for recent values', () => {
  const values = new SharedValues({ commitsLost: 0 });
  const views = [1, 2, 3].map((fill) => Buffer.alloc(12 * 2 ** 20, fill));
  const copies = new Set();
  for (let partition = 0; partition < 4; partition += 1) for (const view of views) copies.add(values.intern(view));
  assert.equal(copies.size, views.length);
});
