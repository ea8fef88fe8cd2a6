import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BrokerProcess } from '../../harness/broker-process.js';
import { WITH_AMQP } from '../../protocols/amqp/connections.js';
import { Disk, powerGate } from '../mounts.js';
import { countOf, seededRandom, unlessGiven } from '../run-options.js';
import { QueueLedger } from './ledger.js';
import { AmqpLoad } from './load.js';

const KILLS = countOf('AMQP_KILLS', 2);
const CUTS = countOf('AMQP_POWER_CUTS', 1);
const timeoutOf = (cycles: number): number => 300_000 + cycles * 30_000;

/** @param disk a crash cuts its power. Null: a crash is kill -9. */
async function crashUnderLoad(context: TestContext, cycles: number, disk: Disk | null): Promise<void> {
  const random = seededRandom();
  const broker = new BrokerProcess({ settings: WITH_AMQP, ...(disk === null ? {} : { dataPath: disk.dataPath }) });
  let ports: number[] = [];
  const load = new AmqpLoad(() => ports, random, false);
  context.diagnostic(`TEST_SEED=${random.seed}`);
  context.after(async () => {
    await broker.dispose();
    await load.close();
    disk?.dispose();
  });
  const start = async (): Promise<void> => {
    await broker.start();
    ports = [broker.portOf('amqp.tcp')];
  };
  disk?.mount();
  await start();
  await load.start();
  for (let cycle = 0; cycle < cycles; cycle += 1) {
    const cut = await disk?.armCut();
    await load.changeTopology();
    await load.progress();
    assert.deepEqual(
      broker.log.splice(0).filter(({ level }) => level === 'error' || level === 'fatal'),
      [],
    );
    ports = [];
    await cut?.(broker.pid);
    await broker.kill();
    await disk?.remount();
    broker.log.length = 0; // The process may have complained of a disk that was gone.
    broker.set(`runtime.shards=${cycle % 5 === 1 ? 2 : 3}`);
    await start();
    if (cycle % 10 === 9) process.stdout.write(`${cycle + 1} of ${cycles} crashes\n`);
  }
  await load.changeTopology();
  await load.progress();
  context.diagnostic(`${cycles} crashes: ${await load.finish()}`);
}

test(
  `amqp: after each of ${KILLS} kills no confirmed message is lost, no settled one returns, and the order holds`,
  {
    timeout: timeoutOf(KILLS),
  },
  (context) => crashUnderLoad(context, KILLS, null),
);

test(`amqp: the same holds after each of ${CUTS} power cuts`, {
  skip: unlessGiven('AMQP_POWER_CUTS'),
  timeout: timeoutOf(CUTS),
}, async (context) => {
  const why = await powerGate();
  if (why === false) await crashUnderLoad(context, CUTS, Disk.create());
  else context.skip(why);
});

test('amqp: the ledger of these tests sees losses, returns, repetitions and disorder', () => {
  const ledger = new QueueLedger('q', 'strict');
  for (const sequence of [0, 2, 1, 2]) ledger.onDelivered({ run: 1, sequence }, false);
  ledger.onAcknowledged(0);
  ledger.onSettled(0);
  ledger.onDelivered({ run: 1, sequence: 0 }, true);
  assert.deepEqual(ledger.faults, [
    'q: 1 came after 2',
    'q: 2 came again and was not marked as redelivered',
    'q: 0 came back after its settlement was committed',
  ]);
  assert.deepEqual(ledger.missingOf([0, 1, 3]), [1, 3]);
});
