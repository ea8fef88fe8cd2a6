import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Peers } from '../../../../src/broker/core/peers/peers.js';
import type { RequestKind } from '../../../../src/broker/core/peers/ports.js';
import type { GroupLog } from '../../../../src/journal/ports.js';

const [HOME, LOST, FRONT] = [0, 1, 10_000];
const MEMBERS = [HOME, LOST, FRONT];

/** Two lanes, each with the log group of its number, and a front. */
class Shards {
  /** The steps that `HOME` has to complete before it lifts a fence. */
  readonly steps: (() => void)[] = [];
  readonly #running = new Map<number, Peers>();
  readonly #inFlight: (() => void)[] = [];
  #ticket = 0;

  constructor() {
    for (const shard of MEMBERS) this.start(shard);
  }

  of(shard: number): Peers {
    return this.#running.get(shard) ?? assert.fail(`shard ${shard} runs`);
  }

  /** Starts a shard, or replaces it. */
  start(self: number): void {
    const peers = new Peers({
      self,
      members: () => MEMBERS,
      journal: { allGroups: [HOME, LOST], ownerOf: (group) => group, group: () => ({}) as GroupLog },
      send: (to, message) => void this.#inFlight.push(() => this.#running.get(to)?.onMessage(self, message)),
      isDown: (shard) => !this.#running.has(shard),
      takeTicket: () => ++this.#ticket,
    });
    if (self === HOME) peers.fences.beforeLifting((done) => this.steps.push(done));
    this.#running.set(self, peers);
    for (const other of [...this.#running.values()].filter((it) => it !== peers)) {
      other.onShardReplaced(self);
      other.onFrontReplaced(self);
    }
    this.deliver();
  }

  takeDown(lane: number): void {
    this.#running.delete(lane);
    for (const peers of this.#running.values()) peers.onLaneDown(lane);
    this.deliver();
  }

  deliver(): void {
    while (this.#inFlight.length > 0) this.#inFlight.shift()?.();
  }

  completeSteps(): void {
    for (const done of this.steps.splice(0)) done();
    this.deliver();
  }
}

function fenced(): Shards {
  const shards = new Shards();
  const seen: boolean[] = [];
  shards.takeDown(LOST);
  shards.of(HOME).fences.raise(LOST, () => seen.push(shards.of(FRONT).fences.isFenced(LOST)));
  shards.deliver();
  assert.deepEqual(seen, [true], 'the promise is made when the front has the fence');
  return shards;
}

test('lane fences: a returning lane is available when the owner has done its steps, also if the owner or a front was replaced', () => {
  for (const replaced of [null, HOME, FRONT]) {
    const shards = fenced();
    if (replaced !== null) shards.start(replaced);
    assert.equal(shards.steps.length, 0);
    shards.start(LOST);
    assert.deepEqual([shards.of(FRONT).isAvailable(LOST), shards.of(FRONT).isAvailable(HOME)], [false, true]);
    shards.completeSteps();
    assert.ok(shards.of(FRONT).isAvailable(LOST));
  }
});

test('lane fences: the steps are repeated if the lane goes down during them', () => {
  const shards = fenced();
  shards.start(LOST);
  shards.takeDown(LOST);
  shards.completeSteps();
  shards.start(LOST);
  assert.ok(!shards.of(FRONT).isAvailable(LOST));
  shards.completeSteps();
  assert.ok(shards.of(FRONT).isAvailable(LOST));
});

test('lane fences: an owner that is down keeps no other lane unavailable', () => {
  const shards = fenced();
  shards.takeDown(HOME);
  shards.start(LOST);
  assert.ok(shards.of(FRONT).isAvailable(LOST));
});

test('peers: open and new requests to a lane that is down fail only if their kind says so', () => {
  const shards = new Shards();
  const failed: string[] = [];
  const ask = (name: string, failsWhenDown: boolean): void => {
    const kind: RequestKind<null, true> = { name, whenLeadEnds: 'ask-again', failsWhenDown };
    shards.of(FRONT).ask(kind, LOST, null, () => failed.push(name));
  };
  ask('open', true);
  ask('patient', false);
  shards.takeDown(LOST);
  ask('new', true);
  assert.deepEqual(failed, ['open', 'new']);
  assert.deepEqual(shards.of(FRONT).fronts, [HOME, FRONT]);
});
