import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CAUSE } from '../../../../src/broker/topics/cause.js';
import { type Receipt, Receipts, UnacknowledgedRuns } from '../../../../src/broker/topics/clients/receipts.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { APPENDED, type Appended } from '../../../../src/broker/topics/publish/appended.js';
import { LoggedRun } from '../../../../src/broker/topics/publish/logged-run.js';
import { finish, settleRun } from '../../../../src/broker/topics/publish/settle.js';
import type { JournalState } from '../../../../src/journal/ports.js';
import { packetIdOf } from '../../../../src/wire/frame/frame.js';

const FRAME_BYTES = 8;

/** @returns what the front of a publisher hears of a run that was not stored. */
function answersOf(state: JournalState, sessionUid: number): number[] {
  const answers: number[] = [];
  const runLinks = { answerAppend: (_to: number, _ticket: number, outcome: number) => answers.push(outcome) };
  const context = { journal: { state }, runLinks, routes: { isEnabled: false } } as unknown as ShardContext;
  finish(context, Object.assign(new LoggedRun(), { from: 1, sessionUid }), APPENDED.failed);
  return answers;
}

/**
 * Settles one receipt of a cluster's front, which has a run for each packet identifier from 1 on.
 * @returns what the client is told, as the first packet identifier, the number of packets and the answer.
 */
function toldAfter(outcomes: readonly (readonly [packetId: number, outcome: Appended])[]): string[] {
  const told: string[] = [];
  const bytes = Uint8Array.from(outcomes.flatMap((_, at) => [0x32, 6, 0, 1, 0x74, 0, at + 1, 0]));
  const partOf = ({ offset, count }: Receipt): string => `${packetIdOf(bytes, offset)}+${count}`;
  const connection = {
    phase: 'connected',
    session: null,
    unacknowledged: new UnacknowledgedRuns(),
    acknowledge: (receipt: Receipt) => told.push(`${partOf(receipt)} ${receipt.isUnheard ? 'unheard' : 'stored'}`),
    refuse: (receipt: Receipt, cause: number) => told.push(`${partOf(receipt)} ${cause === CAUSE.quotaExceeded ? 'full' : 'failed'}`),
  };
  const parts = {
    publishes: { receipts: new Receipts(), staging: { release: () => {} } },
    flow: { throttle: { releaseAnswered: () => {} } },
    routes: { isEnabled: true },
    counts: [],
  };
  const context = parts as unknown as ShardContext;
  const count = outcomes.length;
  const fields = { slab: { bytes }, length: bytes.length, count, waits: count, connection, ackQos: 1, mayBeUnheard: true };
  const receipt = Object.assign(context.publishes.receipts.take(), fields);
  connection.unacknowledged.push(receipt);
  for (const [packetId, outcome] of outcomes) {
    assert.equal(told.length, 0);
    settleRun(context, receipt, outcome, (packetId - 1) * FRAME_BYTES, FRAME_BYTES, 1);
  }
  assert.equal(connection.unacknowledged.length, 0);
  return told;
}

test('settle: after a failed flush a QoS 2 message of a persistent session is not refused, because the disk may have it', () => {
  assert.deepEqual(answersOf('failed', 7), []);
  assert.deepEqual(answersOf('failed', 0), [APPENDED.failed]);
  assert.deepEqual(answersOf('writable', 7), [APPENDED.failed]);
});

test('settle: the runs of a receipt are acknowledged together, whatever the order of their commits', () => {
  assert.deepEqual(toldAfter([3, 1, 2].map((packetId) => [packetId, APPENDED.durable])), ['1+3 stored']);
  assert.deepEqual(toldAfter([3, 1, 2].map((packetId) => [packetId, APPENDED.unheard])), ['1+3 unheard']);
});

test('settle: exceptions are answered in their places among the other runs of their receipt', () => {
  const { durable, full, failed, unheard } = APPENDED;
  const outcomes = [full, durable, failed, durable, unheard, durable, durable];
  assert.deepEqual(toldAfter([6, 7, 1, 2, 4, 3, 5].map((packetId, at) => [packetId, outcomes[at]])), [
    '1+1 failed',
    '2+2 stored',
    '4+1 unheard',
    '5+1 stored',
    '6+1 full',
    '7+1 stored',
  ]);
});
