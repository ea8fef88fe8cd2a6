import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { Cluster } from '../harness/cluster.js';
import { eventually, pass } from '../resilience/deadline.js';
import { TEST_DISK } from './run-options.js';
import { createHistory, publish, statusOf, TIERING, untilEvicted, WAIT_MS } from './tiered-broker.js';

const ORPHAN_GRACE_MS = 2000;

function partsIn(store: string): string[] {
  return readdirSync(join(store, 'parts'), { recursive: true, encoding: 'utf8' }).sort();
}

async function untilUploaded(broker: BrokerProcess): Promise<void> {
  await eventually('the records are uploaded', async () => (await statusOf(broker)).lagBytes === 0, WAIT_MS);
}

async function expectRecords(broker: BrokerProcess, count: number): Promise<void> {
  const verified = await run(broker, 'storage', 'verify');
  assert.equal(verified.code, 0, verified.out);
  assert.equal((await said(broker, 'stream', 'export', 'history')).trimEnd().split('\n').length, count);
}

/** Gives the broker records to upload and time to find orphans, and expects that it leaves the store alone. @returns its error. */
async function expectRefusal(broker: BrokerProcess, store: string): Promise<string> {
  const before = partsIn(store);
  await publish(broker, 5000, 5020);
  await pass(ORPHAN_GRACE_MS);
  await run(broker, 'storage', 'gc');
  await pass(ORPHAN_GRACE_MS);
  assert.deepEqual(partsIn(store), before);
  await eventually('the alarm is raised', () => broker.log.some(({ alarm }) => alarm === 'store-foreign'), WAIT_MS);
  return broker.log.find(({ event }) => event === 'storage.foreign')?.msg ?? assert.fail('the refusal is logged');
}

test('copied directory: the copy refuses the store, and the original keeps it through a crash and a move', async (context) => {
  const folder = mkdtempSync(join(TEST_DISK, 'robustmq-copied-'));
  const store = join(folder, 'store');
  mkdirSync(store);
  const settings = [...TIERING, 'alarms.hold=0', `storage.remote.url=file://${store}`];
  const brokers = ['original', 'copy', 'moved'].map((name) => new BrokerProcess({ dataPath: join(folder, name), settings }));
  const [original, copy, moved] = brokers;
  context.after(() => Promise.all(brokers.map((broker) => broker.dispose())).then(() => rmSync(folder, { recursive: true })));
  await original.start();
  await said(original, 'stream', 'create', 'history', '--filters', 'history/#', '--partitions', '1', '--tier', 'behind');
  await publish(original, 0, 600);
  await untilUploaded(original);
  await original.stop();
  cpSync(original.dataPath, copy.dataPath, { recursive: true });
  await original.start();
  await publish(original, 600, 900);
  await untilEvicted(original);

  await copy.start();
  const refusal = await expectRefusal(copy, store);
  const { localBytes } = await statusOf(copy);
  await said(copy, 'storage', 'evict');
  assert.equal((await statusOf(copy)).localBytes, localBytes);
  await copy.stop();

  await original.kill();
  renameSync(original.dataPath, moved.dataPath);
  await moved.start();
  await publish(moved, 900, 920);
  await untilUploaded(moved);
  await expectRecords(moved, 920);
  await moved.stop();
  const audit = join(moved.dataPath, 'audit');
  const audited = readdirSync(audit).map((file) => readFileSync(join(audit, file), 'utf8'));
  assert.deepEqual([/history/.test(audited.join()), /store-claims/.test(audited.join())], [true, false]);

  await copy.start();
  await expectRefusal(copy, store);
  const [, name, text] = /add the object (\S+) with the text (.+)$/.exec(refusal) ?? assert.fail(refusal);
  writeFileSync(join(store, name), text);
  await untilEvicted(copy);
  await expectRecords(copy, 640);
});

test('copied directory: every node of a copied cluster refuses the store, also one whose original has not run since', () =>
  Cluster.use('loopback', async (cluster) => {
    const store = join(cluster.folder, 'store');
    mkdirSync(store);
    const remote = TIERING.filter((setting) => setting.startsWith('storage.'));
    await cluster.startThree(undefined, () => [...remote, 'alarms.hold=0', `storage.remote.url=file://${store}`]);
    const nodes = cluster.members;
    const [first, second] = nodes;
    const swapWithCopies = async (): Promise<void> => {
      await Promise.all(nodes.filter(({ state }) => state === 'running').map((node) => node.kill()));
      for (const { dataPath } of nodes) {
        renameSync(dataPath, `${dataPath}-swapped`);
        renameSync(`${dataPath}-copy`, dataPath);
        renameSync(`${dataPath}-swapped`, `${dataPath}-copy`);
      }
      await Promise.all(nodes.map((node) => node.start()));
      await cluster.healthy();
    };
    await createHistory(first);
    await publish(first, 0, 40);
    await untilUploaded(first);
    await Promise.all(nodes.map((node) => node.stop()));
    for (const { dataPath } of nodes) cpSync(dataPath, `${dataPath}-copy`, { recursive: true });
    const newestClaim = (): number => Math.max(...readdirSync(join(store, 'claims/00000001')).map((name) => Number(name) || 0));
    const claimOfCopies = newestClaim();
    await Promise.all([first.start(), second.start()]);
    await eventually('the original has claimed the store again', () => newestClaim() > claimOfCopies + 1, WAIT_MS);
    const refusals = (): number[] => nodes.map(({ log }) => log.filter(({ event }) => event === 'storage.foreign').length);
    assert.deepEqual(refusals(), [0, 0, 0]);

    await swapWithCopies();
    await expectRefusal(first, store);
    await eventually('every node has refused the store', () => refusals().every((count) => count > 0), WAIT_MS);

    await swapWithCopies();
    await publish(first, 40, 80);
    await untilUploaded(first);
    await expectRecords(first, 80);
    assert.deepEqual(refusals(), [1, 1, 1]);
  }));
