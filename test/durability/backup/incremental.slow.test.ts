import assert from 'node:assert/strict';
import { copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { receiveBackup } from '../../../src/launcher/ctl/receive-backup.js';
import { read, run, said } from '../../clients/run-ctl.js';
import { HAS_KCAT } from '../../cluster/faults/kcat-load.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { kcat, runServer } from '../restore-runs.js';
import { countOf } from '../run-options.js';
import { createHistory, fetchAll, numbersBelow, publish, TIERING, untilEvicted } from '../tiered-broker.js';
import { Chains, expectChains } from './chains.js';
import { disturbedBackup } from './interrupted.js';
import { ALL_PROTOCOLS, backupFolder, withRestored } from './restored.js';

const skip = !HAS_KCAT && 'kcat is not installed';
const INCREMENTS = countOf('INCREMENTS', 10);
/** PACE_MS=1 gives a heavy load. */
const PACE_MS = countOf('PACE_MS', 40);
const MIB = 2 ** 20;
const CREATE_HISTORY = ['stream', 'create', 'history', '--filters', 'history/#', '--partitions', '1', '--compression', 'uncompressed'];

test(`backup: a chain of ${INCREMENTS} increments under load restores all that was acknowledged, and names a bad link`, async (context) => {
  const broker = await BrokerProcess.start(context, ...ALL_PROTOCOLS, 'runtime.shards=3');
  const folder = backupFolder(context);
  const link = (number: number): string => join(folder, `link-${number}`);
  const chains = new Chains((name) => broker.portOf(name), PACE_MS);
  await chains.prepare();
  let owed = await chains.during(() => said(broker, 'backup', link(0)));
  for (let number = 1; number <= INCREMENTS; number += 1)
    owed = await chains.during(() => said(broker, 'backup', link(number), '--base', link(number - 1)));
  const last = link(INCREMENTS);
  const [sibling, aside, target] = ['sibling', 'aside', 'data'].map((name) => join(folder, name));
  await said(broker, 'backup', sibling, '--base', link(3));
  assert.match((await run(broker, 'backup', link(2), '--base', last, '--overwrite')).err, /would replace \S+link-2, which it builds on/);
  assert.match((await run(broker, 'backup', aside, '--base', link(-1))).err, /RMQ-1043 .*link--1.*no such file/);
  await broker.kill();

  await withRestored(last, { settings: ALL_PROTOCOLS }, async (restored) => {
    await expectChains((name) => restored.portOf(name), owed);
    assert.match((await run(restored, 'backup', aside, '--base', last)).err, /link-\d+ is from another broker, or from before a restore/);
    assert.equal((await read(restored, 'backup-status')).latest[0].state, 'failed');
  });

  const expectRefusal = async (pattern: RegExp): Promise<void> => {
    const { code, err } = await runServer([`data_path=${target}`], 'restore', last);
    assert.match(err, pattern);
    assert.deepEqual([code, readdirSync(target)], [1, []]);
  };
  renameSync(link(4), aside);
  await expectRefusal(/RMQ-1044 .*link-4 is missing: \S+link-5 builds on backup /);
  copyFileSync(sibling, link(4));
  await expectRefusal(/RMQ-1044 .*link-4 is the wrong link/);
  const content = readFileSync(aside);
  content[content.length >> 1] ^= 1;
  writeFileSync(link(4), content);
  await expectRefusal(/RMQ-1044 .*link-4: bytes \d+ to \d+, .* do not match/);
  const { out } = await runServer([], 'restore', last, '--base', aside, '--dry-run', '-o', 'json');
  assert.deepEqual(
    JSON.parse(out).links,
    numbersBelow(INCREMENTS + 1)
      .map(link)
      .with(4, aside),
  );
});

test('backup: a chain has only new data, across a crash, a split and a directory that went back', { skip }, async (context) => {
  // One shard: the lane splits when the broker gets three.
  const broker = await BrokerProcess.start(context, ...ALL_PROTOCOLS, 'runtime.shards=1');
  const folder = backupFolder(context);
  const link = (number: number): string => join(folder, `link-${number}`);
  const increment = async (number: number): Promise<number> =>
    (await read(broker, 'backup', link(number), '--base', link(number - 1))).bytes;
  const spread = numbersBelow(60).map((number) => `${number}:${number}`);
  await said(broker, ...CREATE_HISTORY);
  await said(broker, 'stream', 'create', 'spread', '--partitions', '6');
  await kcat(broker.portOf('kafka.tcp'), ['-P', '-t', 'spread', '-K:'], spread);
  await publish(broker, 0, 1500);
  const crash = async (): Promise<void> => {
    const { running } = await read(broker, 'backup-status');
    assert.deepEqual([running.state, running.kind, running.location], ['copying', 'full', link(0)]);
    assert.ok(running.copiedBytes > 2 * MIB && running.copiedBytes < running.expectedBytes);
    await broker.kill();
    await broker.start();
  };
  const full = await disturbedBackup(broker, link(0), null, { afterBytes: 3 * MIB, run: crash });
  assert.ok(full.resumes >= 1 && full.bytes < 1500 * 4000 * 1.2, JSON.stringify(full));

  await publish(broker, 1500, 1550);
  const bytes = await increment(1);
  const { latest } = await read(broker, 'backup-status');
  assert.deepEqual([latest.length, latest[0].kind, latest[0].state, latest[1].resumes], [2, 'incremental', 'saved', full.resumes]);
  assert.equal(latest[0].storedBytes, bytes);
  assert.ok(bytes < 50 * 4000 + 300_000 && latest[0].copiedBytes < full.bytes / 10, `${bytes} stored, ${latest[0].copiedBytes} sent`);

  await broker.stop();
  cpSync(broker.dataPath, join(folder, 'earlier'), { recursive: true });
  await broker.start();
  await publish(broker, 7000, 7600);
  await increment(2);
  await broker.kill();
  rmSync(broker.dataPath, { recursive: true });
  renameSync(join(folder, 'earlier'), broker.dataPath);
  await broker.start();
  await publish(broker, 1550, 2150);
  await increment(3);

  await broker.stop();
  broker.set('runtime.shards=3');
  await broker.start();
  assert.ok(broker.log.some(({ event }) => event === 'journal.split'));
  await publish(broker, 2150, 2200);
  assert.ok((await increment(4)) < 3 * MIB, 'the sealed segments are not copied again');
  await withRestored(link(4), { settings: ALL_PROTOCOLS }, async (restored) => {
    assert.deepEqual(await fetchAll(restored), numbersBelow(2200));
    assert.deepEqual((await kcat(restored.portOf('kafka.tcp'), ['-C', '-t', 'spread', '-K:', '-e'])).sort(), spread.sort());
  });
});

test('backup: an increment on the first format has only new objects, and follows a stream that is created again', {
  skip,
}, async (context) => {
  const folder = backupFolder(context);
  const [full, first, second] = ['full', 'first', 'second'].map((name) => join(folder, name));
  const storeAt = (name: string): string[] => {
    mkdirSync(join(folder, name), { recursive: true });
    return [...TIERING, `storage.remote.url=file://${folder}/${name}`];
  };
  const broker = await BrokerProcess.start(context, ...storeAt('old'));
  const fillDirect = async (...lines: string[]): Promise<void> => {
    await said(broker, 'stream', 'create', 'direct', '--partitions', '1', '--tier', 'direct');
    await kcat(broker.portOf('kafka.tcp'), ['-P', '-t', 'direct'], lines);
  };
  await createHistory(broker);
  await publish(broker, 0, 1000);
  await untilEvicted(broker);
  await fillDirect('a', 'b');
  for await (const piece of receiveBackup(broker.dataPath, new AbortController().signal)) writeFileSync(full, piece, { flag: 'a' });
  await publish(broker, 1000, 1100);
  await untilEvicted(broker);
  const { bytes, objects } = await read(broker, 'backup', first, '--base', full);
  assert.ok(objects > 0 && bytes < MIB, `${objects} objects, ${bytes} bytes`);
  await said(broker, 'stream', 'delete', 'direct', '--yes');
  await fillDirect('c');
  await said(broker, 'backup', second, '--base', first);
  await broker.kill();

  const content = readFileSync(second);
  writeFileSync(second, content.subarray(0, -1));
  assert.match((await runServer([`data_path=${folder}/data`, ...storeAt('new')], 'restore', second)).err, /second: it is cut off/);
  assert.deepEqual(readdirSync(join(folder, 'new')), [], 'nothing is uploaded before the last link is checked');
  writeFileSync(second, content);
  await withRestored(second, { settings: storeAt('new') }, async (restored) => {
    assert.deepEqual(await fetchAll(restored), numbersBelow(1100));
    assert.deepEqual(await kcat(restored.portOf('kafka.tcp'), ['-C', '-t', 'direct', '-e']), ['c']);
    assert.match(await said(restored, 'storage', 'verify'), /^OK/);
  });
});
