import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { checkFunctions, checkStatements } from './vectors/examples.js';

test('rule vectors: right examples pass and wrong ones fail', () => {
  const outcomes = [
    ...checkFunctions("abs(-4) = 4\nabs(-4) = 5\nstrlen('\\t') = 1\nrandom() = 0.5"),
    ...checkStatements('```sql\nSELECT qos FROM t\n```\n```sql\nSELECT FROM t\n```'),
  ];
  assert.deepEqual(
    outcomes.map(({ verdict }) => verdict),
    ['passed', 'failed', 'passed with unescape()', 'skipped', 'passed', 'failed'],
  );
});

test('rule vectors: without a clone, the program prints its usage', () => {
  const { status, stderr } = spawnSync(process.execPath, [fileURLToPath(new URL('./vectors/run.js', import.meta.url))], {
    encoding: 'utf8',
  });
  assert.equal(status, 2);
  assert.match(stderr, /^Usage/);
});
