import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import type { TieringLimits } from '../../../src/journal/tiering/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { isNotLoaded, unlessNotLoaded } from '../../../src/storage/ports.js';
import { countOf } from '../../durability/run-options.js';
import { TEST_SEED } from '../../seed.js';
import { JournalRig, SETTINGS } from '../log/rig.js';
import { MemoryRemote } from './memory-remote.js';

const TIERED: PartitionSettings = { ...SETTINGS, tier: { mode: 'behind', localTimeMs: 1, localBytes: 0 } };
const LIMITS: TieringLimits = {
  objectBytes: 600_000,
  uploadIntervalMs: 2000,
  directIntervalMs: 200,
  deleteGraceMs: 5000,
  orphanGraceMs: 8000,
  evictBelowBytes: 0,
};
const [HISTORY, LOCAL] = [1, 2];
const PARTITIONS = [0, 1, 2];

/** A journal of one group with a tiered stream and a local one, whose records share entries. */
class World {
  readonly remote = new MemoryRemote();
  readonly disk = new MemoryDisk();
  readonly deleted = new Set<number>();
  readonly written: string[][] = [[], [], []];
  readonly local: string[] = [];
  settings = TIERED;
  limits = LIMITS;
  rig = this.#open(this.disk);

  constructor() {
    this.remote.nowMs = () => this.rig.clock.nowMs();
  }

  /** The process is killed, and another one opens the disk. */
  async restart(disk = this.disk): Promise<void> {
    const { journal, clock } = this.rig;
    journal.state = 'failed';
    await journal.close();
    this.rig = this.#open(disk);
    this.rig.clock.setEpoch(clock.nowMs());
    for (const partition of PARTITIONS) this.partition(partition);
  }

  partition(partition: number) {
    return this.rig.journal.partition(HISTORY, partition, this.settings);
  }

  /** @param isIndexed a session wants the records of partition 1. */
  async write(commits: number, isIndexed = false): Promise<void> {
    for (let commit = 0; commit < commits; commit += 1) {
      for (const partition of PARTITIONS) {
        const values = [0, 1].map((more) => `${partition}.${this.written[partition].length + more}`.padEnd(5000));
        this.rig.append(HISTORY, partition, values, 'k', this.settings);
        this.written[partition].push(...values);
        const log = this.partition(partition);
        if (isIndexed && partition === 1) log.group.openIndex('session').add(log.open(this.rig.clock.nowMs()), 0, 2);
      }
      if (this.local.length < 10) this.rig.append(LOCAL, 0, this.local.slice(this.local.push(`local ${commit}`) - 1));
      this.rig.clock.advance(1);
      await this.rig.settle();
    }
  }

  /** Repeats a read until its pages are loaded. */
  async loaded<Result>(read: () => Result): Promise<Result> {
    for (let tries = 0; tries < 500; tries += 1) {
      const found = unlessNotLoaded(() => [read()], null);
      if (found !== null) return found[0];
      this.rig.journal.remoteReader.onTick();
      await new Promise(setImmediate);
    }
    assert.fail('the records were never loaded');
  }

  async expectAll(): Promise<void> {
    for (const partition of PARTITIONS) {
      const { logStart } = this.partition(partition);
      const values = await this.loaded(() => this.rig.read(HISTORY, partition, logStart, this.settings));
      assert.deepEqual(values.map(short), this.written[partition].slice(logStart).map(short));
    }
    assert.deepEqual(this.rig.read(LOCAL, 0), this.local);
  }

  get localBytes(): number {
    return this.rig.journal.lanes[0].store.list().reduce((sum, { bytes }) => sum + bytes, 0);
  }

  expectStoreAsManifest(): void {
    const named = this.rig.journal.tiering.objects(null, '', 10_000).map(({ name }) => name);
    assert.deepEqual([...this.remote.objects.keys()].sort(), named);
  }

  #open(disk: MemoryDisk): JournalRig {
    const { remote, limits: tiering, deleted } = this;
    return new JournalRig({ store: openMemoryStore(disk), groupCount: 1, segmentBytes: 400_000, remote, tiering, deleted });
  }
}

const short = (value: string): string => `${value.trimEnd()} ${value.length}`;

async function evictedWorld(isIndexed = false): Promise<World> {
  const world = new World();
  await world.write(100, isIndexed);
  await world.rig.elapse(30_000);
  assert.ok(world.partition(0).localStart > 150, 'most records are evicted');
  return world;
}

test('tiering: records leave the disk after their upload, and are read back, also after a restart', async () => {
  const world = await evictedWorld();
  assert.ok(world.localBytes < 600_000, `${world.localBytes} of 3 MB are left`);
  const { bytes, records } = world.partition(0);
  assert.equal(records, 200);
  await world.expectAll();
  await world.restart();
  assert.deepEqual([world.partition(0).bytes, world.partition(0).highWatermark], [bytes, 200]);
  await world.write(3);
  await world.expectAll();
  const startMs = world.rig.clock.nowMs() - 30_103;
  assert.equal((await world.loaded(() => world.partition(2).offsetForTimestamp(startMs + 40)))?.offset, 80);
  world.expectStoreAsManifest();
});

test('tiering: a reader by sequence waits for a store that is away, and then gets every record', async () => {
  const world = await evictedWorld(true);
  await world.restart();
  await world.rig.elapse(10_000);
  assert.ok(world.localBytes < 600_000, 'only the footers stay for the index');
  const { group } = world.partition(1);
  const sequences = new Float64Array(300);
  assert.equal(group.openIndex('session').read(1, sequences), 200);
  const offsets: number[] = [];
  const read = (): number => group.readRecords(sequences, offsets.length, 200, 1 << 30, (_, __, { offset }) => offsets.push(offset) > 0);
  world.remote.isAway = true;
  for (let minute = 0; minute < 3; minute += 1) {
    assert.throws(read, isNotLoaded);
    assert.throws(() => world.rig.read(HISTORY, 0, 0, TIERED), isNotLoaded);
    assert.throws(() => world.partition(0).offsetForTimestamp(0), isNotLoaded);
    await world.rig.elapse(60_000);
  }
  assert.deepEqual(world.rig.read(LOCAL, 0), world.local, 'other streams do not wait');
  world.remote.isAway = false;
  while (offsets.length < 200) assert.ok((await world.loaded(read)) > 0);
  assert.deepEqual(offsets, [...offsets.keys()]);
});

test('tiering: a missing or damaged object holds its readers until it is back', async () => {
  const world = await evictedWorld();
  const { name } = world.partition(0).remote?.parts[0].object ?? assert.fail('it has parts');
  const object = world.remote.objects.get(name) ?? assert.fail('it is stored');
  for (const spoil of [
    () => world.remote.objects.delete(name),
    () => world.remote.objects.set(name, { ...object, bytes: Buffer.alloc(9) }),
  ]) {
    spoil();
    await assert.rejects(world.expectAll(), /never loaded/);
  }
  world.remote.objects.set(name, object);
  await world.expectAll();
});

test('tiering: nothing is evicted while uploads fail, and what they left behind goes after its grace period', async () => {
  const world = new World();
  world.remote.losesAnswers = true;
  await world.write(100);
  await world.rig.elapse(6000);
  assert.equal(world.rig.journal.tiering.evict(null, false), 0);
  assert.deepEqual([world.partition(0).localStart, world.rig.journal.tiering.status().uploadFault], [0, 'the store did not answer']);
  const { orphans, waiting } = await world.rig.journal.tiering.collect(true);
  assert.deepEqual([orphans, waiting > 0], [0, true]);
  world.remote.losesAnswers = false;
  await world.rig.elapse(40_000);
  assert.equal(world.rig.journal.tiering.status().streams[0].lagBytes, 0);
  world.expectStoreAsManifest();
  await world.expectAll();
});

test('tiering: retention and the deletion of a stream reach the store, but only after the grace period', async () => {
  const world = await evictedWorld();
  const stored = world.remote.objects.size;
  world.settings = { ...TIERED, retention: { timeMs: 0, bytes: 0, records: 50 } };
  for (const partition of PARTITIONS) world.partition(partition);
  await world.rig.elapse(4000);
  assert.equal(world.remote.objects.size, stored);
  await world.rig.elapse(10_000);
  const { logStart } = world.partition(0);
  assert.ok(logStart > 75 && logStart <= 150 && world.remote.objects.size < stored, `it begins at ${logStart}`);
  await world.restart();
  world.expectStoreAsManifest();
  await world.expectAll();
  world.deleted.add(HISTORY);
  world.rig.journal.onStreamsDeleted();
  await world.rig.elapse(10_000);
  assert.equal(world.remote.objects.size, 0);
});

test('tiering: a journal that has lost its manifest deletes nothing', async () => {
  const world = await evictedWorld();
  const names = [...world.remote.objects.keys()];
  await world.restart(new MemoryDisk());
  await world.write(20);
  await world.rig.elapse(60_000);
  assert.ok(world.remote.objects.size > names.length && names.every((name) => world.remote.objects.has(name)));
});

test('tiering: local retention and a store that needs time keep records on the disk, unless it is short of space', async () => {
  const world = new World();
  world.remote.settleMs = 3_600_000;
  await world.write(100);
  await world.rig.elapse(20_000);
  assert.deepEqual([world.partition(0).uploadedEnd, world.partition(0).localStart], [200, 0]);
  world.settings = { ...SETTINGS, tier: { mode: 'behind', localTimeMs: 0, localBytes: 500_000 } };
  world.remote.settleMs = 0;
  await world.restart();
  await world.rig.elapse(5000);
  const { localBytes } = world.partition(0);
  assert.ok(localBytes >= 500_000 && localBytes < 700_000, `${localBytes} bytes are local`);
  world.remote.settleMs = 3_600_000;
  world.limits = { ...LIMITS, evictBelowBytes: Number.MAX_VALUE };
  await world.restart();
  world.rig.journal.lanes[0].store.freeBytes = () => 1 << 30;
  await world.rig.elapse(5000);
  assert.ok(world.partition(0).localStart > 150);
  await world.expectAll();
});

test('tiering: after kills at random moments, and outages of the store, all records are there and the store agrees with the manifest', async () => {
  for (let seed = TEST_SEED; seed < TEST_SEED + countOf('TIERING_SEEDS', 3); seed += 1) {
    const random = new SeededRandom(seed);
    const world = new World();
    for (let life = 0; life < 12; life += 1) {
      world.remote.isAway = random.below(6) === 0;
      world.remote.losesAnswers = random.below(6) === 0;
      await world.write(random.below(15), true);
      if (random.below(4) === 0) world.rig.journal.truncate(world.partition(2).key, random.below(world.written[2].length + 1));
      await world.rig.elapse(1000 * random.below(8));
      world.rig.clock.advance(1000);
      world.rig.journal.onTick(world.rig.clock.nowMs());
      for (let turns = random.below(12); turns > 0; turns -= 1) {
        world.rig.journal.flush();
        await new Promise(setImmediate);
      }
      await world.restart();
    }
    Object.assign(world.remote, { isAway: false, losesAnswers: false });
    await world.rig.elapse(40_000);
    assert.deepEqual([world.partition(0).logStart, world.partition(0).localStart > 0], [0, true], `seed ${seed}`);
    await world.expectAll();
    world.expectStoreAsManifest();
  }
});
