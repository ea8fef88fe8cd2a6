import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterView } from '../../../../src/runtime/cluster/member/ports.js';
import { Enquiries } from '../../../../src/runtime/operations/operators/enquiries.js';
import type { ShardOrder } from '../../../../src/runtime/serving/shard/orders.js';
import { FakeClusterViews } from '../../fake-cluster-view.js';

function setUp(answerMsMax = 5000): {
  enquiries: Enquiries;
  posted: (readonly [number, ShardOrder])[];
  ticketOf: (index: number) => number;
} {
  const posted: (readonly [number, ShardOrder])[] = [];
  const host = {
    isServing: (shard: number) => shard !== 9,
    post: (shard: number, order: ShardOrder) => void posted.push([shard, order]),
  };
  const ticketOf = (index: number): number => {
    const [, order] = posted[index];
    return order.kind === 'query' ? order.ticket : assert.fail('it is a question');
  };
  return { enquiries: new Enquiries(host, answerMsMax), posted, ticketOf };
}

test('enquiries: an answer reaches who asked, in whatever order answers come', async () => {
  const { enquiries, ticketOf } = setUp();
  const first = enquiries.ask(0, { kind: 'totals', streams: null });
  const second = enquiries.ask(1, { kind: 'totals', streams: null });
  enquiries.onAnswer(ticketOf(1), { fault: null, body: [] });
  enquiries.onAnswer(ticketOf(0), { fault: null, body: [{ stream: 1, records: 2, bytes: 3 }] });
  assert.deepEqual(await first, { body: [{ stream: 1, records: 2, bytes: 3 }] });
  assert.deepEqual(await second, { body: [] });
  assert.equal(enquiries.openCount, 0);
});

test('enquiries: a shard that is down, goes down or is slow is silent, and a late answer is for nobody', async () => {
  const { enquiries, posted, ticketOf } = setUp(20);
  assert.equal(await enquiries.ask(9, { kind: 'orders-done' }), null);
  assert.equal(posted.length, 0);
  const dying = enquiries.ask(1, { kind: 'orders-done' });
  const slow = enquiries.ask(0, { kind: 'orders-done' });
  enquiries.onShardDown(1);
  assert.equal(await dying, null);
  assert.equal(enquiries.openCount, 1);
  assert.equal(await slow, null);
  enquiries.onAnswer(ticketOf(1), { fault: null, body: null });
  assert.equal(enquiries.openCount, 0);
});

test('enquiries: what keeps a shard from answering is an error with its words', async () => {
  const { enquiries, ticketOf } = setUp();
  const asked = enquiries.ask(0, { kind: 'journal' });
  enquiries.onAnswer(ticketOf(0), { fault: 'the disk is gone' });
  await assert.rejects(asked, /^BrokerError: RMQ-1024 shards did not answer \(shard 0: the disk is gone\)$/);
});

/** The first `lostAnswers` leaders of the lane end before they answer. */
function withLane(lane: { state: 'led' | 'electing' | 'down'; lostAnswers: number; asked: number }, answerMsMax = 600_000): Enquiries {
  const view: ClusterView = {
    ...new FakeClusterViews().viewOf(1),
    isServing: () => lane.state === 'led',
    awaitsLeader: () => lane.state === 'electing',
    askShard: (_shard, _question, done) => {
      lane.asked += 1;
      done(lane.asked > lane.lostAnswers ? { fault: null, body: 'answer' } : null);
    },
  };
  return new Enquiries({ isServing: () => true, post: () => {} }, answerMsMax, view);
}

type Lane = Parameters<typeof withLane>[0];
const CHANGE = { kind: 'end-session', clientId: 'device' } as const;

test('enquiries: a query waits for an election, and ends when the lane has a leader or is down', async () => {
  for (const state of ['led', 'down'] as const) {
    const lane: Lane = { state: 'electing', lostAnswers: 0, asked: 0 };
    const asked = withLane(lane).ask(0, CHANGE);
    assert.equal(lane.asked, 0);
    lane.state = state;
    assert.deepEqual(await asked, state === 'led' ? { body: 'answer' } : null);
  }
});

test('enquiries: the next leader gets an unanswered read, but not an unanswered change', async () => {
  assert.deepEqual(await withLane({ state: 'led', lostAnswers: 2, asked: 0 }).ask(0, { kind: 'journal' }), { body: 'answer' });
  assert.equal(await withLane({ state: 'led', lostAnswers: 1, asked: 0 }).ask(0, CHANGE), null);
});

test('enquiries: a change is not sent after its deadline', async () => {
  const lane: Lane = { state: 'electing', lostAnswers: 0, asked: 0 };
  assert.equal(await withLane(lane, 10).ask(0, CHANGE), null);
  lane.state = 'led';
  await sleep(100);
  assert.equal(lane.asked, 0);
});
