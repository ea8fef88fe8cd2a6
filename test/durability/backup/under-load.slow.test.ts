import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeClient } from '../../../src/launcher/ctl/node-client.js';
import { read, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { eventually } from '../../resilience/deadline.js';
import { runServer } from '../restore-runs.js';
import { countOf } from '../run-options.js';
import { publish, WAIT_MS } from '../tiered-broker.js';
import type { PortOf } from './chains.js';
import { Chains, expectChains } from './chains.js';
import { disturbedBackup } from './interrupted.js';
import { ALL_PROTOCOLS, backupFolder, withRestored } from './restored.js';

/* BACKUPS=50 npm test -- backup/under-load --test-timeout=3600000 */
const BACKUPS = countOf('BACKUPS', 3);

function expectRestored(file: string, owed: readonly number[]): Promise<void> {
  return withRestored(file, { settings: ALL_PROTOCOLS }, (restored) => expectChains((name) => restored.portOf(name), owed));
}

/** The lane with most of the data moves to another node during the backup, and that node is killed later. @returns what is owed. */
async function backUpWhileLeadersChange(cluster: Cluster, chains: Chains, file: string): Promise<number[]> {
  const [own] = cluster.members;
  await said(own, 'stream', 'create', 'history', '--filters', 'history/#', '--partitions', '1', '--compression', 'uncompressed');
  await publish(own, 0, 2500);
  const owed = await chains.during(async () => {});
  const { bytes: wholeBytes } = await read(own, 'backup', `${file}-whole`);
  const lane: number = (await read(own, 'stream', 'describe', 'history')).partitions[0].shard;
  const leaderName = async (): Promise<string | null> => (await own.lanes()).lanes[lane].leader;
  const leader = await leaderName();
  const next = cluster.members.find((node) => node !== own && node.name !== leader) ?? assert.fail();
  const move = async (): Promise<void> => {
    assert.equal((await read(next, 'backup-status')).running.node, own.name);
    await said(own, 'ask', 'cluster-move', JSON.stringify({ lane, to: next.name }));
    await eventually('the lead moves', async () => (await leaderName()) === next.name, WAIT_MS);
  };
  const disturbances = [
    { afterBytes: 2 * 2 ** 20, run: move },
    { afterBytes: 7 * 2 ** 20, run: () => next.kill() },
  ];
  const { resumes, bytes } = await disturbedBackup(own, file, null, ...disturbances);
  assert.ok(resumes >= 2 && bytes < wholeBytes + 5 * 2 ** 20, `${resumes} resumes, ${bytes} bytes instead of ${wholeBytes}`);
  return owed;
}

test(`backup: ${BACKUPS} backups under load each restore one moment, with all that any protocol had acknowledged`, async (context) => {
  const broker = await BrokerProcess.start(context, ...ALL_PROTOCOLS);
  const file = join(backupFolder(context), 'backup');
  const chains = new Chains((name) => broker.portOf(name));
  await chains.prepare();
  for (let round = 0; round < BACKUPS; round += 1)
    await expectRestored(file, await chains.during(() => said(broker, 'backup', file, '--overwrite')));
  const cleaned = broker.log.filter(({ event }) => event.startsWith('journal.segment-re')).length;
  context.diagnostic(`${chains.total} messages, ${cleaned} segments removed or rewritten`);
  assert.deepEqual(broker.alarms(), []);
});

test('backup: the same holds for a cluster, also if a leader moves or dies, and the restored node grows into a cluster again', async (context) => {
  const file = join(backupFolder(context), 'backup');
  const settings = ALL_PROTOCOLS.filter((setting) => !setting.startsWith('kafka'));
  const portsOf = async ({ dataPath }: ClusterNode): Promise<PortOf> => {
    const { listeners } = await new NodeClient(dataPath).status();
    return (listener) => Number(new URL(listeners.find(({ name }) => name === listener)?.url ?? '').port);
  };
  const resumed = `${file}-resumed`;
  let owed: number[] = [];
  await Cluster.use('loopback', async (cluster) => {
    await cluster.startThree(undefined, () => settings);
    const { members } = cluster;
    const chains = new Chains(await portsOf(members[0]));
    await chains.prepare();
    for (let round = 0; round < BACKUPS; round += 1) {
      owed = await chains.during(() => said(members[round % members.length], 'backup', file, '--overwrite'));
      await expectRestored(file, owed);
    }
    context.diagnostic(`${chains.total} messages`);

    owed = await backUpWhileLeadersChange(cluster, chains, resumed);
    await expectRestored(resumed, owed);
    const survivor = members.find(({ isRunning }) => isRunning) ?? assert.fail();
    await said(survivor, 'backup', file, '--overwrite', '--base', resumed);
  });

  await Cluster.use('loopback', async (cluster) => {
    await cluster.add(async (node) => {
      const { code, err } = await runServer(node.settings, 'restore', file);
      assert.equal(code, 0, err);
    });
    const joined = await cluster.add(async (node) => void node.settings.push(...settings));
    await cluster.healthy();
    await expectChains(await portsOf(joined), owed);
  });
});
