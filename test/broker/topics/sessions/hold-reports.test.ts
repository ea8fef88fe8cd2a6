import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { SAVE } from '../../../../src/broker/topics/homes/requests.js';
import { HoldReports } from '../../../../src/broker/topics/sessions/hold-reports.js';
import { Holding } from '../../../../src/broker/topics/sessions/holding.js';

const HOME = 0;
const OTHER_HOME = 2;
const COUNT = 5000;

type Hooks = Required<Parameters<ShardContext['peers']['onNewLeader']>[0]>;

function openRig(unansweredSaves: { key: string }[][] = []) {
  const holdings = new Map();
  for (let at = 0; at < COUNT; at += 1) holdings.set(`d${at}`, new Holding({ key: `d${at}`, epoch: 1 }, HOME, true, 0));
  holdings.set('elsewhere', new Holding({ key: 'elsewhere', epoch: 1 }, OTHER_HOME, true, 0));
  const pages: string[][] = [];
  const later: (() => void)[] = [];
  const hooks = {} as Hooks;
  const peers = {
    onNewLeader: (given: Hooks) => Object.assign(hooks, given),
    unanswered: (kind: unknown) => (kind === SAVE ? unansweredSaves : []),
    tell: (_kind: unknown, home: number, page: { key: string }[]) => {
      assert.equal(home, HOME);
      pages.push(page.map(({ key }) => key));
    },
  };
  const context = { peers, broker: { filters: { groupsOnDisk: [HOME, OTHER_HOME] } }, later: (run: () => void) => later.push(run) };
  return { holdings, pages, later, hooks, reports: new HoldReports(context as unknown as ShardContext, holdings) };
}

function replaceLeader({ hooks }: { hooks: Hooks }) {
  hooks.before([HOME], false);
  hooks.after([HOME], false);
}

function finish({ later }: { later: (() => void)[] }) {
  while (later.length > 0) later.shift()?.();
}

test('a front reports each session once over several turns, and those with requests first', () => {
  const rig = openRig([[{ key: 'd4000' }, { key: 'd4000' }]]);
  rig.hooks.before([HOME], false);
  assert.deepEqual(rig.pages, [['d4000']], 'the report arrives before the repeated request');
  rig.hooks.after([HOME], false);
  assert.ok(rig.pages.flat().length < COUNT / 4);
  rig.reports.beforeRequest(rig.holdings.get('d4999'));
  assert.deepEqual(rig.pages.at(-1), ['d4999']);
  rig.holdings.delete('d3000');
  finish(rig);
  assert.deepEqual(rig.pages.flat().sort(), [...rig.holdings.keys()].filter((key) => key !== 'elsewhere').sort());
  assert.equal(
    rig.pages.findIndex((page) => page.length === 0),
    rig.pages.length - 1,
    'the only empty page is the last',
  );
});

test('a leader that is replaced during a report gets a whole report before its end', () => {
  const rig = openRig();
  replaceLeader(rig);
  rig.later.shift()?.();
  rig.pages.length = 0;
  replaceLeader(rig);
  finish(rig);
  assert.equal(new Set(rig.pages.flat()).size, COUNT);
  assert.equal(
    rig.pages.findIndex((page) => page.length === 0),
    rig.pages.length - 1,
  );
});
