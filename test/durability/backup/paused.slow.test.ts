import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { read, run, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { runServer } from '../restore-runs.js';
import { createHistory, publish, TIERING, untilEvicted, WAIT_MS } from '../tiered-broker.js';
import { backupFolder } from './restored.js';

test('restore: names what the copy would contact, and with --paused it contacts nothing until it is resumed', async (context) => {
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

  const copy = new BrokerProcess({ settings: [...TIERING, sinksOf('filed', 'added'), `mqtt.bridges=[${bridge}]`] });
  context.after(() => copy.dispose());
  const { out, err } = await runServer(copy.settings, 'restore', file, '--dry-run');
  const named = [...out.matchAll(/^(?:sink|bridge) +(\w+) +(?:file|mqtt):/gm)].map(([, name]) => name);
  assert.deepEqual(named.sort(), ['added', 'cloud', 'filed', 'ledger', 'unwanted'], out + err);
  assert.match(out, /restore with --paused/);
  assert.match((await runServer([...copy.settings, oldStore], 'restore', file, '--paused')).err, /is the store of the original/);
  assert.match((await runServer([...copy.settings, oldStore], 'restore', '--from-store', '--paused')).err, /takes the store away/);
  assert.match((await runServer([...copy.settings, newStore], 'restore', file, '--paused')).out, /stay paused until/);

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

  await said(copy, 'node', 'resume', '--yes');
  await eventually('all go on', () => connections > 0 && resumed.every((name) => filesIn(name).length > 0), WAIT_MS);
  assert.deepEqual(await paused('sink', 'list'), ['idle', 'unwanted']);
  await copy.stop();
  assert.deepEqual(filesIn('old'), objects);
});
