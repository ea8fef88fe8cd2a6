import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOST_SPAN } from '../../../src/journal/log/recovery.js';
import { Fill, FillEnded } from '../../../src/journal/replication/fill.js';
import { readPart } from '../../../src/journal/replication/fill-source.js';
import { GapError, GapWatch } from '../../../src/journal/replication/gaps.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { encodeLogMark, NO_MARK } from '../../../src/journal/replication/log-record.js';
import { decodeOperation, encodeOperation, type Operation } from '../../../src/journal/replication/operation.js';
import type { FillAnswer, FillRequest } from '../../../src/journal/replication/ports.js';
import { readSplit, splitOperation } from '../../../src/journal/replication/split-row.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { WireViolation } from '../../../src/wire/violation.js';
import { applyTo, bytesOf, contentOf, entryOf, lifeOfLane, storesOnDisk } from './stores.js';

const LIFE = lifeOfLane(7);

async function applyAll(copy: LaneCopy, operations: readonly Operation[]): Promise<LaneCopy> {
  for (const operation of operations) await applyTo(copy, decodeOperation(encodeOperation(operation)));
  return copy;
}

const WANTED = contentOf(await applyAll(new LaneCopy(openMemoryStore()), LIFE));

test('operation: the encoded form is fixed, because Raft logs store it', () => {
  const part = encodeOperation({
    kind: 'table',
    changes: [
      { key: bytesOf('k'), value: bytesOf('v') },
      { key: bytesOf('d'), value: null },
    ],
  });
  const body = '01' + '04' + '0000000000000000' + '00000002' + '000000016b' + '01' + '0000000176' + '0000000164' + '00';
  assert.match(Buffer.from(part).toString('hex'), new RegExp(`^524d5150[0-9a-f]{8}${body}$`));
});

test('operation: every part that is cut short is refused', () => {
  for (const operation of LIFE.slice(0, 6).filter((_, at) => at !== 2)) {
    const part = encodeOperation(operation);
    for (let length = 0; length < part.length; length += 1) assert.throws(() => decodeOperation(part.subarray(0, length)), WireViolation);
  }
});

test('lane copy: a shared segment counts in full once the other lanes have removed it, after a bounded number of recounts', () => {
  let links = 4;
  let calls = 0;
  const linksOf = (): number => {
    calls += 1;
    return links;
  };
  const copy = new LaneCopy(Object.assign(openMemoryStore(), { linksOf }));
  const segments = Array.from({ length: 100 }, (_, id) => ({ id, bytes: 1000, isSealed: true, isQuarantined: false }));
  const report = (): number[] => {
    calls = 0;
    copy.expireSharers();
    return [segments.reduce((sum, listing) => sum + copy.ownBytesOf(listing), 0), calls];
  };
  assert.deepEqual(report(), [25_000, 100]);
  links = 1;
  assert.deepEqual(report(), [73_000, 64]);
  assert.deepEqual(report(), [100_000, 36]);
  assert.deepEqual(report(), [100_000, 0]);
});

test('lane copy: replaying the log from any earlier mark ends in the same content', async () => {
  for (let reached = 0; reached <= LIFE.length; reached += 3)
    for (let mark = 0; mark <= reached; mark += 2) {
      const copy = await applyAll(new LaneCopy(openMemoryStore()), [...LIFE.slice(0, reached), ...LIFE.slice(mark)]);
      assert.deepEqual(contentOf(copy), WANTED, `the store had ${reached} operations, and the mark said ${mark}`);
    }
});

test('lane copy: the same holds for LMDB, across a restart', async (t) => {
  const open = storesOnDisk(t);
  const before = await applyAll(new LaneCopy(open()), LIFE.slice(0, 30));
  await before.store.close();
  assert.deepEqual(contentOf(await applyAll(new LaneCopy(open()), LIFE.slice(9))), WANTED);
});

/** Fills a copy while the source applies one more operation for each request, and then replays the log. @returns the bytes of all parts. */
async function fillWhileChanging(target: LaneCopy, source: LaneCopy, from: number): Promise<number> {
  let applied = from;
  let partBytes = 0;
  const ask = async (request: FillRequest): Promise<FillAnswer> => {
    if (applied < LIFE.length) await applyAll(source, LIFE.slice(applied, ++applied));
    if (request.kind !== 'manifest') {
      const answer = readPart({ copy: source, partBytes: 300, onDamage: () => assert.fail('nothing is damaged') }, request);
      partBytes += answer.kind === 'part' ? answer.part.length : 0;
      return answer;
    }
    const segments = source.list().map(({ id, bytes, isSealed }) => [id, bytes, isSealed] as const);
    return { kind: 'manifest', mark: encodeLogMark({ ...NO_MARK, index: applied }), commit: applied, segments };
  };
  const { mark } = await new Fill(target, {
    ask,
    apply: (operation) => applyTo(target, operation),
    setAside: () => assert.fail('nothing is lost'),
  }).run();
  await applyAll(target, LIFE.slice(mark.index));
  return partBytes;
}

test('fill: a copy of any age is brought up to a lane that changes meanwhile', async () => {
  for (let from = 1; from <= LIFE.length; from += 2)
    for (let had = 0; had < from; had += 5) {
      const target = await applyAll(new LaneCopy(openMemoryStore()), LIFE.slice(0, had));
      await fillWhileChanging(target, await applyAll(new LaneCopy(openMemoryStore()), LIFE.slice(0, from)), from);
      assert.deepEqual(contentOf(target), WANTED, `the copy had ${had} operations, and the lane ${from}`);
    }
});

test('fill: between LMDB stores, a copy that was away takes only what it lacks', async (t) => {
  const source = await applyAll(new LaneCopy(storesOnDisk(t)()), LIFE);
  const empty = new LaneCopy(storesOnDisk(t)());
  const behind = await applyAll(new LaneCopy(storesOnDisk(t)()), LIFE.slice(0, -6));
  const wholeBytes = await fillWhileChanging(empty, source, LIFE.length);
  const lackingBytes = await fillWhileChanging(behind, source, LIFE.length);
  assert.deepEqual([contentOf(empty), contentOf(behind)], [WANTED, WANTED]);
  assert.ok(lackingBytes < wholeBytes / 3, `${lackingBytes} of ${wholeBytes} bytes`);
});

function appendOf(segment: number, ...indexes: number[]): Operation {
  return { kind: 'append', segment, entries: indexes.map((index) => entryOf(0, index)) };
}

function copyWith(...indexes: number[]): Promise<LaneCopy> {
  return applyAll(new LaneCopy(openMemoryStore()), [{ kind: 'create', segment: 1 }, appendOf(1, ...indexes)]);
}

test('gaps: an append is refused if it would leave a gap or pass one', async () => {
  const watch = new GapWatch(await copyWith(1, 2, 4));
  for (const index of [3, 6]) assert.throws(() => watch.check(appendOf(1, index)), GapError);
  for (const index of [2, 4, 5, 5 + LOST_SPAN]) assert.doesNotThrow(() => watch.check(appendOf(1, index)));
});

test('gaps: an append to a missing segment is a loss once the copy has caught up, unless a removal followed', async () => {
  const watch = new GapWatch(await copyWith(1));
  const lostAt = (term: number, index: number): number[] => watch.takeLost({ ...NO_MARK, term, index });
  for (const operation of [appendOf(2, 2), appendOf(3, 3), { kind: 'remove', segment: 2 } as const]) watch.check(operation);
  assert.deepEqual(lostAt(2, 10), [], 'no leader was heard');
  watch.onLeader(2, 10);
  assert.deepEqual([lostAt(1, 10), lostAt(2, 9), lostAt(2, 10)], [[], [], [3]]);
});

test('fill: a gap in an unsealed segment of the copy is found', async () => {
  await assert.rejects(fillWhileChanging(await copyWith(1, 2, 4), await copyWith(1, 2, 3, 4), LIFE.length), GapError);
});

test('fill: a segment that the leader has lost is set aside, and not deleted', async () => {
  const target = await copyWith(1, 2);
  const source = { copy: new LaneCopy(openMemoryStore()), partBytes: 300, onDamage: () => true };
  const manifest: FillAnswer = { kind: 'manifest', mark: encodeLogMark(NO_MARK), commit: 0, segments: [[1, 0, false]] };
  await new Fill(target, {
    ask: async (request) => (request.kind === 'manifest' ? manifest : readPart(source, request)),
    apply: (operation) => applyTo(target, operation),
    setAside: async (segment) => target.setAside(segment, 'lost'),
  }).run();
  assert.deepEqual(
    target.store.list().map(({ id, isQuarantined }) => [id, isQuarantined]),
    [[1, true]],
  );
});

const SPLIT = { from: 1, to: 2 };
const SPLIT_INDEX = 50;

/** Fills a copy from a leader that waits at a split. @returns the content from which the copy made new lanes, and its row before that. */
async function fillAtSplit({ markIndex = SPLIT_INDEX, hasLog = true, pausedAnswers = Number.POSITIVE_INFINITY }) {
  const source = {
    copy: await applyAll(new LaneCopy(openMemoryStore()), [...LIFE, splitOperation(SPLIT)]),
    partBytes: 300,
    onDamage: () => false,
  };
  const target = await applyAll(new LaneCopy(openMemoryStore()), LIFE.slice(0, 10));
  const segments = source.copy.list().map(({ id, bytes, isSealed }) => [id, bytes, isSealed] as const);
  const manifest: FillAnswer = { kind: 'manifest', mark: encodeLogMark({ ...NO_MARK, index: markIndex }), commit: markIndex, segments };
  const splits: unknown[] = [];
  let answers = 0;
  await new Fill(target, {
    ask: async (request) => ({
      ...(request.kind === 'manifest' ? manifest : readPart(source, request)),
      lanes: SPLIT.to,
      paused: ++answers <= pausedAnswers ? { from: SPLIT.from, index: SPLIT_INDEX } : undefined,
    }),
    apply: (operation) => applyTo(target, operation),
    setAside: () => assert.fail('nothing is lost'),
    split: hasLog ? async (row) => void splits.push([row, contentOf(target)]) : undefined,
  }).run();
  return { splits, row: readSplit(target.store.table) };
}

test('fill: a copy that missed a split makes the new lanes while the leader still waits for them', async () => {
  const row = { from: 0, to: 0 };
  assert.deepEqual(await fillAtSplit({}), { splits: [[SPLIT, WANTED]], row });
  assert.deepEqual(await fillAtSplit({ markIndex: SPLIT_INDEX - 1 }), { splits: [], row }, 'the log brings the split');
});

test('fill: a copy makes no new lanes without its Raft log, or after the lane has gone on', async () => {
  assert.deepEqual(await fillAtSplit({ hasLog: false }), { splits: [], row: SPLIT });
  assert.deepEqual(await fillAtSplit({ pausedAnswers: 0 }), { splits: [], row: SPLIT });
  await assert.rejects(fillAtSplit({ pausedAnswers: 3 }), FillEnded);
});
