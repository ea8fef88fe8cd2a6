import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pack, unpack } from 'msgpackr';
import { BufferPool } from '../../../../src/base/buffer-pool.js';
import { frontNumber } from '../../../../src/base/shard-numbers.js';
import { Peers } from '../../../../src/broker/core/peers/peers.js';
import { APPENDED } from '../../../../src/broker/topics/publish/appended.js';
import { IncomingBundles } from '../../../../src/broker/topics/publish/bundles/incoming-bundles.js';
import { OutgoingBundles } from '../../../../src/broker/topics/publish/bundles/outgoing-bundles.js';
import type { BatchRequest } from '../../../../src/broker/topics/publish/ports.js';
import type { BatchCall } from '../../../../src/broker/topics/publish/remote-batches.js';
import type { GroupLog } from '../../../../src/journal/ports.js';
import { SETTINGS } from '../../../journal/log/rig.js';
import { batchOf, numbered } from '../../../protocols/kafka/requests.js';

const LEADER = 0;
const CLUSTER_FRONT = frontNumber(1, 0);
const TOPICS = { own: 'orders', hasOthers: false };

/** A front, and a leader of two log groups. Partition N is in log group N modulo 2. */
class Rig {
  readonly outgoing: OutgoingBundles;
  readonly incoming: IncomingBundles;
  readonly arrived: { readonly request: BatchRequest; readonly call: BatchCall }[] = [];
  readonly results: [partition: number, baseOffset: number][] = [];
  readonly messages: string[] = [];
  isLinked = true;
  readonly #front: Peers;
  readonly #leader: Peers;

  constructor(front: number) {
    let tickets = 0;
    const takeTicket = (): number => {
      tickets += 1;
      return tickets;
    };
    const peersOf = (self: number): Peers =>
      new Peers({
        self,
        members: () => [LEADER, front],
        journal: { allGroups: [0, 1], ownerOf: () => LEADER, group: (id) => ({ id }) as GroupLog },
        isLinked: () => this.isLinked,
        takeTicket,
        send: (to, message) => {
          this.messages.push(message.kind);
          if (this.isLinked) (to === LEADER ? this.#leader : this.#front).onMessage(self, unpack(Buffer.from(pack(message))));
        },
      });
    this.#front = peersOf(front);
    this.#leader = peersOf(LEADER);
    this.outgoing = new OutgoingBundles({
      peers: this.#front,
      buffers: new BufferPool(),
      takeTicket,
    });
    this.incoming = new IncomingBundles(
      { peers: this.#leader, buffers: new BufferPool() },
      { inOrder: (take) => take(), take: (request, call) => void this.arrived.push({ request, call }) },
    );
  }

  get partitions(): number[] {
    return this.arrived.map(({ request }) => request.target.partition);
  }

  add(partition: number, bytes = batchOf('x'), isOpen = true): boolean {
    const key = new Uint8Array(0);
    const target = { stream: 5, partition, group: partition % 2, settings: SETTINGS, takesQos0: true, key, keyIsTopic: false };
    const request = { tenant: 'default', target, bytes, recordCount: 1, maxTimestampMs: 7, topics: TOPICS, mayRetain: false };
    return this.outgoing.maybeAdd(request, ({ baseOffset }) => this.results.push([partition, baseOffset]), { isOpen, phase: 'connected' });
  }

  /** Answers the oldest batches in one turn of the leader. */
  store(...baseOffsets: number[]): void {
    for (const baseOffset of baseOffsets) this.arrived.shift()?.call.answer({ outcome: APPENDED.durable, baseOffset });
    this.incoming.endTurn();
  }

  replaceLeader(): void {
    this.isLinked = true;
    this.arrived.length = 0;
    this.#leader.onShardReplaced(this.#front.self);
    this.#front.onShardReplaced(LEADER);
  }
}

test('bundles: the batches of one turn take one request and one response, and keep their bytes', () => {
  const rig = new Rig(1);
  const batches = ['a', 'b', 'c'].map((value) => batchOf(value));
  const expected = Buffer.concat(batches);
  for (const [partition, batch] of batches.entries()) rig.add(partition, batch);
  for (const batch of batches) batch.fill(0);
  rig.outgoing.endTurn();
  assert.deepEqual(Buffer.concat(rig.arrived.map(({ request }) => request.bytes)), expected);
  assert.equal(rig.arrived[1].call.log.id, 1);
  assert.deepEqual(rig.arrived[1].request.target.settings, SETTINGS);
  rig.store(10, 11, 12);
  assert.equal(rig.results.join(' '), '0,10 1,11 2,12');
  assert.deepEqual(rig.messages, ['request', 'response']);
});

test('bundles: a waiting batch delays no other result, and fails alone when its leader dies', () => {
  const rig = new Rig(1);
  for (const partition of [0, 1]) rig.add(partition);
  rig.outgoing.endTurn();
  rig.store(10);
  assert.equal(rig.results.join(' '), '0,10');
  rig.replaceLeader();
  assert.equal(rig.results.join(' '), '0,10 1,-1');
});

test('bundles: a batch that is too long for a bundle does not overtake earlier ones', () => {
  const rig = new Rig(1);
  rig.add(0);
  assert.equal(rig.add(0, batchOf('x'.repeat(300_000))), false);
  assert.deepEqual(rig.partitions, [0]);
});

test('bundles: the next leader in a cluster gets only the unanswered batches of connected idempotent producers', () => {
  const rig = new Rig(CLUSTER_FRONT);
  const idempotent = numbered(batchOf('x'), 9, 0, 0);
  rig.add(0, idempotent);
  rig.add(2);
  rig.add(4, idempotent);
  rig.add(6, idempotent, false);
  rig.outgoing.endTurn();
  rig.store(10);
  rig.replaceLeader();
  assert.deepEqual(rig.partitions, [4]);
  rig.store(11);
  assert.equal(rig.results.join(' '), '0,10 4,11 2,-1 6,-1');
});

test('bundles: a batch without a producer id is repeated only if it never left', () => {
  const rig = new Rig(CLUSTER_FRONT);
  rig.isLinked = false;
  rig.add(0);
  rig.outgoing.endTurn();
  rig.replaceLeader();
  assert.deepEqual(rig.partitions, [0]);
  rig.replaceLeader();
  assert.deepEqual([rig.partitions, rig.results], [[], [[0, -1]]]);
});
