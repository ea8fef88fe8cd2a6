import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GroupRequests } from '../../../../src/broker/core/peers/ports.js';
import { Want } from '../../../../src/broker/topics/filters/wants.js';
import { WatchRound } from '../../../../src/broker/topics/filters/watch-round.js';
import type { Watches } from '../../../../src/broker/topics/filters/watches.js';
import { HomeFilters, type HomeFiltersParts } from '../../../../src/broker/topics/homes/home-filters.js';
import type { Follow, Followed } from '../../../../src/broker/topics/homes/requests.js';
import { memorySiblingOf } from '../../../../src/journal/placement.js';

const ON_DISK = 1;
const IN_MEMORY = memorySiblingOf(ON_DISK);
const LEAD_BEGAN_MS = 5000;
/** Both groups have taken six records before they hear of the session. */
const POSITIONS = [
  [ON_DISK, 7],
  [IN_MEMORY, 7],
] as const;

function follow(when: Follow['when'], newestLeadMs: number): Followed | undefined {
  const round = new WatchRound();
  const watched = { positions: POSITIONS, kept: [], isCommitted: true, leadBeganMs: LEAD_BEGAN_MS };
  const ask = (_kind: unknown, _group: unknown, _request: unknown, answer: (to: unknown) => void) => answer(watched);
  round.addWitnesses([ON_DISK]);
  round.send({ ask, leaderOf: (group) => group } as GroupRequests);
  const watches: Pick<Watches, 'add' | 'watch' | 'whenPlaced' | 'send'> = {
    add: (home, filter) => new Want(home, filter, 1),
    watch: (_want, _filter, _read, placed) => placed(POSITIONS, round, false),
    whenPlaced: (done) => done(),
    send: () => {},
  };
  const answers: Followed[] = [];
  const request: Follow = { key: 'sleeper', epoch: 1, filters: ['#'], read: [], when, newestLeadMs };
  new HomeFilters({ watches, versions: { revision: 1 } } as HomeFiltersParts).follow(request, (followed) => answers.push(followed));
  return answers[0];
}

test('home filters: a restored session reads a group in memory that has begun anew from its first record', () => {
  assert.deepEqual(follow('soon', LEAD_BEGAN_MS - 1), { positions: [POSITIONS], starts: [[IN_MEMORY, 1]], newestLeadMs: LEAD_BEGAN_MS });
});

test('home filters: a session that has read the group before, and a new subscription, do not go back to its first record', () => {
  assert.deepEqual(follow('soon', LEAD_BEGAN_MS)?.starts, []);
  assert.deepEqual(follow('now', 0)?.starts, []);
});

test('home filters: a filter with a shape that only a former leader has followed holds answers until the other leaders have heard it', () => {
  const placing: (() => void)[] = [];
  const watches: Pick<Watches, 'add' | 'watch' | 'whenPlaced'> = {
    add: (home) => new Want(home, 'devices/++/#', 1),
    watch: () => {},
    whenPlaced: (done) => void placing.push(done),
  };
  const filters = new HomeFilters({ watches } as HomeFiltersParts);
  let answers = 0;
  const save = (): void => {
    filters.set('sleeper', ['devices/7/#']);
    filters.whenHeard(() => {
      answers += 1;
    });
  };
  save();
  assert.equal(answers, 0);
  for (const done of placing.splice(0)) done();
  assert.equal(answers, 1);
  save();
  assert.equal(answers, 2);
});

test('home filters: a session that has given up its last filter falls asleep, although it has not taken its starts', () => {
  let starts: unknown = POSITIONS;
  const rows = {
    read: () => ({ session: new Uint8Array(0) }),
    startsOf: () => starts,
    writeStarts: (_key: string, written: unknown) => (starts = written),
  };
  const filters = new HomeFilters({ rows, leads: { whenCommitted: () => {} } } as unknown as HomeFiltersParts);
  filters.load('sleeper');
  assert.deepEqual(filters.sleep('sleeper', [], new Uint8Array(0)), []);
  assert.deepEqual(starts, []);
});
