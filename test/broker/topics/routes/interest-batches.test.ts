import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerMessage } from '../../../../src/broker/topics/peer-messages.js';
import type { PeerLinks } from '../../../../src/broker/topics/ports.js';
import { ShardBroker } from '../../../../src/broker/topics/shard-broker.js';
import { optionsOf } from '../../naive-matcher.js';

const PEER = 1;
const LIMITS = { subscriptionsMax: 100, retained: { messagesMax: 100, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 } };

/** Shard 0 of a node with two shards. `takeSent` lists the kinds in each message that it has sent since the last call. */
function openShard() {
  const sent: PeerMessage[] = [];
  const links: PeerLinks = {
    self: 0,
    shardCount: 2,
    members: [0, PEER],
    onMessage: () => {},
    onPeerReplaced: () => {},
    send: (_to, message) => void sent.push(message),
  };
  const broker = new ShardBroker<object>({ links, clock: { nowMs: () => 0 }, limits: LIMITS, batchesInterest: true });
  const takeSent = (): string[][] =>
    sent.splice(0).map((message) => (message.kind === 'interest-batch' ? message.messages : [message]).map(({ kind }) => kind));
  return { broker, links, takeSent };
}

test('interest batches: the filters of a subscribe leave together and at once, and their ends at the end of the turn', () => {
  const { broker, takeSent } = openShard();
  const subscriber = {};
  const requests = ['a', 'b/#'].map((filter) => ({ filter, options: optionsOf() }));
  broker.subscribe(subscriber, requests, () => {});
  assert.deepEqual(takeSent(), [['interest-add', 'interest-add']]);
  broker.forget(subscriber);
  assert.deepEqual(takeSent(), []);
  broker.endTurn();
  assert.deepEqual(takeSent(), [['interest-remove', 'interest-remove']]);
});

test('interest batches: answers to a shard that has died do not reach its successor', () => {
  const { broker, links, takeSent } = openShard();
  const ask = (ticket: number): void =>
    links.onMessage(PEER, { kind: 'interest-add', ticket, filter: `t/${ticket}`, wantsRetained: false, members: 0, group: 0 });
  ask(1);
  ask(2);
  broker.discardUnsent(PEER);
  ask(1);
  broker.endTurn();
  assert.deepEqual(takeSent(), [['interest-added']]);
});
