import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { verifyLane } from '../../../src/journal/verify/verify-lane.js';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import { AHEAD_FILE, segmentName, TABLE_FILE } from '../../../src/storage/lmdb/names.js';
import { RawClient } from '../../clients/raw-client.js';
import { run } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { JournalRig, SETTINGS } from '../../journal/log/rig.js';
import { TEST_SEED } from '../../seed.js';
import { copyLane, newDirectory, segmentPath, summed } from '../../storage/lmdb/lane-directory.js';

const [KEPT, SHORT_LIVED, COMPACTED] = [1, 2, 3];
const SETTINGS_OF: Readonly<Record<number, PartitionSettings>> = {
  [KEPT]: SETTINGS,
  [SHORT_LIVED]: { ...SETTINGS, retention: { timeMs: 5000, bytes: 0, records: 0 } },
  [COMPACTED]: { ...SETTINGS, isCompacted: true, tombstoneMs: 1000 },
};

function rigOn(directory: string, segmentBytes = 1 << 13): JournalRig {
  return new JournalRig({ store: openLmdbStore({ directory, flushDeadlineMs: 30_000 }), groupCount: 2, segmentBytes });
}

async function commit(rig: JournalRig, stream: number, count: number, bytes = 10): Promise<void> {
  for (let i = 0; i < count; i += 1) {
    rig.append(stream, 0, ['x'.repeat(bytes)], 'key', SETTINGS_OF[stream]);
    await rig.settle();
  }
}

/** All findings but those about checksums that were still to be made. */
async function findingsOf(directory: string): Promise<string[]> {
  const found: string[] = [];
  await verifyLane(
    directory,
    ({ kind, what }) => kind !== 'unsummed' && found.push(`${kind}: ${what.replace(/group \d+/, 'group')}`),
    (stream) => (stream === COMPACTED ? null : `stream-${stream}`),
  );
  return found;
}

/** Three sealed segments with one record each, and an empty active one. */
async function sealedLane(context: TestContext): Promise<string> {
  const directory = newDirectory(context);
  const rig = rigOn(directory);
  await commit(rig, KEPT, 3, 1 << 13);
  await summed(directory, [1, 2, 3]);
  await rig.journal.close();
  return directory;
}

test(`verify: what compaction and retention removed is not reported (TEST_SEED=${TEST_SEED})`, async (context) => {
  const random = new SeededRandom(TEST_SEED);
  const directory = newDirectory(context);
  let [rewritten, removed] = [0, 0];
  for (let life = 0; life < 4; life += 1) {
    const rig = rigOn(directory);
    for (let step = 0; step < 12; step += 1) {
      const stream = [KEPT, SHORT_LIVED, SHORT_LIVED, COMPACTED, COMPACTED][random.below(5)];
      if (random.below(3) === 0) rig.journal.groups[random.below(2)].table('state').put('key', Uint8Array.of(step));
      await commit(rig, stream, 1 + random.below(5), stream === KEPT ? 10 : 3000);
      await rig.elapse(4000);
    }
    await rig.journal.close();
    rewritten += rig.journal.lanes[0].segmentsRewritten;
    removed += rig.journal.lanes[0].segmentsRemoved;
    assert.deepEqual(await findingsOf(directory), []);
    const crashed = copyLane(context, directory);
    writeFileSync(join(crashed, AHEAD_FILE), ''); // Offsets are checked too if the end was not orderly.
    assert.deepEqual(await findingsOf(crashed), []);
  }
  assert.ok(rewritten + removed > 0);
});

test('verify: a sealed segment that is missing is a loss, also the first one', async (context) => {
  const directory = await sealedLane(context);
  for (const id of [1, 2]) {
    const copy = copyLane(context, directory);
    rmSync(segmentPath(copy, id));
    const offsets = `lost: offsets ${id - 1} to ${id - 1} of partition 0 of stream "stream-1" are missing`;
    assert.deepEqual(await findingsOf(copy), [offsets, 'lost: is missing']);
  }
});

test('verify: the last records of a partition are missed too, with their sealed segment or the active one', async (context) => {
  const directory = await sealedLane(context);
  const copy = copyLane(context, directory);
  rmSync(segmentPath(copy, 3));
  assert.deepEqual(await findingsOf(copy), ['lost: is missing']);
  rmSync(segmentPath(directory, 4));
  assert.deepEqual(await findingsOf(directory), ['lost: the active segment is missing, with the newest records']);
});

test('verify: a copy whose segment is older than its write-ahead log has lost the entries between them', async (context) => {
  const directory = newDirectory(context);
  const first = rigOn(directory);
  await commit(first, COMPACTED, 2);
  await first.journal.close();
  const copy = copyLane(context, directory);
  const second = rigOn(directory, 1 << 20);
  await commit(second, COMPACTED, 3);
  await second.journal.close();
  const third = rigOn(directory, 1 << 20);
  await commit(third, COMPACTED, 1);
  copyFileSync(join(directory, AHEAD_FILE), join(copy, AHEAD_FILE));
  await third.journal.close();
  const lost = ['lost: entries 3 to 5 of log group are missing'];
  assert.deepEqual(await findingsOf(copy), lost);
  await rigOn(copy).journal.close();
  assert.deepEqual(await findingsOf(copy), lost, 'a start does not hide it');
});

test('verify: a copy whose segment is older than the checkpoint of its tables has lost the last entries', async (context) => {
  const directory = newDirectory(context);
  const first = rigOn(directory);
  await commit(first, KEPT, 2);
  await first.journal.close();
  const copy = copyLane(context, directory);
  const second = rigOn(directory, 1 << 20);
  const { group } = second.journal.partition(KEPT, 0, SETTINGS);
  group.table('state').put('key', Uint8Array.of(1));
  await commit(second, KEPT, 3);
  while (group.tables.position < 5) {
    group.tables.requestCheckpoint();
    await second.elapse(1000);
  }
  await second.journal.close();
  copyFileSync(join(directory, TABLE_FILE), join(copy, TABLE_FILE));
  assert.deepEqual(await findingsOf(copy), ['lost: entries 3 to 5 of log group are missing']);
});

test('journal verify: a missing segment or lane exits with 1, and repair sets nothing aside for it', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3', 'journal.segment_bytes=1MiB');
  const client = await RawClient.connect(context, broker.url);
  for (let id = 1; id <= 4; id += 1) await client.publish({ topic: 'orders', payload: 'x'.repeat(600_000), qos: 1 }, id);
  const journal = join(broker.dataPath, 'journal');
  const lanes = ['lane-0', 'lane-1', 'lane-2'].map((name) => join(journal, name));
  const lane = lanes.find((path) => readdirSync(path).includes(segmentName(2))) ?? assert.fail('no segment was closed');
  await summed(lane, [1, 2]);
  assert.equal(await broker.stop(), 0);
  const sound = await run(broker, 'journal', 'verify');
  assert.equal(sound.code, 0);
  assert.match(sound.out, /^OK: 3 lanes, .*\n$/);

  rmSync(segmentPath(lane, 1));
  const before = readdirSync(lane);
  for (const args of [['verify'], ['repair', '--yes']]) {
    const { code, out } = await run(broker, 'journal', ...args);
    assert.equal(code, 1);
    assert.match(out, /\nlost {2}lane-\d\/segment-0000000002.mdb: offsets 0 to 1 of partition \d+ of stream "mqtt" are missing\n/);
  }
  assert.deepEqual(readdirSync(lane), before);

  renameSync(lane, join(journal, 'elsewhere'));
  const { code, out } = await run(broker, 'journal', 'verify');
  assert.equal(code, 1);
  assert.match(out, /\nlost {2}lane-\d: the directory of the lane is missing\n$/);
});
