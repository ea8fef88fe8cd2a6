import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  forgetBatch,
  isInLog,
  judgeProducer,
  noteEpoch,
  noteProducer,
  producersOf,
} from '../../../../src/broker/topics/publish/producers.js';
import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { BatchWriter } from '../../../../src/journal/batch/batch-writer.js';
import { AT } from '../../../../src/journal/batch/layout.js';
import type { PartitionLog } from '../../../../src/journal/ports.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from '../../../journal/log/rig.js';

const PRODUCER = 7;
const NOW_MS = 1_000_000;
const TIME = { nowMs: NOW_MS, limits: { producerIdleMsMax: 60_000 } };

function openLog(): PartitionLog {
  return new JournalRig({ store: openMemoryStore(new MemoryDisk()) }).journal.partition(1, 0, SETTINGS);
}

/** Of one record. */
function batchOf(epoch: number, sequence: number): { view: BatchView; bytes: Buffer } {
  const writer = new BatchWriter();
  writer.begin(0, NOW_MS);
  writer.append(NOW_MS, null, 0, 0, Buffer.from('one'), 0, 3, null, 0, 0);
  writer.finish();
  const bytes = Buffer.from(writer.bytes.slice(0, writer.length));
  bytes.writeBigInt64BE(BigInt(PRODUCER), AT.producerId);
  bytes.writeInt16BE(epoch, AT.producerEpoch);
  bytes.writeInt32BE(sequence, AT.baseSequence);
  const view = new BatchView();
  view.reset(bytes, 0, bytes.length);
  return { view, bytes };
}

test('producers: a batch that came again while its first commit was under way is not taken for stored once that commit is lost', () => {
  const log = openLog();
  const { view, bytes } = batchOf(0, 0);
  assert.deepEqual(judgeProducer(log, view, NOW_MS), { kind: 'next' });
  const batch = log.appendBatch(bytes, 0, bytes.length, 1);
  noteProducer(log, view, batch, TIME);
  assert.deepEqual(judgeProducer(log, view, NOW_MS), { kind: 'again', baseOffset: batch.baseOffset });

  forgetBatch(log, PRODUCER, batch.baseOffset);
  assert.deepEqual(judgeProducer(log, view, NOW_MS), { kind: 'next' }, 'sent once more, it is heard');
});

test('producers: a row that outlived the lost commit of its batch does not make the batch stored', async () => {
  const rig = new JournalRig({ store: openMemoryStore(new MemoryDisk()) });
  const log = rig.journal.partition(1, 0, SETTINGS);
  const lost = batchOf(0, 0);
  noteProducer(log, lost.view, { baseOffset: 0 }, TIME);
  await rig.settle();
  assert.deepEqual(judgeProducer(log, lost.view, NOW_MS), { kind: 'again', baseOffset: 0 });
  assert.equal(isInLog(log, PRODUCER, 0), false);

  rig.append(1, 0, ['of somebody else, at the same offset']);
  const { bytes } = batchOf(0, 1);
  const { baseOffset } = log.appendBatch(bytes, 0, bytes.length, 1);
  await rig.settle();
  assert.deepEqual([isInLog(log, PRODUCER, 0), isInLog(log, PRODUCER, baseOffset)], [false, true]);

  rig.journal.truncate(log.key, log.highWatermark);
  assert.equal(isInLog(log, PRODUCER, baseOffset), true, 'it was, before it was deleted');
});

test('producers: with an epoch that a transaction brings, the sequence begins anew, and only of who is not known nobody knows where', () => {
  const log = openLog();
  const kindOf = (epoch: number, sequence: number): string => judgeProducer(log, batchOf(epoch, sequence).view, NOW_MS).kind;
  noteEpoch(log, PRODUCER, 3, TIME);
  assert.equal(kindOf(3, 500), 'next', 'it was silent for longer than it is remembered');
  noteEpoch(log, PRODUCER, 4, TIME);
  assert.deepEqual([kindOf(4, 1), kindOf(4, 0), kindOf(3, 0)], ['out-of-order', 'next', 'fenced']);
});

test('producers: when its first batches are lost, none is heard before the first of them', () => {
  const log = openLog();
  for (const sequence of [5, 6]) noteProducer(log, batchOf(0, sequence).view, { baseOffset: sequence }, TIME);
  for (const baseOffset of [5, 6]) forgetBatch(log, PRODUCER, baseOffset);
  assert.deepEqual(
    [7, 6, 5].map((sequence) => judgeProducer(log, batchOf(0, sequence).view, NOW_MS).kind),
    ['out-of-order', 'out-of-order', 'next'],
  );
});

test('producers: once a table has 1,024 rows, it forgets the producers that were idle for longer than the limit', () => {
  const log = openLog();
  noteEpoch(log, 0, 0, { ...TIME, nowMs: NOW_MS - 60_000 });
  for (let producer = 1; producer < 1023; producer += 1) noteEpoch(log, producer, 0, { ...TIME, nowMs: NOW_MS - 60_001 });
  assert.equal(producersOf(log).length, 1023);
  noteEpoch(log, 1023, 0, TIME);
  assert.deepEqual(
    producersOf(log).map(({ producerId }) => producerId),
    [0, 1023],
  );
});
