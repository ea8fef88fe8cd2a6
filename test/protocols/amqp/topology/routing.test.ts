import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SeededRandom } from '../../../../src/base/random.js';
import type { Change, RoutedMessage, Routing } from '../../../../src/protocols/amqp/topology/ports.js';
import { bindingRow, exchangeRow, packRow, queueRow, readApplied } from '../../../../src/protocols/amqp/topology/rows.js';
import { TopologyState } from '../../../../src/protocols/amqp/topology/state.js';
import { CopyView } from '../../../../src/protocols/amqp/topology/view.js';
import { longField } from '../../../../src/protocols/amqp/wire/fields.js';
import { TEST_SEED } from '../../../seed.js';
import { bind, exchange, type Fields, queue, tableOf } from './changes.js';

const RUNS = { seed: TEST_SEED, numRuns: Number(process.env.ROUTING_RUNS ?? 150) };

/** A copy that is given its rows directly. */
class Copy {
  readonly state = new TopologyState();
  readonly view = new CopyView(this, 1, { random: new SeededRandom(1) });
  #lastId = 0;

  constructor(...changes: readonly Change[]) {
    for (const change of changes) this.add(change);
  }

  add(change: Change): number {
    const none = readApplied('');
    this.#lastId += 1;
    if (change.kind === 'declare-exchange') this.state.put(this.#lastId, packRow(exchangeRow(1, change.exchange, none)));
    if (change.kind === 'declare-queue') this.state.put(this.#lastId, packRow(queueRow(1, { ...change.queue, owner: null }, none)));
    if (change.kind === 'bind') this.state.put(this.#lastId, packRow(bindingRow(1, change.binding)));
    return this.#lastId;
  }

  route(name: string, key: string, message: RoutedMessage = {}, isDue = false): Routing {
    return this.view.route(name, [key], () => message, isDue);
  }

  names(...message: Parameters<Copy['route']>): string {
    return this.route(...message)
      .queues.map(({ name }) => name)
      .join(' ');
  }
}

function matchesWords(pattern: readonly string[], words: readonly string[]): boolean {
  const [first, ...rest] = pattern;
  if (first === undefined) return words.length === 0;
  if (first === '#') return matchesWords(rest, words) || (words.length > 0 && matchesWords(pattern, words.slice(1)));
  return words.length > 0 && (first === '*' || first === words[0]) && matchesWords(rest, words.slice(1));
}

function matchesPlainly(type: string, key: string, fields: Fields, keys: readonly string[], headers: Fields): boolean {
  const split = (text: string): string[] => (text === '' ? [] : text.split('.'));
  if (type === 'direct') return keys.includes(key);
  if (type === 'topic') return keys.some((given) => matchesWords(split(key), split(given)));
  if (type === 'fanout') return true;
  const { 'x-match': mode = 'all', ...wanted } = fields;
  const results = Object.entries(wanted)
    .filter(([name]) => String(mode).endsWith('-with-x') || !name.startsWith('x-'))
    .map(([name, value]) => (typeof value === 'object' ? name in headers : headers[name] === value));
  return String(mode).startsWith('any') ? results.includes(true) : !results.includes(false);
}

test('amqp routing: any exchanges, bindings and removals route as a plain model does', async () => {
  const keyOf = (...words: string[]): fc.Arbitrary<string> =>
    fc.array(fc.constantFrom(...words), { maxLength: 4 }).map((all) => all.join('.'));
  const names = fc.constantFrom('a', 'b', 'x-a');
  const exchangeName = fc.constantFrom('e0', 'e1', 'e2', 'e3');
  const exchanges = fc.record({
    type: fc.constantFrom('direct', 'topic', 'topic', 'headers', 'fanout'),
    alternate: fc.option(exchangeName),
  });
  const bindings = fc.record({
    source: exchangeName,
    to: fc.constantFrom('q0', 'q1', 'q2', 'q3', 'q4', 'q5', 'x:e0', 'x:e1', 'x:e2', 'x:e3'),
    key: keyOf('a', 'b', '', '*', '#', '#'),
    fields: fc.dictionary(names, fc.constantFrom<Fields[string]>(1, '1', true, { type: 'V', value: null })),
    mode: fc.constantFrom(null, 'all', 'any', 'all-with-x', 'any-with-x'),
    isRemoved: fc.constantFrom(false, false, true),
  });
  const messages = fc.record({
    to: exchangeName,
    keys: fc.array(keyOf('a', 'b', '', '*', '#'), { minLength: 1, maxLength: 2 }),
    headers: fc.dictionary(names, fc.constantFrom<Fields[string]>(1, '1', true)),
  });
  const property = fc.property(
    fc.array(exchanges, { minLength: 4, maxLength: 4 }),
    fc.array(bindings, { maxLength: 40, size: 'max' }),
    fc.array(messages, { minLength: 10 }),
    (declared, drawn, published) => {
      const copy = new Copy(
        ...declared.map(({ type, alternate }, at) =>
          exchange(`e${at}`, type, alternate === null ? {} : { 'alternate-exchange': alternate }),
        ),
        ...[0, 1, 2, 3, 4, 5].map((number) => queue(`q${number}`)),
      );
      const all = drawn.map(({ mode, ...rest }) => ({
        ...rest,
        fields: mode === null ? rest.fields : { ...rest.fields, 'x-match': mode },
      }));
      const ids = all.map(({ source, to, key, fields }) => copy.add(bind(source, to, key, fields)));
      for (const [at, { isRemoved }] of all.entries()) if (isRemoved) copy.state.delete(ids[at]);
      for (const { to, keys, headers } of published) {
        const reached = new Set([`x:${to}`]);
        for (const name of reached) {
          if (!name.startsWith('x:')) continue;
          const { type, alternate } = declared[Number(name[3])];
          const own = all.filter(({ source, isRemoved }) => `x:${source}` === name && !isRemoved);
          const matching = own.filter(({ key, fields }) => matchesPlainly(type, key, fields, keys, headers));
          for (const binding of matching) reached.add(binding.to);
          if (matching.length === 0 && alternate !== null) reached.add(`x:${alternate}`);
        }
        let wasRead = false;
        const { queues, isCacheable } = copy.view.route(to, keys, () => {
          wasRead = true;
          return { headers: tableOf(headers) };
        });
        assert.deepEqual(queues.map(({ name }) => name).sort(), [...reached].filter((name) => name.startsWith('q')).sort());
        assert.equal(isCacheable, !wasRead);
      }
    },
  );
  await fc.assert(property, RUNS);
});

test('amqp routing: a binding key with sixty # does not take exponential time', () => {
  const copy = new Copy(queue('q'), bind('amq.topic', 'q', `${'#.a.'.repeat(60)}b`));
  assert.equal(copy.names('amq.topic', `${'a.'.repeat(126)}c`), '');
  assert.equal(copy.names('amq.topic', `${'a.'.repeat(126)}b`), 'q');
});

test('amqp routing: a message that needs too many comparisons is cut short', () => {
  const copy = new Copy(queue('q'), bind('amq.topic', 'q', `${'#.a.'.repeat(60)}b`));
  const keys = Array.from({ length: 1000 }, (_, number) => `${'a.'.repeat(125)}${number}`);
  assert.equal(copy.view.route('amq.topic', keys.slice(0, 5), assert.fail).isCutShort, undefined);
  assert.equal(copy.view.route('amq.topic', keys, assert.fail).isCutShort, true);
});

test('amqp routing: the default exchange finds each queue once by its name, and amq.topic is noticed over bindings', () => {
  const copy = new Copy(queue('a'), queue('b'), bind('amq.direct', 'x:amq.topic', 'mqtt'));
  const { queues } = copy.view.route('', ['b', 'none', 'a', 'b'], assert.fail);
  assert.deepEqual(queues, [copy.view.queue('b'), copy.view.queue('a')]);
  assert.deepEqual(
    [copy.route('amq.direct', 'mqtt'), copy.route('amq.direct', 'other'), copy.route('amq.topic', '')].map(
      ({ reachesTopics }) => reachesTopics,
    ),
    [true, false, true],
  );
});

test('amqp routing: headers match integers of any width, and tables', () => {
  const table = (value: number): Fields[string] => ({ type: 'F', value: tableOf({ value }) });
  const copy = new Copy(queue('q'), bind('amq.match', 'q', '', { n: 5, t: table(1) }));
  assert.equal(copy.names('amq.match', '', { headers: tableOf({ n: longField(5), t: table(1) }) }), 'q');
  assert.equal(copy.names('amq.match', '', { headers: tableOf({ n: 5, t: table(2) }) }), '');
  assert.equal(copy.names('amq.match', '', { headers: tableOf({ n: { type: 'd', value: 5 }, t: table(1) }) }), '');
});

test('amqp routing: a delayed exchange holds a message with a positive x-delay until it is due', () => {
  const copy = new Copy(exchange('later', 'x-delayed-message', { 'x-delayed-type': 'topic' }), queue('q'), bind('later', 'q', 'a.*'));
  const delayed = { headers: tableOf({ 'x-delay': 1000 }) };
  const { queues, delayedBy, isCacheable } = copy.route('later', 'a.b', delayed);
  assert.deepEqual([queues, delayedBy, isCacheable], [[], [copy.view.exchange('later')], false]);
  assert.equal(copy.names('later', 'a.b', delayed, true), 'q');
  assert.equal(copy.names('later', 'a.b', { headers: tableOf({ 'x-delay': -1000 }) }), 'q');
  assert.equal(copy.route('later', 'a.b').isCacheable, false, 'the next message may have a delay');
});

test('amqp routing: a consistent hash follows the weights, and a new binding moves keys only to itself', () => {
  const copy = new Copy(exchange('x', 'x-consistent-hash'), queue('a'), queue('b'), queue('c'), bind('x', 'a', '1'), bind('x', 'b', '3'));
  const keys = Array.from({ length: 4000 }, (_, number) => `key ${number}`);
  const before = keys.map((key) => copy.names('x', key));
  assert.ok(Math.abs(before.filter((name) => name === 'a').length - 1000) < 100);
  copy.add(bind('x', 'c', '4'));
  const moved = keys.map((key) => copy.names('x', key)).filter((name, at) => name !== before[at]);
  assert.deepEqual([...new Set(moved)], ['c']);
  assert.ok(Math.abs(moved.length - 2000) < 150);
});

test('amqp routing: hashing and random exchanges choose one queue, by what they are told to look at', () => {
  const cases: readonly (readonly [type: string, fields: Fields, message: (text: string) => [string, RoutedMessage]])[] = [
    ['x-consistent-hash', { 'hash-header': 'h' }, (h) => ['', { headers: tableOf({ h }) }]],
    ['x-consistent-hash', { 'hash-property': 'message_id' }, (messageId) => ['', { messageId }]],
    ['x-modulus-hash', {}, (key) => [key, {}]],
    ['x-random', {}, () => ['', {}]],
    ['x-local-random', {}, () => ['', {}]],
  ];
  for (const [type, fields, messageOf] of cases) {
    const copy = new Copy(exchange('x', type, fields), queue('a'), queue('b'), bind('x', 'a', '1'), bind('x', 'b', '1'));
    const chosen = (): string[] => Array.from({ length: 50 }, (_, number) => copy.names('x', ...messageOf(`${number}`)));
    assert.deepEqual([...new Set(chosen())].sort(), ['a', 'b'], type);
    assert.equal(copy.route('x', '').isCacheable, type === 'x-modulus-hash');
    if (type.endsWith('hash')) assert.deepEqual(chosen(), chosen());
  }
});
