import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OperatorAnswer, OperatorAsk, OperatorQuestionName } from '../../../src/broker/operator/questions.js';
import { type AskedShard, answerOf, faultOf } from '../../../src/runtime/shard/answers.js';
import type { ShardAnswers, ShardQuestion } from '../../../src/runtime/shard/questions.js';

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
type Sent = { [Name in OperatorQuestionName]: OperatorAsk<Name> | OperatorAnswer<Name> }[OperatorQuestionName];

// The compiler checks these two lines: no question or answer has a Map or a function, and the check finds a nested one.
true satisfies IsSendable<Sent | ShardQuestion | ShardAnswers>;
false satisfies IsSendable<{ readonly rows: readonly { readonly uses: Map<string, number> }[] }>;

test('shard answers: a question of a later version gets a fault, and does not reach the engine', async () => {
  const asked = { inTurn: () => assert.fail('the engine is asked') };
  for (const question of [{ kind: 'later' }, { kind: 'mqtt', name: 'later' }, { kind: 'mqtt', name: 'constructor' }])
    assert.match(
      String(await answerOf(asked as unknown as AskedShard, question as ShardQuestion).catch(faultOf)),
      /does not know this request/,
    );
  assert.throws(() => faultOf(new TypeError('a bug')), TypeError);
});
