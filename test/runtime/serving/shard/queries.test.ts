import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answerAsShard } from '../../../../src/runtime/serving/shard/asked-shard.js';
import type { ShardParts } from '../../../../src/runtime/serving/shard/parts.js';
import { type AmqpQueries, type BrokerQueries, findQuery, SHARD_QUERIES } from '../../../../src/runtime/serving/shard/queries.js';
import type { ShardAnswers, ShardQuestion } from '../../../../src/runtime/serving/shard/questions.js';
import type { Turns } from '../../../../src/runtime/serving/shard/turns.js';
import { StoreError } from '../../../../src/storage/ports.js';

/** The parts of a type that do not survive the link between two nodes. */
type Unsendable<T> = T extends Uint8Array | Float64Array
  ? never
  : T extends ReadonlyMap<unknown, unknown> | ((...args: never) => unknown)
    ? T
    : T extends Iterable<infer Item> & object
      ? Unsendable<Item>
      : T extends object
        ? { [Field in keyof T]-?: Unsendable<T[Field]> }[keyof T]
        : never;
type IsSendable<T> = [Unsendable<T>] extends [never] ? true : false;
type Sent = BrokerQueries | AmqpQueries;

// The compiler checks these two lines: no question or answer has a Map or a function, and the check finds a nested one.
true satisfies IsSendable<Sent | ShardQuestion | ShardAnswers>;
false satisfies IsSendable<{ readonly rows: readonly { readonly uses: Map<string, number> }[] }>;

/** The names that released nodes send, by the shards that answer them. */
const RELEASED = {
  mqtt: {
    lanes: `delayed cancel-delayed clear-delayed retained retained-of delete-retained consumer-groups count-groups group-members
      group-partitions set-group-offsets delete-consumer-group`,
    all: `clients client disconnect-client client-ranks client-rows disconnect-connections client-details rule-impact topic-level
      topic-use subscriptions add-subscription remove-subscription shared-groups topics explain slow log-in access
      ruled-clients publish follow-begin follow-publish follow-look consumers produce tenant-usage`,
  },
  amqp: {
    fronts: `connections channels consumers client-totals rights close`,
    all: `queues count-queues queue exchanges exchange bindings policies route declare-queue declare-exchange put-policy
      delete-queue purge-queue delete-exchange delete-policy bind unbind publish take`,
  },
  runtime: {
    lanes: `journal partitions record-times seek tier-collect tier-evict tier-objects tier-status tier-upload totals transactions
      read spans backlogs backup`,
    all: 'orders-done sessions session end-session',
  },
};

/** Asks a shard whose turns all throw the error. */
function askFailing(question: object, error: Error): Promise<unknown> {
  const parts = { engine: {}, clock: { monotonicMs: () => 0 } };
  const turns = { run: () => assert.fail(error) };
  return answerAsShard(parts as ShardParts, turns as unknown as Turns, question as ShardQuestion);
}

test('shard queries: every released name is known, and goes to the shards that can answer it', () => {
  for (const [kind, byShards] of Object.entries(RELEASED))
    for (const [on, names] of Object.entries(byShards))
      for (const name of names.split(/\s+/))
        assert.equal(findQuery((kind === 'runtime' ? { kind: name } : { kind, name, ask: {} }) as ShardQuestion)?.on, on, name);
  assert.equal(findQuery({ kind: 'mqtt', name: 'consumers', ask: { kind: 'consumer-group' } })?.on, 'lanes');
});

test('shard queries: no name stands twice in a section', () => {
  for (const queries of Object.values(SHARD_QUERIES)) {
    const names = queries.map(({ name }) => name);
    assert.deepEqual(names, [...new Set(names)]);
  }
});

test('shard queries: a query of a later version gets a fault, and does not reach the engine', async () => {
  const fault = 'its node runs a version that does not know this request';
  for (const name of ['later', 'constructor'])
    for (const question of [{ kind: name }, { kind: 'mqtt', name }, { kind: 'amqp', name }])
      assert.deepEqual(await askFailing(question, new Error('the engine is asked')), { fault });
});

test('shard queries: an error of the disk becomes a fault, and a bug is thrown', async () => {
  const question = { kind: 'mqtt', name: 'delayed', ask: {} };
  const error = new StoreError('corrupt', 'a segment cannot be read');
  assert.deepEqual(await askFailing(question, error), { fault: error.message });
  await assert.rejects(askFailing(question, new TypeError('a bug')), TypeError);
});
