import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generate } from 'mqtt-packet';
import { eachInSteps, finishNow } from '../../../../src/base/task.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { ChangeBatchWriter, ChangeView } from '../../../../src/broker/topics/retained/change-batch.js';
import { RetainedGroup } from '../../../../src/broker/topics/retained/retained-group.js';
import { RetainedMessages } from '../../../../src/broker/topics/retained/retained-messages.js';
import type { GroupLog } from '../../../../src/journal/ports.js';

const START_MS = 1_000_000;
const DIRECT = -1;
const OUTBOX = 3;

function batchOf(orderUs: number, expirySeconds: number): Uint8Array {
  const publish = { cmd: 'publish', topic: 't', payload: 'x', qos: 0, retain: true, dup: false } as const;
  const frame = generate({ ...publish, properties: { messageExpiryInterval: expirySeconds } }, { protocolVersion: 5 });
  const expiresAtMs = START_MS + 1000 * expirySeconds;
  const message = { topic: 't', frame, version: 5, receivedAtMs: START_MS, expiresAtMs } as const;
  const writer = new ChangeBatchWriter();
  writer.add(new ChangeView().set({ topic: 't', orderUs, message }), 0);
  return writer.bytes;
}

test('retained group: a message that has expired still outranks an earlier one that arrives late', () => {
  let nowMs = START_MS;
  const limits = { messagesMax: 100, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 };
  const clock = { nowMs: () => nowMs };
  const retained = new RetainedMessages(clock, limits, () => null, 1);
  const context = {
    nowMs,
    clock,
    arrivals: { next: () => nowMs * 1000 },
    counts: [],
    tenants: { wasDeleted: () => false },
    broker: { retained },
    journal: { state: 'full' },
  };
  const group = new RetainedGroup(context as unknown as ShardContext, { id: 0 } as GroupLog, () => []);
  group.apply(batchOf(500, 1), DIRECT, false);
  assert.equal(retained.count, 1);
  nowMs += 1100;
  retained.onTick(nowMs);
  group.apply(batchOf(499, 60), OUTBOX, false);
  assert.equal(retained.count, 0);
  group.apply(batchOf(501, 60), OUTBOX, false);
  assert.equal(retained.count, 1);
});

test('retained messages: a store that loads again is neither read nor expired until it is complete', () => {
  const limits = { messagesMax: 100, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 };
  const retained = new RetainedMessages({ nowMs: () => START_MS }, limits, () => null, 1);
  const messageOf = (payload: string, expiresAtMs: number) => {
    const frame = generate({ cmd: 'publish', topic: 't', payload, qos: 0, retain: true, dup: false }, { protocolVersion: 5 });
    return { topic: 't', frame, version: 5, receivedAtMs: START_MS, expiresAtMs } as const;
  };
  const reload = () => {
    const store = retained.open(0, () => assert.fail('the outdated message must not erase the later one'));
    function* load() {
      store.restore(messageOf('old', START_MS + 1));
      yield;
      store.restore(messageOf('new', 0));
    }
    const steps = retained.reload(0, load());
    steps.next();
    return steps;
  };
  const abandoned = reload();
  let wasCalled = false;
  retained.whenLoaded(() => {
    wasCalled = true;
  });
  retained.close(0);
  const steps = reload();
  finishNow(abandoned);
  retained.onTick(START_MS + 1000);
  const { messages, more } = retained.first('t');
  assert.deepEqual([messages, more.length, wasCalled], [[], 1, false]);

  finishNow(steps);
  assert.ok(wasCalled);
  assert.match(Buffer.from(retained.page('t', more[0]).messages[0].frame).toString(), /new$/);
});

test('retained messages: requests that waited for a store are served one in each step, and no later one overtakes them', () => {
  const retained = new RetainedMessages(
    { nowMs: () => START_MS },
    { messagesMax: 0, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 },
    () => null,
    1,
  );
  const served: number[] = [];
  const request = (number: number): void => retained.whenLoaded(() => served.push(number));
  retained.open(0, () => {});
  const steps = retained.reload(
    0,
    eachInSteps([], 1, () => {}),
  );
  for (const number of [1, 2, 3]) request(number);
  steps.next();
  request(4);
  assert.deepEqual(served, [1]);
  retained.forgetTenant('plant');
  assert.deepEqual(served, [1, 2, 3, 4], 'no waiting write may bring back a message of the deleted tenant');
  request(5);
  finishNow(steps);
  assert.deepEqual(served, [1, 2, 3, 4, 5]);
});
