import assert from 'node:assert/strict';
import { test } from 'node:test';
import { matchesFilter } from '../../src/base/filter-match.js';
import { FilterTree } from '../../src/base/filter-tree.js';
import { STREAM_SCHEMA } from '../../src/settings/journal-schema.js';
import { hiddenFilters, type RoutedStream, routingWarnings } from '../../src/settings/stream-routing.js';

const stream = (name: string, filters: string[], more: object = {}): RoutedStream => STREAM_SCHEMA.parse({ name, filters, ...more });
const hidden = (...streams: RoutedStream[]): string[] => hiddenFilters(streams).map(({ text }) => text);
const warned = (before: RoutedStream[], after: RoutedStream[]): string[] => routingWarnings(before, after).map(({ text }) => text);

const MQTT = stream('mqtt', []);
const SAFETY = stream('safety', ['plant/+/alarm'], { retention_time: '365d' });
const READINGS = stream('readings', ['plant/#'], { retention_time: '1h' });
const FIRST_SAFETY = { ...SAFETY, priority: 1 };

test('filter tree: it finds exactly the filters that have a topic in common with another', () => {
  const longer = (names: string[], levels: string[]): string[] => names.flatMap((name) => levels.map((level) => `${name}/${level}`));
  const upTo3 = (firsts: string[], levels: string[]): string[] => [
    ...firsts,
    ...longer(firsts, levels),
    ...longer(longer(firsts, levels), levels),
  ];
  const filters = upTo3(['a', '$s', '+', '#'], ['a', 'b', '+', '#']).filter((filter) => !filter.includes('#/'));
  const topics = upTo3(['a', '$s'], ['a', 'b']);
  const tree = new FilterTree<string>();
  for (const filter of filters) tree.add(filter.split('/'), filter);
  for (const filter of filters) {
    const expected = filters.filter((other) => topics.some((topic) => matchesFilter(filter, topic) && matchesFilter(other, topic)));
    assert.deepEqual(tree.overlapping(filter.split('/')).sort(), expected.sort(), filter);
  }
});

test('stream routing: a filter that another stream covers is reported with both names and the reason', () => {
  assert.deepEqual(hidden(SAFETY, READINGS), [
    'the filter "plant/+/alarm" of stream "safety" is hidden by "plant/#" of stream "readings", because its name comes first; ' +
      'give "safety" a priority above 0 to store these topics there',
  ]);
  assert.match(
    hidden(FIRST_SAFETY, { ...READINGS, priority: 5 }).join(),
    /because it has a higher priority; give "safety" a priority above 5/,
  );
});

test('stream routing: an exception that wins, and filters that share no topic, are not reported', () => {
  assert.deepEqual(hidden(FIRST_SAFETY, READINGS), []);
  assert.deepEqual(hidden({ ...SAFETY, name: 'alarms' }, READINGS), []);
  assert.deepEqual(hidden(stream('all', ['#', 'a/b']), stream('events', ['$events/#'])), []);
});

test('stream routing: a partial overlap is reported only while the names decide it', () => {
  const one = stream('one', ['plant/1/#']);
  assert.match(
    hidden(one, SAFETY).join(),
    /^the filter "plant\/\+\/alarm" of stream "safety" is partly hidden by "plant\/1\/#" of stream "one"/,
  );
  assert.deepEqual(hidden(one, FIRST_SAFETY), []);
});

test('stream routing: topics that a creation, a priority or a deletion moves to weaker storage are reported', () => {
  const move = 'topics of "plant/+/alarm" move from stream "safety" to stream "readings", which keeps records for 1h instead of 365d';
  assert.deepEqual(warned([MQTT, FIRST_SAFETY, READINGS], [MQTT, READINGS]), [move]);
  assert.deepEqual(warned([MQTT, FIRST_SAFETY, READINGS], [MQTT, SAFETY, READINGS]), [...hidden(SAFETY, READINGS), move]);
  assert.deepEqual(
    warned([MQTT], [MQTT, stream('fast', ['a/#'], { storage: 'memory', flush: 'none' }), stream('lazy', ['b'], { flush: 'interval' })]),
    [
      'topics of "a/#" move from stream "mqtt" to stream "fast", which is only in memory',
      'topics of "b" move from stream "mqtt" to stream "lazy", which acknowledges messages before they are flushed',
    ],
  );
  const named = stream('plant.log', [], { retention_time: 0 });
  assert.deepEqual(warned([named], [named, READINGS]), [
    'topics of "plant/log" move from stream "plant.log" to stream "readings", which keeps records for 1h instead of forever',
  ]);
});

test('stream routing: topics that stay or move to stronger storage, and overlaps of other streams, are not reported for a change', () => {
  assert.deepEqual(warned([FIRST_SAFETY], [FIRST_SAFETY, READINGS]), []);
  assert.deepEqual(warned([MQTT, SAFETY, READINGS], [MQTT, FIRST_SAFETY, READINGS]), []);
  assert.deepEqual(warned([MQTT, SAFETY, READINGS], [MQTT, SAFETY, READINGS, stream('shop', ['shop/#'])]), []);
});

test('stream routing: the search stops when its budget is spent', () => {
  const crossing = Array.from({ length: 5000 }, (_, at) => [`a${at}/+`, `+/b${at}`]).flat();
  const last = [stream('y', ['$y/#']), stream('z', ['$y/z'])];
  assert.equal(hidden(...last).length, 1);
  assert.deepEqual(hidden({ ...READINGS, filters: crossing }, ...last), []);
  assert.deepEqual(warned([], [{ ...READINGS, filters: crossing }, ...last]), []);
});

test('stream routing: it does not advise a priority above the highest', () => {
  assert.match(hidden(SAFETY, { ...READINGS, priority: 1000 })[0], /; lower the priority of "readings" and give "safety" a higher one to/);
});
