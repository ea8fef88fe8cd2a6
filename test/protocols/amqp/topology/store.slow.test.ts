import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DELIVER } from '../../../../src/broker/core/outbox/delivery.js';
import type { Change } from '../../../../src/protocols/amqp/topology/ports.js';
import { decodeText } from '../../../../src/protocols/amqp/wire/text.js';
import { bind, deleteExchange, exchange, linesOf, policy, queue, unbind, VHOST } from './changes.js';
import { SHARDS, TopologyScene } from './topology-scene.js';

const AUTO_DELETE = { isAutoDelete: true };
const TRANSIENT = { isDurable: false };
const EXCLUSIVE = { isExclusive: true };

function many(count: number, make: (number: number) => Change): Change[] {
  return Array.from({ length: count }, (_, number) => make(number));
}

test('amqp topology: a broker on which nothing is declared stores nothing, and has the predeclared exchanges', () =>
  TopologyScene.play(async (at) => {
    await at.scene.killProcess();
    assert.equal(await at.change(exchange('amq.topic', 'topic')), 'unchanged');
    assert.equal(at.stored.rowCount, 0);
    assert.deepEqual(
      Array.from(at.view().exchanges(), ({ name }) => name),
      ['', 'amq.direct', 'amq.fanout', 'amq.headers', 'amq.match', 'amq.rabbitmq.trace', 'amq.topic'],
    );
  }));

test('amqp topology: when a change is answered, every shard has it and the queue exists', () =>
  TopologyScene.play(async (at) => {
    for (const shard of SHARDS)
      for (const change of [queue(`q${shard}`), exchange(`x${shard}`), bind(`x${shard}`, `q${shard}`, 'key')]) {
        assert.equal(await at.change(change, shard), 'changed');
        at.assertConsistent();
      }
    assert.deepEqual(at.names(), ['q0', 'q1', 'q2', 'x:x0', 'x:x1', 'x:x2']);
  }));

test('amqp topology: an equal declaration is answered without the home', () =>
  TopologyScene.play(async (at) => {
    const changes = [queue('q', { 'x-max-length': 5 }), exchange('x'), bind('x', 'q', 'key', { a: 1 })];
    await at.make(...changes);
    const { otherShard } = at;
    const { clock } = at.scene.engineOf(otherShard).context;
    const beginMs = clock.monotonicMs();
    at.scene.machine.pauseShard(at.homeShard, 1000);
    for (const change of [...changes, deleteExchange('none'), unbind('x', 'q', 'other')])
      assert.equal(await at.change(change), 'unchanged');
    assert.equal(await at.change({ kind: 'release-owner', owner: at.topologyOf().newOwner() }), 'unchanged');
    assert.ok(clock.monotonicMs() - beginMs < 500);
  }));

test('amqp topology: no shard sees a queue before the broker has it, also when the lead of the home ends', (context) =>
  TopologyScene.play(async (at) => {
    const { scene } = at;
    const home = scene.engineOf(at.homeShard).context;
    const ask = home.peers.ask.bind(home.peers);
    let release = (): void => assert.fail('the outbox has sent nothing');
    // The outbox's delivery of the order is held back. The next lead repeats it.
    const held = context.mock.method(home.peers, 'ask', (...request: Parameters<typeof ask>) => {
      if (request[0].name !== DELIVER.name) return ask(...request);
      release = (): void => void ask(...request);
      return 0;
    });
    const declared = at.change(queue('q'));
    await scene.sleep(300);
    assert.ok(at.stored.view(VHOST.id).queue('q') !== undefined, 'the home has the entry');
    scene.machine.endLead(at.homeGroup);
    await scene.sleep(300);
    for (const shard of SHARDS) assert.equal(at.topologyOf(shard).view(VHOST.id).queue('q'), undefined);
    held.mock.restore();
    home.later(release);
    assert.match(await declared, /changed$/);
    await scene.sleep();
    at.assertConsistent();
    assert.deepEqual(await scene.publish(at.entry('q').storage, 'm'), ['stored']);
  }));

test('amqp topology: a restart keeps what is durable, and a new leader keeps everything', () =>
  TopologyScene.play(async (at) => {
    await at.make(queue('durable'), queue('transient', {}, TRANSIENT), queue('own', {}, EXCLUSIVE, at.topologyOf().newOwner()));
    await at.make(exchange('durable'), exchange('transient', 'direct', {}, TRANSIENT), policy('p', '^dur', { 'max-length': 3 }));
    await at.make(
      bind('durable', 'durable'),
      bind('durable', 'transient'),
      bind('transient', 'durable'),
      bind('amq.topic', 'durable', '#'),
    );
    await at.scene.publish(at.entry('durable').storage, 'kept');
    const before = linesOf(at.view());
    await at.scene.endAllLeads();
    at.scene.machine.killShard(at.homeShard);
    await at.scene.healthy();
    await at.scene.sleep();
    assert.deepEqual(linesOf(at.view()), before);
    await at.scene.killProcess();
    await at.scene.sleep();
    assert.deepEqual(at.names(), ['durable', 'x:durable']);
    assert.deepEqual(Array.from(at.view().bindings(), ({ source }) => source).sort(), ['amq.topic', 'durable']);
    assert.equal(at.options('durable').lengthMax, 3);
    assert.deepEqual(await at.scene.takeAll(at.entry('durable').storage), ['kept']);
    at.assertConsistent();
  }));

test('amqp topology: exclusive queues go with their connection, and with its shard', () =>
  TopologyScene.play(async (at) => {
    const [first, second, stays] = [at.topologyOf().newOwner(), at.topologyOf().newOwner(), at.topologyOf(at.homeShard).newOwner()];
    await at.make(queue('a', {}, EXCLUSIVE, first), queue('b', {}, EXCLUSIVE, first), queue('c', {}, EXCLUSIVE, second));
    await at.change(queue('d', {}, EXCLUSIVE, stays), at.homeShard);
    // The connection closes while its declaration is on its way.
    await at.makeAtOnce([queue('e', {}, EXCLUSIVE, first), { kind: 'release-owner', owner: first }]);
    assert.deepEqual(at.names(), ['c', 'd']);
    at.scene.machine.killShard(at.otherShard);
    await at.scene.healthy();
    await at.scene.sleep();
    assert.deepEqual(at.names(), ['d']);
    at.assertConsistent();
  }));

test('amqp topology: a queue that expires takes its bindings and its auto-delete exchanges with it', () =>
  TopologyScene.play(async (at) => {
    await at.make(...['inner', 'outer', 'unused', 'shared'].map((name) => exchange(name, 'fanout', {}, AUTO_DELETE)));
    await at.make(queue('stays'), bind('shared', 'stays'), queue('q', { 'x-expires': 500 }));
    await at.make(bind('inner', 'q'), bind('outer', 'x:inner'), bind('shared', 'q'));
    const { storage } = at.entry('q');
    await at.scene.sleep(1000);
    assert.deepEqual(at.names(), ['stays', 'x:shared', 'x:unused']);
    await at.make(queue('q'));
    assert.notEqual(at.entry('q').storage, storage);
    assert.equal(await at.change({ kind: 'delete-queue', storage }), 'unchanged');
    assert.deepEqual([...at.view().bindingsTo('queue', 'q')], []);
    at.assertConsistent();
  }));

test('amqp topology: auto-delete exchanges that are bound in a circle go together', () =>
  TopologyScene.play(async (at) => {
    await at.make(...['a', 'b', 'c'].map((name) => exchange(name, 'fanout', {}, AUTO_DELETE)));
    await at.make(bind('a', 'x:b'), bind('b', 'x:c'), bind('c', 'x:a'), bind('c', 'x:c'));
    await at.make(unbind('a', 'x:b'));
    assert.deepEqual(at.names(), ['x:b', 'x:c'], 'c is still bound to itself');
    await at.make(deleteExchange('c'));
    assert.deepEqual(at.names(), []);
    at.assertConsistent();
  }));

test('amqp topology: a shard loads many pages while the topology changes', () =>
  TopologyScene.play(async (at) => {
    await at.make(exchange('x', 'topic'), queue('q'));
    await at.makeAtOnce(many(3000, (number) => bind('x', 'q', `${number}.#`)));
    const { homeShard, otherShard } = at;
    const victim = 3 - homeShard - otherShard;
    const before = at.topologyOf(victim);
    at.scene.machine.killShard(victim);
    let changes = 0;
    const churn = async (first: number): Promise<void> => {
      for (let number = first; at.topologyOf(victim) === before || !at.topologyOf(victim).isReady; number += 29, changes += 1)
        await at.make(unbind('x', 'q', `${number}.#`), bind('x', 'q', `new.${number}`));
    };
    await Promise.all([churn(0), churn(1500)]);
    assert.ok(changes > 0);
    assert.equal([...at.view(victim).bindings()].length, 3000);
    at.assertConsistent();
  }));

test('amqp topology: large deletions take several turns, and finish when their leader dies', () =>
  TopologyScene.play(async (at) => {
    await at.make(exchange('x'), queue('q'), queue('doomed'));
    await at.makeAtOnce([
      ...many(2000, (number) => bind('x', 'q', `${number}`)),
      ...many(2000, (n) => bind('amq.direct', 'doomed', `${n}`)),
    ]);
    const seen = new Set<number>();
    const view = at.view();
    at.topologyOf().onChanged(() => seen.add([...view.bindings()].length));
    const { storage } = at.entry('doomed');
    await at.scene.ask((queues, done) => queues.delete(storage, { ifEmpty: false, ifUnused: false }, done));
    await at.scene.sleep(500);
    assert.ok(seen.size >= 3, `the bindings went in ${seen.size} steps`);
    const deleted = at.change(deleteExchange('x'));
    await at.scene.sleep(1);
    at.scene.machine.killShard(at.homeShard);
    assert.match(await deleted, /changed$/);
    await at.scene.healthy();
    assert.deepEqual([at.names(), [...view.bindings()]], [['q'], []]);
    at.assertConsistent();
  }));

test('amqp topology: a deleted vhost is swept, and others stay', (context) =>
  TopologyScene.play(async (at) => {
    await at.make(queue('q'));
    at.vhost = { ...VHOST, id: VHOST.id + 1, name: 'other' };
    await at.make(
      queue('q'),
      exchange('x'),
      bind('x', 'q'),
      bind('amq.topic', 'x:amq.fanout'),
      policy('p', '', { 'alternate-exchange': 'x' }),
    );
    const { vhosts } = at.scene.engineOf(at.homeShard).amqp.access;
    context.mock.method(vhosts, 'isDeleted', (id: number) => id === VHOST.id + 1);
    await at.scene.sleep(1000);
    assert.deepEqual([...at.stored.state.graphs.keys()], [VHOST.id]);
    assert.equal(at.stored.rowCount, 2);
    at.assertConsistent();
  }));

test('amqp topology: on a disk without any room nothing is added, and what exists can be declared again', () =>
  TopologyScene.play(async (at) => {
    await at.make(queue('q'));
    at.scene.machine.fillDisk('full', 5000);
    for (let number = 0; at.scene.engineOf(at.homeShard).context.journal.hasReserve; number += 1) {
      void at.change(exchange(`late ${number}`));
      await at.scene.sleep(200);
    }
    assert.equal(await at.change(queue('q')), 'unchanged');
    assert.equal(await at.change(queue('new')), 'RESOURCE_ERROR - cannot store the declaration: the disk is full');
    assert.equal(at.scene.machine.isHealthy, false, 'the answer did not wait for room');
    await at.scene.healthy();
    await at.scene.sleep(2000);
    await at.make(queue('new'));
    at.assertConsistent();
  }));

test('amqp topology: names that are not UTF-8 stay apart', () =>
  TopologyScene.play(async (at) => {
    const names = [0xfe, 0xff].map((byte) => decodeText(Buffer.alloc(255, byte), 0, 255));
    await at.make(...names.flatMap((name) => [queue(name), bind('amq.direct', name, name)]));
    await at.scene.killProcess();
    for (const name of names) assert.deepEqual(at.view().route('amq.direct', [name], () => ({})).queues, [at.entry(name)]);
  }));

test('amqp topology: a long change of policies holds up later changes of its vhost, and none of another vhost', () =>
  TopologyScene.play(async (at) => {
    await at.makeAtOnce(many(60, (number) => policy(`p${number}`, '^none$', { 'max-length': 1 })));
    await at.makeAtOnce(many(100, (number) => queue(`q${number}`)));
    const answered: string[] = [];
    const make = (name: string, change: Change): Promise<number> => at.make(change).then(() => answered.push(name));
    const own = [make('policy', policy('last', '^q99$', { 'max-length': 2 })), make('own', queue('late'))];
    at.vhost = { ...VHOST, id: VHOST.id + 1, name: 'other' };
    await Promise.all([...own, make('other', queue('q'))]);
    assert.deepEqual(answered, ['other', 'policy', 'own']);
    at.assertConsistent();
    at.vhost = VHOST;
    assert.equal(at.entry('q99').policy, 'last');
    at.assertConsistent();
  }));
