import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { finishNow } from '../../../src/base/task.js';
import { foundLane, releaseLane } from '../../../src/journal/replication/founding.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { LaneReplica } from '../../../src/journal/replication/lane-replica.js';
import type { Lead } from '../../../src/journal/replication/lead.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { encodeOperation, type Operation } from '../../../src/journal/replication/operation.js';
import type { ReplicaHost } from '../../../src/journal/replication/ports.js';
import { readReplicaFiles } from '../../../src/journal/replication/replica-files.js';
import { ReplicaLog } from '../../../src/journal/replication/replica-log.js';
import { TableBehind } from '../../../src/journal/replication/table-check.js';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import { AHEAD_FILE, segmentName, TABLE_FILE } from '../../../src/storage/lmdb/names.js';
import type { SegmentStore } from '../../../src/storage/ports.js';
import { VersionFile } from '../../../src/storage/version-file.js';
import { eventually } from '../../resilience/deadline.js';
import { flipBit, summed } from '../../storage/lmdb/lane-directory.js';
import { HOST, SELF } from './member-files.js';
import { NO_SPLIT } from './no-split.js';
import { applyTo, entryOf, lifeOfLane } from './stores.js';

/** Segments 1 and 2 are sealed, and segment 3 is active. */
const LIFE = lifeOfLane(3);
const APPENDS = [10, 11, 12].map((index): Operation => ({ kind: 'append', segment: 3, entries: [entryOf(0, index)] }));
const NEXT_SEGMENT: Operation[] = [
  { kind: 'create', segment: 4 },
  { kind: 'append', segment: 4, entries: [entryOf(0, 10)] },
];

/** The files of one copy of a lane. */
class LaneFiles {
  readonly directory = mkdtempSync(join(tmpdir(), 'robustmq-lost-files-'));
  readonly #open: { close(): Promise<void> | void }[] = [];

  constructor(t: TestContext) {
    t.after(async () => {
      await this.close();
      rmSync(this.directory, { recursive: true });
    });
  }

  path(...names: string[]): string {
    return join(this.directory, ...names);
  }

  openStore(folder: '' | 'raft', needsWholeLog = folder === 'raft'): SegmentStore {
    const store = openLmdbStore({ directory: this.path(folder), flushDeadlineMs: 60_000, needsWholeLog });
    this.#open.push(store);
    return store;
  }

  openVersion(): VersionFile {
    const version = new VersionFile(this.path('raft.version'));
    this.#open.push(version);
    return version;
  }

  openReplica(host: ReplicaHost = HOST): LaneReplica {
    const replica = new LaneReplica(
      host,
      finishNow(readReplicaFiles(this.openStore(''), this.openStore('raft'), this.openVersion(), host.limits)),
    );
    this.#open.push(replica);
    return replica;
  }

  async close(): Promise<void> {
    for (const part of this.#open.splice(0).reverse()) await part.close();
  }
}

interface History {
  /** Operations up to the stored applied mark. */
  readonly marked?: readonly Operation[];
  /** Operations that were applied after the last record of the Raft log. */
  readonly unmarked?: readonly Operation[];
  /** Operations that the store has and the Raft log has lost. */
  readonly unlogged?: readonly Operation[];
  /** Segments that the inventory lists as incomplete. */
  readonly lost?: readonly number[];
  readonly learners?: readonly number[];
  readonly voters?: readonly number[];
}

/** @returns the files as a killed process leaves them. */
async function killedAfter(
  t: TestContext,
  { marked = LIFE, unmarked = [], unlogged = [], voters = [1, 2, 3], learners = [], lost = [] }: History = {},
): Promise<LaneFiles> {
  const running = new LaneFiles(t);
  const copy = new LaneCopy(running.openStore(''));
  const logStore = running.openStore('raft');
  await foundLane(logStore, SELF);
  const log = new ReplicaLog(logStore, REPLICA_LIMITS, running.openVersion());
  for (const operation of marked) await applyTo(copy, operation);
  await summed(running.directory, [1, 2]);
  log.applied = { ...log.applied, configuration: { ...log.configuration, voters, learners } };
  log.inventory = copy.inventory(lost);
  await new Promise<void>((resolve) => log.append([], resolve));
  for (const operation of unmarked) {
    const entry = { index: log.lastIndex + 1, term: 1, type: 'normal', data: encodeOperation(operation) } as const;
    await new Promise<void>((resolve) => log.append([entry], resolve));
  }
  for (const operation of [...unmarked, ...unlogged]) await applyTo(copy, operation);
  // The table must be at rest while it is copied.
  await summed(running.directory, copy.isSealed(3) ? [3] : []);
  await applyTo(copy, { kind: 'table', changes: [{ key: Uint8Array.of(1), value: null }] });
  const killed = new LaneFiles(t);
  cpSync(running.directory, killed.directory, { recursive: true, filter: (path) => !path.endsWith('-lock') });
  return killed;
}

function damageMiddleAppend(path: string): void {
  const at = readFileSync(path).indexOf(entryOf(0, 11).bytes);
  assert.ok(at > 0, 'the file has the entry');
  flipBit(path, 8 * at);
}

test('lost files: a copy without its table is not opened at any start, and is not released as whole', async (t) => {
  const files = await killedAfter(t);
  rmSync(files.path(TABLE_FILE));
  for (let start = 0; start < 2; start += 1) {
    assert.throws(() => files.openReplica(), TableBehind);
    await files.close();
  }
  assert.equal(await releaseLane(files.openStore(''), files.openStore('raft'), null, NO_SPLIT), false);
});

const LOSSES: readonly (readonly [name: string, segment: number, damage: (files: LaneFiles) => void])[] = [
  ['a missing sealed segment', 2, (files) => rmSync(files.path(segmentName(2)))],
  [
    'a missing active segment',
    3,
    (files) => {
      for (const name of [segmentName(3), AHEAD_FILE]) rmSync(files.path(name));
    },
  ],
  ['an emptied write-ahead log', 3, (files) => truncateSync(files.path(AHEAD_FILE))],
  ['a flipped bit in the write-ahead log', 3, (files) => damageMiddleAppend(files.path(AHEAD_FILE))],
];

for (const [name, segment, damage] of LOSSES)
  test(`lost files: a copy with ${name} must not serve, and the repair clears that segment for a fill`, async (t) => {
    const files = await killedAfter(t, { marked: [...LIFE, ...APPENDS] });
    damage(files);
    const replica = files.openReplica();
    assert.deepEqual([...replica.damage.lost], [segment]);
    replica.damage.tolerate();
    assert.equal(replica.damage.isBlocking, true);

    await new Promise<void>((resolve) => replica.forget(resolve));
    await files.close();
    const repaired = files.openReplica();
    assert.equal(repaired.damage.isFound, false);
    assert.equal(repaired.copy.has(segment), false);
    await applyTo(repaired.copy, { kind: 'create', segment });
    assert.equal(repaired.copy.list().find(({ id }) => id === segment)?.isSealed, false);
  });

test('lost files: a gap after the applied mark is found, because a replay would skip it', async (t) => {
  const files = await killedAfter(t, { unmarked: APPENDS });
  damageMiddleAppend(files.path(AHEAD_FILE));
  assert.deepEqual([...files.openReplica().damage.lost], [3]);
});

test('lost files: appends, seals and removals after the applied mark are no damage', async (t) => {
  const unmarked: Operation[] = [...APPENDS, { kind: 'seal', segment: 3, footers: [] }, { kind: 'remove', segment: 1 }];
  const files = await killedAfter(t, { unmarked });
  assert.equal(files.openReplica().damage.isFound, false);
});

test('lost files: a record without an inventory, as older versions write it, voids the inventory', async (t) => {
  const files = await killedAfter(t);
  const log = new ReplicaLog(files.openStore('raft', false), REPLICA_LIMITS);
  log.inventory = null;
  await new Promise<void>((resolve) => log.append([], resolve));
  await applyTo(new LaneCopy(files.openStore('')), { kind: 'remove', segment: 1 });
  await files.close();
  assert.equal(files.openReplica().damage.isFound, false);
});

async function leadOf(replica: LaneReplica): Promise<Lead> {
  await eventually('the copy leads', () => {
    replica.onTick();
    return replica.lead !== null;
  });
  assert.ok(replica.lead !== null);
  return replica.lead;
}

const ASK_MANIFEST = { kind: 'fill', ticket: 1, request: { kind: 'manifest' }, copiedBytes: 0, totalBytes: 0 } as const;

test('lost files: the only copy of a lane serves without its lost segment, and still lists it for fills', async (t) => {
  const files = await killedAfter(t, { voters: [SELF] });
  rmSync(files.path(segmentName(2)));
  const lead = await leadOf(files.openReplica());
  await eventually('the copy serves', () => lead.isServing);
  const manifest = lead.answerFill(2, ASK_MANIFEST);
  assert.ok(manifest.kind === 'manifest');
  assert.deepEqual(manifest.segments.map(([id]) => id).sort(), [1, 2, 3]);
});

test('lost files: the only voter of two copies is blocked by a lost segment and fills nobody, after each restart', async (t) => {
  const files = await killedAfter(t, { voters: [SELF], learners: [2] });
  rmSync(files.path(segmentName(2)));
  for (let start = 0; start < 2; start += 1) {
    const replica = files.openReplica();
    const lead = await leadOf(replica);
    assert.deepEqual([replica.damage.isBlocking, lead.isServing, lead.answerFill(2, ASK_MANIFEST).kind], [true, false, 'refused']);
    await files.close();
  }
});

test('lost files: a released copy with a missing segment is not reported as whole', async (t) => {
  const files = await killedAfter(t);
  rmSync(files.path(segmentName(2)));
  assert.equal(await releaseLane(files.openStore(''), files.openStore('raft'), null, NO_SPLIT), false);
});

const RAFT_LOSSES: Readonly<Record<string, (path: string) => void>> = {
  emptied: (path) => truncateSync(path),
  truncated: (path) => truncateSync(path, 1000),
  removed: (path) => rmSync(path),
  damaged: damageMiddleAppend,
};

for (const [name, damage] of Object.entries(RAFT_LOSSES))
  test(`lost files: a Raft log whose write-ahead log was ${name} is refused at each start, but can be salvaged`, async (t) => {
    const files = await killedAfter(t, { unmarked: APPENDS });
    damage(files.path('raft', AHEAD_FILE));
    for (let start = 0; start < 2; start += 1) assert.throws(() => files.openStore('raft'), { fault: 'corrupt' });
    assert.doesNotThrow(() => files.openStore('raft', false));
  });

test('lost files: later entries in an incomplete segment also show that the Raft log is behind', async (t) => {
  const files = await killedAfter(t, { unlogged: APPENDS, lost: [3] });
  assert.throws(() => files.openReplica(), { fault: 'corrupt', message: /already applied/ });
});

test('lost files: a Raft log that is behind its store is refused', async (t) => {
  for (const unlogged of [APPENDS, NEXT_SEGMENT, [{ kind: 'seal', segment: 3, footers: [] } as const]]) {
    const files = await killedAfter(t, { unlogged });
    assert.throws(() => files.openReplica(), { fault: 'corrupt', message: /already applied/ });
  }
});

/** Writes one record to the Raft log, and then puts the earlier log back. @param isReplaced the record goes to a new, empty log. */
async function rollBackLog(files: LaneFiles, isReplaced = false): Promise<void> {
  cpSync(files.path('raft'), files.path('earlier'), { recursive: true });
  if (isReplaced) rmSync(files.path('raft'), { recursive: true });
  const log = new ReplicaLog(files.openStore('raft'), REPLICA_LIMITS, files.openVersion());
  await new Promise<void>((resolve) => log.append([], resolve));
  await files.close();
  rmSync(files.path('raft'), { recursive: true });
  cpSync(files.path('earlier'), files.path('raft'), { recursive: true });
}

test('lost files: a Raft log that is older than its version file is refused, and is not released as whole', async (t) => {
  for (const isReplaced of [false, true]) {
    const files = await killedAfter(t);
    await rollBackLog(files, isReplaced);
    assert.throws(() => files.openReplica(), { fault: 'corrupt', message: /version file/ });
    await files.close();
    assert.equal(await releaseLane(files.openStore(''), files.openStore('raft'), files.openVersion(), NO_SPLIT), false);
  }
});

test('lost files: the only copy of a lane reports a rolled-back Raft log, and serves', async (t) => {
  const files = await killedAfter(t, { voters: [SELF] });
  await rollBackLog(files);
  const replica = files.openReplica();
  assert.equal(replica.hasLostLog, true);
  const lead = await leadOf(replica);
  await eventually('the copy serves', () => lead.isServing);
});

test('lost files: the loss of the only Raft segment is reported, and a damaged version file is no loss', async (t) => {
  const files = await killedAfter(t);
  assert.equal(files.openReplica().hasLostLog, false);
  await files.close();
  rmSync(files.path('raft', segmentName(1)));
  assert.equal(files.openReplica().hasLostLog, true);

  const intact = await killedAfter(t);
  flipBit(intact.path('raft.version'), 0);
  assert.equal(intact.openReplica().hasLostLog, false);
});

test('lost files: the only voter of two copies stops at a damaged entry, until the operator accepts the loss', async (t) => {
  const files = await killedAfter(t, { voters: [SELF], learners: [2] });
  const stores: SegmentStore[] = [];
  let isAccepted = false;
  const replica = files.openReplica({
    ...HOST,
    placement: () => ({ replicas: [SELF, 2], leader: SELF }),
    acceptsLoss: () => isAccepted,
    serve: (store) => {
      stores.push(store);
      return HOST.serve(store, () => {});
    },
  });
  const lead = await leadOf(replica);
  await eventually('the copy serves', () => lead.isServing);
  const servesAfterDamage = (segment: number): boolean => {
    stores.at(-1)?.onDamage?.(segment);
    replica.onTick();
    return lead.isServing;
  };
  assert.equal(servesAfterDamage(1), false);
  isAccepted = true;
  assert.equal(servesAfterDamage(1), true);
  isAccepted = false;
  assert.equal(servesAfterDamage(1), true);
  assert.equal(servesAfterDamage(2), false, 'the consent does not cover later damage');
});

test('lost files: the only copy skips a damaged entry even while it fills a new copy', async (t) => {
  const files = await killedAfter(t, { voters: [SELF] });
  const stores: SegmentStore[] = [];
  const replica = files.openReplica({
    ...HOST,
    network: { ...HOST.network, isReachable: () => true },
    placement: () => ({ replicas: [SELF, 2], leader: SELF }),
    serve: (store) => {
      stores.push(store);
      return HOST.serve(store, () => {});
    },
  });
  const lead = await leadOf(replica);
  await eventually('the lane is served and has a learner', () => {
    replica.onTick();
    return lead.isServing && lead.followers.copies.length === 2;
  });
  stores[0].onDamage?.(1);
  assert.deepEqual([replica.damage.isFound, lead.isServing], [true, true]);
});
