import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { releaseLane } from '../../../src/journal/replication/founding.js';
import { isInGap } from '../../../src/journal/replication/gaps.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { NO_MARK } from '../../../src/journal/replication/log-record.js';
import { encodeOperation, type Operation } from '../../../src/journal/replication/operation.js';
import { ReplicaLog } from '../../../src/journal/replication/replica-log.js';
import { verifyLane } from '../../../src/journal/verify/verify-lane.js';
import type { Entry } from '../../../src/raft/messages.js';
import { borrowedName, dataName, parseBorrowedName, segmentName } from '../../../src/storage/lmdb/names.js';
import type { SegmentEntry, SegmentStore } from '../../../src/storage/ports.js';
import { flipBit } from '../../storage/lmdb/lane-directory.js';
import { disksAt, setFormat } from './member-files.js';
import { NO_SPLIT } from './no-split.js';
import { applyTo, bytesOf, entryOf } from './stores.js';

const LIMITS = { ...REPLICA_LIMITS, logSegmentBytes: 100_000, cacheBytes: 0 };
const DATA = dataName(segmentName(1));
/** They fill more than one segment of the Raft log. */
const ENTRIES = [8000, 60_000, 60_000, 8000, 8000].map((bytes, at) => entryOf(0, at + 1, bytes));

const appendOf = (...entries: SegmentEntry[]): Operation => ({ kind: 'append', segment: 1, entries });
const newDirectory = (): string => mkdtempSync(join(tmpdir(), 'robustmq-write-once-'));

/** A copy and its Raft log on real files. The test decides when entries are applied. */
class Member {
  readonly dataPath: string;
  readonly copy: LaneCopy;
  readonly logStore: SegmentStore;
  readonly log: ReplicaLog;

  constructor(t: TestContext, dataPath: string) {
    const disks = disksAt(dataPath);
    this.dataPath = dataPath;
    this.copy = new LaneCopy(disks.openCopy(0));
    this.logStore = disks.openLog(0);
    t.after(() => this.close().finally(() => rmSync(dataPath, { recursive: true, force: true })));
    this.log = new ReplicaLog(this.logStore, LIMITS, null, this.copy);
    this.log.onFault = assert.fail;
  }

  /** @returns a member whose segment 1 has these entries. */
  static async with(t: TestContext, entries: readonly SegmentEntry[]): Promise<Member> {
    const dataPath = newDirectory();
    setFormat(dataPath, 15);
    const member = new Member(t, dataPath);
    await member.commit({ kind: 'create', segment: 1 });
    for (const entry of entries) await member.commit(appendOf(entry));
    return member;
  }

  get links(): string[] {
    return readdirSync(this.path('raft')).filter((name) => parseBorrowedName(name) !== null);
  }

  get logged(): readonly Entry[] | null {
    return this.log.entries(2, this.log.lastIndex + 1, Number.POSITIVE_INFINITY);
  }

  get stored(): SegmentEntry[] {
    const entries: SegmentEntry[] = [];
    this.copy.reader(1).scan((group, index, bytes) => entries.push({ group, index, bytes: new Uint8Array(bytes) }) > 0);
    return entries;
  }

  path(...names: string[]): string {
    return join(this.dataPath, 'journal', 'lane-0', ...names);
  }

  /** Logs the operations with one write. @returns them as the applier would get them. */
  async write(operations: readonly Operation[], first = this.log.lastIndex + 1, term = 1): Promise<Operation[]> {
    const entries = operations.map((each, at): Entry => ({ index: first + at, term, type: 'normal', data: encodeOperation(each) }));
    await new Promise<void>((resolve) => this.log.append(entries, resolve));
    return entries.map(({ index, data }) => this.log.operationOf(index, term, data));
  }

  async commit(...operations: Operation[]): Promise<void> {
    for (const operation of await this.write(operations)) await applyTo(this.copy, operation);
    this.log.applied = { ...NO_MARK, index: this.log.lastIndex, term: 1 };
  }

  /** Counts how often the bytes are on the disk. A file with several names counts once. */
  copiesOf({ bytes }: Pick<SegmentEntry, 'bytes'>): number {
    const paths = readdirSync(this.path(), { recursive: true, encoding: 'utf8' }).map((name) => this.path(name));
    const files = new Map(paths.filter((path) => /\.(mdb|data|log)$/.test(path)).map((path) => [statSync(path).ino, path]));
    const text = Buffer.from(bytes).toString('latin1');
    return [...files.values()].reduce((sum, path) => sum + readFileSync(path, 'latin1').split(text).length - 1, 0);
  }

  /** @returns a directory with the files as a killed process leaves them. Its links are separate files. */
  duplicate(): string {
    const dataPath = newDirectory();
    cpSync(this.dataPath, dataPath, { recursive: true, filter: (path) => !path.endsWith('-lock') });
    return dataPath;
  }

  async close(): Promise<void> {
    await this.logStore.close();
    await this.copy.store.close();
  }
}

async function scrubbed(store: SegmentStore): Promise<(number | null)[]> {
  const damaged: (number | null)[] = [];
  await store.scrub?.({ startShare: 0, pace: async () => true, onDamage: (segment) => damaged.push(segment) });
  return damaged;
}

test('write once: an append is on the disk once, and the log and the segment have it after a kill and after a stop', async (t) => {
  const member = await Member.with(t, ENTRIES);
  const { logged } = member;
  const killed = member.duplicate();
  await member.close();
  for (const entry of ENTRIES) assert.equal(member.copiesOf(entry), 1);
  for (const dataPath of [killed, member.duplicate()]) {
    const again = new Member(t, dataPath);
    assert.deepEqual(again.logged, logged);
    assert.deepEqual(again.stored, ENTRIES);
    const next = entryOf(0, 6, 8000);
    await again.commit(appendOf(next));
    assert.deepEqual(again.stored, [...ENTRIES, next]);
    assert.equal(again.copiesOf(next), 1);
  }
});

test('write once: a replaced tail never shows in the segment, also when the lane is released after a kill', async (t) => {
  const member = await Member.with(t, []);
  await member.write([appendOf(entryOf(0, 1, 9000)), appendOf(entryOf(0, 2, 9000))]);
  const [replacement] = await member.write([appendOf(ENTRIES[0])], 2, 2);
  const killed = new Member(t, member.duplicate());
  assert.deepEqual(killed.stored, []);
  assert.equal(await releaseLane(killed.copy.store, killed.logStore, null, NO_SPLIT), true);
  await applyTo(member.copy, replacement);
  for (const { stored } of [member, killed]) assert.deepEqual(stored, [ENTRIES[0]]);
});

test('write once: a long commit of places and entries survives a kill, and passes verification', async (t) => {
  const member = await Member.with(t, []);
  const [written] = await member.write([appendOf(ENTRIES[0])]);
  assert.ok(written.kind === 'append');
  await applyTo(member.copy, appendOf(...written.entries, ENTRIES[1]));
  assert.equal(member.copiesOf(ENTRIES[0]), 1);
  const killed = member.duplicate();
  assert.equal((await verifyLane(join(killed, 'journal', 'lane-0'), ({ what }) => assert.fail(what))).entries, 2);
  for (const { stored } of [member, new Member(t, killed)]) assert.deepEqual(stored, ENTRIES.slice(0, 2));
});

test("write once: an append is copied if its bytes are not in its own segment's file", async (t) => {
  const member = await Member.with(t, []);
  await member.commit({ kind: 'create', segment: 2 });
  await member.commit({ kind: 'append', segment: 2, entries: [entryOf(1, 1, 90_000)] }, appendOf(ENTRIES[0]));
  await member.commit({ kind: 'table', changes: [{ key: bytesOf('row'), value: new Uint8Array(50_000) }] }, appendOf(ENTRIES[1]));
  assert.ok(statSync(member.path(DATA)).size < 70_000, 'the row takes no space in the data file');
  assert.deepEqual(member.stored, ENTRIES.slice(0, 2));

  const [written] = await member.write([appendOf(ENTRIES[2])]);
  member.copy.setAside(1, 'damaged');
  for (const operation of [{ kind: 'create', segment: 1 } as const, written]) await applyTo(member.copy, operation);
  assert.deepEqual(member.stored, [ENTRIES[2]]);
});

test('write once: the log writes to its own files if a link cannot be made', async (t) => {
  const member = await Member.with(t, []);
  writeFileSync(member.path('raft', borrowedName({ segment: 1, file: 1, lender: 1, from: 0 })), '');
  await member.commit(appendOf(ENTRIES[0]));
  assert.equal(member.copiesOf(ENTRIES[0]), 2);
  assert.deepEqual(new Member(t, member.duplicate()).logged, member.logged);
});

test('write once: the segment outlives its Raft log, and the log outlives the segment', async (t) => {
  const member = await Member.with(t, ENTRIES);
  await member.close();
  disksAt(member.dataPath).setAside(0, 'log');
  const withoutLog = new Member(t, member.dataPath);
  assert.deepEqual(withoutLog.stored, ENTRIES);
  await withoutLog.close();

  const other = await Member.with(t, ENTRIES);
  const { logged } = other;
  await applyTo(other.copy, { kind: 'remove', segment: 1 });
  await other.close();
  assert.deepEqual(new Member(t, other.duplicate()).logged, logged);
});

test('write once: an idle log frees the file of a removed segment, unless another copy needs its entries', async (t) => {
  const member = await Member.with(t, ENTRIES);
  await member.commit({ kind: 'remove', segment: 1 });
  const trim = async (wantedFrom: number): Promise<void> => {
    member.log.trim(wantedFrom, LIMITS.logSegmentsMax);
    await new Promise<void>((resolve) => member.log.afterWrites(resolve));
    member.log.trim(wantedFrom, LIMITS.logSegmentsMax);
  };
  await trim(2);
  assert.equal(member.logged?.length, ENTRIES.length + 1);
  await trim(Number.POSITIVE_INFINITY);
  await member.close();
  for (const entry of ENTRIES) assert.equal(member.copiesOf(entry), 0);
  assert.equal(new Member(t, member.duplicate()).log.lastIndex, member.log.lastIndex);
});

test('write once: the scrubs of both stores find a flipped bit', async (t) => {
  const member = await Member.with(t, ENTRIES);
  const stores = [member.copy.store, member.logStore];
  for (const store of stores) assert.deepEqual(await scrubbed(store), []);
  flipBit(member.path(DATA), 8 * (readFileSync(member.path(DATA)).indexOf(ENTRIES[1].bytes) + 1000));
  for (const store of stores) assert.deepEqual(await scrubbed(store), [1]);
});

test('write once: a log is not opened if a missing or truncated borrowed file had its last records', async (t) => {
  for (const damage of [rmSync, (path: string) => truncateSync(path, 20_000)]) {
    const member = await Member.with(t, ENTRIES);
    await member.close();
    damage(member.path('raft', member.links.sort()[1]));
    assert.throws(() => new Member(t, member.duplicate()), { fault: 'corrupt' });
  }
});

test('write once: a log opens without the records of a truncated data file only if their entries are applied', async (t) => {
  for (const isApplied of [true, false]) {
    const member = await Member.with(t, []);
    const operations = [appendOf(ENTRIES[0])];
    await (isApplied ? member.commit(...operations) : member.write(operations));
    await member.write([{ kind: 'create', segment: 2 }]);
    await member.close();
    truncateSync(member.path(DATA), 100);
    const open = (): Member => new Member(t, member.duplicate());
    if (isApplied) assert.deepEqual([...open().log.unappliedOperations()], [{ kind: 'create', segment: 2 }]);
    else assert.throws(open, { fault: 'corrupt', message: /not applied/ });
  }
});

test('write once: entries that a truncation has cut off are a gap, so that a fill replaces only their segment', async (t) => {
  const member = await Member.with(t, ENTRIES);
  truncateSync(member.path(DATA), 20_000);
  assert.equal(isInGap(member.copy, 1, ENTRIES[0]), false);
  assert.equal(isInGap(member.copy, 1, ENTRIES[1]), true);
});
