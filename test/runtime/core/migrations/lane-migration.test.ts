import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pack, unpack } from 'msgpackr';
import { SystemClock } from '../../../../src/base/clock.js';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { homeOf } from '../../../../src/broker/core/leadership/ports.js';
import { MOVED_TABLES } from '../../../../src/broker/topics/sessions/lane-rows.js';
import { formerGroupOfLane, groupsOfLane } from '../../../../src/journal/placement.js';
import { ShardJournal } from '../../../../src/journal/shard-journal.js';
import { migrateLanes } from '../../../../src/runtime/core/migrations/lane-migration.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { type SegmentStore, StoreError, type StoreFault, type WritableSegment } from '../../../../src/storage/ports.js';

/* The rows of the lane groups of format 8 move to their homes, however often that is interrupted. */

const SHAPE = { groups: 4, groupLanes: 2, lanes: 3 };
const MEMORY_GROUP = 0x4001;

function sessionOf(uid: number, claimedAtMs: number, subscriptions: readonly object[] = []): object {
  return { uid, claimedAtMs, expirySeconds: 60, endsAtMs: 0, subscriptions, will: null, willAtMs: 0 };
}

const EXCLUSIVE = { filter: 'job/+', options: { qos: 1, isExclusive: true } };
const FLIGHT = { packetId: 1, state: 2, group: 1, sequence: 8, shared: '$share/g/t' };
const OLD_ROWS: readonly (readonly [lane: number, table: string, key: string, value: unknown])[] = [
  [0, 'session', 'twin', sessionOf(1, 10)],
  [0, 'progress', 'twin', { flights: [], claims: [['$share/g/t', 2, 7]], of: 'earlier' }],
  [2, 'session', 'twin', sessionOf(1, 11, [EXCLUSIVE])],
  [2, 'progress', 'twin', { flights: [FLIGHT], of: 'later' }],
  [0, 'session', 'both', sessionOf(0, 0)],
  [1, 'session', 'both', sessionOf(2, 5)],
  [1, 'session', 'only-will', sessionOf(0, 0)],
  [0, 'session', 'unreadable', 'of no form'],
  [1, 'session', 'twin', 'of no form'],
  [1, 'will-under-way', '5.1', ['default', 'frame']],
  [
    1,
    'shared-claims',
    'ended',
    [
      ['$share/g/t', 3, 9],
      ['$share/g/t', MEMORY_GROUP, 1],
    ],
  ],
  [1, 'shared-claims', 'unreadable', 7],
  [2, 'durable-filter', 'a/#', 1],
];

function open(disks: readonly MemoryDisk[]): ShardJournal {
  const limits = { segmentBytes: 1 << 20, segmentAgeMs: 1e9, tailBytes: 1 << 20, cacheBytes: 1 << 20 };
  const lanes = disks.map((disk, lane) => ({
    store: openMemoryStore(disk),
    groups: [...groupsOfLane(lane, SHAPE), formerGroupOfLane(lane)],
    limits,
  }));
  return new ShardJournal({
    lanes,
    shape: SHAPE,
    shardCount: 1,
    intervalFlushMs: 0,
    freeSpaceMin: 0,
    clock: new SystemClock(),
    log: SILENT_LOGGER,
  });
}

async function change(disks: readonly MemoryDisk[], rows: typeof OLD_ROWS): Promise<void> {
  const journal = open(disks);
  for (const [lane, name, key, value] of rows) {
    const table = journal.group(formerGroupOfLane(lane))?.table(name);
    if (value === undefined) table?.delete(key);
    else table?.put(key, pack(value));
  }
  await journal.close();
}

async function oldDisks(): Promise<MemoryDisk[]> {
  const disks = Array.from({ length: SHAPE.lanes }, () => new MemoryDisk());
  await change(disks, OLD_ROWS);
  return disks;
}

/** @returns the values by `group table key`. */
async function movedOf(disks: readonly MemoryDisk[]): Promise<Record<string, unknown>> {
  const journal = open(disks);
  const found: Record<string, unknown> = {};
  for (const log of journal.groups.filter(({ id }) => id < SHAPE.groups))
    for (const name of MOVED_TABLES)
      for (const [key, value] of log.table(name).entries()) found[`${log.id} ${name} ${key}`] = value.length === 0 ? null : unpack(value);
  await journal.close();
  return found;
}

/** Each row is a commit of its own, and all writes fail after so many. @returns whether the format was noted. */
async function migrate(disks: readonly MemoryDisk[], writesMax: number, fault: StoreFault, code: string): Promise<boolean> {
  let writes = 0;
  let isNoted = false;
  const limit = (segment: WritableSegment): WritableSegment => {
    const append = segment.append.bind(segment);
    segment.append = (entries, done) => {
      writes += 1;
      if (writes <= writesMax) append(entries, done);
      else queueMicrotask(() => done(new StoreError(fault, 'as the test wants it')));
    };
    return segment;
  };
  const openStore = (lane: number): SegmentStore => {
    const store = openMemoryStore(disks[lane]);
    const [create, reopen] = [store.create.bind(store), store.reopen.bind(store)];
    return Object.assign(store, { create: (id: number) => limit(create(id)), reopen: (id: number) => limit(reopen(id)) });
  };
  const noteFormat = (): void => {
    isNoted = true;
  };
  const migrated = migrateLanes({ shape: SHAPE, openStore, segmentBytes: 1 << 20, noteFormat, log: SILENT_LOGGER, commitBytes: 1 });
  await migrated.catch((error: unknown) => assert.match(String(error), new RegExp(`${code} .*nothing is lost`)));
  assert.equal(isNoted, writes <= writesMax, 'the format is noted when all is stored, and only then');
  return isNoted;
}

function expected(): Record<string, unknown> {
  const journal = open([]);
  const home = (key: string): number => homeOf(journal, key);
  return {
    [`${home('twin')} session twin`]: sessionOf(1, 11, [EXCLUSIVE]),
    [`${home('twin')} progress twin`]: { flights: [FLIGHT], of: 'later' },
    [`${home('job/+')} exclusive job/+`]: ['twin', -1],
    [`${home('both')} session both`]: sessionOf(2, 5),
    [`${home('both')} former-session 0.both`]: sessionOf(0, 0),
    [`${home('only-will')} session only-will`]: sessionOf(0, 0),
    [`${home('unreadable')} session unreadable`]: 'of no form',
    '0 set-aside 1.session.twin': 'of no form',
    '0 set-aside 1.shared-claims.unreadable': 7,
    '0 will-under-way 5.1.1': ['default', 'frame'],
    '1 shared-offer 8 $share/g/t': null,
    '2 shared-offer 7 $share/g/t': null,
    '3 shared-offer 9 $share/g/t': null,
  };
}

for (const [what, fault, code] of [
  ['the process ends', 'io-error', 'RMQ-1018'],
  ['the disk is full', 'disk-full', 'RMQ-1019'],
] as const)
  test(`lane migration: all rows reach their homes, at whichever write ${what}, and again during the next try`, async () => {
    for (let writes = 0; ; writes += 1) {
      const disks = await oldDisks();
      const wasWhole = await migrate(disks, writes, fault, code);
      if (!wasWhole && !(await migrate(disks, writes, fault, code))) assert.ok(await migrate(disks, 1000, fault, code));
      assert.deepEqual(await movedOf(disks), expected(), `interrupted after ${writes} writes`);
      if (!wasWhole) continue;
      assert.ok(writes > 10, 'there were many steps to interrupt');
      return;
    }
  });

test('lane migration: a session that the old version ended after an interrupted try does not come back', async () => {
  const disks = await oldDisks();
  assert.equal(await migrate(disks, 12, 'disk-full', 'RMQ-1019'), false);
  assert.ok(Object.keys(await movedOf(disks)).some((key) => key.endsWith('session twin')));
  await change(
    disks,
    OLD_ROWS.map(([lane, table, key]) => [lane, table, key, undefined]),
  );
  assert.ok(await migrate(disks, 1000, 'disk-full', 'RMQ-1019'));
  assert.deepEqual(await movedOf(disks), {});
});
