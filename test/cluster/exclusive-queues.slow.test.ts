import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '../../src/protocols/amqp/message/refusal.js';
import type { Client, ClientReport } from '../../src/protocols/amqp/model/ports.js';
import { HOME_KEY } from '../../src/protocols/amqp/topology/shard-topology.js';
import type { ClusterNode } from '../simulation/broker/cluster/node.js';
import { LANES } from '../simulation/broker/cluster/outage-scene.js';
import { SimulatedScene } from './simulated-scene.js';

const QUEUE = { name: 'replies', isDurable: false, isAutoDelete: false, isExclusive: true, arguments: [] };
const REPORT: ClientReport = {
  protocol: 'AMQP 0-9-1',
  mechanism: 'PLAIN',
  clientProperties: [],
  heartbeatSeconds: 0,
  frameMax: 0,
  channelMax: 0,
};

interface Roles {
  /** The leader of the topology's home, and two other nodes. */
  readonly home: ClusterNode;
  readonly owner: ClusterNode;
  readonly other: ClusterNode;
}

function play(script: (scene: SimulatedScene, roles: Roles) => Promise<void>): Promise<void> {
  const scene = new SimulatedScene();
  return scene.play(() => {
    const { nodes } = scene.machine;
    const leader = nodes[0].process.shards.cluster.reportOf(scene.homeOf(HOME_KEY) % LANES)?.leader;
    const [owner, other] = nodes.filter(({ id }) => id !== leader);
    return script(scene, { home: nodes.find(({ id }) => id === leader) ?? assert.fail('the home has a leader'), owner, other });
  });
}

/** Opens a connection, and uses it within a turn of the node's front. */
function connect(scene: SimulatedScene, { id }: ClusterNode, use: (client: Client) => void): void {
  const { context, amqp } = scene.frontOn(id).engine;
  const rights = amqp.access.operatorAccess(amqp.access.vhosts.find('/') ?? assert.fail('the default vhost exists'), '');
  if (rights instanceof Refusal) assert.fail(rights.text);
  context.later(() => use(amqp.model.connect(rights, { onBackPressure: () => {} }, REPORT)));
}

/** Declares the queue once, on a new connection that stays open. */
function declare(scene: SimulatedScene, node: ClusterNode): Promise<string> {
  return new Promise((resolve) =>
    connect(scene, node, (client) => client.declareQueue(QUEUE, (result) => resolve(result instanceof Refusal ? result.reply : 'ok'))),
  );
}

function ownerSeenBy(scene: SimulatedScene, { id }: ClusterNode): string | null {
  const { topology, access } = scene.frontOn(id).engine.amqp;
  return topology.view(access.vhosts.find('/')?.id ?? assert.fail('the default vhost exists')).queue(QUEUE.name)?.owner ?? null;
}

for (const role of ['owner', 'home'] as const)
  test(`exclusive queues: the first declaration after the death of the ${role}'s node, which had the queue, succeeds within 5 s`, () =>
    play(async (scene, roles) => {
      assert.equal(await declare(scene, roles[role]), 'ok');
      roles[role].kill(true, 60_000);
      const killedMs = scene.actor.nowMs;
      await scene.actor.sleep(50);
      assert.equal(await declare(scene, roles.other), 'ok');
      assert.ok(scene.actor.nowMs - killedMs < 5000, `it took ${scene.actor.nowMs - killedMs} ms`);
      const owner = ownerSeenBy(scene, roles.other);
      await scene.actor.sleep(12_000);
      assert.deepEqual([owner === null, ownerSeenBy(scene, roles.other)], [false, owner], 'the new queue outlasts the old owner');
    }));

test('exclusive queues: links that are down for a second do not take the queue from its owner', () =>
  play(async (scene, { home, owner, other }) => {
    assert.equal(await declare(scene, owner), 'ok');
    const before = ownerSeenBy(scene, other);
    const answers: Promise<string>[] = [];
    for (let step = 0; step < 50; step += 1) {
      for (const { id } of [home, other]) owner.breakLink(id);
      await scene.actor.sleep(20);
      answers.push(declare(scene, other));
    }
    assert.deepEqual([...new Set(await Promise.all(answers))], ['RESOURCE_LOCKED']);
    await scene.actor.sleep(12_000);
    assert.equal(ownerSeenBy(scene, other), before);
  }));

test('exclusive queues: a declaration is refused in the end if only its own node has no link to the owner', () =>
  play(async (scene, { owner, other }) => {
    assert.equal(await declare(scene, owner), 'ok');
    const before = ownerSeenBy(scene, other);
    let answer: Promise<string> | null = null;
    let answeredMs = 0;
    for (let step = 0; step < 350; step += 1) {
      owner.breakLink(other.id);
      await scene.actor.sleep(20);
      answer ??= declare(scene, other).finally(() => {
        answeredMs = scene.actor.nowMs;
      });
    }
    assert.ok(answeredMs > 0, 'the answer does not wait for the link');
    assert.deepEqual([await answer, ownerSeenBy(scene, other)], ['RESOURCE_LOCKED', before]);
  }));

test('exclusive queues: a connection that closes while its declaration waits leaves no queue behind', () =>
  play(async (scene, { owner, other }) => {
    assert.equal(await declare(scene, owner), 'ok');
    owner.kill(true, 60_000);
    await scene.actor.sleep(50);
    const front = scene.frontOn(other.id);
    connect(scene, other, (client) => {
      client.declareQueue(QUEUE, () => {});
      scene.actor.after(500, () => front.engine.context.later(() => client.close(false)));
    });
    await scene.actor.sleep(12_000);
    assert.equal(ownerSeenBy(scene, other), null);
  }));
