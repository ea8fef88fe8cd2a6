import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RetainStatus } from '../../../src/broker/core/model.js';
import { CLEAR_RETAINED_QUERIES, type ClearResult } from '../../../src/broker/operator/clear-retained.js';
import type { ShardContext } from '../../../src/broker/topics/context.js';
import type { ChangeView } from '../../../src/broker/topics/retained/change-batch.js';
import { RetainedMessages } from '../../../src/broker/topics/retained/retained-messages.js';

const TOPICS = 20_000;
const [{ run: clearRetained }] = CLEAR_RETAINED_QUERIES;

/** A shard on which each step takes 20 ms, and whose commits come only when it has nothing else to do. */
function slowShard(state: string): { context: ShardContext; retained: RetainedMessages; peak: () => number } {
  let nowMs = 0;
  let peak = 0;
  const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
  const retained = new RetainedMessages(clock, { messagesMax: 2 * TOPICS, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 }, () => null, 1);
  const store = retained.open(0, () => {});
  for (let number = 0; number < TOPICS; number += 1)
    for (const topic of [`gone/${number}`, `kept/${number}`])
      store.put({ topic, frame: new Uint8Array(1), version: 5, receivedAtMs: 0, expiresAtMs: 0 }, 0);
  const waiting: ((status: RetainStatus) => void)[] = [];
  const commit = (): void => {
    for (const done of waiting.splice(0)) done('stored');
  };
  const awaitLast = (done: (status: RetainStatus) => void): void => {
    peak = Math.max(peak, waiting.push(done));
    if (waiting.length === 1) setImmediate(commit);
  };
  const addDirect = ({ key }: ChangeView): object => {
    assert.ok(store.remove(key), key);
    return { awaitLast };
  };
  const later = (run: () => void): void => {
    nowMs += 20;
    queueMicrotask(run);
  };
  const context = {
    clock,
    later,
    unavailable: null,
    journal: { state },
    broker: { retained },
    tenants: { numberToStore: () => 0 },
    arrivals: { next: () => 0 },
    peers: { leaders: [] },
    publishes: { retainedBatches: { addDirect } },
  };
  return { context: context as unknown as ShardContext, retained, peak: () => peak };
}

test('clear retained: each round ends in time and counts exactly what it has deleted, and the next goes on from there', async () => {
  const { context, retained, peak } = slowShard('writable');
  let deleted = 0;
  let rounds = 0;
  for (let places: ClearResult['places'] | null = null; places?.length !== 0; rounds += 1) {
    const round: ClearResult = await clearRetained(context, { filter: 'gone/#', places });
    deleted += round.deleted;
    places = round.places;
    assert.equal(retained.count, 2 * TOPICS - deleted);
  }
  assert.deepEqual([deleted, rounds, peak()], [TOPICS, 2, 4096]);
});

test('clear retained: a full disk refuses the round, and nothing is deleted', async () => {
  const { context, retained } = slowShard('full');
  const { deleted, isRefused } = await clearRetained(context, { filter: '#', places: null });
  assert.deepEqual([deleted, isRefused, retained.count], [0, true, 2 * TOPICS]);
});
