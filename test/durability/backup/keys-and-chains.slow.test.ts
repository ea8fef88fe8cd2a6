import assert from 'node:assert/strict';
import { copyFileSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { askControl } from '../../../src/launcher/control-client.js';
import { KeyRing } from '../../../src/metadata/encryption/key-ring.js';
import { read, run, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { runServer } from '../restore-runs.js';
import { backupFolder } from './restored.js';

const [OLD, NEW] = ['old-key-'.repeat(4), 'new-key-'.repeat(4)];
const [OLD_ID, NEW_ID] = new KeyRing([OLD, NEW]).ids;
const DEADLINE_MS = 30_000;

test('keys: check, backup and restore name the key that is needed, and a running broker keeps it until it can rotate', async (context) => {
  const folder = backupFolder(context);
  const [keyFile, secretFile, first, second] = ['key', 'secret', 'first', 'second'].map((name) => join(folder, name));
  writeFileSync(keyFile, OLD);
  writeFileSync(secretFile, 'a-token-for-the-gateway');
  const broker = await BrokerProcess.start(context, `encryption.key_file=${keyFile}`);
  const reloadWith = async (keys: string): Promise<void> => {
    writeFileSync(keyFile, keys);
    await askControl(broker.dataPath, { verb: 'reload' }, DEADLINE_MS);
  };
  const untilStatus = (pattern: string): Promise<void> =>
    eventually(pattern, async () => new RegExp(pattern).test((await run(broker, 'secret', 'status')).out), DEADLINE_MS);
  const check = async (key: string): Promise<{ problems: string[]; notes: string[] }> => {
    const { out } = await runServer([`data_path=${broker.dataPath}`, `encryption.key=${key}`], 'check', '-o', 'json');
    const report: { problems: { what: string }[]; notes: string[] } = JSON.parse(out);
    // The default ports of these settings may be taken by other tests.
    return { problems: report.problems.map(({ what }) => what).filter((what) => /secret/.test(what)), notes: report.notes };
  };
  const expectChecks = async (right: string, wrong: string, id: string): Promise<void> => {
    assert.deepEqual(await check(right), { problems: [], notes: [`Decrypted the stored secrets (2) with the key ${id}.`] });
    for (const key of [wrong, '']) assert.match((await check(key)).problems.join(), new RegExp(`secrets \\(2\\) need the key ${id}`));
  };
  assert.deepEqual((await check(OLD)).notes, ['No secret is stored encrypted yet, so the key was not tried.']);
  await said(broker, 'secret', 'set', 'gateway', '--file', secretFile);
  await said(broker, 'user', 'add', 'ann', '--secret-key', '--password-file', secretFile);
  await untilStatus(`${OLD_ID} +2`);
  await expectChecks(OLD, NEW, OLD_ID);
  assert.match(await said(broker, 'backup', first), new RegExp(`Key +${OLD_ID}, .* 2 secrets\\n\\nSaved and verified`));

  const dryRun = async (key: string): Promise<string> => {
    const { code, out } = await runServer([`encryption.key=${key}`], 'restore', first, '--dry-run');
    return `${out}exit ${code}`;
  };
  assert.match(await dryRun(OLD), new RegExp(`Decrypted .* ${OLD_ID}.*The backup is intact\\..*exit 0`, 's'));
  assert.match(await dryRun(NEW), new RegExp(`Not restored: .* need the key ${OLD_ID}.*not all its secrets can be decrypted.*exit 1`, 's'));

  const restart = await runServer([`data_path=${broker.dataPath}`, 'encryption.key_file='], 'restart');
  assert.deepEqual([restart.code, new RegExp(`not restarted.*need the key ${OLD_ID}`, 's').test(restart.err)], [1, true], restart.err);

  await reloadWith(NEW);
  await untilStatus(`${NEW_ID} +2`);
  assert.equal((await read(broker, 'secret', 'status')).fault, null);
  assert.match(broker.output, new RegExp(`the key ${OLD_ID} was removed from the settings`));
  await broker.kill();
  await expectChecks(NEW, OLD, NEW_ID);

  writeFileSync(keyFile, OLD);
  await broker.start();
  const incomplete = await run(broker, 'backup', second);
  assert.match(incomplete.out, new RegExp(`warning: .* need the key ${NEW_ID}, which is missing on`));
  assert.doesNotMatch(incomplete.out, /verified/);
  assert.deepEqual([incomplete.code, existsSync(second)], [1, true]);
});

test('backup: an increment fails on a replaced, damaged or missing link, unless the links are said to be elsewhere', async (context) => {
  const broker = await BrokerProcess.start(context);
  const folder = backupFolder(context);
  const [full, aside, saturday, sunday, monday] = ['full', 'aside', 'saturday', 'sunday', 'monday'].map((name) => join(folder, name));
  await said(broker, 'backup', full);
  await said(broker, 'backup', saturday, '--base', full);
  assert.match(await said(broker, 'backup', sunday, '--base', saturday), /Saved and verified/);
  const expectRefusal = async (pattern: RegExp): Promise<void> => {
    const { code, err } = await run(broker, 'backup', monday, '--base', sunday);
    assert.match(err, pattern);
    assert.deepEqual([code, existsSync(monday)], [1, false]);
  };
  copyFileSync(full, aside);
  await said(broker, 'backup', full, '--overwrite');
  await expectRefusal(/RMQ-1043 .*saturday builds on backup .*, but \S+full is now backup .*Take a full backup/);
  writeFileSync(full, 'not a backup');
  await expectRefusal(/RMQ-1043 .*a link of the chain is damaged: \S+full/);

  renameSync(full, join(folder, 'gone'));
  await expectRefusal(/RMQ-1043 .*which is not at \S+full.*pass --bases-elsewhere/s);
  const doubtful = await said(broker, 'backup', monday, '--base', sunday, '--bases-elsewhere');
  assert.match(doubtful, /The earlier links were not checked: .* which is not at \S+full/);
  assert.doesNotMatch(doubtful, /verified/);

  renameSync(aside, full);
  mkdirSync(join(folder, 'later'));
  const tuesday = join(folder, 'later', 'tuesday');
  assert.match(await said(broker, 'backup', tuesday, '--base', monday), /Saved and verified/);
  assert.match((await runServer([], 'restore', tuesday, '--dry-run')).out, /The chain has 5 links/);
});
