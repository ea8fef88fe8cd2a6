import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { selectTarget, serverUrl } from '../../../src/launcher/ctl/remote/target.js';
import { runLine } from './run-line.js';

/* No test here opens a connection. */

async function homeWithProd(context: TestContext): Promise<{ home: { HOME: string }; file: string }> {
  const home = { HOME: mkdtempSync(join(tmpdir(), 'robustmq-home-')) };
  context.after(() => rmSync(home.HOME, { recursive: true }));
  await runLine({ ...home, ROBUST_MQ_TOKEN: 'planted' }, 'context create prod --server prod.invalid:58080 --no-test');
  assert.equal((await runLine(home, 'context use prod')).code, 0);
  return { home, file: join(home.HOME, '.config/robustmq/contexts.json') };
}

test('contexts: plain HTTP is accepted only for a loopback host', () => {
  for (const url of ['http://127.0.0.1:1', 'http://localhost:1', 'http://[::1]:1', 'https://a.invalid/mq'])
    assert.equal(serverUrl(url), url);
  assert.equal(serverUrl('a.invalid:58080/dashboard/'), 'https://a.invalid:58080');
  for (const host of ['a.invalid', '127.0.0.1.invalid', 'localhost.invalid', '192.0.2.1', '0.0.0.0'])
    assert.throws(() => serverUrl(`HTTP://${host}`), /unencrypted/);
  for (const url of ['', 'mqtt://a.invalid', 'https://ann:planted@a.invalid']) assert.throws(() => serverUrl(url), /must be an https URL/);
});

test('contexts: options win over variables, variables over the current context, and an ambiguous choice is refused', async (context) => {
  const { home } = await homeWithProd(context);
  const byUrl = { ROBUST_MQ_URL: 'https://other.invalid', ROBUST_MQ_TOKEN: 'other' };
  const tokenOf = (flags: object, variables = {}): string | undefined =>
    selectTarget({ isLocal: false, ...flags }, { ...home, ...variables })?.token;
  assert.equal(tokenOf({}), 'planted');
  assert.equal(tokenOf({}, byUrl), 'other');
  assert.equal(tokenOf({ context: 'prod' }, byUrl), 'planted');
  assert.equal(tokenOf({ context: 'local' }, byUrl), undefined);
  assert.equal(tokenOf({ isLocal: true }, byUrl), undefined);
  for (const name of ['ROBUST_MQ_CONFIG', 'ROBUST_MQ_SERVER_DATA_PATH']) {
    assert.equal(tokenOf({}, { [name]: 'x' }), undefined);
    assert.throws(() => tokenOf({}, { ...byUrl, [name]: 'x' }), /each name a broker/);
  }
  assert.throws(() => tokenOf({ server: 'other.invalid' }), /no token was given/);
  assert.throws(() => tokenOf({}, { ...byUrl, ROBUST_MQ_URL: '' }), /without ROBUST_MQ_URL/);
  assert.throws(() => tokenOf({ context: '' }), /there is no context/);
  assert.throws(() => tokenOf({ context: 'prd' }), /did you mean prod/);
});

test('contexts: the file is private, its tokens are never shown or moved to another URL, and a damaged one is kept', async (context) => {
  const { home, file } = await homeWithProd(context);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  assert.match((await runLine(home, 'context list')).out, /prod +yes +https:\/\/prod.invalid:58080/);
  assert.doesNotMatch((await runLine(home, 'context list -o json')).out, /planted/);
  assert.equal((await runLine(home, '__complete stream list --context')).out, 'local\nprod\n');
  assert.match((await runLine(home, 'context update prod --server other.invalid --no-test')).err, /no token was given/);
  assert.match((await runLine(home, 'context create prod --server other.invalid --no-test')).err, /already exists/);
  chmodSync(file, 0o644);
  assert.match((await runLine(home, 'context list')).err, /chmod 600/);
  chmodSync(file, 0o600);
  assert.match((await runLine(home, 'context delete prod --yes')).out, /the current context is "local"/);
  writeFileSync(file, '{planted');
  assert.match((await runLine(home, 'context use local')).err, /is not a valid file of contexts/);
  assert.equal(readFileSync(file, 'utf8'), '{planted');
});
