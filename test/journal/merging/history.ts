import assert from 'node:assert/strict';
import { SeededRandom } from '../../../src/base/random.js';
import type { BatchView } from '../../../src/journal/batch/batch-view.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { AT, CODEC, writeI64 } from '../../../src/journal/batch/layout.js';
import { sealBatch } from '../../../src/journal/batch/seal.js';
import { mergeBlocks } from '../../../src/journal/merging/merge-blocks.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { unlessNotLoaded } from '../../../src/storage/ports.js';
import { TEST_SEED } from '../../seed.js';
import { JournalRig, type JournalRigOptions, SETTINGS } from '../log/rig.js';

export const GZIP: PartitionSettings = { ...SETTINGS, compression: { codec: CODEC.gzip, level: null } };
export const MERGING: NonNullable<JournalRigOptions['merging']> = {
  merger: { merge: async (task) => mergeBlocks(task) },
  mergeRate: 2 ** 40,
};
export const STREAM = 1;
export const PARTITIONS = [0, 1, 2, 3, 4];
const ONE_HEADER = Uint8Array.of(2, 2, 0x68, 2, 0x76);
export const TRUST_MARK = -0x52_4d_51;

/** All that a reader can know of a record. */
export interface Seen {
  readonly sequence: number;
  readonly text: string;
}

function seenOf(sequence: number, key: number, record: BatchView): Seen {
  const { recordsBytes, offset, timestamp, keyOffset, keyLength, valueOffset, valueLength, headersAt, producerId, baseSequence } = record;
  const part = (from: number, length: number) =>
    length < 0 ? null : Buffer.from(recordsBytes.subarray(from, from + length)).toString('hex');
  const headers = part(headersAt, record.headersOffset + record.headersLength - headersAt);
  const fields = [key, offset, timestamp, part(keyOffset, keyLength), part(valueOffset, valueLength), headers, producerId, baseSequence];
  return { sequence, text: JSON.stringify(fields) };
}

/** A journal of two groups whose partitions get a few records in each commit. It merges only after `restart`. */
export class History {
  readonly disk = new MemoryDisk();
  readonly random = new SeededRandom(TEST_SEED);
  settings = GZIP;
  rig: JournalRig;
  readonly #options: Partial<JournalRigOptions>;

  constructor(options: Partial<JournalRigOptions> = {}) {
    this.#options = options;
    this.rig = this.#open({});
  }

  get fileBytes(): number {
    return this.rig.journal.lanes[0].store.list().reduce((sum, { bytes, isSealed }) => sum + (isSealed ? bytes : 0), 0);
  }

  get merges(): number {
    return this.rig.journal.lanes[0].segmentsRewritten;
  }

  partition(partition: number) {
    return this.rig.journal.partition(STREAM, partition, this.settings);
  }

  /** The process is killed, and another one opens the disk. */
  async restart(options: Partial<JournalRigOptions> = { merging: MERGING }): Promise<void> {
    const { journal, clock } = this.rig;
    journal.state = 'failed';
    await journal.close();
    this.rig = this.#open(options);
    this.rig.clock.setEpoch(clock.nowMs());
    for (const partition of PARTITIONS) this.partition(partition);
  }

  /** Readings, with some records of every other kind among them. */
  async write(commits: number): Promise<void> {
    const { random, rig } = this;
    for (let commit = 0; commit < commits; commit += 1) {
      for (const partition of PARTITIONS.filter(() => random.below(3) > 0)) {
        if (random.below(40) === 0) this.#produce(partition);
        const batch = this.partition(partition).open(rig.clock.nowMs());
        if (partition === 3 && commit % 50 < 20) batch.writer.baseSequence = TRUST_MARK;
        for (let count = 1 + random.below(3); count > 0; count -= 1) {
          this.#append(batch.writer);
          batch.added(1);
        }
      }
      rig.clock.advance(random.below(3000));
      await rig.settle();
    }
  }

  /** Reads by offset, and checks that reads by sequence give the same. */
  async readAll(): Promise<Seen[]> {
    const all: Seen[] = [];
    for (const group of this.rig.journal.groups) {
      const seen: Seen[] = [];
      for (const log of PARTITIONS.map((partition) => this.partition(partition)).filter((one) => one.group === group))
        for (let next = log.logStart; next < log.highWatermark;) {
          const take: Parameters<typeof log.read>[2] = (batch, sequences) => {
            assert.ok(batch.isIntact);
            const isFirst = batch.baseOffset <= from;
            while (batch.next()) if (!isFirst || batch.offset >= from) seen.push(seenOf(sequences.of(batch.offsetDelta), log.key, batch));
            next = batch.lastOffset + 1;
            return true;
          };
          const from = next;
          assert.equal(await this.#loaded(() => (next > from ? 'ok' : log.read(from, 50_000, take))), 'ok');
          if (next === from) break;
        }
      seen.sort((left, right) => left.sequence - right.sequence);
      for (const stride of [1, 37]) {
        const wanted = seen.filter((_, at) => at % stride === 0);
        const sequences = Float64Array.from(wanted, ({ sequence }) => sequence);
        const found: Seen[] = [];
        const visit = (sequence: number, key: number, batch: BatchView) => found.push(seenOf(sequence, key, batch)) > 0;
        for (let at = 0; at < sequences.length;)
          at += await this.#loaded(() => group.readRecords(sequences, at, sequences.length, 20_000, visit));
        assert.deepEqual(found, wanted);
      }
      all.push(...seen);
    }
    return all;
  }

  async #loaded<Result>(read: () => Result): Promise<Result> {
    for (let tries = 0; tries < 500; tries += 1) {
      const found = unlessNotLoaded(() => [read()], null);
      if (found !== null) return found[0];
      this.rig.journal.remoteReader.onTick();
      await new Promise(setImmediate);
    }
    assert.fail('the records were never loaded');
  }

  #append(writer: BatchWriter): void {
    const { random } = this;
    const key = random.below(20) === 0 ? null : Buffer.from(`devices/${random.below(30)}/temperature`);
    const value = random.below(20) === 0 ? null : Buffer.from(`{"unit":"C","value":${random.below(1000)}}`.repeat(random.below(8)));
    const headers = random.below(4) === 0 ? ONE_HEADER : null;
    writer.append(
      this.rig.clock.nowMs() - random.below(2),
      key,
      0,
      key?.length ?? 0,
      value,
      0,
      value?.length ?? 0,
      headers,
      0,
      ONE_HEADER.length,
    );
  }

  /** A batch of an idempotent producer. */
  #produce(partition: number): void {
    const writer = new BatchWriter();
    writer.begin(0, this.rig.clock.nowMs());
    writer.baseSequence = this.random.below(1000);
    for (let count = 0; count < 2; count += 1) this.#append(writer);
    writer.finish();
    writeI64(writer.bytes, AT.producerId, 7);
    sealBatch(writer.bytes, 0, writer.length);
    this.partition(partition).appendBatch(writer.bytes, 0, writer.length, 2);
  }

  #open(options: Partial<JournalRigOptions>): JournalRig {
    return new JournalRig({
      store: options.store ?? openMemoryStore(this.disk),
      groupCount: 2,
      segmentBytes: 200_000,
      ...this.#options,
      ...options,
    });
  }
}
