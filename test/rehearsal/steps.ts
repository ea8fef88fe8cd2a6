import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConnectionOptions, connect } from 'node:tls';
import { LEVEL_MAX } from '../../src/base/features.js';
import type { SeededRandom } from '../../src/base/random.js';
import { startKafkaConsumer } from './applications.js';
import { deviceOf } from './fleet.js';
import { Account } from './ledger.js';
import type { Machine } from './machine.js';
import type { Site } from './site.js';
import type { Traffic } from './traffic.js';
import { report, until } from './waiting.js';

export interface Stage {
  readonly site: Site;
  readonly traffic: Traffic;
  readonly random: SeededRandom;
  /** The package of this checkout. */
  readonly currentTarball: string;
}

/** MQTT, MQTT over WebSocket, Kafka, AMQP, RocketMQ's name server and broker, and the dashboard. */
const CLIENT_PORTS = [8883, 8084, 9093, 5671, 9876, 10911, 58080];
const NODE_PORTS = [1228, 1238];
/** A disk must be full for 30 seconds before the cluster moves lanes off it. */
const FULL_DISK_MS = 35_000;

/** What happens to the cluster while it serves. After each step it must be healthy and serve again. */
export const STEPS: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  upgrade,
  certificates: renewCertificates,
  partitions: addPartitions,
  kill: killNode,
  'full-disk': fillDisk,
  'fourth-node': addNode,
  restore: restoreBackup,
};

/** Follows "Upgrade a cluster" in docs/upgrades.md. */
async function upgrade({ site, traffic, currentTarball }: Stage): Promise<void> {
  for (const machine of site.members) {
    await machine.stop();
    await machine.install(currentTarball);
    await machine.start();
    await site.healthy();
    await traffic.expectService();
    report(`${machine.name} is upgraded`);
  }
  await until('the feature level has risen', async () => {
    const { level } = JSON.parse(await site.members[0].ctl('cluster', 'status', '-o', 'json'));
    return level === LEVEL_MAX ? [] : [`it is ${level}`];
  });
  await traffic.fleet.enrol(traffic.fleet.size);
}

/** The files are replaced, without a reload or a restart. */
async function renewCertificates({ site }: Stage): Promise<void> {
  const issued = site.members.map((machine) => site.issueCertificates(machine));
  const faultOf = async ({ name, address }: Machine, port: number, options: ConnectionOptions, wanted: string): Promise<string[]> => {
    const serial = await serialAt({ ...options, host: address, port }).catch((error: Error) => error.message);
    return serial === new X509Certificate(wanted).serialNumber ? [] : [`${name}:${port} has ${serial}`];
  };
  await until('every port has the new certificate', async () => {
    const faults = site.members.flatMap((machine, at) => [
      ...CLIENT_PORTS.map((port) => faultOf(machine, port, { ca: site.ca }, issued[at].server)),
      ...NODE_PORTS.map((port) => faultOf(machine, port, site.nodeCredentials(), issued[at].node)),
    ]);
    return (await Promise.all(faults)).flat();
  });
}

function serialAt(options: ConnectionOptions): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(options, () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.end();
    });
    socket.on('error', reject);
  });
}

/** Both streams grow: that of the readings, and the built-in one, in which commands wait for the sleeping devices. */
async function addPartitions(stage: Stage): Promise<void> {
  await anyMember(stage).ctl('stream', 'change', 'readings', '--partitions', '16');
  await anyMember(stage).ctl('stream', 'change', 'mqtt', '--partitions', '64');
}

async function killNode(stage: Stage): Promise<void> {
  const machine = anyMember(stage);
  await machine.kill();
  await stage.traffic.expectService();
  report(`the cluster serves without ${machine.name}`);
  await machine.start();
}

async function fillDisk(stage: Stage): Promise<void> {
  const machine = anyMember(stage);
  await machine.fillDisk();
  await sleep(FULL_DISK_MS);
  await stage.traffic.expectService();
  report(`the cluster serves while the disk of ${machine.name} is full`);
  machine.freeDisk();
}

async function addNode(stage: Stage): Promise<void> {
  const { site } = stage;
  const [machine, member] = [site.machines[3], anyMember(stage)];
  await site.prepareNode(machine, member.tarball);
  await machine.start();
  await machine.ctl('cluster', 'join', `${member.address}:1228`, '--token-file', 'cluster.token');
  site.members.push(machine);
}

/** A trial restore on another machine must have all that was acknowledged before the backup, and must not write to the database. */
async function restoreBackup(stage: Stage): Promise<void> {
  const { site, currentTarball } = stage;
  const { fleet } = stage.traffic;
  const [machine, backup] = [site.machines[4], join(site.folder, 'cluster.backup')];
  const [readings, commands] = [[...fleet.readings.acknowledged], [...fleet.commands.acknowledged]];
  await anyMember(stage).ctl('backup', backup);
  const waiting = commands.filter((id) => fleet.obeyed.countOf(id) === 0);
  assert.ok(waiting.length > 0, 'commands wait for sleeping devices');
  await site.prepareSingleNode(machine, currentTarball);
  await machine.server('restore', backup, machine.settingsPath);
  await machine.start();
  const consumer = startKafkaConsumer('the consumer of the restored log', 'trial', [machine], site);
  await fleet.collect([...new Set(waiting.map(deviceOf))], waiting, [machine], new Account('the restored fleet'));
  await until('the restored log is read', () => fleet.readings.faultsOf(consumer.account, readings));
  consumer.kill();
  await machine.stop();
  report(`the restored node has ${readings.length} readings and ${waiting.length} waiting commands`);
}

function anyMember({ site, random }: Stage): Machine {
  return site.members[random.below(site.members.length)];
}
