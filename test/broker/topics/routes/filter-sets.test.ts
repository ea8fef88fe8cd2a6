import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeLevels, matchesBytes, parsePattern } from '../../../../src/auth/acl/topic-pattern.js';
import { SeededRandom } from '../../../../src/base/random.js';
import type { Audience } from '../../../../src/broker/topics/ports.js';
import { FilterSets } from '../../../../src/broker/topics/routes/filter-sets.js';
import { randomRuns } from '../../../seed.js';
import { filterArbitrary, matches, optionsOf, topicArbitrary } from '../../naive-matcher.js';
import { SimulatedNode, Subscriber } from '../../simulated-node.js';

/** The topic stands between other bytes, as in a frame. */
function find<V>(sets: FilterSets<V>, topic: string, compile: () => V): V {
  const bytes = Buffer.from(`$/${topic}/a`);
  const known = sets.find(bytes, 2, bytes.length - 2);
  if (known !== undefined) return known;
  const value = compile();
  sets.add(value);
  return value;
}

test('filter sets: topics with the same filters share a value, and a change drops only the values of its filter', () => {
  const dropped: string[] = [];
  const sets = new FilterSets<string>(7, 100, (value) => dropped.push(value));
  for (const filter of ['site/+/#', 'site/7/door', 'settings/#']) sets.change(filter, true);
  const values = Array.from({ length: 10_000 }, (_, device) => find(sets, `site/${device}/door`, () => `for ${device}`));
  assert.deepEqual([...new Set(values)], ['for 0', 'for 7']);
  sets.change('settings/#', false);
  sets.change('other', true);
  assert.equal(dropped.length, 0);
  sets.change('site/7/door', false);
  assert.deepEqual(dropped, ['for 7']);
  assert.equal(
    find(sets, 'site/7/door', () => 'compiled again'),
    'for 0',
  );
});

test('filter sets: at the limit the oldest value is dropped', () => {
  const dropped: string[] = [];
  const sets = new FilterSets<string>(7, 2, (value) => dropped.push(value));
  for (const topic of 'abcde') {
    sets.change(topic, true);
    find(sets, topic, () => topic);
  }
  assert.deepEqual(dropped, ['a', 'b', 'c']);
});

test('filter sets: under random changes on three shards, routing equals that of a plain matcher', async () => {
  const step = fc.record({ kind: fc.nat(19), who: fc.nat(5), filter: fc.nat(7), isShared: fc.boolean() });
  const filterLists = fc.array(filterArbitrary, { minLength: 8, maxLength: 8 });
  const topicLists = fc.array(topicArbitrary, { minLength: 12, maxLength: 12 });
  const steps = fc.array(step, { minLength: 30, maxLength: 60 });
  const property = fc.property(
    fc.integer(),
    fc.constantFrom(3, 1000),
    filterLists,
    topicLists,
    steps,
    (seed, setsMax, filters, topics, history) => {
      const node = new SimulatedNode(3, new SeededRandom(seed >>> 0));
      const [broker] = node.brokers;
      const sets = new FilterSets<Audience<Subscriber>>(seed, setsMax, () => {});
      broker.onFilterChanged = (filter, exists) => sets.change(filter, exists);
      broker.onAllFiltersChanged = () => sets.clear();
      const subscribers = Array.from({ length: 6 }, (_, at) => new Subscriber(`s${at}`, at % 3));
      let truth: { subscriber: Subscriber; filter: string; inner: string }[] = [];
      for (const { kind, who, filter: at, isShared } of history) {
        const subscriber = subscribers[who];
        const filter = isShared ? `$share/g/${filters[at]}` : filters[at];
        const own = node.brokers[subscriber.shard];
        truth = truth.filter((one) => one.subscriber !== subscriber || one.filter !== filter);
        if (kind < 10) {
          own.subscribe(subscriber, [{ filter, options: optionsOf() }], () => {});
          truth.push({ subscriber, filter, inner: filters[at] });
        } else if (kind < 15) own.unsubscribe(subscriber, [filter]);
        else if (kind < 19 || subscriber.shard === 0) {
          own.forget(subscriber);
          truth = truth.filter((one) => one.subscriber !== subscriber);
        } else {
          node.replace(subscriber.shard);
          truth = truth.filter((one) => one.subscriber.shard !== subscriber.shard);
        }
        node.settle();
        for (const topic of topics) {
          const { hasReceivers, shards, shared } = find(sets, topic, () => broker.audienceOf(topic));
          const { receivers } = broker.compileRoute(topic);
          assert.equal(hasReceivers, receivers.length > 0, topic);
          const found = [...receivers.map((one) => one.subscriber.name), ...shards, ...shared.map(({ key }) => key)];
          const expected = truth
            .filter(({ inner }) => matches(inner, topic))
            .map((one) => (one.filter !== one.inner ? one.filter : one.subscriber.shard || one.subscriber.name));
          assert.deepEqual(found.sort(), [...new Set(expected)].sort(), topic);
        }
      }
    },
  );
  await fc.assert(property, randomRuns(200));
});

test('access rules: a pattern matches the bytes of a topic as the plain matcher does', async () => {
  const property = fc.property(filterArbitrary, topicArbitrary, (filter, topic) => {
    const pattern = parsePattern(filter);
    const bytes = Buffer.from(`$${topic}/a`);
    assert.equal(matchesBytes(encodeLevels(pattern), pattern.isOpen, bytes, 1, bytes.length - 2), matches(filter, topic));
  });
  await fc.assert(property, randomRuns(20_000));
});
