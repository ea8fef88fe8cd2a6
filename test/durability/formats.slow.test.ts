import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type Finding, isDamage } from '../../src/journal/verify/findings.js';
import { verifyLane } from '../../src/journal/verify/verify-lane.js';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess, brokerFolder } from '../harness/broker-process.js';
import { WITH_AMQP } from '../protocols/amqp/connections.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';
import { eventually } from '../resilience/deadline.js';
import { expectQueues } from './formats/amqp-content.js';
import { clockOf, unpackData } from './formats/archive.js';
import { expectConnectors } from './formats/connector-content.js';
import { expectAccounts, expectContent } from './formats/content.js';
import { expectFleet } from './formats/fleet-content.js';
import { expectKafka } from './formats/kafka-content.js';
import { expectKept } from './formats/kept-content.js';
import { expectRocketMq } from './formats/rocketmq-content.js';
import { NEEDS_ROOT } from './full-lane.js';
import { mountSmall } from './mounts.js';

const ARCHIVES = fileURLToPath(new URL('../../../test/durability/formats/', import.meta.url));
const MAKE = fileURLToPath(new URL('./formats/make.js', import.meta.url));
const MAIN = fileURLToPath(new URL('../../src/main.js', import.meta.url));
const WITH_KAFKA = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0'];

async function expectWhole(context: TestContext, archive: string, format: number, environment = {}): Promise<void> {
  const dataPath = brokerFolder(context, 'format');
  unpackData(readFileSync(archive), dataPath);
  const damage: Finding[] = [];
  const journal = join(dataPath, 'journal');
  for (const lane of readdirSync(journal).filter((entry) => entry.startsWith('lane-')))
    await verifyLane(join(journal, lane), (finding) => isDamage(finding) && damage.push(finding));
  assert.deepEqual(damage, []);
  const broker = new BrokerProcess({ dataPath, environment, settings: [...WITH_AMQP, ...WITH_ROCKETMQ, ...WITH_KAFKA] });
  context.after(() => broker.dispose());
  await broker.start();
  if (format >= 22) {
    await assert.rejects(RawClient.connect(context, broker.url), /CONNACK says 134/, 'anonymous access has ended');
    await broker.stop();
    broker.set('auth.anonymous=true');
    await broker.start();
  }
  await expectContent(broker.url);
  if (format >= 5) await expectAccounts(dataPath);
  if (format >= 12) await expectQueues(broker.portOf('amqp.tcp'));
  if (format >= 13) await expectRocketMq(broker.portOf('rocketmq.broker'));
  if (format >= 14) await expectConnectors(context, dataPath, format);
  if (format >= 18) await expectKafka(broker.portOf('kafka.tcp'));
  if (format >= 19) await expectFleet(broker.url);
  if (format >= 20) await expectKept(broker.url, dataPath);
  assert.deepEqual(broker.alarms(), []);
  const shape = JSON.parse(readFileSync(join(journal, 'shape.json'), 'utf8'));
  if (shape.member === undefined) assert.ok(shape.groupLanes > 1, 'the one lane was split');
  assert.equal(shape.format, 22, 'older versions keep their hands off');
}

for (const name of readdirSync(ARCHIVES).filter((file) => file.endsWith('.gz')))
  test(`formats: what a version stored that was killed opens whole (${name})`, (context) =>
    expectWhole(context, join(ARCHIVES, name), Number(/\d+/.exec(name)?.[0]), clockOf(name)));

test('formats: an archive of this version can be made, and opens', async (context) => {
  const archive = join(brokerFolder(context, 'format'), 'this.gz');
  await promisify(execFile)(process.execPath, [
    MAKE,
    '--amqp',
    '--rocketmq',
    '--connectors',
    '--kafka',
    '--fleet',
    '--kept',
    '--closed',
    MAIN,
    archive,
  ]);
  await expectWhole(context, archive, 22);
});

test('formats: a migration that finds the disk full says so, and works when there is room', { skip: NEEDS_ROOT }, async (context) => {
  const mount = mountSmall(context, 128);
  const [dataPath, filler] = [join(mount, 'data'), join(mount, 'filler')];
  unpackData(readFileSync(join(ARCHIVES, 'format-8.gz')), dataPath);
  const { bavail, bsize } = statfsSync(mount);
  // Enough to begin the files of the lanes that three shards add, and not to finish them.
  writeFileSync(filler, Buffer.alloc(bavail * bsize - 64 * 1024));
  const broker = new BrokerProcess({ dataPath, environment: clockOf('format-8.gz') });
  try {
    await assert.rejects(broker.start(), /ended with 1 /);
    await eventually('it has said why', () => /RMQ-1019 .*nothing is lost/.test(broker.tail()));
    rmSync(filler);
    await broker.start();
    await expectContent(broker.url);
  } finally {
    await broker.dispose(); // Before the disk is unmounted.
  }
});
