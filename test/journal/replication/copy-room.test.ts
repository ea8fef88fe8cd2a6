import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { CopyRoom } from '../../../src/journal/replication/copy-room.js';
import { MajorityRoom } from '../../../src/journal/replication/majority-room.js';
import { encodeOperation, type Operation } from '../../../src/journal/replication/operation.js';
import type { CopyStatus, ReplicaHost } from '../../../src/journal/replication/ports.js';
import { makeMessage } from '../../../src/raft/make-message.js';
import { bytesOf, entryOf } from './stores.js';

const MIB = 2 ** 20;
const RECORDS: Operation = { kind: 'append', segment: 1, entries: [entryOf(0, 1, MIB)] };
const CHECKPOINT: Operation = { kind: 'table', changes: [{ key: bytesOf('row'), value: new Uint8Array(MIB) }] };
const REMOVAL: Operation = { kind: 'remove', segment: 1 };

/** Node 3 of three voters with a reserve of 64 MiB. The free space of each node is given in MiB. */
function rigOf(...mebibytes: number[]) {
  const state = { free: mebibytes, away: new Set<number>(), nowMs: 0 };
  const freeOf = (node: number) => state.free[node - 1] * MIB;
  const disks = {
    reserveBytes: () => 64 * MIB,
    ownFreeBytes: () => freeOf(3),
    announcedFreeBytes: freeOf,
    usableBytes: freeOf,
    isOutOfRoom: () => false,
    mayBeInSync: () => true,
  };
  const network = { isReachable: (node: number) => !state.away.has(node) };
  const host = { self: 3, disks, network, clock: { monotonicMs: () => state.nowMs }, log: SILENT_LOGGER } as unknown as ReplicaHost;
  const room = new CopyRoom(host, () => [1, 2, 3]);
  const admits = (operation: Operation) =>
    room.admits(
      makeMessage({ type: 'append', to: 3, entries: [{ index: 1, term: 1, type: 'normal', data: encodeOperation(operation) }] }, 1, 1),
    );
  return { state, host, room, admits };
}

function copiesOf(...states: Partial<CopyStatus>[]): CopyStatus[] {
  return states.map((state, at) => ({
    node: at + 1,
    isVoter: true,
    state: 'in-sync',
    lagEntries: 0,
    copiedBytes: 0,
    totalBytes: 0,
    ...state,
  }));
}

test('copy room: a copy that the lane can do without stops at half of the reserve, and goes on at three quarters', () => {
  const { state, room, admits } = rigOf(500, 500, 35);
  assert.equal(admits(RECORDS), true);
  state.free[2] = 33;
  assert.deepEqual([admits(RECORDS), admits(REMOVAL), room.isOutOfRoom], [false, false, true]);
  state.free[2] = 47;
  room.onTick();
  assert.equal(admits(RECORDS), false);
  state.free[2] = 48;
  room.onTick();
  assert.deepEqual([room.isOutOfRoom, admits(RECORDS)], [false, true]);
});

test('copy room: of two copies at the mark only the fuller one stops, and it goes on when the lane needs it', () => {
  assert.equal(rigOf(500, 30, 31).admits(RECORDS), true);
  const { state, room, admits } = rigOf(500, 31, 30);
  assert.equal(admits(RECORDS), false);
  state.away.add(2);
  room.onTick();
  assert.equal(admits(RECORDS), true);
});

test('copy room: the last eighth of the reserve is for checkpoints and removals', () => {
  const { state, admits } = rigOf(500, 500, 9);
  state.away.add(2);
  assert.deepEqual([RECORDS, CHECKPOINT, REMOVAL].map(admits), [false, true, true]);
  state.free[2] = 0;
  assert.deepEqual([RECORDS, CHECKPOINT, REMOVAL].map(admits), [false, false, true]);
});

test('copy room: the last eighth takes small appends, unless the reserve is tiny too', () => {
  const { state, host, admits } = rigOf(500, 500, 0.1);
  state.away.add(2);
  const small: Operation = { kind: 'append', segment: 1, entries: [entryOf(0, 1, 8192)] };
  assert.equal(admits(small), true);
  host.disks.reserveBytes = () => MIB;
  assert.deepEqual([small, REMOVAL].map(admits), [false, true]);
});

test('copy room: a fill needs room above half of the reserve', () => {
  const { room } = rigOf(500, 500, 100);
  assert.deepEqual([room.admitsFill(69 * MIB), room.isOutOfRoom], [false, true]);
  assert.deepEqual([room.admitsFill(68 * MIB), room.isOutOfRoom], [true, false]);
});

test('majority room: a leader counts the room of the copies that a commit needs', () => {
  const { host } = rigOf(40, 300, 900);
  const freeWith = (...states: Partial<CopyStatus>[]) => new MajorityRoom(host, () => copiesOf(...states)).freeBytes / MIB;
  assert.equal(freeWith({}, {}, {}), 300);
  assert.equal(freeWith({}, { state: 'unreachable' }, {}), 40);
  assert.equal(freeWith({}, { state: 'filling' }, {}), 40);
  assert.equal(freeWith({ isVoter: false }, { isVoter: false }, {}), Number.POSITIVE_INFINITY);
});

test('majority room: a leader gives up entries only if a reachable majority has no room for them', () => {
  const isBlockedWith = (lastIndex: number, ...states: Partial<CopyStatus>[]) => {
    const { host, state } = rigOf(0, 0, 900);
    const room = new MajorityRoom(host, () => copiesOf(...states));
    assert.equal(room.isBlocked(7, lastIndex), false);
    state.nowMs += 3000;
    return room.isBlocked(7, lastIndex);
  };
  const full = { state: 'behind', obstacle: 'no-room' } as const;
  assert.equal(isBlockedWith(8, full, full, {}), true);
  assert.equal(isBlockedWith(7, full, full, {}), false);
  assert.equal(isBlockedWith(8, full, {}, {}), false);
  assert.equal(isBlockedWith(8, full, { state: 'unreachable' }, {}), false);
});
