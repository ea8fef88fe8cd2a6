import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { receiveBackup } from '../../../src/launcher/ctl/receive-backup.js';
import { readArchive } from '../../../src/runtime/operations/backup/archive.js';
import { SIGNATURE } from '../../../src/runtime/operations/backup/frames.js';
import { read, run, said } from '../../clients/run-ctl.js';
import { HAS_KCAT } from '../../cluster/faults/kcat-load.js';
import { BrokerProcess, IS_CTL_REMOTE } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { ROOT } from '../../source-files.js';
import { NO_S3, startS3 } from '../../storage/objects/servers.js';
import { expectQueues } from '../formats/amqp-content.js';
import { clockOf } from '../formats/archive.js';
import { expectAccounts, expectContent } from '../formats/content.js';
import { expectRocketMq } from '../formats/rocketmq-content.js';
import { kcat, runServer } from '../restore-runs.js';
import { createHistory, fetchAll, numbersBelow, payloadOf, publish, TIERING, untilEvicted, WAIT_MS } from '../tiered-broker.js';
import { ALL_PROTOCOLS, backupFolder, withRestored } from './restored.js';

const skip = !HAS_KCAT && 'kcat is not installed';
/** More than one object of a backup in a store. */
const COUNT = 2500;

async function brokerWithHistory(context: TestContext, ...streamFlags: string[]): Promise<BrokerProcess> {
  const broker = await BrokerProcess.start(context, ...ALL_PROTOCOLS);
  const flags = ['--compression', 'uncompressed', ...streamFlags]; // The tests need a backup of many MiB.
  await said(broker, 'stream', 'create', 'history', '--filters', 'history/#', '--partitions', '1', ...flags);
  await publish(broker, 0, COUNT);
  return broker;
}

async function expectHistory(broker: BrokerProcess): Promise<void> {
  assert.deepEqual(await fetchAll(broker), numbersBelow(COUNT));
}

test('backup: the first format of backups restores sessions, retained messages, accounts, queues and RocketMQ state', async (context) => {
  const file = join(backupFolder(context), 'backup');
  // It is the backup of a broker that ran on format-13.gz.
  writeFileSync(file, gunzipSync(readFileSync(join(ROOT, 'test/durability/backup/backup-1.gz'))));
  await withRestored(file, { settings: ALL_PROTOCOLS, environment: clockOf('format-13.gz') }, async (broker) => {
    await expectContent(broker.url);
    await expectAccounts(broker.dataPath);
    await expectQueues(broker.portOf('amqp.tcp'));
    await expectRocketMq(broker.portOf('rocketmq.broker'));
  });
});

test('backup: a stored chain of the second format restores its base and its increment', async (context) => {
  const folder = backupFolder(context);
  // The base is of a broker that was restored from backup-1.gz. The increment adds a user with a role, and a stream with a record.
  for (const name of ['backup-2', 'backup-2-increment'])
    writeFileSync(join(folder, name), gunzipSync(readFileSync(join(ROOT, `test/durability/backup/${name}.gz`))));
  const options = { settings: [...ALL_PROTOCOLS, 'auth.anonymous=true'], environment: clockOf('format-13.gz') };
  await withRestored(join(folder, 'backup-2-increment'), options, async (broker) => {
    await expectContent(broker.url);
    await expectQueues(broker.portOf('amqp.tcp'));
    await expectRocketMq(broker.portOf('rocketmq.broker'));
    assert.deepEqual((await read(broker, 'user', 'show', 'with-role')).roles, ['sensors']);
    assert.match(await said(broker, 'stream', 'tail', 'later'), /after the base/);
  });
});

test('backup: a file keeps offsets and unflushed records, obeys its speed limit, and is refused when damaged', {
  skip,
}, async (context) => {
  const broker = await brokerWithHistory(context, '--flush', 'interval');
  const folder = backupFolder(context);
  const [file, target] = [join(folder, 'backup'), join(folder, 'data')];
  const consume = (from: BrokerProcess, count: number) =>
    kcat(from.portOf('kafka.tcp'), ['-G', 'billing', '-X', 'auto.offset.reset=earliest', '-c', `${count}`, 'history']);
  await consume(broker, 100);
  await publish(broker, COUNT, COUNT + 1);
  const beganMs = performance.now();
  const { bytes } = await read(broker, 'backup', file, '--rate', '10MiB/s');
  assert.ok(performance.now() - beganMs > 1800, 'copying and verifying take a second each');
  assert.deepEqual([statSync(file).size, statSync(file).mode & 0o777], [bytes, 0o600]);
  assert.match((await run(broker, 'backup', file)).err, /RMQ-1043 .* exists.*--overwrite/s);
  assert.match((await run(broker, 'backup', folder)).err, /is not a regular file/);
  assert.match((await run(broker, 'backup', join(folder, 'no', 'backup'))).err, /RMQ-1043 .*no such file or directory/);
  assert.match(await said(broker, 'audit', 'tail'), IS_CTL_REMOTE ? /by token \S+ +backup .* sent$/m : /control socket +backup .* sent$/m);
  // Two shards: the restored node has another number than the original.
  await withRestored(file, { settings: [...ALL_PROTOCOLS, 'runtime.shards=2'] }, async (restored) => {
    assert.deepEqual(await fetchAll(restored), numbersBelow(COUNT + 1));
    assert.deepEqual(await consume(restored, 1), [payloadOf(100)]);
  });

  const content = readFileSync(file);
  content[content.indexOf(payloadOf(2000))] ^= 1;
  writeFileSync(file, content);
  for (const flags of [['--dry-run'], []]) {
    const { code, err } = await runServer([`data_path=${target}`], 'restore', file, ...flags);
    assert.match(`${code} ${err}`, /^1 .*RMQ-1044 .*bytes \d+ to \d+, in segment \d+ of lane \d, do not match/s);
  }
  assert.deepEqual(readdirSync(target), []);

  const pipe = 'set -o pipefail; "$0" "$1/ctl.js" backup - --data-path "$2" | "$0" "$1/main.js" restore - --set "data_path=$3"';
  const { stdout } = await promisify(execFile)('bash', ['-c', pipe, process.execPath, join(ROOT, 'dist/src'), broker.dataPath, target]);
  assert.match(stdout, /^Restored into /m);
  assert.match((await runServer([`data_path=${target}`], 'restore', file)).err, /RMQ-1042 .* is not empty/);
});

test('backup: one runs at a time, and one that is cut off leaves nothing behind', async (context) => {
  const broker = await brokerWithHistory(context);
  const folder = backupFolder(context);
  const file = join(folder, 'backup');
  const first = readArchive(receiveBackup(broker.dataPath, new AbortController().signal), async () => {
    throw new Error((await run(broker, 'backup', file)).err);
  });
  await assert.rejects(first, /RMQ-1043 .*another backup is running/);
  await eventually('both have ended', () => broker.log.filter(({ event }) => event === 'backup.failed').length === 2, WAIT_MS);
  const { bytes } = await read(broker, 'backup', file);

  const slow = run(broker, 'backup', file, '--overwrite', '--rate', '256KiB', '--retry-for', '1s');
  await eventually(
    'it writes',
    () => readdirSync(folder).some((name) => name !== 'backup' && statSync(join(folder, name)).size > 0),
    WAIT_MS,
  );
  assert.equal(await broker.stop(), 0);
  assert.match((await slow).err, /RMQ-1043/);
  assert.equal((await run(broker, 'backup', file, '--overwrite')).code, 3);
  assert.deepEqual([readdirSync(folder), statSync(file).size], [['backup'], bytes]);
});

test('backup: goes to S3 with an increment, and comes back', { skip: skip || NO_S3 }, async (context) => {
  const { url, endpoint, accessKeyId, secretAccessKey, freshUrl, stop } = await startS3();
  context.after(stop);
  const access = [`endpoint=${endpoint}`, `access_key_id=${accessKeyId}`, `secret_access_key=${secretAccessKey}`].map(
    (it) => `storage.remote.${it}`,
  );
  const flags = access.flatMap((setting) => ['--set', setting]);
  const broker = await brokerWithHistory(context);
  await said(broker, 'backup', url, ...flags);
  assert.match((await run(broker, 'backup', url, ...flags)).err, /the folder is not empty/);
  assert.match((await runServer(access, 'restore', freshUrl(), '--dry-run')).err, /the object backup-00000001 is missing/);
  await publish(broker, COUNT, COUNT + 10);
  const increment = freshUrl();
  assert.ok((await read(broker, 'backup', increment, '--base', url, ...flags)).bytes < 200_000);
  await withRestored(increment, { settings: [...ALL_PROTOCOLS, ...access] }, async (restored) => {
    assert.deepEqual(await fetchAll(restored), numbersBelow(COUNT + 10));
  });
});

test('backup: has the objects of tiered and direct streams, even if they are deleted while it runs', { skip }, async (context) => {
  const folder = backupFolder(context);
  const storeAt = (name: string): string[] => {
    mkdirSync(join(folder, name), { recursive: true });
    return [...TIERING, `storage.remote.url=file://${folder}/${name}`];
  };
  const broker = await BrokerProcess.start(context, ...storeAt('old'), 'storage.remote.checkpoint_interval=1s');
  await createHistory(broker);
  await publish(broker, 0, COUNT);
  await untilEvicted(broker);
  await said(broker, 'stream', 'create', 'direct', '--partitions', '1', '--tier', 'direct');
  await kcat(broker.portOf('kafka.tcp'), ['-P', '-t', 'direct'], ['a', 'b']);

  const pieces: Uint8Array[] = [SIGNATURE];
  await readArchive(receiveBackup(broker.dataPath, new AbortController().signal), async ({ frame }) => {
    pieces.push(frame.head, frame.body);
    if (frame.kind !== 'header') return;
    for (const name of ['history', 'direct']) await said(broker, 'stream', 'delete', name, '--yes');
    await new Promise((resolve) => setTimeout(resolve, 6000)); // The grace periods pass.
  });
  await eventually(
    'the objects are deleted after the backup',
    async () => (await read(broker, 'storage', 'status')).expiredObjects === 0,
    WAIT_MS,
  );
  await broker.kill();

  const file = join(folder, 'backup');
  writeFileSync(file, Buffer.concat(pieces));
  const target = `data_path=${folder}/data`;
  assert.match((await runServer([target], 'restore', file)).err, /storage.remote.url is not set/);
  assert.match((await runServer([target, ...storeAt('old')], 'restore', file)).err, /has the objects of cluster .*new, empty folder/s);
  rmSync(join(folder, 'old'), { recursive: true });
  await withRestored(file, { settings: storeAt('new') }, async (restored) => {
    await expectHistory(restored);
    await kcat(restored.portOf('kafka.tcp'), ['-P', '-t', 'direct'], ['c']);
    assert.deepEqual(await kcat(restored.portOf('kafka.tcp'), ['-C', '-t', 'direct', '-e']), ['a', 'b', 'c']);
    assert.match(await said(restored, 'storage', 'verify'), /^OK/);
  });
});
