import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishNow } from '../../../../src/base/task.js';
import { Leadership } from '../../../../src/broker/core/leadership/leadership.js';
import { Peers } from '../../../../src/broker/core/peers/peers.js';
import { CATCH_UP } from '../../../../src/broker/topics/catch-up.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { ANSWER_TICKS_MAX, ASK_TICKS } from '../../../../src/broker/topics/filters/ended-wants.js';
import { filterRows } from '../../../../src/broker/topics/filters/filter-rows.js';
import { serveWatches } from '../../../../src/broker/topics/filters/serve-watches.js';
import { ShardFilters } from '../../../../src/broker/topics/filters/shard-filters.js';
import { StreamChanges } from '../../../../src/broker/topics/filters/stream-changes.js';
import type { Want } from '../../../../src/broker/topics/filters/wants.js';
import { PAGE_FILTERS_MAX } from '../../../../src/broker/topics/filters/watch-requests.js';
import { type OnPlaced, Watches } from '../../../../src/broker/topics/filters/watches.js';
import { AWAIT_CATCH_UP } from '../../../../src/broker/topics/pushes/ports.js';
import { PushDrain } from '../../../../src/broker/topics/pushes/push-drain.js';
import type { StreamDefinition } from '../../../../src/broker/topics/streams/definition.js';
import { StreamResolver } from '../../../../src/broker/topics/streams/stream-resolver.js';
import type { GroupId, GroupLog } from '../../../../src/journal/ports.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from '../../../journal/log/rig.js';

const NO_CURSORS: readonly GroupId[] = [];

function stream(id: number, name: string): StreamDefinition {
  const rest = { filters: [], key: '{topic}', takesQos0: true, topicConfigs: [] };
  return { ...rest, id, tenant: 'default', name, partitions: 1, storage: 'lmdb', settings: SETTINGS, origin: 'command' };
}

/** The revision of a list of streams is its length. With four groups, streams 1 and 2 are in groups 1 and 2. */
const BEFORE = [stream(1, 'mqtt')];
const AFTER = [...BEFORE, stream(2, 'jobs')];

/** One shard with a real journal, and without sessions. */
class FilterRig {
  readonly rig: JournalRig;
  readonly filters: ShardFilters;
  readonly watches: Watches;
  readonly changes: StreamChanges;
  readonly home: GroupLog;
  /** Set while a holder has not taken the starts of its sessions. */
  untold: (() => void)[] | null = null;
  /** Set while the front is still counting the messages of ended sessions. */
  uncounted: (() => void)[] | null = null;
  /** What the journal says of its disk. */
  hasReserve = true;
  readonly #resolver: StreamResolver;
  readonly #host: { nowMs: number };
  readonly #later: (() => void)[] = [];

  constructor(disk: MemoryDisk, streams: readonly StreamDefinition[], shapesFrom = Number.POSITIVE_INFINITY) {
    this.rig = new JournalRig({ store: openMemoryStore(disk) });
    const { journal } = this.rig;
    const allGroups = journal.groups.map(({ id }) => id);
    this.#resolver = new StreamResolver(journal, streams);
    const parts = { self: 0, members: () => [0], seed: 1, post: () => {}, onLoaded: () => {}, onChanged: () => {}, isQueued: () => false };
    const shaped = { postShaped: () => {}, onShapedAdded: () => {}, knowsShapedFilters: () => true };
    this.filters = new ShardFilters(
      { ...parts, ...shaped },
      { journal: { allGroups }, resolver: this.#resolver, revision: streams.length },
    );
    let ticket = 0;
    const peers: Peers = new Peers({
      self: 0,
      members: () => [0],
      journal,
      send: (_to, message) => peers.onMessage(0, message),
      takeTicket: () => ++ticket,
    });
    new PushDrain(peers, []);
    peers.serveFront(AWAIT_CATCH_UP, (_groups, answer) => answer(true));
    peers.serveFront(CATCH_UP, (_request, answer) => void (this.uncounted?.push(() => answer(true)) ?? answer(true)));
    const leadership = new Leadership(journal.groups);
    const broker = { filters: this.filters, queues: { missingParts: () => [] } };
    const host = { broker, journal, peers, leadership, nowMs: 0, later: (run: () => void) => this.#later.push(run) };
    this.watches = new Watches({ ...host, limits: { filterShapesFrom: shapesFrom } });
    const hasReserve = (): boolean => this.hasReserve;
    const shardJournal = {
      get hasReserve(): boolean {
        return hasReserve();
      },
    };
    const whenTold = (_home: GroupLog, done: () => void): void => void (this.untold?.push(done) ?? done());
    const changesHost = { ...host, homes: { whenTold }, journal: shardJournal, watches: this.watches, features: { has: () => true } };
    this.#host = changesHost;
    this.changes = new StreamChanges(changesHost);
    this.home = journal.groups[0];
    serveWatches({ ...host, publishes: { direct: { whenPassed: (done: () => void) => done() } } } as unknown as ShardContext); // As far as it goes.
    journal.onCommitted = () => leadership.onCommitted();
    journal.onReopened = (reopened) => {
      const repeat = peers.endLeads(reopened);
      leadership.reopen(reopened);
      repeat();
    };
    this.rig.endTurn = () => leadership.endTurn();
    finishNow(this.filters.indexed.load());
  }

  /** Starts with restored sessions that have these filters. */
  static async start(disk: MemoryDisk, streams: readonly StreamDefinition[], ...filters: string[]): Promise<FilterRig> {
    const rig = new FilterRig(disk, streams);
    for (const filter of filters) rig.subscribe(filter);
    rig.changes.start();
    await rig.settle();
    return rig;
  }

  subscribe(filter: string, read = NO_CURSORS, placed: OnPlaced = () => {}): void {
    this.watches.watch(this.watches.add(this.home, filter), filter, read, placed);
  }

  want(name: string): Want {
    return this.watches.wants.named(this.home.id, name) ?? assert.fail(`the home wants ${name}`);
  }

  change(streams: readonly StreamDefinition[]): void {
    this.#resolver.update(streams);
    this.filters.versions.add(streams.length);
  }

  passSecond(): void {
    this.#host.nowMs += 1000;
    this.changes.onTick();
  }

  isMoving(topic: string): boolean {
    return this.filters.versions.isMoving(topic, this.#resolver.resolve(topic) ?? assert.fail('the topic has a log'));
  }

  /** The filters that each group has a row for. */
  get rows(): string[][] {
    return this.rig.journal.groups.map((log) => Array.from(filterRows(log), ([filter]) => filter));
  }

  /** @param ticks how many pass in each step. By default they are enough to ask the fronts about unused indexes. */
  async settle(ticks = ASK_TICKS): Promise<void> {
    // One commit may cause the next. No conversation here has more steps than this.
    for (let step = 0; step < 10; step += 1) {
      for (let tick = 0; tick < ticks; tick += 1) this.watches.onTick();
      for (const run of this.#later.splice(0)) run();
      await this.rig.settle();
    }
  }
}

test('watches: a wildcard has a row in every group and an exact filter in one, and a restarted group indexes by them alone', async () => {
  const disk = new MemoryDisk();
  const first = await FilterRig.start(disk, BEFORE, '#', 'jobs');
  assert.deepEqual(first.rows, [['#'], ['#', 'jobs'], ['#'], ['#']]);
  const second = new FilterRig(disk, BEFORE);
  assert.deepEqual(second.filters.indexed.matching(1, 'jobs').toSorted(), ['#', 'jobs']);
  assert.deepEqual(second.filters.indexed.matching(2, 'jobs'), ['#']);
  assert.equal(second.isMoving('jobs'), false);
});

test('watches: positions come before the commit, and a row that is lost with its lead is written again before the confirmation', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE);
  const events: string[] = [];
  rig.subscribe('jobs');
  rig.watches.whenPlaced(() => events.push('placed'));
  rig.watches.whenCommitted(() => events.push('committed'));
  rig.watches.send();
  rig.rig.journal.endLead(rig.rig.journal.groups[1]);
  assert.deepEqual(events, ['placed']);
  await rig.settle();
  assert.deepEqual(events, ['placed', 'committed']);
  assert.deepEqual(rig.rows[1], ['jobs']);
});

test('watches: row and index go with the last subscription, unless another one comes before its end is committed', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE, 'jobs', 'jobs');
  const log = rig.rig.journal.groups[1];
  log.openIndex('jobs');
  rig.watches.remove(rig.want('jobs'));
  await rig.settle();
  rig.watches.remove(rig.want('jobs'));
  rig.subscribe('jobs');
  await rig.settle();
  assert.deepEqual([rig.rows[1], [...log.indexKeys()]], [['jobs'], ['jobs']]);
  rig.watches.remove(rig.want('jobs'));
  await rig.settle();
  assert.deepEqual([rig.rows[1], [...log.indexKeys()]], [[], []]);
  assert.ok(rig.filters.isEmpty);
});

test('watches: an index outlasts the commit of its last session, so that the messages in it can still be counted', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE, 'jobs');
  const log = rig.rig.journal.groups[1];
  log.openIndex('jobs');
  rig.watches.remove(rig.want('jobs'));
  await rig.settle(0);
  assert.deepEqual([...log.indexKeys()], ['jobs']);
  await rig.settle();
  assert.deepEqual([...log.indexKeys()], []);
});

test('watches: an index stays while a front is counting, but a front that never answers does not keep it for good', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE, 'jobs', 'orders');
  const answers: (() => void)[] = [];
  rig.uncounted = answers;
  rig.watches.remove(rig.want('jobs'));
  await rig.settle();
  rig.watches.remove(rig.want('orders'));
  await rig.settle();
  assert.deepEqual([rig.rows[1], answers.length], [['jobs', 'orders'], 1]);
  answers[0]();
  await rig.settle();
  assert.deepEqual([rig.rows[1], answers.length], [['orders'], 2]);
  await rig.settle(ANSWER_TICKS_MAX / 5);
  assert.deepEqual(rig.rows[1], []);
});

test('watches: a start removes the rows that no restored session has, however many there are', async () => {
  const disk = new MemoryDisk();
  const filters = Array.from({ length: 2 * PAGE_FILTERS_MAX + 1 }, (_, number) => `devices/${number}`);
  assert.deepEqual((await FilterRig.start(disk, BEFORE, ...filters)).rows[1], filters);
  assert.deepEqual((await FilterRig.start(disk, BEFORE, 'devices/7')).rows, [[], ['devices/7'], [], []]);
});

test('watches: indexes of older data get rows if a session reads them, also where their topic was before, and the others go', async () => {
  const rig = new FilterRig(new MemoryDisk(), AFTER);
  const former = rig.rig.journal.groups[1];
  for (const filter of ['jobs', 'forgotten']) former.openIndex(filter);
  rig.watches.add(rig.home, 'jobs');
  rig.watches.watch(rig.want('jobs'), 'jobs', [1, 3], () => {});
  rig.changes.start();
  assert.ok(rig.isMoving('any'), 'nothing is appended before the rows are there');
  await rig.settle();
  assert.deepEqual(rig.rows, [[], ['jobs'], ['jobs'], []]);
  assert.deepEqual([...former.indexKeys()], ['jobs']);
  assert.equal(rig.isMoving('any'), false);
});

test('stream changes: a topic moves until its watches are committed and holders know their starts; other topics never wait', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE, 'jobs');
  rig.untold = [];
  rig.change(AFTER);
  assert.deepEqual(
    ['jobs', 'other', '#'].map((filter) => rig.filters.versions.hasNewGroups(filter)),
    [true, false, false],
  );
  rig.watches.watch(rig.want('jobs'), 'jobs', NO_CURSORS, () => {});
  rig.changes.onChange();
  await rig.settle();
  assert.deepEqual([rig.isMoving('jobs'), rig.isMoving('other'), rig.filters.versions.groupsOf('jobs')], [true, false, [1, 2]]);
  for (const done of rig.untold) done();
  rig.untold = null;
  await rig.settle();
  assert.deepEqual([rig.isMoving('jobs'), rig.filters.versions.groupsOf('jobs')], [false, [2]]);
  assert.deepEqual(rig.rows, [[], ['jobs'], ['jobs'], []]);
});

test('stream changes: a full disk is reported to those who wait for it, and the change ends when there is room', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE, 'jobs');
  rig.change(AFTER);
  rig.watches.watch(rig.want('jobs'), 'jobs', NO_CURSORS, () => {});
  rig.changes.onChange();
  rig.passSecond();
  assert.equal(rig.changes.isStalled, false, 'a disk that is only slow');
  rig.hasReserve = false;
  rig.passSecond();
  assert.ok(rig.changes.isStalled);
  rig.hasReserve = true;
  rig.passSecond();
  assert.deepEqual([rig.changes.isStalled, rig.isMoving('jobs')], [false, true], 'there is room, and the change is only slow');
  rig.hasReserve = false;
  rig.passSecond();
  assert.ok(rig.changes.isStalled);
  await rig.settle();
  assert.deepEqual([rig.changes.isStalled, rig.isMoving('jobs')], [false, false]);
});

test('stream changes: refusals end when the disk has room, also if a second change began while it was full', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE, 'jobs');
  const change = async (streams: readonly StreamDefinition[]): Promise<(() => void)[]> => {
    const untold: (() => void)[] = [];
    rig.untold = untold;
    rig.change(streams);
    rig.watches.watch(rig.want('jobs'), 'jobs', NO_CURSORS, () => {});
    rig.changes.onChange();
    await rig.settle();
    return untold;
  };
  const first = await change(AFTER);
  rig.hasReserve = false;
  rig.passSecond();
  assert.ok(rig.changes.isStalled);
  await change([...AFTER, stream(3, 'orders')]);
  rig.hasReserve = true;
  for (const done of first) done();
  await rig.settle();
  rig.changes.onTick();
  rig.passSecond();
  assert.deepEqual([rig.changes.isStalled, rig.isMoving('orders')], [false, true]);
});

test('stream changes: a start between the two steps holds every topic until it has finished the change', async () => {
  const disk = new MemoryDisk();
  await FilterRig.start(disk, BEFORE, 'jobs');
  assert.ok(new FilterRig(disk, AFTER).isMoving('other'));
  assert.deepEqual((await FilterRig.start(disk, AFTER, 'jobs')).rows[2], ['jobs']);
  assert.equal(new FilterRig(disk, AFTER).isMoving('jobs'), false);
});

test('stalls: a wait that is no longer wanted is forgotten, and a wanted one hears of the full disk', async () => {
  const rig = await FilterRig.start(new MemoryDisk(), BEFORE);
  const heard: string[] = [];
  for (const name of ['ended', 'connected']) {
    rig.changes.stalls.wait(
      () => heard.push(name),
      () => name === 'connected',
    );
  }
  rig.hasReserve = false;
  rig.passSecond();
  assert.deepEqual(heard, ['connected']);
});

test('shapes: the first filters of a fleet have their own rows, and all later ones share the row of their shape', async () => {
  const rig = new FilterRig(new MemoryDisk(), BEFORE, 2);
  rig.changes.start();
  for (const filter of ['d/1/#', 'd/2/#', 'd/3/#', 'd/4/#', 'd/1/#', 'e/1/#']) rig.subscribe(filter);
  await rig.settle();
  assert.deepEqual(rig.rows, Array(4).fill(['d/1/#', 'd/2/#', 'd/++/#', 'e/1/#']));
  assert.deepEqual(rig.filters.indexed.matching(1, 'd/9/open'), ['d/++/#']);
  assert.deepEqual([rig.want('d/++/#').users, rig.want('d/1/#').users], [2, 2]);
});

test('shapes: a further device needs no commit, and a restarted home knows its shapes without any session', async () => {
  const disk = new MemoryDisk();
  const rig = new FilterRig(disk, BEFORE, 0);
  rig.changes.start();
  const committed: boolean[] = [];
  for (const filter of ['d/1/#', 'd/2/#']) {
    rig.subscribe(filter, NO_CURSORS, (_positions, round) => committed.push(round.isCommitted));
    await rig.settle();
  }
  assert.deepEqual(committed, [false, true]);
  const restarted = new FilterRig(disk, BEFORE, 16);
  finishNow(restarted.watches.wants.load(restarted.home));
  assert.deepEqual(restarted.want('d/++/#').since, rig.want('d/++/#').since);
  assert.equal(restarted.watches.add(restarted.home, 'd/3/#').name, 'd/++/#');
});

test('shapes: a filter that has left a group keeps its index there when a shape takes it over', async () => {
  const rig = new FilterRig(new MemoryDisk(), AFTER, 0);
  rig.rig.journal.groups[3].openIndex('d/1');
  let placedIn: GroupId[] = [];
  rig.subscribe('d/1', [3], (positions) => {
    placedIn = positions.map(([group]) => group);
  });
  await rig.settle();
  assert.deepEqual(placedIn, [1, 3]);
  assert.deepEqual(rig.rows[3], ['d/++']);
});

test('shapes: the row goes with its last user, and a sweep drops the indexes that have no records', async () => {
  const rig = new FilterRig(new MemoryDisk(), BEFORE, 0);
  rig.changes.start();
  rig.subscribe('d/1/#');
  await rig.settle();
  const log = rig.rig.journal.groups[1];
  log.openIndex('d/7/#');
  finishNow(rig.filters.sweepIndexes());
  assert.deepEqual([...log.indexKeys()], []);
  rig.watches.remove(rig.want('d/++/#'));
  await rig.settle();
  assert.deepEqual([rig.rows, rig.home.table('want').size, rig.filters.isEmpty], [[[], [], [], []], 0, true]);
});
