import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { IdlePart } from '../../../../src/broker/topics/shared/idle-part.js';
import { NOBODY, QueuePart } from '../../../../src/broker/topics/shared/queue-part.js';
import { TEST_SEED } from '../../../seed.js';
import { FakeGroupLog } from './fake-group-log.js';

const KEY = '$share/g/with space';
const FILTER = 'with space';

function restore(log: FakeGroupLog): QueuePart {
  log.commit();
  log.crash();
  const [[, part]] = QueuePart.restoreAll(log, () => FILTER, assert.fail);
  return part instanceof IdlePart ? QueuePart.open(part) : part;
}

/** A group whose queue has the records with the sequences 1 to 3. */
function groupWithQueue(): { readonly log: FakeGroupLog; readonly part: QueuePart } {
  const log = new FakeGroupLog(0, FILTER);
  const part = QueuePart.open(IdlePart.create(log, 1, KEY, FILTER));
  for (const record of [0, 1, 2]) log.append(record);
  return { log, part };
}

test('offers: a reopened queue knows to which session it has offered a message, until that is settled', () => {
  const { log, part } = groupWithQueue();
  part.offers.put(2, { session: ['worker', 7], consumer: 5 });
  const reopened = restore(log);
  assert.deepEqual(reopened.offers.to(0), [[2, { session: ['worker', 7], consumer: 0 }]]);
  reopened.settle(2);
  assert.equal(log.table('shared-offer').size, 0);
});

test('offers: the migrated claims of older sessions are settled when the queue opens, and those of ended queues are deleted', () => {
  const { log } = groupWithQueue();
  for (const name of [`2 ${KEY}`, '1 $share/gone/x']) log.table('shared-offer').put(name, new Uint8Array(0));
  const sequences = new Float64Array(3);
  const count = restore(log).take(0, sequences, 3);
  assert.deepEqual([...sequences.subarray(0, count)], [1, 3]);
  assert.equal(log.table('shared-offer').size, 0);
});

test('queue part: listed records stay in the queue until they are handed over, put off or settled', () => {
  const { log, part } = groupWithQueue();
  for (const record of [null, 3, 4]) log.append(record);
  log.commit();
  const into = new Float64Array(8);
  const next = (max: number): number[] => [...into.subarray(0, part.next(0, into, max))];
  assert.deepEqual(next(2), [1, 2]);
  assert.deepEqual(next(8), [1, 2, 3, 5, 6]);
  part.handOver(1, 7);
  part.putOff(2, 0);
  part.handOver(5, 8);
  part.settle(6);
  assert.deepEqual(next(8), [3]);
  assert.deepEqual([part.holderOf(1), part.holderOf(5), part.held], [7, 8, 2]);
  part.releaseAll(7, 0);
  assert.deepEqual(next(8), [1, 3]);
  part.handOver(1, 8);
  assert.equal(part.holderOf(1), 8);
});

test('queue part: handing out ranges has the same effect as holding each record in the cursor', () => {
  const random = new SeededRandom(TEST_SEED);
  for (let round = 0; round < 200; round += 1) {
    const [ranged, single] = [groupWithQueue(), groupWithQueue()];
    const held: { sequence: number; consumer: number }[] = [];
    const both = <Result>(step: (side: typeof ranged) => Result): Result => {
      const result = step(ranged);
      assert.deepEqual(result, step(single), `seed ${TEST_SEED}`);
      single.part.holderOf(0); // This moves the ranges into the cursor.
      return result;
    };
    for (let step = 0; step < 60; step += 1) {
      const [choice, consumer, count] = [random.below(20), 7 + random.below(2), 1 + random.below(8)];
      if (choice < 6) {
        const records = Array.from({ length: count }, (_, record) => (random.below(6) === 0 ? null : record));
        for (const { log } of [ranged, single]) for (const record of records) log.append(record);
        for (const { log } of [ranged, single]) log.commit();
      } else if (choice < 12) {
        const skipped = random.below(30);
        const given = both(({ part }) => {
          const into = new Float64Array(count);
          const sequences = [...into.subarray(0, part.next(0, into, count))];
          for (const [at, sequence] of sequences.entries())
            if (at === skipped) part.release(sequence, NOBODY, 0);
            else part.handOver(sequence, consumer);
          return sequences.filter((_, at) => at !== skipped);
        });
        held.push(...given.map((sequence) => ({ sequence, consumer })));
      } else if (choice < 19 && held.length > 0) {
        const [acknowledged] = held.splice(choice === 18 ? random.below(held.length) : 0, 1);
        both(({ part }) => part.settleRange(acknowledged.sequence, 1 + (count & 1), acknowledged.consumer));
      } else both(({ part }) => part.releaseAll(consumer, 0));
      both(({ part }) => [part.waiting, part.held, part.oldest, part.isHolder(7), part.isHolder(8)]);
    }
    both(({ part, log }) => {
      part.write();
      const into = new Float64Array(512);
      return [...into.subarray(0, restore(log).take(0, into, into.length))];
    });
  }
});
