import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { read, run, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { runRestore, runServer, untilCheckpointed } from '../restore-runs.js';
import { createHistory, publish, TIERING, untilEvicted, WAIT_MS } from '../tiered-broker.js';
import { backupFolder } from './restored.js';

async function hasAlarm(broker: BrokerProcess) {
  return /restore-paused/.test((await run(broker, 'alarm', 'list')).out);
}

test('restore: names what the copy would contact, and it contacts nothing until it is resumed', async (context) => {
  const folder = backupFolder(context);
  const file = join(folder, 'backup');
  const urlOf = (name: string): string => {
    mkdirSync(join(folder, name), { recursive: true });
    return `file://${folder}/${name}`;
  };
  const filesIn = (name: string): string[] => readdirSync(join(folder, name), { recursive: true, encoding: 'utf8' }).sort();
  const sinkOf = (name: string): object => ({ name, url: urlOf(name), filters: ['pay/#'], options: { linger: '100ms' } });
  const sinksOf = (...names: string[]): string => `connectors.sinks=${JSON.stringify(names.map(sinkOf))}`;
  const [oldStore, newStore] = ['old', 'new'].map((name) => `storage.remote.url=${urlOf(name)}`);
  let connections = 0;
  const remote = createServer((socket) => {
    connections += 1;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  context.after(() => remote.close());
  await once(remote, 'listening');
  const url = `mqtt://127.0.0.1:${(remote.address() as AddressInfo).port}`;
  const bridge = JSON.stringify({ name: 'cloud', url, topics: [{ filter: 'pay/#', direction: 'out' }] });

  const original = await BrokerProcess.start(context, ...TIERING, oldStore, sinksOf('filed'));
  for (const name of ['ledger', 'idle', 'unwanted'])
    await said(original, 'sink', 'create', name, '--to', urlOf(name), '--filter', 'pay/#', '--option', 'linger=100ms');
  await said(original, 'sink', 'pause', 'idle');
  await createHistory(original);
  await publish(original, 0, 20);
  await untilEvicted(original);
  await said(original, 'backup', file);
  await original.kill();
  const objects = filesIn('old');

  const copy = new BrokerProcess({ settings: [...TIERING, 'alarms.hold=0s', sinksOf('filed', 'added'), `mqtt.bridges=[${bridge}]`] });
  context.after(() => copy.dispose());
  const { out, err } = await runServer(copy.settings, 'restore', file, '--dry-run');
  const named = [...out.matchAll(/^(?:sink|bridge) +(\w+) +(?:file|mqtt):/gm)].map(([, name]) => name);
  assert.deepEqual(named.sort(), ['added', 'cloud', 'filed', 'ledger', 'unwanted'], out + err);
  assert.match((await runServer(copy.settings, 'restore', file, '--paused')).err, /--paused was removed in 0.12.*leave it out/);
  assert.match((await runServer([...copy.settings, newStore], 'restore', file)).out, /stay paused until/);

  // By mistake, the copy starts with the original's store.
  copy.set(oldStore);
  await copy.start();
  await said(copy, 'stream', 'delete', 'history', '--yes');
  await said(copy, 'mqtt', 'publish', 'pay/1', 'only a trial', '--qos', '1');
  const paused = async (...command: string[]): Promise<string[]> => {
    const rows: { name: string; state: string }[] = (await read(copy, ...command)).items;
    return rows
      .filter(({ state }) => state === 'paused')
      .map(({ name }) => name)
      .sort();
  };
  await eventually('the bridge is paused', async () => (await paused('node', 'bridges')).length === 1, WAIT_MS);
  await eventually(
    'the store is refused',
    async () => /belongs to cluster/.test((await run(copy, 'storage', 'status', '-o', 'json')).out),
    WAIT_MS,
  );
  assert.deepEqual(await paused('sink', 'list'), ['added', 'filed', 'idle', 'ledger', 'unwanted']);
  await said(copy, 'sink', 'pause', 'unwanted');
  const resumed = ['added', 'filed', 'ledger'];
  assert.deepEqual([connections, resumed.flatMap(filesIn)], [0, []]);

  await eventually('the alarm is raised', () => hasAlarm(copy), WAIT_MS);
  await said(copy, 'node', 'resume', '--yes');
  await eventually('the alarm ends', async () => !(await hasAlarm(copy)), WAIT_MS);
  await eventually('all go on', () => connections > 0 && resumed.every((name) => filesIn(name).length > 0), WAIT_MS);
  assert.deepEqual(await paused('sink', 'list'), ['idle', 'unwanted']);
  await copy.stop();
  assert.deepEqual(filesIn('old'), objects);
});

test("restore: from the original's store it pauses the connectors too, and takes the key for their secrets", async (context) => {
  const folder = backupFolder(context);
  const [store, archive, token] = ['store', 'archive', 'token'].map((name) => join(folder, name));
  for (const path of [store, archive]) mkdirSync(path);
  writeFileSync(token, 'a-token');
  const settings = [...TIERING, `storage.remote.url=file://${store}`, 'storage.remote.checkpoint_interval=1s', 'alarms.hold=0s'];
  const original = await BrokerProcess.start(context, ...settings);
  await said(original, 'sink', 'create', 'ledger', '--to', `file://${archive}`, '--filter', 'pay/#');
  await said(original, 'secret', 'set', 'token', '--file', token);
  await createHistory(original);
  await publish(original, 0, 20);
  await untilCheckpointed(() => read(original, 'storage', 'status'));
  await original.kill();

  const copy = new BrokerProcess({ settings });
  context.after(() => copy.dispose());
  const trial = await runRestore(copy.settings, '--dry-run');
  assert.deepEqual([trial.code, /^secret +token$/m.test(trial.out)], [1, true], trial.out + trial.err);
  const { code, out, err } = await runRestore(copy.settings, '--key-file', join(original.dataPath, 'secrets', 'encryption-key'));
  assert.deepEqual([code, /Decrypted the stored secrets \(1\).*stay paused.*sink +ledger/s.test(out)], [0, true], out + err);
  await copy.start();
  assert.equal((await read(copy, 'secret', 'status')).fault, null);
  assert.equal((await read(copy, 'sink', 'show', 'ledger')).state, 'paused');
  await eventually('the alarm is raised', () => hasAlarm(copy), WAIT_MS);
  assert.match(await said(copy, 'node', 'resume', '--yes'), /resumed sink "ledger"/);
});
