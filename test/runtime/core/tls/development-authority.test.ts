import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { authorityPathOf, developmentPair, renewalOf, secretsPathOf } from '../../../../src/runtime/core/tls/development-authority.js';
import { skipFileIf, withoutOpenssl } from '../../../harness/requirements.js';

skipFileIf(withoutOpenssl());

const DAY_MS = 86_400_000;
const EARLIER = fileURLToPath(new URL('../../../../../test/runtime/core/tls/', import.meta.url));

function newFolder(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-authority-'));
  context.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** By OpenSSL, as strictly as it can. */
function verify(dataPath: string, atMs: number, ...args: readonly string[]): string {
  const server = join(secretsPathOf(dataPath), 'development-server.pem');
  const at = ['-attime', String(Math.trunc(atMs / 1000)), '-CAfile', authorityPathOf(dataPath)];
  return execFileSync('openssl', ['verify', '-x509_strict', '-purpose', 'sslserver', ...at, ...args, server], { encoding: 'utf8' });
}

test('development authority: OpenSSL takes the certificate, for every name of this machine and for no other', async (context) => {
  const dataPath = newFolder(context);
  const nowMs = Date.now();
  const pair = await developmentPair(dataPath, nowMs);
  assert.deepEqual(await developmentPair(dataPath, nowMs), pair, 'it is made once');
  for (const name of ['localhost', hostname().toLowerCase()]) assert.match(verify(dataPath, nowMs, '-verify_hostname', name), /: OK/);
  for (const address of ['127.0.0.1', '::1']) assert.match(verify(dataPath, nowMs, '-verify_ip', address), /: OK/);
  assert.throws(() => verify(dataPath, nowMs, '-verify_hostname', 'example.org'), /hostname mismatch/);
  assert.throws(() => verify(dataPath, nowMs + 400 * DAY_MS), /has expired/);
  const text = execFileSync('openssl', ['x509', '-noout', '-text', '-in', authorityPathOf(dataPath)], { encoding: 'utf8' });
  for (const part of ['CA:TRUE, pathlen:0', 'Certificate Sign, CRL Sign', 'RobustMQ development CA of'])
    assert.ok(text.includes(part), part);
});

test('development authority: the certificate of a server is made anew before its end, by the same authority, and that one before its own', async (context) => {
  const dataPath = newFolder(context);
  const nowMs = Date.UTC(2038, 5, 1); // The authority ends when years have four digits.
  const [first, later] = [await developmentPair(dataPath, nowMs), nowMs + 380 * DAY_MS];
  assert.ok(renewalOf(first) > nowMs + 360 * DAY_MS && renewalOf(first) < later);
  const authority = readFileSync(authorityPathOf(dataPath), 'utf8');
  assert.equal(new Date(new X509Certificate(authority).validTo).getUTCFullYear(), 2048);
  const second = await developmentPair(dataPath, later);
  assert.notEqual(second.cert, first.cert);
  assert.equal(readFileSync(authorityPathOf(dataPath), 'utf8'), authority);
  assert.match(verify(dataPath, later), /: OK/);
  const last = nowMs + 3300 * DAY_MS;
  await developmentPair(dataPath, last);
  const next = new X509Certificate(readFileSync(authorityPathOf(dataPath)));
  assert.equal(new Date(next.validTo).getUTCFullYear(), 2057);
  assert.match(verify(dataPath, last), /: OK/);
});

test('development authority: one of an earlier version signs on', async (context) => {
  const dataPath = newFolder(context);
  mkdirSync(secretsPathOf(dataPath));
  for (const file of ['development-ca.pem', 'development-ca.key'])
    writeFileSync(join(secretsPathOf(dataPath), file), readFileSync(join(EARLIER, file)));
  const nowMs = Date.UTC(2027, 5, 1);
  await developmentPair(dataPath, nowMs);
  assert.deepEqual(readFileSync(authorityPathOf(dataPath)), readFileSync(join(EARLIER, 'development-ca.pem')));
  assert.match(verify(dataPath, nowMs), /: OK/);
});
