import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { read, said } from '../clients/run-ctl.js';
import { HAS_KCAT } from '../cluster/faults/kcat-load.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';
import { kcat, runRestore, untilCheckpointed } from './restore-runs.js';
import { TEST_DISK } from './run-options.js';
import { createHistory, fetchAll, listen, numbersBelow, payloadOf, publish, TIERING, WAIT_MS } from './tiered-broker.js';

const skip = !HAS_KCAT && 'kcat is not installed';
const COUNT = 400;

test('restore: an erased broker gets its records, offsets and users back, and can be restored again', { skip }, async (context) => {
  const top = mkdtempSync(join(TEST_DISK, 'robustmq-restore-'));
  const [dataPath, store] = [join(top, 'data'), join(top, 'store')];
  mkdirSync(store);
  const remote = [`storage.remote.url=file://${store}`, 'storage.remote.checkpoint_interval=1s'];
  const broker = new BrokerProcess({ dataPath, settings: [...TIERING, ...remote, 'auth.anonymous=true'] });
  context.after(() => broker.dispose().then(() => rmSync(top, { recursive: true, force: true })));
  const settings = [...remote, `data_path=${dataPath}`, 'runtime.shards=3'];
  const checkpointed = (): Promise<void> => untilCheckpointed(() => read(broker, 'storage', 'status'));
  const consume = (group: string, ...args: string[]): Promise<string[]> =>
    kcat(broker.portOf('kafka.tcp'), ['-G', group, '-X', 'auto.offset.reset=earliest', ...args]);
  const erase = (): Promise<void> => broker.kill().then(() => rmSync(dataPath, { recursive: true }));

  await broker.start();
  await createHistory(broker);
  await said(broker, 'stream', 'create', 'local', '--partitions', '1');
  await publish(broker, 0, COUNT);
  await kcat(broker.portOf('kafka.tcp'), ['-P', '-t', 'local'], ['a', 'b']);
  await Promise.all([consume('billing', '-c', '100', 'history'), consume('audit', '-c', '2', 'local')]);
  writeFileSync(join(top, 'password'), 'a long password');
  const catalogues = join(store, 'checkpoints', 'catalogue');
  const addUser = async (name: string) => {
    await said(broker, 'user', 'add', name, '--password-file', join(top, 'password'));
    await checkpointed();
    const files = readdirSync(catalogues).sort();
    const file = files.findLast((it) => !it.endsWith('.tmp')) ?? '';
    return { file, bytes: readFileSync(join(catalogues, file)) };
  };
  const [older, newest] = [await addUser('alice'), await addUser('bob')];
  assert.match(await said(broker, 'storage', 'status'), /^Checkpoint +\d.* old$/m);
  assert.match((await runRestore(settings)).err, /RMQ-1004/);
  await broker.kill();
  assert.match((await runRestore(settings)).err, /RMQ-1042 .* is not empty/);

  await erase();
  // Each renewal of the broker's claim to the store adds a checkpoint, so only these two are left there.
  for (const file of readdirSync(catalogues)) rmSync(join(catalogues, file));
  writeFileSync(join(catalogues, older.file), older.bytes);
  writeFileSync(join(catalogues, newest.file), newest.bytes.subarray(0, 50));
  const refused = await runRestore(settings);
  assert.deepEqual([refused.code, /cannot be used.*pass --skip-missing/s.test(refused.err)], [1, true], refused.err);
  await erase();
  const dry = await runRestore(settings, '--skip-missing', '--dry-run', '-o', 'json');
  const { users, offsets, movedOffsets, streams } = JSON.parse(dry.out);
  assert.deepEqual([users, offsets, movedOffsets, streams[0].records], [1, 2, 1, COUNT]);
  assert.deepEqual([existsSync(dataPath), readdirSync(join(store, 'identity'))], [false, ['00000001']]);
  const { code, out, err } = await runRestore(settings, '--skip-missing');
  assert.equal(code, 0, err);
  assert.match(out, new RegExp(`^history +0 +0 to ${COUNT - 1} +0 `, 'm'));
  assert.ok(out.includes(`warning: The checkpoint checkpoints/catalogue/${newest.file} cannot be used`), out);

  await broker.start();
  assert.match(await said(broker, 'user', 'list'), /alice/);
  await publish(broker, COUNT, COUNT + 1);
  const [replayer, replayed] = await listen(context, broker, 'replayer');
  await replayer.subscribeAsync('$replay/earliest/history/#', { qos: 1 });
  await eventually('the replay is complete', () => replayed.length > COUNT, WAIT_MS);
  assert.deepEqual(replayed, numbersBelow(COUNT + 1));
  await kcat(broker.portOf('kafka.tcp'), ['-P', '-t', 'local'], ['c', 'd', 'e']);
  const next = await Promise.all([consume('billing', '-c', '1', 'history'), consume('audit', '-c', '1', 'local')]);
  assert.deepEqual(next, [[payloadOf(100)], ['c']]);

  await checkpointed();
  await erase();
  // Two shards: the restored node has another number than the lost one.
  assert.equal((await runRestore([...settings, 'runtime.shards=2'])).code, 0);
  await broker.start();
  assert.deepEqual(await fetchAll(broker), numbersBelow(COUNT + 1));
  assert.match(await said(broker, 'storage', 'verify'), /^OK/);
});
