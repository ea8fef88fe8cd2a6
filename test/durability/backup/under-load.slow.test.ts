import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeClient } from '../../../src/launcher/ctl/node-client.js';
import { receiveBackup } from '../../../src/launcher/ctl/receive-backup.js';
import type { ArchiveItem } from '../../../src/runtime/backup/archive.js';
import { readArchive } from '../../../src/runtime/backup/archive.js';
import { run, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import { eventually } from '../../resilience/deadline.js';
import { runServer } from '../restore-runs.js';
import { countOf } from '../run-options.js';
import { WAIT_MS } from '../tiered-broker.js';
import type { PortOf } from './chains.js';
import { Chains, expectChains } from './chains.js';
import { ALL_PROTOCOLS, backupFolder, withRestored } from './restored.js';

/* BACKUPS=50 npm test -- backup/under-load --test-timeout=3600000 */
const BACKUPS = countOf('BACKUPS', 3);

function expectRestored(file: string, owed: readonly number[]): Promise<void> {
  return withRestored(file, { settings: ALL_PROTOCOLS }, (restored) => expectChains((name) => restored.portOf(name), owed));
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

test('backup: the same holds for a cluster, also with a node down, and the restored node grows into a cluster again', async (context) => {
  const file = join(backupFolder(context), 'backup');
  const settings = ALL_PROTOCOLS.filter((setting) => !setting.startsWith('kafka'));
  const portsOf = async ({ dataPath }: ClusterNode): Promise<PortOf> => {
    const { listeners } = await new NodeClient(dataPath).status();
    return (listener) => Number(new URL(listeners.find(({ name }) => name === listener)?.url ?? '').port);
  };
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

    const leader = (await cluster.leaders())[0];
    const survivor = members.find((node) => node !== leader) ?? assert.fail();
    // A backup that nobody reads stays where it is.
    const stalled = receiveBackup(survivor.dataPath, new AbortController().signal);
    const killAtHeader = ({ frame }: ArchiveItem) => (frame.kind === 'header' ? leader.kill() : undefined);
    await assert.rejects(readArchive(stalled, killAtHeader), /lane \d+(: it was restarted or got another leader| does not answer)/);
    await eventually('a backup succeeds', async () => (await run(survivor, 'backup', file, '--overwrite')).code === 0, WAIT_MS);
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
