import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DurableFilters } from '../../../src/broker/cursors/durable-filters.js';

/** Two shards that hear each other at once. The logs of all topics are of shard 1. */
function openPair(): { readonly shards: DurableFilters[]; readonly dropped: string[] } {
  const dropped: string[] = [];
  const shards: DurableFilters[] = [0, 1].map((self) => {
    const host = {
      self,
      shardCount: 2,
      ownerOf: () => 1,
      positions: () => [],
      placing: () => () => 0,
      nowMs: () => 0,
      onChanged: () => {},
    };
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
  shards[1].onMessage(0, { kind: 'durable-add', ticket: 1, filter: 'of the dead one', logs: 0, isFollowing: false });
  shards[1].onPeerReplaced(0);
  shards[0].add('of its successor', () => (answers += 1));
  storing[0](true);
  assert.equal(answers, 0);
  storing[1](true);
  assert.equal(answers, 1);
});

/** Topic `t` moves from group 0 of shard 0 to group 1 of shard 1. A session of shard 0 wants it. */
function openMove() {
  const world = { knows: [false, false], next: 10, dropped: [] as string[], positions: [] as unknown[] };
  const shards: DurableFilters[] = [0, 1].map((self) => {
    const placing = () => {
      const group = Number(world.knows[self]);
      return () => group;
    };
    return new DurableFilters(
      {
        ...{ self, shardCount: 2, nowMs: () => 0, ownerOf: () => Number(world.knows[self]), placing, onChanged: () => {} },
        positions: (logs) => (logs < 0 || logs === self ? [[self, world.next]] : []),
        post: (to, message) => shards[to].onMessage(self, message),
        onUnwanted: (filter) => world.dropped.push(filter),
      },
      1,
    );
  });
  shards[0].add('t', () => {});
  const tell = (shard: number): void => {
    world.knows[shard] = true;
    shards[shard].onStreamsChanged(1, () => shard === 0 && shards[0].follow('t', (positions) => world.positions.push(...positions)));
  };
  return { world, owner: shards[1], tell };
}

test('durable filters: a session follows its topic to an owner that has not heard of the change yet', () => {
  const { world, owner, tell } = openMove();
  tell(0);
  assert.deepEqual(world.positions, [[1, 10]]);
  tell(1);
  assert.deepEqual(owner.matching('t', true), ['t']);
});

test('durable filters: an owner that hears of it first indexes what has moved, until all have said what they want', () => {
  const { world, owner, tell } = openMove();
  tell(1);
  assert.deepEqual([owner.matching('t', true), owner.matching('live', true), owner.matching('unheard', false)], [['t'], ['live'], []]);
  world.next = 15;
  owner.onTick();
  assert.deepEqual(world.dropped, []);
  tell(0);
  assert.deepEqual(world.positions, [[1, 10]]);
  owner.onTick();
  assert.deepEqual([world.dropped, owner.matching('t', true), owner.matching('live', true)], [['live'], ['t'], []]);
});
