import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BrokerProcess } from '../../harness/broker-process.js';
import { Disk, powerGate } from '../mounts.js';
import { countOf, seededRandom, unlessGiven } from '../run-options.js';
import { LOAD_SETTINGS } from './load.js';
import { realLoad } from './real-load.js';

const KILLS = countOf('ROCKETMQ_KILLS', 2);
const CUTS = countOf('ROCKETMQ_POWER_CUTS', 1);
const timeoutOf = (cycles: number): number => 300_000 + cycles * 30_000;

/** @param disk a crash cuts its power. Null: a crash is kill -9. */
async function crashUnderLoad(context: TestContext, cycles: number, disk: Disk | null): Promise<void> {
  const random = seededRandom();
  const broker = new BrokerProcess({
    settings: [...LOAD_SETTINGS, 'rocketmq.broker.port=0'],
    ...(disk === null ? {} : { dataPath: disk.dataPath }),
  });
  let ports: number[] = [];
  const load = realLoad(() => ports, random);
  context.diagnostic(`TEST_SEED=${random.seed}`);
  context.after(async () => {
    ports = [];
    load.close();
    await broker.dispose();
    disk?.dispose();
  });
  disk?.mount();
  for (let cycle = 0; ; cycle += 1) {
    await broker.start();
    ports = [broker.portOf('rocketmq.broker')];
    if (cycle === 0) await load.start();
    const cut = cycle === cycles ? undefined : await disk?.armCut();
    await load.progress();
    assert.deepEqual(
      broker.log.filter(({ level }) => level === 'error' || level === 'fatal'),
      [],
    );
    if (cycle === cycles) break;
    ports = [];
    await cut?.(broker.pid);
    await broker.kill();
    await disk?.remount();
    broker.log.length = 0; // The process may have complained of a disk that was gone.
    broker.set(`runtime.shards=${cycle % 5 === 1 ? 2 : 3}`);
    if (cycle % 10 === 9) process.stdout.write(`${cycle + 1} of ${cycles} crashes\n`);
  }
  assert.deepEqual((await load.finish()).slice(0, 20), []);
  context.diagnostic(`${cycles} crashes: ${JSON.stringify(load.done)}`);
}

test(
  `rocketmq: after ${KILLS} kills nothing acknowledged is lost or returns, nothing rolled back is seen, and the order holds`,
  { timeout: timeoutOf(KILLS) },
  (context) => crashUnderLoad(context, KILLS, null),
);

test(`rocketmq: the same holds after ${CUTS} power cuts`, {
  skip: unlessGiven('ROCKETMQ_POWER_CUTS'),
  timeout: timeoutOf(CUTS),
}, async (context) => {
  const why = await powerGate();
  if (why === false) await crashUnderLoad(context, CUTS, Disk.create());
  else context.skip(why);
});
