import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { removeIncompleteLanes } from '../../../../src/runtime/core/data-directory/staged-lanes.js';

test('staged lanes: a start deletes unfinished new lanes and half-deleted copies, and nothing else', (t) => {
  const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-staged-'));
  t.after(() => rmSync(dataPath, { recursive: true }));
  const kept = ['damaged-lane-2-17', 'lane-0', 'staged-4'];
  for (const name of [...kept, 'staging-3', 'removed-all-1-17', 'removed-log-1-18'])
    mkdirSync(join(dataPath, 'journal', name, 'raft'), { recursive: true });
  removeIncompleteLanes(dataPath);
  assert.deepEqual(readdirSync(join(dataPath, 'journal')).sort(), kept);
});
