import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sessionKey } from '../../../src/base/tenant-names.js';
import { homeOf } from '../../../src/broker/core/leadership/ports.js';
import { Outboxes } from '../../../src/broker/core/outbox/outboxes.js';
import { Peers } from '../../../src/broker/core/peers/peers.js';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { TransactionCoordinator } from '../../../src/protocols/kafka/transactions/coordinator.js';
import { storedTransaction } from '../../../src/protocols/kafka/transactions/transaction.js';
import { type GivenProducer, SETTLE_OFFSETS } from '../../../src/protocols/kafka/transactions/transactional-ids.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { ShardRig } from './shard-rig.js';

const KEY = sessionKey('default', 'id');
const TOPICS = [['topic', [0]]] as const;

/** A coordinator with a real outbox. Its partition and its consumer group only note what they hear. */
class Scene {
  readonly heard: string[] = [];
  readonly rig: ShardRig;
  readonly coordinator: TransactionCoordinator;
  /** The targets take nothing, as on a full disk. */
  isFull = false;
  readonly #outbox: Outboxes;

  constructor(disk: MemoryDisk = new MemoryDisk()) {
    this.rig = new ShardRig(disk);
    const { context, kafka } = this.rig;
    const { leadership: leads, clock, random } = context;
    const { journal } = this.rig.journal;
    let ticket = 0;
    const peers: Peers = new Peers({
      self: 0,
      members: () => [0],
      journal,
      send: (_to, message) => peers.onMessage(0, message),
      takeTicket: () => ++ticket,
    });
    const outbox = new Outboxes({ leads, peers, journal, clock, random, onUnreadable: () => assert.fail('unreadable') });
    this.#outbox = outbox;
    Object.assign(context, { outbox });
    Object.assign(kafka.topics, {
      find: () => ({ partitionCount: 1, records: { own: null, hasOthers: false } }),
      logOf: () => ({ stream: 1, partition: 0 }),
    });
    journal.onCommitted = () => {
      leads.onCommitted();
      outbox.onCommitted();
    };
    outbox.handle<[string]>({ name: 'transaction-marks' }, ([mark]) => this.#hear(mark));
    outbox.handle(SETTLE_OFFSETS, () => this.#hear('offsets'));
    this.coordinator = new TransactionCoordinator(kafka);
  }

  /** Lets ticks and commits pass until the request is answered. */
  async ask<Answer>(
    request: (home: ReturnType<TransactionCoordinator['homeOf']>, done: (answer: Answer) => void) => void,
  ): Promise<Answer> {
    const answers: Answer[] = [];
    request(this.coordinator.homeOf('default', 'id'), (answer) => answers.push(answer));
    await this.settle();
    assert.equal(answers.length, 1);
    return answers[0];
  }

  async settle(): Promise<void> {
    for (let round = 0; round < 4; round += 1) {
      await this.rig.journal.settle();
      this.coordinator.onTick(this.rig.context.nowMs);
      this.#outbox.onTick();
    }
  }

  init(): Promise<GivenProducer> {
    return this.ask((home, done) => home.init(KEY, 60_000, null, done));
  }

  #hear(what: string): boolean {
    if (!this.isFull) this.heard.push(what);
    return !this.isFull;
  }
}

test('transactions: a partition hears of one when the coordinator cannot forget it any more', async () => {
  const scene = new Scene();
  const producer = await scene.init();
  const codes: number[] = [];
  scene.coordinator.homeOf('default', 'id').addPartitions(KEY, producer, TOPICS, (code) => codes.push(code));
  assert.deepEqual([scene.heard, codes], [[], []], 'after a crash now nobody would end it');
  await scene.settle();
  assert.deepEqual([scene.heard, codes], [['begin'], [ERROR.none]]);
});

test('transactions: the next one begins nowhere before a late marker has ended the last, also after a restart', async () => {
  const disk = new MemoryDisk();
  const first = new Scene(disk);
  const producer = await first.init();
  await first.ask((home, done) => home.addPartitions(KEY, producer, TOPICS, done));
  await first.ask((home, done) => home.addGroup(KEY, producer, 'readers', done));
  first.isFull = true;
  assert.equal(await first.ask((home, done) => home.endTransaction(KEY, producer, true, done)), ERROR.none);

  const second = new Scene(disk);
  second.isFull = true;
  assert.equal(await second.ask((home, done) => home.addGroup(KEY, producer, 'readers', done)), ERROR.concurrentTransactions);
  assert.equal(await second.ask((home, done) => home.addPartitions(KEY, producer, TOPICS, done)), ERROR.concurrentTransactions);
  second.isFull = false;
  await second.settle();
  assert.deepEqual(second.heard.toSorted(), ['commit', 'offsets']);
  assert.equal(await second.ask((home, done) => home.addPartitions(KEY, producer, TOPICS, done)), ERROR.none);
  assert.deepEqual(second.heard.slice(2), ['begin']);
});

test('transactions: a decision that format 8 stored without its markers is told once', async () => {
  const disk = new MemoryDisk();
  const old = new ShardRig(disk);
  const { journal, nowMs } = old.context;
  const times = { timeoutMs: 60_000, startedMs: nowMs, usedMs: nowMs };
  const row = storedTransaction({ ...times, producerId: 7, epoch: 0, lastEpoch: -1, phase: 'PrepareCommit', topics: TOPICS, groups: [] });
  old.journal.journal.group(homeOf(journal, KEY))?.table('transactional-id').put(KEY, row);
  await old.journal.settle();
  for (const expected of [['commit'], []]) {
    const scene = new Scene(disk);
    await scene.settle();
    assert.deepEqual([scene.heard, scene.coordinator.find('default', 'id')?.phase], [expected, 'CompleteCommit']);
  }
});

test('transactions: with KIP-890 each end gives a new epoch, a repeated end gets the same, and a timeout does not fence', async () => {
  const scene = new Scene();
  const end = (producer: GivenProducer, isCommitted: boolean): Promise<GivenProducer> =>
    scene.ask((home, done) => home.endWithNewEpoch(KEY, producer, isCommitted, done));
  const first = await scene.init();
  assert.equal((await end(first, true)).errorCode, ERROR.invalidTxnState, 'nothing is open');
  await scene.ask((home, done) => home.addPartitions(KEY, first, TOPICS, done));
  const second = await end(first, true);
  assert.deepEqual([second, await end(first, true)], Array(2).fill({ ...first, epoch: 1 }));
  assert.equal((await end(first, false)).errorCode, ERROR.invalidTxnState);
  assert.equal(await scene.ask((home, done) => home.addPartitions(KEY, first, TOPICS, done)), ERROR.producerFenced, 'a late batch');

  await scene.ask((home, done) => home.addPartitions(KEY, second, TOPICS, done));
  scene.rig.pass(60_000);
  await scene.settle();
  assert.equal((await end(second, true)).errorCode, ERROR.invalidTxnState);
  const third = await end(second, false);
  assert.deepEqual([third, scene.heard], [{ ...first, epoch: 2 }, ['begin', 'commit', 'begin', 'abort']]);

  const rival = await scene.init();
  await scene.ask((home, done) => home.addPartitions(KEY, rival, TOPICS, done));
  await scene.ask((home, done) => home.endTransaction(KEY, rival, false, done));
  assert.equal((await end(third, false)).errorCode, ERROR.producerFenced, 'it must not take the epoch of its successor');
});

test('transactions: a producer whose epochs have run out gets a new id, also when it asks again after a restart', async () => {
  const disk = new MemoryDisk();
  const old = new ShardRig(disk);
  const { journal, nowMs } = old.context;
  const producer = { producerId: 7, epoch: 32_700 };
  const times = { timeoutMs: 60_000, startedMs: nowMs, usedMs: nowMs };
  const row = storedTransaction({ ...times, ...producer, lastEpoch: -1, phase: 'Ongoing', topics: TOPICS, groups: [] });
  old.journal.journal.group(homeOf(journal, KEY))?.table('transactional-id').put(KEY, row);
  await old.journal.settle();
  const end = (): Promise<GivenProducer> => new Scene(disk).ask((home, done) => home.endWithNewEpoch(KEY, producer, true, done));
  const given = await end();
  assert.deepEqual([given.errorCode, given.epoch, given.producerId === 7], [ERROR.none, 0, false]);
  assert.deepEqual(await end(), given);
});

test('transactions: an id keeps its producer id until it was unused for kafka.transactional_id_expiration', async () => {
  const scene = new Scene();
  scene.rig.settings.transactionalIdExpirationMs = 120_000;
  const initAfter = async (ms: number): Promise<number> => {
    scene.rig.pass(ms);
    await scene.settle();
    return (await scene.init()).producerId;
  };
  const first = await initAfter(0);
  assert.equal(await initAfter(119_000), first);
  assert.notEqual(await initAfter(121_000), first);
});

test('transactions: after an outage that is longer than the expiration, a producer can still learn that it has committed', async () => {
  const disk = new MemoryDisk();
  const first = new Scene(disk);
  const producer = await first.init();
  await first.ask((home, done) => home.addPartitions(KEY, producer, TOPICS, done));
  assert.equal(await first.ask((home, done) => home.endTransaction(KEY, producer, true, done)), ERROR.none);

  const second = new Scene(disk);
  second.rig.settings.transactionalIdExpirationMs = 60_000;
  second.rig.pass(600_000);
  await second.settle();
  assert.equal(await second.ask((home, done) => home.endTransaction(KEY, producer, true, done)), ERROR.none);
});
