import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { CopyGuard } from '../../../src/journal/replication/copy-guard.js';
import { Damage } from '../../../src/journal/replication/damage.js';
import { factsOf } from '../../../src/journal/replication/forced-recovery.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import { encodeLogMark, NO_MARK } from '../../../src/journal/replication/log-record.js';
import type { FillAnswer } from '../../../src/journal/replication/ports.js';
import { Pruner, type PrunerParts } from '../../../src/journal/replication/pruner.js';
import { ReplicaLog } from '../../../src/journal/replication/replica-log.js';
import { readSplit } from '../../../src/journal/replication/split-row.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { pass } from '../../resilience/deadline.js';
import { AMPLE_ROOM } from './ample-room.js';
import { applyTo } from './stores.js';

const markAt = (index: number) => ({ ...NO_MARK, index, term: 1 });

/** A copy with the segments 1 and 2, which has applied its log up to entry 10. */
async function rig() {
  const copy = new LaneCopy(openMemoryStore());
  for (const segment of [1, 2]) await applyTo(copy, { kind: 'create', segment });
  const log = new ReplicaLog(openMemoryStore(), REPLICA_LIMITS);
  await new Promise<void>((resolve) => log.reset(markAt(10), resolve));
  const damage = new Damage(SILENT_LOGGER);
  const guard = new CopyGuard(copy, log, damage, false);
  let nowMs = 0;
  const host = {
    ...AMPLE_ROOM,
    network: { tell: () => {} },
    clock: { monotonicMs: () => nowMs },
    random: { nextU32: () => 7 },
    log: SILENT_LOGGER,
  };
  const pruner = new Pruner({
    host,
    copy,
    log,
    guard,
    isQuiet: () => true,
    onRemoved: () => {},
    onFault: assert.fail,
  } as unknown as PrunerParts);
  /** The leader lists only segment 2. @returns the segments that the copy has afterwards. */
  const answer = async (index: number, more: Partial<FillAnswer> = {}): Promise<number[]> => {
    nowMs += 1000;
    pruner.maybeAsk(1);
    pruner.onAnswer(7, {
      kind: 'manifest',
      mark: encodeLogMark(markAt(index)),
      commit: index,
      segments: [[2, 0, false]],
      ...more,
    } as FillAnswer);
    await pass(0);
    await new Promise<void>((resolve) => log.afterWrites(resolve));
    return copy.list().map(({ id }) => id);
  };
  return { copy, log, guard, answer, isIntact: () => factsOf(copy, log, damage).isIntact };
}

test('pruner: a copy deletes what its lane has removed, and is not intact until its log has got as far', async () => {
  const { copy, log, guard, answer, isIntact } = await rig();
  assert.deepEqual([await answer(20), isIntact()], [[2], false]);
  const reopened = new Damage(SILENT_LOGGER);
  new CopyGuard(copy, log, reopened, false);
  assert.deepEqual([reopened.isFound, isIntact()], [false, false]);
  log.applied = markAt(20);
  guard.takeInventory();
  assert.equal(isIntact(), true);
});

test('pruner: the list of a leader that has applied less than this copy deletes nothing', async () => {
  const { answer, isIntact } = await rig();
  assert.deepEqual([await answer(9), isIntact()], [[1, 2], true]);
});

test('pruner: a copy that has missed a split keeps its segments until that is complete, and notes it before it deletes any', async () => {
  const { copy, answer } = await rig();
  assert.deepEqual([await answer(20, { lanes: 2, share: [0, 1] }), readSplit(copy.store.table).to], [[1, 2], 0]);
  assert.deepEqual([await answer(20, { lanes: 2, share: [0, 2] }), readSplit(copy.store.table)], [[1, 2], { from: 0, to: 2 }]);
  assert.deepEqual(await answer(20, { lanes: 2, share: [0, 2] }), [2]);
});
