import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { NodeProcess } from '../../../bench/macro/journal/node-process.js';
import { ctlAt, TOKEN } from '../../harness/cluster-node.js';
import { freePort } from '../../harness/free-port.js';
import { fillQueues } from './amqp-content.js';
import { packData } from './archive.js';
import { fillConnectors } from './connector-content.js';
import { fill, fillAccounts } from './content.js';
import { FLEET_SETTINGS, fillFleet } from './fleet-content.js';
import { fillKafka } from './kafka-content.js';
import { fillKept, KEPT_SETTINGS } from './kept-content.js';
import { fillRocketMq } from './rocketmq-content.js';

/*
  Makes the archive of a format: what a version has on the disk when it is killed.

    node dist/test/durability/formats/make.js [--member] [--amqp] [--rocketmq] [--connectors] [--kafka] [--fleet] [--kept] [--closed] OTHER/dist/src/main.js format-N.gz

  With --member the node is a member of a cluster. It is the last member, so that the archive opens without other nodes.
  With --amqp it also gets queues, which needs version 0.6 or later. With --rocketmq it gets consumer groups and held messages (0.7).
  With --connectors it gets a sink, a rule, a schema and a secret (0.9). With --kafka it gets a topic with blocks of partitions (0.11).
  With --fleet it gets sleeping sessions, and with --kept a kept record and a stream with a priority (0.11).
  With --closed it has had a user, so that anonymous access has ended (0.12).
*/
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    member: { type: 'boolean', default: false },
    amqp: { type: 'boolean', default: false },
    rocketmq: { type: 'boolean', default: false },
    connectors: { type: 'boolean', default: false },
    kafka: { type: 'boolean', default: false },
    kept: { type: 'boolean', default: false },
    closed: { type: 'boolean', default: false },
    fleet: { type: 'boolean', default: false },
  },
});
const [main, file] = positionals.map((path) => resolve(path));
const newDataPath = (): string => mkdtempSync(join(tmpdir(), 'robustmq-format-'));
const clusterSettings = async (): Promise<[grpcPort: number, settings: string[]]> => {
  const port = await freePort();
  return [port, [`grpc.port=${port}`, `metadata.token=${TOKEN}`, 'cluster.port=0', 'kafka.tcp.port=0']];
};

/** Lets a second node join and leave. */
async function becomeMember(dataPath: string, grpcPort: number): Promise<void> {
  const guestPath = newDataPath();
  // One shard: nothing of the guest is in the archive.
  const guest = await NodeProcess.startFrom(main, guestPath, 'runtime.shards=1', 'node.id=guest', ...(await clusterSettings())[1]);
  try {
    await ctlAt(guestPath, 'cluster', 'join', `127.0.0.1:${grpcPort}`, '--token', TOKEN);
    await ctlAt(dataPath, 'cluster', 'leave', 'guest', '--yes');
  } finally {
    await guest.end('SIGKILL');
    rmSync(guestPath, { recursive: true });
  }
}

const dataPath = newDataPath();
const [grpcPort, settings] = values.member ? await clusterSettings() : [0, []];
const amqpPort = await freePort();
if (values.amqp) settings.push('amqp.tcp.enabled=true', `amqp.tcp.port=${amqpPort}`);
const rocketMqPort = await freePort();
if (values.rocketmq) settings.push('rocketmq.broker.enabled=true', `rocketmq.broker.port=${rocketMqPort}`);
const kafkaPort = await freePort();
if (values.kafka) settings.push('kafka.tcp.enabled=true', `kafka.tcp.port=${kafkaPort}`);
if (values.fleet) settings.push(...FLEET_SETTINGS);
if (values.kept) settings.push(...KEPT_SETTINGS);
// One shard: the archive stays small.
const node = await NodeProcess.startFrom(main, dataPath, 'runtime.shards=1', ...settings);
try {
  if (values.member) await becomeMember(dataPath, grpcPort);
  await fill(`mqtt://127.0.0.1:${node.port}`);
  if (values.amqp) await fillQueues(amqpPort);
  if (values.rocketmq) await fillRocketMq(rocketMqPort);
  if (values.connectors) await fillConnectors(dataPath);
  if (values.kafka) await fillKafka(kafkaPort);
  if (values.fleet) await fillFleet(`mqtt://127.0.0.1:${node.port}`);
  if (values.kept) await fillKept(`mqtt://127.0.0.1:${node.port}`, dataPath);
  await fillAccounts(dataPath);
  if (values.closed) {
    await ctlAt(dataPath, 'user', 'add', 'former', '--no-password');
    await ctlAt(dataPath, 'user', 'delete', 'former', '--yes');
  }
} finally {
  await node.end('SIGKILL');
}
writeFileSync(file, packData(dataPath));
rmSync(dataPath, { recursive: true });
