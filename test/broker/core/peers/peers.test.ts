import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Peers } from '../../../../src/broker/core/peers/peers.js';
import type { FrontKind, PeerRequestMessage, RequestKind } from '../../../../src/broker/core/peers/ports.js';
import { ClusterStorage } from '../../../../src/broker/topics/gate/cluster-storage.js';
import { ClusterUsage, RETAINED_USAGE } from '../../../../src/broker/topics/gate/cluster-usage.js';

const SELF = 10_000;
const OTHER = 20_001;
const AGAIN: RequestKind<string, string> = { name: 'again', whenLeadEnds: 'ask-again' };
const ONCE: RequestKind<string, string> = { name: 'once', whenLeadEnds: 'unknown' };
const OF_FRONT: FrontKind<string, string> = { name: 'of-front' };

/** A shard of a cluster with two lanes, each of which has the group of its number. */
class Shard {
  members: readonly number[] = [0, 1, SELF, OTHER];
  readonly sent: { readonly to: number; readonly message: PeerRequestMessage }[] = [];
  readonly peers: Peers;
  readonly unknown: string[] = [];

  constructor(self: number = SELF) {
    let ticket = 0;
    this.peers = new Peers({
      self,
      members: () => this.members,
      journal: { allGroups: [0, 1], ownerOf: (group) => group, group: () => undefined },
      send: (to, message) => (to === self ? this.peers.onMessage(self, message) : void this.sent.push({ to, message })),
      takeTicket: () => ++ticket,
      onUnknownKind: (name) => this.unknown.push(name),
    });
  }

  takeBodies(): unknown[] {
    return this.sent.splice(0).map(({ message }) => ('body' in message ? message.body : null));
  }
}

test('peers: a front that has gone answers null, both to open questions and to new ones', () => {
  const shard = new Shard();
  const answers: (string | null)[] = [];
  let newLeaders = 0;
  shard.peers.onNewLeader({ before: () => (newLeaders += 1) });
  shard.peers.askFront(OF_FRONT, OTHER, 'first', (answer) => answers.push(answer));
  assert.deepEqual([answers, shard.takeBodies()], [[], ['first']]);
  shard.members = [0, 1, SELF];
  shard.peers.onShardReplaced(OTHER);
  shard.peers.onFrontReplaced(OTHER);
  shard.peers.askFront(OF_FRONT, OTHER, 'second', (answer) => answers.push(answer));
  assert.deepEqual([answers, shard.takeBodies(), newLeaders], [[null, null], [], 0]);
});

test('peers: a new link gets the requests that are still wanted in their order, before anything that the others cause', () => {
  const shard = new Shard();
  const { peers } = shard;
  const answers: string[] = [];
  const ask = (kind: typeof AGAIN, body: string, mayRepeat?: () => boolean): number => {
    const done = (answer: string | null): void => {
      answers.push(`${body}: ${answer}`);
      if (answer === null) peers.tell(ONCE, 0, `after ${body}`);
    };
    return peers.ask(kind, 0, body, done, mayRepeat);
  };
  const givenUp = ask(AGAIN, 'abandoned', () => false);
  ask(ONCE, 'unsafe');
  const repeated = ask(ONCE, 'idempotent', () => true);
  ask(AGAIN, 'safe');
  peers.ask(AGAIN, 1, 'of another lane', () => {});
  shard.takeBodies();
  peers.onShardReplaced(0, true);
  assert.deepEqual(shard.takeBodies(), ['idempotent', 'safe', 'after abandoned', 'after unsafe']);
  for (const ticket of [givenUp, repeated, repeated]) peers.onMessage(0, { kind: 'response', ticket, body: 'done' });
  assert.deepEqual(answers, ['abandoned: null', 'unsafe: null', 'idempotent: done']);
});

test('peers: the storage of a tenant is the sum of the last reports of all lanes', () => {
  const front = new Shard();
  const sum = new ClusterStorage(front.peers);
  const lanes = [0, 1].map((number) => new Shard(number));
  const storages = lanes.map(({ peers }) => new ClusterStorage(peers));
  const report = (lane: number, kib: number): void => {
    storages[lane].report([['acme', kib]]);
    for (const { to, message } of lanes[lane].sent.splice(0)) if (to === SELF) front.peers.onMessage(lane, message);
  };
  report(0, 5);
  report(1, 7);
  report(0, 2);
  assert.deepEqual([sum.kibOf('acme'), sum.kibOf('other')], [9, 0]);
});

test('peers: a request of an unknown kind gets null and is reported once, and the shard goes on', () => {
  const shard = new Shard(0);
  shard.peers.onMessage(OTHER, { kind: 'request', ticket: 7, name: 'of-tomorrow', group: 0, body: 1 });
  shard.peers.onMessage(OTHER, { kind: 'front-request', ticket: 8, name: 'of-tomorrow', body: 1 });
  shard.peers.onMessage(OTHER, { kind: 'front-request', ticket: 0, name: 'of-tomorrow', body: 1 });
  assert.deepEqual(
    shard.sent,
    [7, 8].map((ticket) => ({ to: OTHER, message: { kind: 'response', ticket, body: null } })),
  );
  assert.deepEqual(shard.unknown, ['of-tomorrow']);
});

test('peers: lanes report their usage after a change, for tenants with a limit, and a new leader replaces the last report', () => {
  const [front, first, second] = [new Shard(), new Shard(0), new Shard(1)];
  const open = (shard: Shard): ClusterUsage => {
    return new ClusterUsage(shard.peers, RETAINED_USAGE, (tenant) => tenant === 'acme');
  };
  const [sum, one, two] = [front, first, second].map(open);
  const tick = (usage: ClusterUsage, shard: Shard): number => {
    usage.onTick();
    const sent = shard.sent.splice(0);
    for (const { to, message } of sent) if (to === SELF) front.peers.onMessage(shard.peers.self, message);
    return sent.length;
  };
  for (const tenant of [null, 'acme', 'other']) one.report(tenant, { messages: 2, bytes: 20 });
  two.report(null, { messages: 5, bytes: 50 });
  assert.deepEqual([tick(one, first), tick(two, second), tick(one, first)], [3, 3, 0]);
  assert.deepEqual([sum.messagesOf(null), sum.bytesOf(null), sum.messagesOf('acme'), sum.messagesOf('other')], [7, 70, 2, 0]);
  for (let idle = 0; idle < 100; idle += 1) assert.equal(tick(one, first), 0);
  first.peers.onFrontReplaced(SELF);
  assert.equal(tick(one, first), 1);
  const successor = new Shard(0);
  tick(open(successor), successor);
  assert.deepEqual([sum.messagesOf(null), sum.bytesOf(null), sum.messagesOf('acme')], [5, 50, 0]);
});
