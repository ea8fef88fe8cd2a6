import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { endMarker } from '../../../src/journal/batch/end-marker.js';
import { AT, ATTRIBUTE, writeI16, writeI64 } from '../../../src/journal/batch/layout.js';
import { sealBatch } from '../../../src/journal/batch/seal.js';
import type { PartitionLog, PartitionSettings, RecordBatch } from '../../../src/journal/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { TEST_SEED } from '../../seed.js';
import { FaultyStore } from '../../storage/faulty-store.js';
import { JournalRig, SETTINGS } from './rig.js';

const HISTORIES = Number(process.env.COMPACTION_HISTORIES ?? 6);
const SEGMENT_BYTES = 1 << 14;
const PACE = { segmentMs: 0, segmentBytes: 0, lagMsMin: 0, lagMsMax: 0, dirtyShare: 0 };
const COMPACTED: PartitionSettings = { ...SETTINGS, isCompacted: true, tombstoneMs: 30_000, pace: PACE };

/** One compacted partition, written as transactional producers write it. */
class Changelog {
  readonly store: FaultyStore;
  readonly rig: JournalRig;
  readonly log: PartitionLog;

  constructor(disk: MemoryDisk = new MemoryDisk()) {
    this.store = new FaultyStore(openMemoryStore(disk));
    this.rig = new JournalRig({ store: this.store, groupCount: 1, segmentBytes: SEGMENT_BYTES });
    this.log = this.rig.journal.partition(1, 0, COMPACTED);
  }

  write(producerId: number, keys: readonly string[], value: string): number {
    const { transactions } = this.log;
    const nowMs = this.rig.clock.nowMs();
    const writer = new BatchWriter();
    writer.begin(0, nowMs);
    for (const key of keys) writer.append(nowMs, Buffer.from(key), 0, key.length, Buffer.from(value), 0, value.length, null, 0, 0);
    writer.finish();
    writeI16(writer.bytes, AT.attributes, ATTRIBUTE.transactional);
    writeI64(writer.bytes, AT.producerId, producerId);
    sealBatch(writer.bytes, 0, writer.length);
    if (!transactions.open.has(producerId)) transactions.begin(producerId, 0);
    const { baseOffset } = this.log.appendBatch(writer.bytes, 0, writer.length, keys.length);
    transactions.wrote(producerId, baseOffset, false);
    return baseOffset;
  }

  end(producerId: number, isCommitted: boolean): void {
    const marker = endMarker(producerId, 0, isCommitted, this.rig.clock.nowMs());
    this.log.transactions.end(producerId, this.log.appendBatch(marker, 0, marker.length, 1).baseOffset, isCommitted);
  }

  /** A record of another stream fills the segment. */
  async closeSegment(): Promise<void> {
    this.rig.append(2, 0, ['x'.repeat(SEGMENT_BYTES)]);
    await this.rig.settle();
  }

  /** Commits a record, so that compaction has a reason for a round, and lets time pass. */
  async round(ms: number): Promise<void> {
    this.write(9, ['tick'], 'tick');
    this.end(9, true);
    await this.closeSegment();
    await this.rig.elapse(ms);
  }

  /** The values and markers that are stored. */
  stored(): string[] {
    const found: string[] = [];
    this.log.read(0, Number.POSITIVE_INFINITY, (batch) => {
      while (batch.next()) found.push(batch.isControl ? markerOf(batch) : textOf(batch, batch.valueOffset, batch.valueLength));
      return true;
    });
    return found;
  }

  /** Reads as a read_committed consumer does: by the list of aborted transactions and the markers of each fetch. @returns values by key. */
  consume(fetchBytes: number): Map<string, string> {
    const { log } = this;
    const state = new Map<string, string>();
    for (let position = 0; position < log.stableEnd;) {
      const from = position;
      const listed = [...log.transactions.abortedIn(from, log.stableEnd)];
      const aborting = new Set<number>();
      log.read(from, fetchBytes, (batch) => {
        if (batch.baseOffset >= log.stableEnd) return false;
        position = batch.lastOffset + 1;
        while (listed.length > 0 && listed[0].first <= batch.lastOffset) aborting.add(listed.splice(0, 1)[0].producerId);
        while (batch.next()) {
          if (batch.isControl) {
            if (markerOf(batch) === 'abort') aborting.delete(batch.producerId);
          } else if (!batch.isTransactional || !aborting.has(batch.producerId)) {
            const value = textOf(batch, batch.valueOffset, batch.valueLength);
            assert.doesNotMatch(value, /aborted/);
            state.set(textOf(batch, batch.keyOffset, batch.keyLength), value);
          }
        }
        return true;
      });
      assert.ok(position > from, `a consumer at ${from} never reaches the last stable offset ${log.stableEnd}`);
    }
    state.delete('tick');
    return state;
  }
}

function textOf({ recordsBytes }: RecordBatch, at: number, length: number): string {
  return Buffer.from(recordsBytes.subarray(at, at + length)).toString();
}

function markerOf({ recordsBytes, keyOffset }: RecordBatch): string {
  return recordsBytes[keyOffset + 3] === 0 ? 'abort' : 'commit';
}

test('compaction: aborted records go at once, and the markers of transactions without records after the time of tombstones', async () => {
  const disk = new MemoryDisk();
  const changelog = new Changelog(disk);
  for (const value of ['old', 'aborted', 'new', 'aborted']) {
    changelog.write(1, ['key'], value);
    changelog.end(1, value !== 'aborted');
  }
  await changelog.round(10_000);
  assert.deepEqual(changelog.stored(), ['commit', 'abort', 'new', 'commit', 'abort', 'tick', 'commit']);
  await changelog.round(10_000);
  assert.equal(changelog.stored().filter((it) => it === 'abort').length, 2, 'their time has not passed');
  for (let round = 0; round < 5; round += 1) await changelog.round(40_000);
  assert.deepEqual(changelog.stored(), ['new', 'commit', 'commit', 'tick', 'commit']);
  await changelog.rig.journal.close();
  const again = new Changelog(disk);
  assert.deepEqual([again.log.transactions.abortedIn(0, 1000), again.log.nextOffset], [[], changelog.log.nextOffset]);
  await again.rig.journal.close();
});

test('compaction: the batch before an open transaction stays, so that a consumer reaches the last stable offset', async () => {
  const changelog = new Changelog();
  changelog.write(1, ['a', 'b'], 'aborted');
  changelog.write(1, ['a', 'b'], 'aborted');
  await changelog.closeSegment();
  changelog.write(2, ['a'], 'open');
  changelog.end(1, false);
  for (let round = 0; round < 3; round += 1) await changelog.round(40_000);
  assert.deepEqual(changelog.stored().slice(0, 4), ['aborted', 'aborted', 'open', 'abort']);
  assert.deepEqual(changelog.consume(1), new Map());
  await changelog.rig.journal.close();
});

test(`compaction: a read_committed consumer gets exactly what was committed, during it and after crashes (TEST_SEED=${TEST_SEED})`, async () => {
  const random = new SeededRandom(TEST_SEED);
  for (let history = 0; history < HISTORIES; history += 1) {
    const disk = new MemoryDisk();
    let changelog = new Changelog(disk);
    const committed: { readonly offset: number; readonly key: string; readonly value: string }[] = [];
    const open = new Map<number, { readonly isCommitted: boolean; readonly records: typeof committed }>();
    const check = (): void => {
      const stable = committed.filter(({ offset }) => offset < changelog.log.stableEnd).sort((a, b) => a.offset - b.offset);
      const expected = new Map(stable.map(({ key, value }) => [key, value]));
      for (const fetchBytes of [1, 1 << 20]) assert.deepEqual(changelog.consume(fetchBytes), expected, `history ${history}`);
    };
    for (let round = 0; round < 12; round += 1) {
      for (let step = random.below(12); step >= 0; step -= 1) {
        const producerId = 1 + random.below(3);
        const transaction = open.get(producerId) ?? { isCommitted: random.below(2) === 0, records: [] };
        open.set(producerId, transaction);
        const keys = [`a${random.below(3)}`, `b${random.below(3)}`];
        const value = `${transaction.isCommitted ? 'committed' : 'aborted'} ${round}.${step}`;
        const offset = changelog.write(producerId, keys, value);
        for (const key of keys) transaction.records.push({ offset, key, value });
        if (random.below(3) === 0) continue;
        changelog.end(producerId, transaction.isCommitted);
        if (transaction.isCommitted) committed.push(...transaction.records);
        open.delete(producerId);
      }
      await changelog.closeSegment();
      const crashes = random.below(6) === 0;
      if (crashes) changelog.store.failWrite(1 + random.below(12));
      for (let second = 0; second < 20; second += 1) {
        await changelog.rig.elapse(1000);
        if (!crashes) check();
      }
      if (crashes) changelog = new Changelog(disk);
      check();
    }
    await changelog.rig.journal.close();
  }
});
