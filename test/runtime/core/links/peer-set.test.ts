import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerSet } from '../../../../src/runtime/core/links/peer-set.js';
import { ThreadCells } from '../../../../src/runtime/core/threads/thread-cells.js';

function peersOf(set: PeerSet): number[] {
  const peers = [];
  for (let peer = set.next(0); peer >= 0; peer = set.next(peer + 1)) peers.push(peer);
  return peers;
}

test('peer set: a shard finds the senders at the borders of all words, once, and no other shard does', () => {
  const cells = ThreadCells.create(256);
  const senders = [0, 30, 31, 32, 63, 64, 200, 255];
  for (const from of senders) cells.noteSender(from, 5);
  const take = (shard: number): PeerSet => {
    const set = new PeerSet(256);
    for (const word of set.words.keys()) set.words[word] = cells.takeSenders(shard, word);
    return set;
  };
  assert.deepEqual([peersOf(take(4)), peersOf(take(6))], [[], []]);
  const set = take(5);
  assert.deepEqual([peersOf(set), peersOf(take(5))], [senders, []]);
  set.delete(31);
  set.add(95);
  assert.deepEqual(peersOf(set), [0, 30, 32, 63, 64, 95, 200, 255]);
});
