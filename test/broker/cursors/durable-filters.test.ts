import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DurableFilters } from '../../../src/broker/cursors/durable-filters.js';

/** Two shards that hear each other at once. The logs of all topics are of shard 1. */
function openPair(): { readonly shards: DurableFilters[]; readonly dropped: string[] } {
  const dropped: string[] = [];
  const shards: DurableFilters[] = [0, 1].map((self) => {
    const host = { self, shardCount: 2, ownerOf: () => 1, positions: () => [], onChanged: () => {} };
    return new DurableFilters(
      { ...host, post: (to, message) => shards[to].onMessage(self, message), onUnwanted: (filter) => dropped.push(filter) },
      1,
    );
  });
  return { shards, dropped };
}

test('durable filters: after a start an index stays where its topic went to before, while a session wants it', () => {
  const { shards, dropped } = openPair();
  shards[0].restore(['moved/a', 'moved/b', 'forgotten']);
  shards[0].add('moved/a', () => {});
  shards[1].add('moved/b', () => {});
  shards[0].offerUnwanted();
  shards[0].dropUnwanted();
  assert.deepEqual(dropped, ['forgotten']);
});

test('durable filters: what was asked by a shard that died is not answered to its successor', () => {
  const { shards } = openPair();
  const storing: ((isStored: boolean) => void)[] = [];
  shards[1].store = (_filter, done) => storing.push(done);
  let answers = 0;
  shards[1].onAdd(0, 1, 'of the dead one');
  shards[1].onPeerReplaced(0);
  shards[0].add('of its successor', () => (answers += 1));
  storing[0](true);
  assert.equal(answers, 0);
  storing[1](true);
  assert.equal(answers, 1);
});
