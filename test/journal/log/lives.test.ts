import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, SeededRandom } from '../../../src/base/random.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { endMarker } from '../../../src/journal/batch/end-marker.js';
import { AT, ATTRIBUTE, CODEC, readI16, writeI16, writeI64 } from '../../../src/journal/batch/layout.js';
import { recodeBatch } from '../../../src/journal/batch/recode.js';
import { sealBatch } from '../../../src/journal/batch/seal.js';
import type { GroupLog } from '../../../src/journal/ports.js';
import type { BackupContent } from '../../../src/runtime/operations/backup/archive.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { TEST_SEED } from '../../seed.js';
import { copyByBackup } from './backup-copy.js';
import { type FoundRecord, PartitionModel, type Transaction } from './log-model.js';
import { MortalStore } from './mortal-store.js';
import { JournalRig } from './rig.js';

/*
  Random lives of one journal against lists and Maps: records of every kind of stream, transactions, deletions and tables, while segments are sealed,
  written again and removed. Each life ends at any write, sometimes with a full disk. FUZZ_SECONDS runs it longer, TEST_SEED plays a run again.
*/

const SECONDS = Number(process.env.FUZZ_SECONDS ?? 2);
/** However long they take: one with a full disk at times, one with transactions. */
const HISTORIES_MIN = 2;
const LIVES = 12;
const STEPS_MAX = 250;
const STREAM = 1;
const KEYS = 8;
const [PLAIN, EXPIRING, COMPACTED, TRANSACTIONAL] = [0, 1, 2, 3];
/** Sequences that are read. */
const INDEXED_MAX = 10_000;

/** The last step that the group has noted. */
function stepOf(group: GroupLog): number {
  const last = group.table('steps').get('last');
  return last === undefined ? 0 : Number(Buffer.from(last).toString());
}

class History {
  readonly #random: Random;
  #disk = new MemoryDisk();
  /** Transactions and commits that fail are for the broker to bring together, so a history has one or the other. */
  readonly #isFullAtTimes: boolean;
  readonly #partitions = [
    new PartitionModel('plain'),
    new PartitionModel('expiring'),
    new PartitionModel('compacted'),
    new PartitionModel('transactional'),
  ];
  readonly #rows = new Map<string, { readonly step: number; readonly value: string | null }[]>();
  readonly #backups: BackupContent[] = [];
  #nowMs = 1_700_000_000_000;
  #step = 0;
  /** Somebody began to wait in a group at this step. */
  #waiting: { readonly step: number; readonly group: number; readonly sequence: number }[] = [];
  #store: MortalStore;
  #rig: JournalRig;
  removed = 0;
  rewritten = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.#isFullAtTimes = seed % 2 === 0;
    [this.#store, this.#rig] = this.#start();
  }

  async live(): Promise<void> {
    for (let steps = this.#random.below(STEPS_MAX); steps > 0; steps -= 1) await this.#next();
    const backupStep = this.#random.below(4) === 0 ? await this.#backUp() : null;
    const [lane] = this.#rig.journal.lanes;
    this.removed += lane.segmentsRemoved;
    this.rewritten += lane.segmentsRewritten;
    if (this.#random.below(5) > 0) await this.#store.kill();
    else await this.#close();
    [this.#store, this.#rig] = this.#start();
    if (backupStep !== null && !this.#isFullAtTimes) assert.equal(stepOf(this.#rig.journal.groups[0]), backupStep);
    this.#rewind();
    this.#check();
  }

  /** The next life begins on a restored backup of this one. @returns the last step before its snapshot, or null if it failed. */
  async #backUp(): Promise<number | null> {
    const disk = new MemoryDisk();
    let step = 0;
    const onSnapshot = (): void => {
      step = stepOf(this.#rig.journal.groups[0]);
    };
    const busy = { journal: this.#rig.journal, work: () => this.#next(), onSnapshot };
    if (!(await copyByBackup({ ...busy, chain: this.#backups, interruptAfter: this.#random.below(4) }, disk))) return null;
    this.#disk = disk;
    return step;
  }

  #start(): [MortalStore, JournalRig] {
    const store = new MortalStore(this.#disk, this.#random);
    const rig = new JournalRig({ store, groupCount: 2, segmentBytes: 4096, tailBytes: 2048, cacheBytes: 2048 });
    rig.clock.setEpoch(this.#nowMs);
    rig.journal.onReopened = (groups) => {
      for (const group of groups) this.#onReopened(group);
    };
    return [store, rig];
  }

  /** The group lost records, and with them all rows that were not durable. Other groups keep their rows and write them again. */
  #onReopened(group: GroupLog): void {
    const step = stepOf(group);
    for (const partition of this.#partitionsOf(group)) partition.loseAfter(step);
    this.#loseRowsAfter(group, step);
    this.#noteStep(group); // The group keeps its truncations, and its next entry has them.
  }

  #noteStep(group: GroupLog): void {
    group.table('steps').put('last', Buffer.from(String(this.#step)));
  }

  #partitionsOf({ id }: GroupLog): PartitionModel[] {
    return this.#partitions.filter((_, number) => this.#rig.journal.groupOf(STREAM, number) === id);
  }

  #loseRowsAfter({ id }: GroupLog, step: number): void {
    for (const [key, changes] of this.#rows) {
      const kept = changes.filter((it) => it.step <= step);
      if (key.startsWith(`${id} `)) this.#rows.set(key, kept);
    }
  }

  async #close(): Promise<void> {
    let isClosed = false;
    this.#rig.journal.close().then(() => {
      isClosed = true;
    });
    while (!isClosed) await this.#turn();
  }

  async #turn(): Promise<void> {
    await this.#store.step();
    await new Promise((resolve) => setImmediate(resolve));
  }

  async #next(): Promise<void> {
    const { journal, clock } = this.#rig;
    const kind = this.#random.below(100);
    if (kind < 60 && journal.state === 'writable') this.#write();
    else if (kind < 75) {
      const ms = this.#random.below(10) === 0 ? 30_000 : 1 + this.#random.below(2000);
      clock.advance(ms);
      this.#nowMs += ms;
      journal.onTick(this.#nowMs);
    } else if (kind < 78 && this.#isFullAtTimes) this.#store.isFull = this.#random.below(3) === 0;
    journal.flush();
    for (let turns = this.#random.below(4); turns > 0; turns -= 1) await this.#turn();
    if (this.#store.isIdle && journal.isDurable && this.#random.below(5) === 0) this.#check();
  }

  /** One change. The first group and the changed group note its step in the same commit. */
  #write(): void {
    const { groups } = this.#rig.journal;
    this.#step += 1;
    this.#noteStep(groups[0]);
    for (const { id, nextSequence } of groups) this.#waiting.push({ step: this.#step, group: id, sequence: nextSequence });
    const kind = this.#random.below(20);
    if (kind < 4) this.#putRow(groups[this.#random.below(groups.length)]);
    else if (kind < 5) this.#truncate();
    else if (kind < 9) this.#append(EXPIRING);
    else if (kind < 12) this.#append(PLAIN);
    else if (kind < 16) this.#append(COMPACTED);
    else if (this.#isFullAtTimes) this.#append(TRANSACTIONAL);
    else this.#transact();
  }

  #putRow(group: GroupLog): void {
    const key = `key ${this.#random.below(20)}`;
    const value = this.#random.below(3) === 0 ? null : 'v'.repeat(this.#random.below(200));
    if (value === null) group.table('rows').delete(key);
    else group.table('rows').put(key, Buffer.from(value));
    this.#noteStep(group);
    const known = this.#rows.get(`${group.id} ${key}`) ?? [];
    known.push({ step: this.#step, value });
    this.#rows.set(`${group.id} ${key}`, known);
  }

  #truncate(): void {
    const { journal } = this.#rig;
    const number = this.#random.below(2) === 0 ? PLAIN : COMPACTED;
    const log = journal.partition(STREAM, number, this.#partitions[number].settings);
    const isAll = this.#random.below(2) === 0;
    const offset = isAll ? log.nextOffset : log.logStart + this.#random.below(log.highWatermark - log.logStart + 1);
    journal.truncate(log.key, offset);
    this.#noteStep(log.group);
    this.#partitions[number].truncations.push({ step: this.#step, offset });
  }

  #append(number: number, transaction: Transaction | null = null): void {
    const { journal } = this.#rig;
    const { settings, records } = this.#partitions[number];
    const log = journal.partition(STREAM, number, settings);
    this.#noteStep(log.group);
    const writer = new BatchWriter();
    writer.begin(0, this.#nowMs);
    const first = log.nextOffset;
    const count = 1 + this.#random.below(4);
    for (let i = 0; i < count; i += 1) {
      const key = `key ${this.#random.below(KEYS)}`;
      const value =
        settings.isCompacted && this.#random.below(4) === 0 ? null : `${this.#step}.${i} ${'x'.repeat(this.#random.below(100))}`;
      const [k, v] = [Buffer.from(key), value === null ? null : Buffer.from(value)];
      writer.append(this.#nowMs, k, 0, k.length, v, 0, v?.length ?? 0, null, 0, 0);
      records.push({ offset: first + i, key, value, timeMs: this.#nowMs, transaction, step: this.#step });
    }
    writer.finish();
    let bytes: Uint8Array = writer.bytes.slice(0, writer.length);
    if (transaction !== null) {
      writeI16(bytes, AT.attributes, readI16(bytes, AT.attributes) | ATTRIBUTE.transactional);
      writeI64(bytes, AT.producerId, transaction.producerId);
      sealBatch(bytes, 0, bytes.length);
    }
    if (this.#random.below(3) === 0) bytes = recodeBatch(bytes, CODEC.gzip);
    const batch = log.appendBatch(bytes, 0, bytes.length, count);
    if (!settings.isCompacted) log.group.openIndex('all').add(batch, 0, count);
    if (transaction !== null) log.transactions.wrote(transaction.producerId, first, false);
  }

  #transact(): void {
    const { settings, transactions } = this.#partitions[TRANSACTIONAL];
    const log = this.#rig.journal.partition(STREAM, TRANSACTIONAL, settings);
    const producerId = 1 + this.#random.below(3);
    const open = transactions.find((it) => it.producerId === producerId && it.end === Number.POSITIVE_INFINITY);
    if (open !== undefined && this.#random.below(2) === 0) {
      open.end = this.#step;
      open.isCommitted = this.#random.below(2) === 0;
      const marker = endMarker(producerId, 0, open.isCommitted, this.#nowMs).slice();
      const { baseOffset } = log.appendBatch(marker, 0, marker.length, 1);
      log.transactions.end(producerId, baseOffset, open.isCommitted);
      return;
    }
    const transaction = open ?? { producerId, end: Number.POSITIVE_INFINITY, isCommitted: false };
    if (open === undefined) {
      transactions.push(transaction);
      log.transactions.begin(producerId, 0);
    }
    this.#append(TRANSACTIONAL, transaction);
  }

  /** After a start: the disk says up to which step it has everything. */
  #rewind(): void {
    const { groups } = this.#rig.journal;
    for (const group of groups) {
      // While no commit fails, the groups of a lane are written together.
      const step = stepOf(this.#isFullAtTimes ? group : groups[0]);
      for (const partition of this.#partitionsOf(group)) partition.rewind(step);
      this.#loseRowsAfter(group, step);
    }
    this.#waiting = this.#waiting.filter((it) => it.step <= stepOf(groups[0]));
  }

  #check(): void {
    const { journal } = this.#rig;
    const found = this.#partitions.map((_, number) => this.#read(number));
    for (const [number, partition] of this.#partitions.entries()) {
      const log = journal.partition(STREAM, number, partition.settings);
      const { logStart, stableEnd, nextOffset } = log;
      partition.check({ records: found[number], logStart, stableEnd, nextOffset }, this.#nowMs);
    }
    for (const group of journal.groups) {
      const latest = this.#waiting.findLast((it) => it.group === group.id)?.sequence ?? 1;
      assert.ok(group.nextSequence >= latest, `who waits at ${latest} misses what comes from ${group.nextSequence} on`);
      this.#checkIndex(group, found);
      const rows = [...this.#rows].filter(([key, changes]) => key.startsWith(`${group.id} `) && (changes.at(-1)?.value ?? null) !== null);
      assert.deepEqual(
        [...group.table('rows').entries()].map(([key, value]) => [`${group.id} ${key}`, Buffer.from(value).toString()]).sort(),
        rows.map(([key, changes]) => [key, changes.at(-1)?.value]).sort(),
      );
    }
  }

  /** The index of a group has all records of its partitions that are not compacted, each once. */
  #checkIndex(group: GroupLog, found: readonly (readonly FoundRecord[])[]): void {
    const sequences = new Float64Array(INDEXED_MAX);
    const count = group.index('all')?.read(0, sequences) ?? 0;
    const offsets = new Map<number, number[]>([PLAIN, EXPIRING].map((number) => [this.#keyOf(number), []]));
    group.readRecords(sequences, 0, count, Number.POSITIVE_INFINITY, (_sequence, key, { offset }) => {
      offsets.get(key)?.push(offset);
      return true;
    });
    for (const number of [PLAIN, EXPIRING])
      if (this.#rig.journal.groupOf(STREAM, number) === group.id)
        assert.deepEqual(
          offsets.get(this.#keyOf(number)),
          found[number].map(({ offset }) => offset),
        );
  }

  #keyOf(number: number): number {
    return this.#rig.journal.partition(STREAM, number, this.#partitions[number].settings).key;
  }

  #read(number: number): FoundRecord[] {
    const log = this.#rig.journal.partition(STREAM, number, this.#partitions[number].settings);
    const found: FoundRecord[] = [];
    const status = log.read(log.logStart, Number.POSITIVE_INFINITY, (batch) => {
      if (batch.isControl) return true;
      const isVisible = batch.baseOffset < log.stableEnd && !log.transactions.isAborted(batch);
      const text = (at: number, length: number): string => Buffer.from(batch.recordsBytes.subarray(at, at + length)).toString();
      while (batch.next()) {
        const { offset, keyOffset, keyLength, valueOffset, valueLength } = batch;
        if (offset < log.logStart) continue;
        found.push({ offset, key: text(keyOffset, keyLength), value: valueLength < 0 ? null : text(valueOffset, valueLength), isVisible });
      }
      return true;
    });
    assert.equal(status, 'ok');
    return found;
  }
}

test(`journal: nothing is lost, doubled or out of order over many lives (TEST_SEED=${TEST_SEED})`, async () => {
  const deadline = performance.now() + SECONDS * 1000;
  let removed = 0;
  let rewritten = 0;
  for (let seed = TEST_SEED; seed < TEST_SEED + HISTORIES_MIN || performance.now() < deadline; seed += 1) {
    const history = new History(seed);
    for (let life = 0; life < LIVES; life += 1)
      await history.live().catch((error: unknown) => {
        throw new Error(`TEST_SEED=${seed}, life ${life}`, { cause: error });
      });
    removed += history.removed;
    rewritten += history.rewritten;
  }
  assert.ok(removed > 0 && rewritten > 0, `${removed} segments removed, ${rewritten} written again`);
});
