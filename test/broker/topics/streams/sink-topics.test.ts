import assert from 'node:assert/strict';
import { test } from 'node:test';
import { matchesFilter } from '../../../../src/base/filter-match.js';
import { SinkTopics } from '../../../../src/broker/topics/streams/sink-topics.js';

function pathsOf(levels: readonly string[]): string[] {
  const longer = (paths: readonly string[]): string[] => paths.flatMap((path) => levels.map((level) => `${path}/${level}`));
  return [...levels, ...longer(levels), ...longer(longer(levels))].filter((path) => path !== '' && !path.includes('#/'));
}

test('sink topics: they are exactly the topics that a filter matches, and those of a named stream', () => {
  for (const filter of pathsOf(['', 'a', 'ü', '+', '#'])) {
    const sinks = new SinkTopics([{ filters: [filter], streams: ['named'] }]);
    for (const topic of pathsOf(['', 'a', 'ü', 'b'])) {
      const bytes = Buffer.from(`<${topic}>`);
      assert.equal(sinks.has('mqtt', bytes, 1, bytes.length - 1), matchesFilter(filter, topic), `${filter} and ${topic}`);
      assert.equal(sinks.has('named', bytes, 1, bytes.length - 1), true);
    }
  }
});
