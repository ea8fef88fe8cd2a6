import assert from 'node:assert/strict';
import { test } from 'node:test';
import { play } from '../play.js';
import { PROGRAM, planOf, readOptions } from '../run-options.js';

for (const flags of ['--seed 2', '--seed 3 --nodes 3', '--seed 4 --tiers behind'])
  test(`simulated history: ${flags} keeps every promise while segments are merged`, async () => {
    const options = readOptions([...flags.split(' '), '--history']);
    const { failures, history } = await play(planOf(Number(options.seed), options));
    assert.deepEqual(failures, [], `${PROGRAM} --history ${flags}`);
    assert.ok(history.mergedEntries > 0 && history.faults.length > 0, 'there were merges and faults');
    assert.ok(history.replays !== null && history.replays.last.length > 0, 'last values were compared');
  });
