import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MESSAGE_BYTES_MAX, QUEUE_DEFAULTS } from '../../../src/broker/queues/ports.js';
import { AMQP_DROP } from '../../../src/telemetry/metrics/drops.js';
import { messageOf } from './queue-engine.js';
import { ACCEPT, FAIL, REJECT, RELEASE, Scene } from './scene.js';

const TO_DEAD = { deadLetters: { route: 'dead', isGuaranteed: false } };
const ALWAYS = { ifUnused: false, ifEmpty: false };

test('queues: options, messages, settlements and failures outlive a kill and a change of the number of shards', () =>
  Scene.play(async (scene) => {
    await scene.declare('jobs', { definition: 'first' });
    await scene.publish('jobs', 'a', 'bb', 'ccc', 'dddd');
    const before = await scene.consume('jobs', 3);
    await before.settle(ACCEPT, 1);
    await before.settle(FAIL, 2);
    await scene.killProcess(2);
    assert.deepEqual(await scene.declare('jobs', { definition: 'second' }), {
      options: { ...QUEUE_DEFAULTS, definition: 'first' },
      ready: 3,
      readyBytes: 8,
      held: 0,
      consumers: 0,
      published: 0,
      delivered: 0,
      accepted: 0,
    });
    const after = await scene.consume('jobs', 9);
    assert.match(after.texts, /^a\* ccc\* dddd/);
    assert.deepEqual(
      after.deliveries.map(({ failures }) => failures),
      [0, 1, 0],
    );
  }));

for (const how of ['restart', 'killProcess'] as const)
  test(`queues: after ${how === 'restart' ? 'an orderly restart' : 'a kill without consumers'} only delivered messages are marked`, () =>
    Scene.play(async (scene) => {
      await scene.declare('jobs');
      await scene.publish('jobs', 'a', 'b');
      const reader = await scene.consume('jobs', 1);
      if (how === 'killProcess') await reader.use((consumer) => consumer.close(false));
      for (const text of ['c', 'd']) {
        await scene.publish('jobs', text);
        await scene.sleep(1200);
        scene.machine[how](null);
        await scene.healthy();
      }
      assert.equal((await scene.consume('jobs', 9)).texts, 'a* b c d');
    }));

test('queues: a higher priority comes first behind a backlog of any length, also after a kill', () =>
  Scene.play(async (scene) => {
    await scene.declare('jobs', { priorityMax: 5 });
    await scene.publish('jobs', ...Array.from({ length: 5000 }, (_, number) => String(number)));
    await scene.publish('jobs', ...[1, 5, 200].map((priority) => messageOf(`p${priority}`, { priority })));
    await scene.killProcess();
    assert.deepEqual(await scene.takeAll('jobs'), ['p5', 'p200', 'p1', ...Array.from({ length: 5000 }, (_, number) => String(number))]);
  }));

test('queues: rejected messages and those that fail too often reach every queue of their route, with their reason', () =>
  Scene.play(async (scene) => {
    for (const name of ['dead', 'audit']) await scene.declare(name);
    await scene.declare('jobs', { failuresMax: 2, deadLetters: { route: 'dead,missing,audit', isGuaranteed: false } });
    await scene.publish('jobs', 'a', 'b');
    const reader = await scene.consume('jobs', 9);
    await reader.settle(REJECT, 0);
    for (const [place, settlement] of [FAIL, RELEASE, FAIL].entries()) await reader.settle(settlement, place + 1);
    assert.deepEqual([reader.texts, await scene.counts('jobs')], ['a b b* b*', [0, 0, 0]]);
    for (const name of ['dead', 'audit']) assert.deepEqual(await scene.takeAll(name), ['rejected a', 'limit b']);
  }));

test('queues: a message expires by the lesser of two times, without a consumer and after a kill too', () =>
  Scene.play(async (scene) => {
    await scene.declare('dead');
    await scene.declare('jobs', { ...TO_DEAD, messageTtlMs: 3000 });
    await scene.publish('jobs', messageOf('soon', { ttlMs: 300 }), messageOf('late', { ttlMs: 60_000 }));
    await scene.sleep(400);
    assert.deepEqual([await scene.takeAll('dead'), await scene.counts('jobs')], [['expired soon'], [1, 4, 0]]);
    await scene.killProcess();
    assert.deepEqual(await scene.counts('jobs'), [1, 4, 0]);
    await scene.sleep(3000);
    assert.deepEqual([await scene.takeAll('dead'), await scene.counts('jobs')], [['expired late'], [0, 0, 0]]);
  }));

test('queues: a message with a time to live of 0 is delivered at once or expires, and expires when it is released', () =>
  Scene.play(async (scene) => {
    await scene.declare('dead');
    await scene.declare('jobs', { ...TO_DEAD, messageTtlMs: 0 });
    const reader = await scene.consume('jobs', 1);
    await scene.publish('jobs', 'a', 'b');
    assert.deepEqual([reader.texts, await scene.takeAll('dead')], ['a', ['expired b']]);
    await reader.use((consumer) => consumer.grant(1));
    await reader.settle(RELEASE, 0);
    assert.deepEqual([reader.texts, await scene.takeAll('dead')], ['a', ['expired a']]);
  }));

test('queues: thousands of messages that expire together all become dead letters, in order', () =>
  Scene.play(async (scene) => {
    await scene.declare('dead');
    await scene.declare('jobs', { ...TO_DEAD, messageTtlMs: 200 });
    const texts = Array.from({ length: 3000 }, (_, number) => String(number));
    await scene.publish('jobs', ...texts);
    await scene.sleep(1000);
    assert.deepEqual(
      await scene.takeAll('dead'),
      texts.map((text) => `expired ${text}`),
    );
  }));

for (const limit of [{ lengthMax: 2 }, { bytesMax: 5 }])
  for (const [overflow, outcome, kept, dead] of [
    ['drop-head', 'stored', ['cc', 'dd'], ['length bb']],
    ['reject-publish', 'refused', ['bb', 'cc'], []],
    ['reject-publish-dlx', 'refused', ['bb', 'cc'], ['length dd']],
  ] as const)
    test(`queues: ${overflow} at ${JSON.stringify(limit)} counts ready messages only`, () =>
      Scene.play(async (scene) => {
        await scene.declare('dead');
        await scene.declare('jobs', { ...TO_DEAD, ...limit, overflow });
        await scene.consume('jobs', 1);
        await scene.publish('jobs', 'aa');
        assert.deepEqual(await scene.publish('jobs', 'bb', 'cc', 'dd'), ['stored', 'stored', outcome]);
        assert.deepEqual([await scene.takeAll('jobs'), await scene.takeAll('dead')], [kept, dead]);
      }));

test('queues: every refused message becomes a dead letter, although they are more than the outbox holds', () =>
  Scene.play(async (scene) => {
    await scene.declare('dead');
    await scene.declare('jobs', { ...TO_DEAD, lengthMax: 0, overflow: 'reject-publish-dlx' });
    const body = 'x'.repeat(5 * 2 ** 20);
    const outcomes = await Promise.all([3, 3, 3, 3, 3, 1].map((count) => scene.publish('jobs', ...new Array(count).fill(body))));
    assert.deepEqual(outcomes.flat(), new Array(16).fill('refused'));
    await scene.sleep(2000);
    assert.deepEqual(await scene.counts('dead'), [16, 16 * body.length, 0]);
  }));

test('queues: the dead letter of a refused message is counted if it cannot be routed, or if the outbox is far too full', () =>
  Scene.play(async (scene) => {
    const engines = [0, 1, 2].map((shard) => scene.engineOf(shard));
    const dropped = (): number => engines.reduce((sum, { context }) => sum + context.counts[AMQP_DROP.queueLimit], 0);
    const targets = Array.from({ length: 13 }, (_, at) => `dead${at}`);
    for (const name of targets) await scene.declare(name);
    const deadLetters = { route: targets.join(','), isGuaranteed: false };
    await scene.declare('jobs', { deadLetters, lengthMax: 0, overflow: 'reject-publish-dlx' });
    assert.deepEqual(await scene.publish('jobs', 'x'.repeat(5 * 2 ** 20), 'too late'), ['refused', 'refused']);
    await scene.sleep(2000);
    assert.deepEqual([dropped(), await scene.counts('dead0')], [1, [1, 5 * 2 ** 20, 0]]);
    for (const { queues } of engines) Object.assign(queues, { routeDeadLetter: () => null });
    assert.deepEqual(await scene.publish('jobs', 'unrouted'), ['refused']);
    assert.equal(dropped(), 2);
  }));

test('queues: a queue that refuses publishes at its limit gets guaranteed dead letters when it has room, and no others', () =>
  Scene.play(async (scene) => {
    await scene.declare('dead', { lengthMax: 1, overflow: 'reject-publish' });
    await scene.publish('dead', 'first');
    for (const isGuaranteed of [false, true]) {
      await scene.declare(`jobs ${isGuaranteed}`, { lengthMax: 0, deadLetters: { route: 'dead', isGuaranteed } });
      await scene.publish(`jobs ${isGuaranteed}`, String(isGuaranteed));
    }
    assert.equal(await scene.ask((queues, done) => queues.purge('dead', done)), 1);
    await scene.sleep(1000);
    assert.deepEqual(await scene.takeAll('dead'), ['length true']);
  }));

test('queues: a purge removes the ready messages and those still being committed, and leaves the held ones', () =>
  Scene.play(async (scene) => {
    await scene.declare('dead');
    await scene.declare('jobs', TO_DEAD);
    await scene.publish('jobs', 'held', 'ready');
    await scene.consume('jobs', 1);
    const removed = await scene.ask((queues, done) => {
      queues.publish('jobs', [messageOf('before')], () => {});
      queues.purge('jobs', done);
      queues.publish('jobs', [messageOf('after')], () => {});
    });
    assert.deepEqual([removed, await scene.counts('jobs')], [2, [1, 5, 1]]);
    await scene.killProcess();
    assert.deepEqual([await scene.takeAll('jobs'), await scene.takeAll('dead')], [['held', 'after'], []]);
  }));

test('queues: a deletion keeps to its conditions, ends the consumers, and leaves nothing for a queue of the same name', () =>
  Scene.play(async (scene) => {
    const remove = (when: object): Promise<unknown> => scene.ask((queues, done) => queues.delete('jobs', { ...ALWAYS, ...when }, done));
    await scene.declare('jobs');
    await scene.publish('jobs', 'a', 'b', 'c');
    const reader = await scene.consume('jobs', 1);
    assert.deepEqual([await remove({ ifUnused: true }), await remove({ ifEmpty: true })], ['in-use', 'not-empty']);
    await scene.ask((queues, done) => {
      queues.publish('jobs', [messageOf('old')], () => {});
      queues.delete('jobs', ALWAYS, () => {});
      queues.declare('jobs', QUEUE_DEFAULTS, () => {});
      queues.publish('jobs', [messageOf('new')], done);
    });
    await scene.sleep();
    assert.deepEqual([reader.events.at(-1), await scene.counts('jobs')], ['no-queue', [1, 3, 0]]);
    await scene.killProcess();
    assert.deepEqual([await scene.takeAll('jobs'), await remove({}), await remove({})], [['new'], 0, 'no-queue']);
    await scene.killProcess();
    assert.equal(await scene.counts('jobs'), 'no-queue');
  }));

test('queues: an unused queue is deleted, and a declaration or a consumer keeps it', () =>
  Scene.play(async (scene) => {
    await scene.declare('jobs', { unusedMsMax: 1000 });
    await scene.sleep(700);
    await scene.declare('jobs');
    await scene.sleep(700);
    const reader = await scene.consume('jobs', 1);
    await scene.sleep(2000);
    await reader.use((consumer) => consumer.close(false));
    await scene.sleep(700);
    assert.deepEqual(await scene.counts('jobs'), [0, 0, 0]);
    await scene.sleep(500);
    assert.equal(await scene.counts('jobs'), 'no-queue');
  }));

test('queues: a full disk holds publishes back and lets consumers go on, and a message above the limit is refused', () =>
  Scene.play(async (scene) => {
    await scene.declare('jobs');
    assert.deepEqual(await scene.publish('jobs', 'a', messageOf('', { value: new Uint8Array(MESSAGE_BYTES_MAX + 1) })), [
      'stored',
      'too-large',
    ]);
    scene.machine.fillDisk('full', 5000);
    await scene.sleep(1500);
    const held = [scene.publish('jobs', 'b'), scene.publish('jobs', 'c')];
    const reader = await scene.consume('jobs', 9);
    await scene.sleep(300);
    assert.equal(reader.texts, 'a');
    assert.deepEqual(await Promise.all(held), [['stored'], ['stored']]);
    assert.match(reader.texts, /^a (a\* )*b\*? c\*?$/);
  }));

test('queues: the journal gives up the records of accepted messages and of deleted queues, and keeps those that wait', () =>
  Scene.play(async (scene) => {
    for (const name of ['accepted', 'deleted', 'waiting']) {
      await scene.declare(name);
      for (let count = 0; count < 10; count += 1) await scene.publish(name, 'x'.repeat(50_000));
    }
    assert.ok(scene.storedBytes() > 1_500_000);
    await scene.takeAll('accepted');
    await scene.ask((queues, done) => queues.delete('deleted', ALWAYS, done));
    await scene.sleep(3000);
    assert.equal(Math.round(scene.storedBytes() / 50_000), 10);
    await scene.killProcess();
    assert.deepEqual([await scene.counts('accepted'), (await scene.takeAll('waiting')).length], [[0, 0, 0], 10]);
  }));
