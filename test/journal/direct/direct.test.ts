import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import type { UploadedBatch } from '../../../src/journal/direct/ports.js';
import { DIRECT_OWN_TABLE } from '../../../src/journal/log/own-tables.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { forkStore } from '../../../src/journal/split/fork-store.js';
import { TIERING_LIMITS_DEFAULT } from '../../../src/journal/tiering/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { ObjectError } from '../../../src/storage/objects/ports.js';
import { isNotLoaded, unlessNotLoaded } from '../../../src/storage/ports.js';
import { countOf } from '../../durability/run-options.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { TEST_SEED } from '../../seed.js';
import { JournalRig, SETTINGS } from '../log/rig.js';
import { MemoryRemote } from '../tiering/memory-remote.js';

const DIRECT: PartitionSettings = { ...SETTINGS, tier: { mode: 'direct', localTimeMs: 0, localBytes: 0 } };
const LIMITS = { ...TIERING_LIMITS_DEFAULT, directIntervalMs: 0, uploadIntervalMs: 4000, deleteGraceMs: 2000, evictBelowBytes: 0 };
const STREAM = 1;
const PARTITIONS = [0, 1, 2];
const VALUE_BYTES = 5000;
/** Long enough for gathering, for the end of an epoch, and for the grace period. */
const COLLECTED_MS = 25_000;

/** A lane of two log groups with one direct stream. */
class World {
  readonly remote = new MemoryRemote();
  readonly disk = new MemoryDisk();
  readonly deleted = new Set<number>();
  readonly written: string[][] = [[], [], []];
  settings = DIRECT;
  /** Uploads of parts fail, and those of direct objects do not. */
  refusesParts = false;
  rig = this.#open();

  constructor() {
    const upload = this.remote.upload.bind(this.remote);
    this.remote.upload = (name, pieces) =>
      this.refusesParts && name.startsWith('parts/') ? Promise.reject(new ObjectError('denied', 'no parts')) : upload(name, pieces);
  }

  get directObjects(): string[] {
    return [...this.remote.objects.keys()].filter((name) => name.startsWith('direct/'));
  }

  partition(partition: number) {
    return this.rig.journal.partition(STREAM, partition, this.settings);
  }

  async restart(): Promise<void> {
    const { journal, clock } = this.rig;
    journal.state = 'failed';
    await journal.close();
    this.rig = this.#open();
    this.rig.clock.setEpoch(clock.nowMs());
    for (const partition of PARTITIONS) this.partition(partition);
  }

  upload(partition: number, values: readonly string[]): Promise<UploadedBatch | null> {
    const writer = new BatchWriter();
    const nowMs = this.rig.clock.nowMs();
    writer.begin(0, nowMs);
    for (const value of values) writer.append(nowMs, null, 0, 0, Buffer.from(value.padEnd(VALUE_BYTES)), 0, VALUE_BYTES, null, 0, 0);
    writer.finish();
    const { directUploads } = this.partition(partition).group;
    return new Promise((done) => {
      directUploads.add({ close: () => writer.bytes.slice(0, writer.length), done });
      directUploads.grow(writer.length);
      this.rig.journal.flush();
    });
  }

  /** Each object has two records of each partition. A session wants those of partition 1. */
  async write(objects: number): Promise<void> {
    for (let object = 0; object < objects; object += 1) {
      const values = PARTITIONS.map((partition) => [0, 1].map((more) => `${partition}.${this.written[partition].length + more}`));
      const uploads = await Promise.all(PARTITIONS.map((partition) => this.upload(partition, values[partition])));
      for (const [partition, uploaded] of uploads.entries()) {
        const log = this.partition(partition);
        assert.ok(uploaded !== null && log.group.directUploads.isKept(uploaded));
        const batch = log.appendReference(uploaded, false);
        if (partition === 1) log.group.openIndex('session').add(batch, 0, 2);
        this.written[partition].push(...values[partition]);
      }
      this.rig.clock.advance(1);
      await this.rig.settle();
    }
  }

  async loaded<Result>(read: () => Result): Promise<Result> {
    for (let tries = 0; tries < 500; tries += 1) {
      const found = unlessNotLoaded(() => [read()], null);
      if (found !== null) return found[0];
      this.rig.journal.remoteReader.onTick();
      await new Promise(setImmediate);
    }
    assert.fail('the records were never loaded');
  }

  /** Reads every record by its offset, and those of the session by their sequences. */
  async expectAll(): Promise<void> {
    for (const partition of PARTITIONS) {
      const values = await this.loaded(() => this.rig.read(STREAM, partition, 0, this.settings));
      assert.deepEqual(
        values.map((value) => value.trimEnd()),
        this.written[partition],
      );
    }
    const { group } = this.partition(1);
    const sequences = new Float64Array(this.written[1].length);
    assert.equal(group.openIndex('session').read(1, sequences), sequences.length);
    const offsets: number[] = [];
    for (let at = 0; at < sequences.length;)
      at += await this.loaded(() =>
        group.readRecords(sequences, at, sequences.length, 1 << 30, (_, __, { offset }) => offsets.push(offset) > 0),
      );
    assert.deepEqual(offsets, [...sequences.keys()]);
  }

  #open(): JournalRig {
    const { remote, deleted } = this;
    return new JournalRig({ store: openMemoryStore(this.disk), groupCount: 2, segmentBytes: 5000, remote, tiering: LIMITS, deleted });
  }
}

test('direct: the log has only references, and readers get the batches from memory or wait for the store', async () => {
  const world = new World();
  const startMs = world.rig.clock.nowMs();
  await world.write(40);
  assert.equal(world.directObjects.length, 40, 'the groups of a lane share their objects');
  const { localBytes, bytes, lagBytes } = world.partition(0);
  assert.ok(localBytes < 40 * 150 && bytes > 80 * VALUE_BYTES && lagBytes === bytes, `${localBytes} of ${bytes} bytes are local`);
  world.remote.isAway = true;
  await world.expectAll();
  await world.restart();
  assert.throws(() => world.rig.read(STREAM, 0, 0, DIRECT), isNotLoaded);
  assert.throws(() => world.partition(0).offsetForTimestamp(startMs), isNotLoaded);
  await assert.rejects(world.expectAll(), /never loaded/);
  world.remote.isAway = false;
  await world.expectAll();
  assert.equal((await world.loaded(() => world.partition(2).offsetForTimestamp(startMs + 30)))?.offset, 60);
});

test('direct: objects are deleted only when parts have their records, also after the tier is turned off', async () => {
  const world = new World();
  world.refusesParts = true;
  await world.write(20);
  world.settings = SETTINGS;
  await world.restart();
  await world.rig.elapse(2 * COLLECTED_MS);
  assert.equal(world.directObjects.length, 20);
  world.refusesParts = false;
  await world.rig.elapse(2 * COLLECTED_MS);
  assert.deepEqual([world.directObjects, world.partition(0).lagBytes], [[], 0]);
  await world.restart();
  await world.expectAll();
});

for (const version of ['this', 'an older'])
  test(`direct: after a split, the objects of ${version} version stay until the new lane has gathered its records`, async () => {
    const world = new World();
    await world.write(5);
    if (version !== 'this') world.rig.journal.groups[0].table(DIRECT_OWN_TABLE).delete('lanes');
    await world.rig.journal.close();
    const stores = [openMemoryStore(world.disk), openMemoryStore()];
    await forkStore(stores[0], stores[1], (group) => group === 1);
    const rigs = stores.map(
      (store, lane) => new JournalRig({ store, lane, laneCount: 2, groupCount: 2, remote: world.remote, tiering: LIMITS }),
    );
    const [former, added] = rigs;
    const rigOf = (partition: number): JournalRig => rigs[former.journal.groupOf(STREAM, partition)];
    for (const partition of PARTITIONS) rigOf(partition).journal.partition(STREAM, partition, DIRECT);
    former.journal.tiering.otherLanes = {
      askGathered: (group, laneCount, done) => done(added.journal.tiering.hasGathered(group, laneCount)),
    };
    await former.elapse(2 * COLLECTED_MS);
    assert.equal(world.directObjects.length, 5);

    await added.elapse(COLLECTED_MS);
    assert.equal(added.journal.tiering.hasGathered(1, 4), false, 'a lane that has not split yet cannot answer for its successors');
    await former.elapse(COLLECTED_MS);
    assert.deepEqual(world.directObjects, []);
    for (const partition of PARTITIONS) {
      world.rig = rigOf(partition);
      const values = await world.loaded(() => world.rig.read(STREAM, partition, 0, DIRECT));
      assert.deepEqual(
        values.map((value) => value.trimEnd()),
        world.written[partition],
      );
    }
  });

test('direct: an object without a reference is collected, and a late reference to it is refused', async () => {
  const world = new World();
  const late = (await world.upload(0, ['late'])) ?? assert.fail('it is uploaded');
  await world.rig.elapse(COLLECTED_MS);
  assert.deepEqual([world.directObjects, world.partition(0).group.directUploads.isKept(late)], [[], false]);
  await world.write(1);
  await world.expectAll();
});

test('direct: a leader that cannot commit deletes nothing', async () => {
  const world = new World();
  await world.upload(0, ['a successor may refer to an object of this epoch']);
  await world.rig.settle();
  world.rig.journal.flush = () => {};
  await world.rig.elapse(4 * COLLECTED_MS);
  await world.rig.journal.tiering.collect(false);
  assert.equal(world.directObjects.length, 1);
});

test('direct: nothing is uploaded to a folder that a crash would forget', async () => {
  const world = new World();
  const { journal } = world.rig;
  const flush = journal.flush.bind(journal);
  journal.flush = () => {};
  const uploading = world.upload(0, ['first']);
  await pass(20);
  assert.deepEqual(world.directObjects, []);
  flush();
  assert.deepEqual([(await uploading)?.range.name], world.directObjects);
});

test('direct: the objects of a deleted stream are collected', async () => {
  const world = new World();
  world.refusesParts = true;
  await world.write(3);
  world.deleted.add(STREAM);
  world.rig.journal.onStreamsDeleted();
  await world.rig.elapse(COLLECTED_MS);
  assert.deepEqual(world.directObjects, []);
});

test('direct: uploads end in the order of their batches, and when the oldest fails, so do those behind it', async () => {
  const world = new World();
  const upload = world.remote.upload;
  const requests: (() => void)[] = [];
  world.remote.upload = (name, pieces) => new Promise((resolve) => requests.push(() => resolve(upload(name, pieces))));
  const ends: string[] = [];
  for (const name of ['first', 'second', 'third', 'fourth']) {
    const count = requests.length;
    void world.upload(0, [name]).then((uploaded) => ends.push(`${name} ${uploaded === null ? 'failed' : 'stored'}`));
    await eventually('its request has begun', () => requests.length > count, 20_000);
  }
  for (const at of [3, 1]) requests[at]();
  await world.rig.elapse(1000);
  assert.equal(ends.length, 0);
  requests[0]();
  await world.rig.elapse(20_000);
  requests[2]();
  await world.rig.elapse(1000);
  assert.deepEqual(ends, ['first stored', 'second stored', 'third failed', 'fourth failed']);
});

test('direct: a failed upload is repeated under another name', async () => {
  const world = new World();
  world.remote.losesAnswers = true;
  const uploading = world.upload(0, ['patient']);
  await eventually('the first attempt has failed', () => world.directObjects.length > 0, 20_000);
  world.remote.losesAnswers = false;
  assert.equal((await uploading)?.range.name, world.directObjects.at(-1));
  assert.ok(world.directObjects.length > 1);
});

test('direct: after kills at random moments all records are there, and no direct object is left', async () => {
  for (let seed = TEST_SEED; seed < TEST_SEED + countOf('TIERING_SEEDS', 3); seed += 1) {
    const random = new SeededRandom(seed);
    const world = new World();
    for (let life = 0; life < 12; life += 1) {
      world.refusesParts = random.below(4) === 0;
      await world.write(1 + random.below(4));
      if (random.below(2) === 0) await world.upload(0, ['its leader dies before the append']);
      await world.rig.elapse(1000 * random.below(16));
      world.rig.clock.advance(1000);
      world.rig.journal.onTick(world.rig.clock.nowMs());
      for (let turns = random.below(12); turns > 0; turns -= 1) {
        world.rig.journal.flush();
        await new Promise(setImmediate);
      }
      await world.restart();
      if (random.below(3) === 0) await world.expectAll();
    }
    world.refusesParts = false;
    await world.rig.elapse(COLLECTED_MS);
    assert.deepEqual(world.directObjects, [], `seed ${seed}`);
    await world.expectAll();
  }
});
