import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ROOT } from '../source-files.js';

const run = promisify(execFile);

test('stage: the copy has fixed modes and times, loads every dependency, and is never written over', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-stage-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const stage = () => run(process.execPath, [join(ROOT, 'deploy/stage.js'), folder], { env: { SOURCE_DATE_EPOCH: '1000' } });
  await stage();
  const entries = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  for (const entry of entries) {
    const stats = statSync(join(folder, entry));
    assert.equal(stats.mtimeMs, 1_000_000, entry);
    assert.equal(stats.mode & 0o7777, stats.isDirectory() || entry.startsWith('bin/robust') ? 0o755 : 0o644, entry);
    assert.doesNotMatch(entry, /\.(cache|ts)$|\/\.|musl|typescript/);
  }
  const { dependencies, files } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const named: string[] = files.filter((file: string) => !/[*!]/.test(file));
  for (const file of [...named, 'LICENSE', 'dist/bundle/LICENSES.txt', 'node_modules/pg/LICENSE']) assert.ok(entries.includes(file), file);
  const loadAll = 'for (const name of process.argv.slice(1)) require(name)';
  await run(process.execPath, ['-e', loadAll, ...Object.keys(dependencies), 'mysql2/promise'], { cwd: folder, env: {} });
  await assert.rejects(stage(), /is not empty/);
});
