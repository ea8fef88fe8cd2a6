import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Peers } from '../../../../src/broker/core/peers/peers.js';
import type { PeerRequestMessage } from '../../../../src/broker/core/peers/ports.js';
import type { Session } from '../../../../src/broker/topics/clients/session.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { countBacklog, countWaiting } from '../../../../src/broker/topics/cursors/backlog.js';
import { pull } from '../../../../src/broker/topics/cursors/pull.js';
import { Pulls } from '../../../../src/broker/topics/cursors/pulls.js';
import { COUNT_WAITING, PULL, type PullRequest } from '../../../../src/broker/topics/cursors/requests.js';
import { DurableSession } from '../../../../src/broker/topics/sessions/durable-session.js';
import type { GroupLog } from '../../../../src/journal/ports.js';

const PAGES = 100_000;
const GROUPS = Array.from({ length: 16 }, (_, group) => group);

/** Shard 0 of `shards`, with a session that is behind in all groups. It has only what `pull` needs. */
function openFront(shards: number) {
  const durable = new DurableSession(1);
  for (const group of GROUPS) durable.cursors.at(group, 1);
  const session = { durable, identity: null, slot: 0, isCongested: false, queue: null } as unknown as Session;
  const spare: (() => void)[] = [];
  const sent: [to: number, groups: number[]][] = [];
  const journal = {
    allGroups: GROUPS,
    ownerOf: (group: number) => group % shards,
    group: (id: number) => (id % shards === 0 ? ({ id } as GroupLog) : undefined),
  };
  const send = (to: number, message: PeerRequestMessage): void => {
    if (to === 0) peers.onMessage(0, message);
    else if (message.kind === 'request') sent.push([to, (message.body as PullRequest).from.map(([group]) => group)]);
  };
  let ticket = 0;
  const peers: Peers = new Peers({
    self: 0,
    members: () => Array.from({ length: shards }, (_, shard) => shard),
    journal,
    send,
    takeTicket: () => ++ticket,
  });
  const parts = { peers, journal, later: (run: () => void) => spare.push(run) } as unknown as ShardContext;
  return { context: { ...parts, cursors: { pulls: new Pulls(parts) } } as ShardContext, session, durable, spare, sent };
}

test('pull: pages of the own shard that have nothing for the session follow each other in turns, not on the stack', () => {
  const { context, session, durable, spare } = openFront(1);
  let pages = 0;
  context.peers.serve(PULL, () => {
    pages += 1;
    context.cursors.pulls.forget(durable);
    if (pages < PAGES) pull(context, session);
  });
  pull(context, session);
  while (spare.length > 0) spare.shift()?.();
  assert.equal(pages, PAGES);
});

test('pull: a session that reads all groups sends one request to each leader, and one more to the successor of a dead one', () => {
  const { context, session, sent } = openFront(3);
  context.peers.serve(PULL, () => {});
  pull(context, session);
  pull(context, session);
  context.peers.onShardReplaced(2);
  const [first, second] = [1, 2].map((shard) => [shard, GROUPS.filter((group) => group % 3 === shard)]);
  assert.deepEqual(sent, [first, second, second]);
});

for (const hasSubscribed of [false, true])
  test(`pull: a group that the count found empty is pulled ${hasSubscribed ? 'if the session has a new filter' : 'no more'}`, () => {
    const front = openFront(1);
    const { durable } = front;
    const limits = { queueMessagesMax: 1000, queueBytesMax: 2 ** 20 };
    const context = { ...front.context, limits, cursors: { ...front.context.cursors, lateProgress: new Set() } } as unknown as ShardContext;
    const session = { ...front.session, updateReady: () => {}, drain: () => {} } as unknown as Session;
    const pulled: number[] = [];
    context.peers.serve(PULL, ({ from }) => void pulled.push(...from.map(([group]) => group)));
    context.peers.serve(COUNT_WAITING, ({ from }, call) => {
      if (hasSubscribed) durable.openedCount += 1;
      call.answer(from.map(([group]) => [group, Number(group === 5), 0, 70]));
    });
    countBacklog(context, session);
    assert.deepEqual(pulled, hasSubscribed ? GROUPS : [5]);
    assert.deepEqual([durable.cursors.get(4)?.next, durable.cursors.get(5)?.next], [hasSubscribed ? 1 : 70, 1]);
  });

for (const [situation, hasSubscribed, isMoved] of [
  ['only the group with a message gets a cursor and is pulled', false, false],
  ['all groups are pulled if the session has a new filter', true, false],
  ['a group that has another leader by now is not taken for empty', false, true],
] as const)
  test(`pull: after the count of resting groups, ${situation}`, () => {
    const front = openFront(1);
    const durable = new DurableSession(1);
    durable.restoreFilter('devices/7/#', []);
    for (const group of GROUPS) durable.cursors.begin(group, 1, false);
    const limits = { queueMessagesMax: 1000, queueBytesMax: 2 ** 20 };
    const context = { ...front.context, limits, cursors: { ...front.context.cursors, lateProgress: new Set() } } as unknown as ShardContext;
    const session = { ...front.session, durable, updateReady: () => {}, drain: () => {} } as unknown as Session;
    const index = { last: 60, countFrom: () => 1, countLost: () => 0 };
    const logOf = (id: number) =>
      isMoved && id === 9
        ? undefined
        : { id, nextSequence: 70, indexCount: 1, index: (key: string) => (id === 5 && key[0] === 'd' ? index : undefined) };
    const pulled: number[] = [];
    context.peers.serve(PULL, ({ from }) => void pulled.push(...from.map(([group]) => group)));
    context.peers.serve(COUNT_WAITING, (request, call) => {
      if (hasSubscribed) durable.openedCount += 1;
      call.answer(countWaiting({ logOf } as never, { ...request, skipsBytes: true }, true));
    });
    countBacklog(context, session);
    assert.deepEqual(pulled.toSorted(), (hasSubscribed ? GROUPS : isMoved ? [5, 9] : [5]).toSorted());
    if (!hasSubscribed && !isMoved) assert.deepEqual([...durable.cursors.open.keys()], [5]);
    assert.equal(durable.cursors.groups().length, GROUPS.length);
  });
