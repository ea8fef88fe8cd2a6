import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { BY_TURNS } from '../../../../src/broker/topics/routes/shared-groups.js';
import { IdlePart, PARTS_TABLE } from '../../../../src/broker/topics/shared/idle-part.js';
import { SharedQueues } from '../../../../src/broker/topics/shared/shared-queues.js';
import { FakeGroupLog } from './fake-group-log.js';

const FILTER = 'jobs/#';
const KEY = `$share/workers/${FILTER}`;
const FRONT = 1;
const GROUPS = [0, 1, 2, 3];
const JOIN = { kind: 'shared-join', member: 1, key: KEY, session: ['worker', 7], qos: 1, window: 10, hash: 0 } as const;

/** The leader of four log groups. Only `FILTER` has records. */
class Owner {
  readonly logs = GROUPS.map((group) => new FakeGroupLog(group, FILTER));
  given: number[] = [];
  queues: SharedQueues = this.#start();
  #nowMs = 1;

  get rowCounts(): number[] {
    return this.logs.map((log) => log.table(PARTS_TABLE).size);
  }

  get openParts(): number {
    return [...this.queues.positions()].filter((part) => !(part instanceof IdlePart)).length;
  }

  /** Nothing tells the queue of these records, as after a change of leader. */
  publish(group: number, count: number): void {
    for (let record = 0; record < count; record += 1) this.logs[group].append(record);
    this.commit();
  }

  acknowledge(group: number, first: number, count: number): void {
    const done = { member: 1, settled: [], settledRanges: [group, first, count], finished: 0, released: [], refused: [] } as const;
    this.queues.onOrder(FRONT, { kind: 'shared-done', members: [done] });
    this.queues.turn();
  }

  wait(seconds: number): void {
    for (let tick = 0; tick < 10 * seconds; tick += 1) {
      this.#nowMs += 100;
      this.queues.onTick(this.#nowMs);
      this.queues.turn();
    }
  }

  commit(): void {
    for (const log of this.logs) log.commit();
  }

  crash(): void {
    for (const log of this.logs) log.crash();
    this.given = [];
    this.queues = this.#start();
  }

  join(): void {
    this.queues.onOrder(FRONT, JOIN);
    this.queues.turn();
  }

  #start(): SharedQueues {
    const ignore = (): void => {};
    const filters = {
      indexed: { onWanted: ignore, onUnwanted: ignore },
      interest: { add: ignore, remove: ignore },
      versions: { groupsOf: () => GROUPS, isEverywhere: () => true },
    };
    const queues = new SharedQueues({ policies: BY_TURNS, seed: 1, filters, log: SILENT_LOGGER });
    queues.host = {
      ...queues.host,
      nowMs: () => this.#nowMs,
      makeFrame: () => 1,
      give: (_front, { sequences }) => this.given.push(...sequences),
    };
    for (const log of this.logs) queues.beginLead(log);
    return queues;
  }
}

test('idle parts: a subscription without messages has one row in each log group and no cursor, also after a restart', () => {
  const owner = new Owner();
  for (let member = 1; member <= 100; member += 1) owner.queues.onOrder(FRONT, { ...JOIN, member, key: `$share/workers/${member}/#` });
  owner.wait(2);
  assert.deepEqual([owner.rowCounts, owner.openParts], [[100, 100, 100, 100], 0]);
  owner.commit();
  owner.crash();
  owner.join();
  assert.deepEqual([owner.rowCounts, owner.openParts], [[101, 101, 101, 101], 0]);
});

test('idle parts: beginning and ending 100 queues reads the rows of a log group once', (t) => {
  const owner = new Owner();
  const entries = t.mock.method(owner.logs[0].table(PARTS_TABLE), 'entries');
  for (let member = 1; member <= 100; member += 1)
    owner.queues.onOrder(FRONT, { ...JOIN, member, session: null, key: `$share/workers-${member}/${FILTER}` });
  owner.publish(0, 1);
  owner.wait(1);
  assert.equal(owner.openParts, 100);
  for (let member = 1; member <= 100; member += 1) {
    const done = { member, settled: [], settledRanges: [0, 1, 1], finished: 0, released: [], refused: [] } as const;
    owner.queues.onOrder(FRONT, { kind: 'shared-done', members: [done] });
    owner.queues.onOrder(FRONT, { kind: 'shared-leave', member });
  }
  assert.deepEqual([owner.rowCounts, entries.mock.callCount()], [[0, 0, 0, 0], 1]);
});

test('idle parts: records that were committed before the part had a cursor are delivered after a crash', () => {
  const owner = new Owner();
  owner.publish(2, 1);
  owner.join();
  owner.publish(2, 2);
  owner.crash();
  assert.equal(owner.queues.view(KEY)?.waiting, 2);
  owner.join();
  assert.deepEqual([owner.given, owner.openParts], [[2, 3], 1]);
});

test('idle parts: a part keeps its cursor while a message is unacknowledged or waits', () => {
  const owner = new Owner();
  owner.join();
  owner.publish(0, 2);
  owner.wait(1);
  owner.acknowledge(0, 2, 1);
  owner.queues.onOrder(FRONT, { kind: 'shared-window', member: 1, window: 0 });
  owner.publish(1, 1);
  owner.wait(40);
  assert.equal(owner.openParts, 2);
  owner.commit();
  owner.crash();
  owner.join();
  assert.deepEqual(owner.given, [1, 1]);
});

for (const isCommitted of [true, false])
  test(`idle parts: a drained part becomes idle, and gives only later records whether that was ${isCommitted ? 'committed' : 'lost'}`, () => {
    const owner = new Owner();
    owner.join();
    owner.publish(0, 2);
    owner.wait(1);
    owner.acknowledge(0, 1, 2);
    owner.commit();
    owner.wait(40);
    assert.deepEqual([owner.rowCounts, owner.openParts], [[1, 1, 1, 1], 0]);
    if (isCommitted) owner.commit();
    owner.crash();
    owner.publish(0, 1);
    owner.join();
    assert.deepEqual(owner.given, [3]);
    owner.acknowledge(0, 3, 1);
    owner.wait(40);
    assert.deepEqual(owner.rowCounts, [1, 1, 1, 1]);
  });
