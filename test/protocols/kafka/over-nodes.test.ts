import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AT } from '../../../src/journal/batch/layout.js';
import type { GroupLog } from '../../../src/journal/ports.js';
import { ConfirmedResponse } from '../../../src/protocols/kafka/deposed-leaders.js';
import { OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { FETCH_PART } from '../../../src/protocols/kafka/messages/shards.js';
import { AWAITED_MS, RefusedSequences } from '../../../src/protocols/kafka/refused-sequences.js';
import { batchOfValue } from './batches.js';

/** @returns what was sent before the lead was confirmed, and what after. */
function respond(apiKey: number, hasError: boolean): readonly [number[], number[]] {
  const confirmations: (() => void)[] = [];
  const response = new ConfirmedResponse({ whenLeadConfirmed: (_log, done) => void confirmations.push(done) }, {} as GroupLog, apiKey);
  const sent: number[] = [];
  const pieces = [Uint8Array.of(1), Uint8Array.of(2)];
  response.send(pieces, hasError, (parts) => sent.push(...Buffer.concat(parts)));
  for (const piece of pieces) piece.fill(0); // The next response is written to the same memory.
  const before = sent.splice(0);
  for (const confirm of confirmations) confirm();
  return [before, sent];
}

function batchOf(producerId: number, sequence: number): Uint8Array {
  const batch = Buffer.from(batchOfValue(Uint8Array.of(1)));
  batch.writeBigInt64BE(BigInt(producerId), AT.producerId);
  batch.writeInt32BE(sequence, AT.baseSequence);
  return batch;
}

test('kafka over nodes: offsets and errors wait until the lead is confirmed, and fetched records do not', () => {
  assert.deepEqual(respond(OFFSET_FETCH.definition.key, false), [[], [1, 2]]);
  assert.deepEqual(respond(FETCH_PART.definition.key, true), [[], [1, 2]]);
  assert.deepEqual(respond(FETCH_PART.definition.key, false), [[1, 2], []]);
});

test('kafka over nodes: no batch overtakes one that was refused because this node did not know the topic yet', () => {
  const refused = new RefusedSequences();
  for (const sequence of [0, 1]) refused.note('new', 0, batchOf(7, sequence), 0);
  const overtakes = (partition: number, producerId: number, sequence: number): boolean =>
    refused.overtakes('new', partition, batchOf(producerId, sequence), 10);
  assert.deepEqual([overtakes(0, 7, 2), overtakes(1, 7, 2), overtakes(0, 8, 2), overtakes(0, -1, 2)], [true, false, false, false]);
  assert.deepEqual([overtakes(0, 7, 1), overtakes(0, 7, 0), overtakes(0, 7, 1)], [true, false, false]);
});

test('kafka over nodes: a refused batch that went through another node does not hold its producer up for long', () => {
  const refused = new RefusedSequences();
  refused.note('new', 0, batchOf(7, 0), 0);
  assert.equal(refused.overtakes('new', 0, batchOf(7, 1), AWAITED_MS), false);
});
