import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Call } from '../../../../src/broker/core/peers/ports.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { APPENDED } from '../../../../src/broker/topics/publish/appended.js';
import type { BatchRequest, StoredBatch } from '../../../../src/broker/topics/publish/ports.js';
import { RemoteBatches } from '../../../../src/broker/topics/publish/remote-batches.js';

/** A partition with one producer. The only byte of a batch is its sequence. */
function openLeader(isClustered: boolean) {
  const answers: string[] = [];
  const confirmations: (() => void)[] = [];
  const whenLeadConfirmed = (_log: unknown, done: () => void): void => (isClustered ? void confirmations.push(done) : done());
  let next = 0;
  const batches = new RemoteBatches({ peers: { isClustered }, whenLeadConfirmed } as unknown as ShardContext, ({ bytes }, _call, done) => {
    if (bytes[0] !== next) done({ outcome: APPENDED.failed, baseOffset: -1, refusal: 'out-of-order' });
    else done({ outcome: APPENDED.durable, baseOffset: next++ });
  });
  const send = (sequence: number): void => {
    const bytes = Uint8Array.of(sequence);
    const answer = ({ refusal }: StoredBatch): number => answers.push(`${sequence} ${refusal ?? 'stored'}`);
    batches.take({ bytes } as unknown as BatchRequest, { isOpen: true, answer } as unknown as Call<StoredBatch>);
    bytes.fill(255); // The link uses its memory again.
  };
  return { answers, confirmations, batches, send };
}

test('remote batches: in a cluster, batches that overtook an earlier one through another node are stored behind it', () => {
  const { answers, batches, send } = openLeader(true);
  for (const sequence of [1, 2, 0]) send(sequence);
  batches.onTick();
  assert.deepEqual(answers, ['0 stored', '1 stored', '2 stored']);
});

test('remote batches: a gap that stays is refused only by a leader whose lead is confirmed', () => {
  const { answers, confirmations, batches, send } = openLeader(true);
  send(1);
  for (let tick = 0; tick < 20; tick += 1) batches.onTick();
  assert.deepEqual([answers, confirmations.length], [[], 1]);
  confirmations[0]();
  assert.deepEqual(answers, ['1 out-of-order']);
});

test('remote batches: a node that is alone refuses at once', () => {
  const { answers, send } = openLeader(false);
  send(1);
  assert.deepEqual(answers, ['1 out-of-order']);
});
