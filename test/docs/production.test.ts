import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { withoutOpenssl } from '../harness/requirements.js';
import { TestAuthority } from '../runtime/test-authority.js';
import { blocksOf } from './code-blocks.js';
import { ROOT } from './pages.js';

const SETTINGS = readFileSync(join(ROOT, 'config/production.toml'), 'utf8');

test('production settings: the checklist shows the files as they are', () => {
  const shown = blocksOf('docs/production.md').flatMap(({ language, text }) => (language === 'toml' ? [text] : []));
  assert.deepEqual(shown, [SETTINGS, readFileSync(join(ROOT, 'config/production-cluster.toml'), 'utf8')]);
});

test('production settings: with a certificate beside the file, robust-server check finds no problem and no warning', {
  skip: withoutOpenssl(),
}, (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-production-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const { cert, key } = new TestAuthority('plant').issue('server', '/CN=broker', 'DNS:broker.example');
  writeFileSync(join(folder, 'server.pem'), cert);
  writeFileSync(join(folder, 'server.key'), key, { mode: 0o600 });
  writeFileSync(join(folder, 'broker.toml'), SETTINGS);

  // The ports and the data directory of the example may be in use on this machine.
  const local = [`data_path=${join(folder, 'data')}`, ...FREE_PORTS];
  const args = ['check', join(folder, 'broker.toml'), '-o', 'json', ...local.flatMap((assignment) => ['--set', assignment])];
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, 'bin/robust-server'), ...args], { encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
  const { problems, warnings } = JSON.parse(stdout);
  assert.deepEqual({ problems, warnings }, { problems: [], warnings: [] });
});
