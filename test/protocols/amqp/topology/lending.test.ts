import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../../src/base/clock.js';
import { SeededRandom } from '../../../../src/base/random.js';
import { Borrower, Lender, type Snapshot } from '../../../../src/protocols/amqp/topology/lending.js';
import type { PolicySpec } from '../../../../src/protocols/amqp/topology/ports.js';
import { type LoadRequest, OFFER, type TopologyHost } from '../../../../src/protocols/amqp/topology/requests.js';
import {
  bindingRow,
  exchangeRow,
  packRow,
  policyRow,
  queueRow,
  type Row,
  readApplied,
} from '../../../../src/protocols/amqp/topology/rows.js';
import { TopologyState } from '../../../../src/protocols/amqp/topology/state.js';
import { CopyView } from '../../../../src/protocols/amqp/topology/view.js';
import { bindingOf, linesOf, tableOf, VHOST } from './changes.js';

/** A topology with every kind of row, whose revision is the number of its rows. */
function topologyOf(queueCount: number): Snapshot {
  const definition = { 'alternate-exchange': 'amq.fanout', 'max-length': 5 };
  const policy: PolicySpec = { name: 'all', pattern: '', definition, isOperator: false, applyTo: 'all', priority: 0 };
  const applied = readApplied(JSON.stringify({ policy: 'all', operatorPolicy: null, effectivePolicy: definition }));
  const flags = { isDurable: true, isAutoDelete: false, arguments: tableOf({ 'x-note': 'kept' }) };
  const rows: Row[] = [
    policyRow(VHOST.id, policy),
    exchangeRow(VHOST.id, { ...flags, name: 'orders', type: 'headers', isInternal: true }, applied),
    bindingRow(VHOST.id, bindingOf('amq.topic', 'x:orders', 'a.#')),
  ];
  for (let at = 0; at < queueCount; at += 1) {
    const owner = at % 2 === 0 ? null : 'client';
    rows.push(queueRow(VHOST.id, { ...flags, name: `q${at}`, isExclusive: owner !== null, owner, declaredBy: 'ann' }, applied));
    rows.push(bindingRow(VHOST.id, bindingOf('orders', `q${at}`, '', { 'x-match': 'any', size: at })));
  }
  const state = new TopologyState();
  for (const [at, row] of rows.entries()) state.put(at + 1, packRow(row));
  return { state, revision: rows.length };
}

function contentOf(snapshot: Snapshot): unknown {
  return [snapshot.revision, linesOf(new CopyView(snapshot, VHOST.id, { random: new SeededRandom(1) }))];
}

/** A borrower among fronts that answer at once, unless they are silent. */
class Scene {
  readonly clock = new ManualClock();
  readonly borrowed: Snapshot[] = [];
  readonly borrower: Borrower;
  onPage: () => void = () => {};

  constructor(fronts: readonly (Snapshot | null | 'silent')[]) {
    const lender = new Lender();
    const askFront = (kind: unknown, front: number, request: LoadRequest, done: (answer: unknown) => void): void => {
      const copy = fronts[front];
      if (copy === 'silent') return;
      if (kind === OFFER) done(copy?.revision ?? null);
      else {
        const page = copy && lender.readPage(copy, request);
        this.onPage();
        done(page);
      }
    };
    const peers = { self: -1, fronts: [...fronts.keys()], askFront } as unknown as TopologyHost['peers'];
    this.borrower = new Borrower({ peers, clock: this.clock }, (snapshot) => this.borrowed.push(snapshot));
  }
}

test('lending: a front gets the whole copy with the highest revision, although another front is silent', () => {
  const newest = topologyOf(700);
  const { borrower, borrowed, clock } = new Scene([topologyOf(3), null, newest, 'silent', topologyOf(4)]);
  borrower.proceed(0);
  assert.deepEqual([borrowed.length, borrower.hasFailed], [0, false]);
  clock.advance(2000);
  borrower.proceed(0);
  assert.deepEqual(borrowed.map(contentOf), [contentOf(newest)]);
});

test('lending: a copy that changes between two pages is borrowed again from its beginning', () => {
  const [fronts, changed] = [[topologyOf(300)], topologyOf(301)];
  const scene = new Scene(fronts);
  scene.onPage = () => fronts.fill(changed);
  scene.borrower.proceed(0);
  assert.deepEqual([scene.borrowed.length, scene.borrower.hasFailed], [0, true]);
  scene.clock.advance(1000);
  scene.borrower.proceed(0);
  assert.deepEqual(scene.borrowed.map(contentOf), [contentOf(changed)]);
});

test('lending: a copy that is older than the one which the front has served is not taken', () => {
  const offered = topologyOf(1);
  const { borrower, borrowed } = new Scene([offered]);
  borrower.proceed(offered.revision + 1);
  assert.deepEqual([borrowed.length, borrower.hasFailed], [0, true]);
});
