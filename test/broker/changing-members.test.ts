import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerMessage } from '../../src/broker/topics/peer-messages.js';
import type { PeerLinks } from '../../src/broker/topics/ports.js';
import { ShardBroker } from '../../src/broker/topics/shard-broker.js';
import { optionsOf } from './naive-matcher.js';

const LANE = 0;
const SELF = 10_000;
const OTHER = 20_001;
const LIMITS = { subscriptionsMax: 100, retained: { messagesMax: 100, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 } };

/** One front of a cluster. The test speaks for its peers. */
class Front implements PeerLinks {
  readonly self = SELF;
  readonly shardCount = 1;
  members: readonly number[] = [LANE, SELF, OTHER];
  onMessage: PeerLinks['onMessage'] = () => {};
  onPeerReplaced: PeerLinks['onPeerReplaced'] = () => {};
  readonly sent: { readonly to: number; readonly message: PeerMessage }[] = [];
  readonly broker: ShardBroker<object>;
  subacks = 0;

  constructor() {
    this.broker = new ShardBroker({ links: this, clock: { nowMs: () => 0 }, limits: LIMITS, awaitsHolds: true, replacesDead: true });
    this.broker.endAnnouncements();
    this.onMessage(LANE, { kind: 'interest-told' });
  }

  send(to: number, message: PeerMessage): void {
    this.sent.push({ to, message });
  }

  subscribe(filter: string): void {
    this.broker.subscribe({}, [{ filter, options: optionsOf({ retainHandling: 2 }) }], () => (this.subacks += 1));
  }

  /** The peer confirms all filters that it was ever sent. */
  confirm(peer: number): void {
    for (const { to, message } of [...this.sent])
      if (to === peer && message.kind === 'interest-add' && message.ticket > 0)
        this.onMessage(peer, { kind: 'interest-added', ticket: message.ticket, retained: [], more: [] });
  }
}

test('changing members: nothing waits for a front that has gone, and nothing is routed or sent to it', () => {
  const front = new Front();
  const { broker } = front;
  front.onMessage(OTHER, { kind: 'interest-add', ticket: 0, filter: 'a/#', wantsRetained: false, members: 0, group: 0 });
  front.onMessage(OTHER, { kind: 'interest-add', ticket: 0, filter: '$share/g/a/b', wantsRetained: false, members: 1, group: 1 });
  broker.filters.interest.add('kept');
  front.subscribe('b');
  front.confirm(LANE);
  const before = broker.compileRoute('a/b');
  assert.deepEqual([front.subacks, broker.knowsLiveInterest, before.shards, before.shared.length], [0, false, [OTHER], 1]);
  front.sent.length = 0;
  front.members = [LANE, SELF];
  front.onPeerReplaced(OTHER);
  assert.deepEqual([front.subacks, broker.knowsLiveInterest, broker.waitingCount, front.sent], [1, true, 0, []]);
  assert.ok(broker.compileRoute('a/b').isUnheard);
});

test('changing members: a new front is told all filters, and later subscriptions wait for it', () => {
  const front = new Front();
  const joining = 30_000;
  front.subscribe('a');
  for (const peer of [LANE, OTHER]) front.confirm(peer);
  front.members = [...front.members, joining];
  front.onPeerReplaced(joining);
  const told = front.sent.filter(({ to }) => to === joining).map(({ message }) => ('filter' in message ? message.filter : message.kind));
  assert.deepEqual([...new Set(told)], ['a', 'interest-told']);
  front.subscribe('b');
  for (const peer of [LANE, OTHER]) front.confirm(peer);
  assert.equal(front.subacks, 1);
  front.confirm(joining);
  assert.deepEqual([front.subacks, front.broker.waitingCount], [2, 0]);
});

test('changing members: a peer that answers a question twice, because its link began again, counts once', () => {
  const front = new Front();
  front.subscribe('a');
  front.onPeerReplaced(OTHER);
  front.confirm(OTHER);
  assert.equal(front.subacks, 0);
  front.confirm(LANE);
  assert.deepEqual([front.subacks, front.broker.waitingCount], [1, 0]);
});
