import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { endMarker } from '../../../src/journal/batch/end-marker.js';
import { AT, ATTRIBUTE, writeI16, writeI64 } from '../../../src/journal/batch/layout.js';
import { sealBatch } from '../../../src/journal/batch/seal.js';
import { captureGroup } from '../../../src/journal/checkpoints/capture.js';
import { decodeGroupCheckpoint } from '../../../src/journal/checkpoints/group-checkpoint.js';
import { readHistoryRow, writeHistoryRow } from '../../../src/journal/checkpoints/history-row.js';
import { seedGroup } from '../../../src/journal/checkpoints/seed-group.js';
import type { Partition } from '../../../src/journal/log/partition.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { ObjectError } from '../../../src/storage/objects/ports.js';
import { unlessNotLoaded } from '../../../src/storage/ports.js';
import { WireViolation } from '../../../src/wire/violation.js';
import { CheckpointWorld, FOLDER, STREAM, TIERED } from './checkpoint-world.js';

const numbersOf = async (world: CheckpointWorld): Promise<number[]> => (await world.names()).map(({ number }) => number);

test('checkpoints: none is written while nothing is tiered or nothing changes, and the last three stay', async () => {
  const world = new CheckpointWorld();
  world.isTiered = false;
  world.rig.append(STREAM + 1, 0, ['local']);
  world.group.table('group-offset').put('a', Uint8Array.of(1));
  await world.rig.elapse(10_000);
  assert.equal(world.remote.objects.size, 0);
  world.isTiered = true;
  world.group.table('direct-references').put('a', Uint8Array.of(1));
  for (const value of ['a', 'b', 'c', 'd']) await world.write([value]);
  const numbers = await numbersOf(world);
  assert.deepEqual(numbers, [numbers[0], numbers[0] - 1, numbers[0] - 2]);
  await world.rig.elapse(20_000);
  assert.deepEqual(await numbersOf(world), numbers);
  assert.ok((world.rig.journal.tiering.status().checkpoint?.ageMs ?? Number.NaN) <= 3000, 'an unchanged checkpoint counts as fresh');
  const { objects, partitions, rows } = await world.newest();
  assert.deepEqual([objects.length, partitions.length, partitions[0].highWatermark], [4, 1, 4]);
  assert.deepEqual(rows, [{ table: 'group-offset', key: 'a', value: Buffer.of(1) }]);
});

test('checkpoints: every flipped bit and every cut is noticed', async () => {
  const world = new CheckpointWorld();
  await world.write(['a']);
  const bytes = world.remote.objects.get((await world.names())[0].name)?.bytes ?? assert.fail('it is stored');
  for (let at = 0; at < bytes.length; at += 1) {
    assert.throws(() => decodeGroupCheckpoint(bytes.subarray(0, at)), WireViolation);
    assert.throws(() => decodeGroupCheckpoint(bytes.map((byte, place) => (place === at ? byte ^ (1 << (at % 8)) : byte))), WireViolation);
  }
});

test('checkpoints: a row that is captured and then lost with its commit never gets into the store', async () => {
  const world = new CheckpointWorld();
  await world.write(['a']);
  const { journal, clock } = world.rig;
  const before = await numbersOf(world);
  world.group.table('group-offset').put('lost', Uint8Array.of(1));
  for (let tick = 0; tick < 5; tick += 1) {
    clock.advance(1000);
    journal.onTick(clock.nowMs()); // Nothing is flushed.
    await new Promise(setImmediate);
  }
  assert.equal(readHistoryRow(world.group)?.number, before[0] + 1, 'a checkpoint waits for its commit');
  assert.ok(journal.endLead(world.group));
  await world.rig.elapse(9000);
  for (const name of await world.names()) assert.deepEqual(world.read(name).rows, []);
});

test('checkpoints: the late checkpoint of a deposed leader does not win, and deletes no newer one', async () => {
  const disk = new MemoryDisk();
  const old = new CheckpointWorld(disk);
  await old.write(['a']);
  const upload = old.remote.upload.bind(old.remote);
  let land = (): void => assert.fail('no upload was held');
  old.remote.upload = (name, pieces) => {
    old.remote.upload = upload;
    return new Promise((resolve) => {
      land = () => resolve(upload(name, pieces));
    });
  };
  old.group.table('group-offset').put('a', Buffer.from('old'));
  await old.rig.elapse(6000);
  const next = new CheckpointWorld(disk, old);
  next.group.table('group-offset').put('a', Buffer.from('new'));
  await next.write(['b']);
  const newest = (await next.names())[0];
  land();
  await new Promise(setImmediate);
  assert.deepEqual((await next.names())[0], newest);
  assert.equal(String((await next.newest()).rows[0].value), 'new');
});

test('checkpoints: a journal that has lost its data, or is an older copy, leaves the good checkpoints alone', async () => {
  for (const isOlderCopy of [false, true]) {
    const disk = new MemoryDisk();
    const first = new CheckpointWorld(disk);
    for (const value of ['a', 'b']) await first.write([value]);
    const good = await first.names();
    if (isOlderCopy) writeHistoryRow(first.group, { history: good[0].history, number: 1, setAside: 0 });
    await first.rig.settle();
    const second = new CheckpointWorld(isOlderCopy ? disk : new MemoryDisk(), first);
    await second.rig.elapse(9000);
    if (!isOlderCopy) assert.deepEqual(await second.names(), good, 'an empty group writes nothing');
    for (const value of ['c', 'd', 'e', 'f']) await second.write([value]);
    const all = await second.names();
    assert.deepEqual(
      all.filter(({ history }) => history === good[0].history),
      good,
    );
    assert.equal(all.length, good.length + 3);
  }
});

test('checkpoints: expired objects stay for as long as the store refuses the checkpoint that no longer names them', async () => {
  const world = new CheckpointWorld();
  await world.write(['a']);
  const [{ name }] = (await world.newest()).objects;
  const upload = world.remote.upload.bind(world.remote);
  world.remote.upload = (to, pieces) =>
    to.startsWith(FOLDER) ? Promise.reject(new ObjectError('denied', 'no right')) : upload(to, pieces);
  world.rig.journal.truncate(world.log.key, 1);
  await world.rig.elapse(60_000);
  const { expiredObjects, checkpoint } = world.rig.journal.tiering.status();
  assert.deepEqual([world.remote.objects.has(name), expiredObjects, checkpoint?.fault], [true, 1, 'no right']);
  assert.ok((checkpoint?.ageMs ?? 0) >= 60_000);
  world.remote.upload = upload;
  await world.rig.elapse(9000);
  assert.deepEqual([world.remote.objects.has(name), world.rig.journal.tiering.status().checkpoint?.fault], [false, null]);
  assert.deepEqual((await world.newest()).objects, []);
});

test('checkpoints: a large group is captured in many turns', async () => {
  const { group } = new CheckpointWorld();
  for (let row = 0; row < 20_000; row += 1) group.table('group-offset').put(String(row), Uint8Array.of(1));
  let turns = 0;
  const soon = (run: () => void): void => {
    turns += 1;
    run();
  };
  await captureGroup(group, 1, ['group-offset'], { soon, after: () => assert.fail(), every: () => assert.fail() });
  assert.equal(turns, 20);
});

function writeInTransaction(log: Partition, producerId: number): void {
  const writer = new BatchWriter();
  writer.begin(0, log.group.nowMs);
  writer.append(log.group.nowMs, null, 0, 0, Buffer.from('x'), 0, 1, null, 0, 0);
  writer.finish();
  writeI16(writer.bytes, AT.attributes, ATTRIBUTE.transactional);
  writeI64(writer.bytes, AT.producerId, producerId);
  sealBatch(writer.bytes, 0, writer.length);
  log.transactions.begin(producerId, 0);
  log.transactions.wrote(producerId, log.appendBatch(writer.bytes, 0, writer.length, 1).baseOffset, false);
}

function endTransaction(log: Partition, producerId: number, isCommitted: boolean): void {
  const marker = endMarker(producerId, 0, isCommitted, log.group.nowMs);
  log.transactions.end(producerId, log.appendBatch(marker, 0, marker.length, 1).baseOffset, isCommitted);
}

test('checkpoints: a seeded group hides aborted records, also those whose marker was not uploaded, and goes on after them', async () => {
  const world = new CheckpointWorld();
  const [early, late, committed, open] = [2 ** 52 - 1, 2, 3, 4];
  writeInTransaction(world.log, early);
  endTransaction(world.log, early, false);
  for (const producerId of [late, committed, open]) writeInTransaction(world.log, producerId);
  endTransaction(world.log, committed, true);
  endTransaction(world.log, late, false);
  await world.rig.elapse(9000);
  const checkpoint = await world.newest();
  assert.deepEqual([world.log.uploadedEnd, checkpoint.partitions[0].highWatermark], [4, 7]);

  const disk = new MemoryDisk();
  const seeded = new CheckpointWorld(disk, world);
  Array.from(seedGroup(seeded.group, checkpoint));
  await seeded.rig.settle();
  await seeded.rig.journal.close();
  const { log, rig } = new CheckpointWorld(disk, world);
  assert.deepEqual([log.logStart, log.localStart, log.stableEnd, log.hasWholeBatches], [0, 4, 5, true]);
  assert.deepEqual(log.transactions.abortedIn(0, 5), [
    { producerId: early, first: 0, last: 1 },
    { producerId: late, first: 2, last: 4 },
  ]);
  assert.equal(rig.append(STREAM, 0, ['new'], 'k', TIERED), 5);
  await rig.settle();
  const sequences: number[] = [];
  const read = (): unknown => {
    sequences.length = 0;
    return log.read(0, 1 << 20, (_batch, runs) => sequences.push(runs.of(0)) > 0);
  };
  for (let tries = 0; tries < 10 && unlessNotLoaded(read, null) === null; tries += 1) await rig.elapse(1000);
  assert.deepEqual(sequences, [1, 2, 3, 4, 5, 6]);
});
