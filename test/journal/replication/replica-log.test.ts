import assert from 'node:assert/strict';
import { test } from 'node:test';
import { foundLane, releaseLane } from '../../../src/journal/replication/founding.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { NO_MARK } from '../../../src/journal/replication/log-record.js';
import { encodeOperation } from '../../../src/journal/replication/operation.js';
import { ReplicaLog } from '../../../src/journal/replication/replica-log.js';
import type { Entry } from '../../../src/raft/messages.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { NO_SPLIT } from './no-split.js';
import { applyTo, contentOf, entryOf, lifeOfLane, storesOnDisk } from './stores.js';

const LIMITS = { ...REPLICA_LIMITS, logSegmentBytes: 64 * 1024, cacheBytes: 0 };

/** Every fifth is long enough to be written beside its segment. */
function entryAt(index: number, term: number): Entry {
  const data = encodeOperation({ kind: 'append', segment: term, entries: [entryOf(0, index, index % 5 === 0 ? 40_000 : 100)] });
  return { index, term, type: 'normal', data };
}

function range(from: number, to: number, term: number): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => entryAt(from + at, term));
}

function append(log: ReplicaLog, entries: readonly Entry[]): Promise<void> {
  return new Promise((resolve) => log.append(entries, resolve));
}

function all(log: ReplicaLog): readonly Entry[] | null {
  return log.entries(log.firstIndex, log.lastIndex + 1, Number.POSITIVE_INFINITY);
}

test('replica log: a replaced tail stays replaced after a restart, with term and vote', async (t) => {
  const open = storesOnDisk(t);
  const log = new ReplicaLog(open(), LIMITS);
  for (const entry of range(1, 30, 1)) await append(log, [entry]);
  log.hardState = { term: 2, vote: 3, commit: 11 };
  await append(log, range(12, 16, 2));
  const wanted = [...range(1, 11, 1), ...range(12, 16, 2)];
  assert.deepEqual(all(log), wanted);
  await log.close();
  const again = new ReplicaLog(open(), LIMITS);
  assert.deepEqual([all(again), again.hardState], [wanted, { term: 2, vote: 3, commit: 11 }]);
});

test('replica log: segments go only when they are applied and no copy needs them, or when there are too many', async (t) => {
  const open = storesOnDisk(t);
  const log = new ReplicaLog(open(), LIMITS);
  for (const entry of range(1, 100, 1)) await append(log, [entry]);
  log.applied = { ...NO_MARK, index: 75, term: 1 };
  log.trim(Number.POSITIVE_INFINITY, 0);
  assert.equal(log.firstIndex, 1, 'no record has the mark yet');
  await append(log, []);
  log.trim(5, 100);
  assert.equal(log.firstIndex, 1, 'a copy needs entry 5');
  log.trim(5, 3);
  assert.ok(log.firstIndex > 50 && log.firstIndex <= 75, `the log begins at ${log.firstIndex}`);
  await log.close();
  const again = new ReplicaLog(open(), LIMITS);
  assert.ok(again.firstIndex <= 76);
  assert.deepEqual([again.applied.index, again.termAt(again.firstIndex - 1), all(again)], [75, 1, range(again.firstIndex, 100, 1)]);
});

test('replica log: a log without the segment of its last entries is refused, although later records exist', async () => {
  const disk = new MemoryDisk();
  const log = new ReplicaLog(openMemoryStore(disk), LIMITS);
  log.applied = { ...NO_MARK, index: 1, term: 1 };
  await append(log, range(1, 3, 1));
  while (disk.segments.size < 2) await append(log, []);
  disk.segments.delete(1);
  assert.throws(() => new ReplicaLog(openMemoryStore(disk), LIMITS), { fault: 'corrupt', message: /last entry/ });
});

test('replica log: a damaged record is refused at the start, and a damaged entry when it is read', async () => {
  const disk = new MemoryDisk();
  await append(new ReplicaLog(openMemoryStore(disk), LIMITS), range(1, 3, 1));
  const damage = (group: number): void => {
    const [bytes] = disk.segments.get(1)?.groups.get(group)?.bytes ?? [];
    bytes[20] ^= 1;
  };
  damage(1);
  assert.throws(() => all(new ReplicaLog(openMemoryStore(disk), LIMITS)), { fault: 'corrupt' });
  damage(0);
  assert.throws(() => new ReplicaLog(openMemoryStore(disk), LIMITS), { fault: 'corrupt' });
});

test('replica log: an entry is also damaged if only its magic is, which its checksum does not cover', async () => {
  const disk = new MemoryDisk();
  await append(new ReplicaLog(openMemoryStore(disk), LIMITS), range(1, 3, 1));
  const [bytes] = disk.segments.get(1)?.groups.get(1)?.bytes ?? [];
  bytes[2] ^= 0x10;
  assert.throws(() => all(new ReplicaLog(openMemoryStore(disk), LIMITS)), { fault: 'corrupt' });
});

test('replica log: a write that the disk refuses is never confirmed, and neither is a later one', async () => {
  const log = new ReplicaLog(openMemoryStore(new MemoryDisk(10_000)), LIMITS);
  const fault = new Promise((resolve) => {
    log.onFault = (error) => resolve(error.fault);
  });
  log.append(range(1, 5, 1), () => assert.fail('it is not stored'));
  log.append([], () => assert.fail('it follows a write that is not stored'));
  assert.equal(await fault, 'disk-full');
  assert.equal(log.lastIndex, 0);
});

test('founding: a lane that is released has every entry of its log, committed or not', async () => {
  const logDisk = new MemoryDisk();
  assert.equal(
    await releaseLane(openMemoryStore(), openMemoryStore(logDisk), null, NO_SPLIT),
    false,
    'a copy without a log was never filled',
  );
  await foundLane(openMemoryStore(logDisk), 7);
  const log = new ReplicaLog(openMemoryStore(logDisk), LIMITS);
  assert.deepEqual(log.configuration.voters, [7]);
  const life = lifeOfLane(2);
  await append(
    log,
    life.map((operation, at) => ({ index: at + 2, term: 1, type: 'normal', data: encodeOperation(operation) })),
  );
  await foundLane(openMemoryStore(logDisk), 7);
  const store = openMemoryStore();
  assert.equal(await releaseLane(store, openMemoryStore(logDisk), null, NO_SPLIT), true);
  const wanted = new LaneCopy(openMemoryStore());
  for (const operation of life) await applyTo(wanted, operation);
  assert.deepEqual(contentOf(new LaneCopy(store)), contentOf(wanted));
});

test('replica log: a low disk gets back all segments of a log that is applied, and the log goes on after a restart', async (t) => {
  const open = storesOnDisk(t);
  const store = open();
  const log = new ReplicaLog(store, LIMITS);
  for (const entry of range(1, 30, 1)) await append(log, [entry]);
  log.hardState = { term: 1, vote: 2, commit: 30 };
  log.applied = { ...NO_MARK, index: 30, term: 1 };
  const trim = async (wantedFrom: number): Promise<void> => {
    log.trim(wantedFrom, 8, true);
    await new Promise<void>((resolve) => log.afterWrites(resolve));
    log.trim(wantedFrom, 8, true);
  };
  await trim(30);
  assert.deepEqual(log.entries(30, 31, 0), range(30, 30, 1), 'a copy still needs the last entry');
  await trim(31);
  assert.deepEqual([store.list().length, log.firstIndex, log.lastIndex], [1, 31, 30]);
  await append(log, range(31, 32, 1));
  await log.close();
  const again = new ReplicaLog(open(), LIMITS);
  assert.deepEqual([all(again), again.termAt(30), again.hardState], [range(31, 32, 1), 1, { term: 1, vote: 2, commit: 30 }]);
});
