import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../../src/base/clock.js';
import type { PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import { ClusterClock } from '../../../../src/runtime/cluster/member/cluster-clock.js';
import { ThreadCells } from '../../../../src/runtime/core/threads/thread-cells.js';

const TRUE_MS = 1_700_000_000_000;
const HOUR_MS = 3_600_000;

/** A clock in a cluster of journal nodes and one broker without a journal. `hear` takes the errors of the journal nodes' clocks. */
function open(errorMs: number, journalNodes: number) {
  const machine = new ManualClock(TRUE_MS + errorMs);
  const clock = new ClusterClock(machine);
  const nodes = Array.from({ length: journalNodes + 1 }, (_, at): PlanNode => {
    const roles: PlanNode['roles'] = at < journalNodes ? ['broker', 'journal'] : ['broker'];
    return { id: at + 1, uuid: `${at}`, name: `n${at + 1}`, roles, state: 'active', zone: '', linkAddress: '' };
  });
  const hear = (...errorsMs: readonly number[]): void => {
    for (const [at, error] of errorsMs.entries()) clock.onWallClock(at + 1, TRUE_MS + machine.monotonicMs() + error, { nodes });
  };
  return { machine, clock, hear };
}

for (const errorMs of [2 * HOUR_MS, -2 * HOUR_MS]) {
  test(`cluster clock: a clock that is off by ${errorMs} ms gives the majority's time as soon as there is a majority`, () => {
    const { machine, clock, hear } = open(errorMs, 3);
    hear(errorMs, 0);
    assert.equal(clock.nowMs(), TRUE_MS + errorMs);
    hear(errorMs, 0, 0);
    machine.advance(500);
    assert.deepEqual([clock.nowMs(), clock.correctionMs], [TRUE_MS + 500, -errorMs]);
    clock.reset();
    assert.equal(clock.correctionMs, 0);
  });

  test(`cluster clock: another node that is off by ${errorMs} ms changes nothing`, () => {
    const { clock, hear } = open(7, 3);
    hear(7, errorMs, 0);
    assert.equal(clock.nowMs(), TRUE_MS + 7);
  });
}

test('cluster clock: a clock that is set is corrected at the next reading, also after two nodes have come to disagree', () => {
  const { machine, clock, hear } = open(0, 2);
  hear(0, 0);
  machine.setEpoch(TRUE_MS + HOUR_MS);
  assert.equal(clock.nowMs(), TRUE_MS);
  hear(HOUR_MS, 0);
  assert.equal(clock.nowMs(), TRUE_MS);
  hear(HOUR_MS, HOUR_MS);
  assert.equal(clock.nowMs(), TRUE_MS + HOUR_MS, 'the time follows when most clocks are set');
});

test('cluster clock: a broker without a journal follows a single journal node, and does not flap at the tolerance', () => {
  const { machine, clock, hear } = open(0, 1);
  hear(0);
  const errorsAt = [15_000, 15_001, 14_999, 10_001, 10_000, 14_999].map((errorMs) => {
    machine.setEpoch(TRUE_MS + errorMs);
    return clock.nowMs() - TRUE_MS;
  });
  assert.deepEqual(errorsAt, [15_000, 0, 0, 0, 10_000, 14_999]);
});

test('cluster clock: other threads get the correction in whole seconds, also for a machine that believes it is 1970', () => {
  const cells = ThreadCells.create(1);
  const seen = [-HOUR_MS - 400, TRUE_MS, 0].map((correctionMs) => {
    cells.clockCorrectionMs = correctionMs;
    return new ThreadCells(cells.memory).clockCorrectionMs;
  });
  assert.deepEqual(seen, [-HOUR_MS, TRUE_MS, 0]);
});
