import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { run } from '../clients/run-ctl.js';
import { HAS_KCAT } from '../cluster/faults/kcat-load.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually, pass } from '../resilience/deadline.js';
import { packData, unpackData } from './formats/archive.js';
import { TEST_DISK } from './run-options.js';
import { createHistory, fetchAll, listen, numbersBelow, publish, TIERING, untilEvicted, WAIT_MS } from './tiered-broker.js';

const ARCHIVE = fileURLToPath(new URL('../../../test/durability/formats/tiered/format-11.gz', import.meta.url));
const skip = !HAS_KCAT && 'kcat is not installed';
const COUNT = 900;
const FILTERS = { sleeper: 'history/#', worker: '$share/workers/history/#' };

/** The store is a folder of the data directory, so that an archive has both. */
function openBroker(context: TestContext): BrokerProcess {
  const dataPath = mkdtempSync(join(TEST_DISK, 'robustmq-tiered-'));
  mkdirSync(join(dataPath, 'store'));
  const lasting = ['mqtt.session_expiry_max=36500d', `storage.remote.url=file://${dataPath}/store`];
  const broker = new BrokerProcess({ dataPath, settings: [...TIERING, ...lasting] });
  context.after(() => broker.dispose().then(() => rmSync(dataPath, { recursive: true, force: true })));
  return broker;
}

async function expectNumbers(who: string, numbers: readonly number[], count: number): Promise<void> {
  await eventually(`${who} has all messages`, () => numbers.length >= count, WAIT_MS);
  assert.deepEqual(numbers, numbersBelow(count), who);
}

test('tiering: sessions, queues, replays, fetches and searches by time wait for a store that is away, and skip nothing', {
  skip,
}, async (context) => {
  const broker = openBroker(context);
  await broker.start();
  await createHistory(broker);
  for (const [clientId, filter] of Object.entries(FILTERS)) {
    const [client] = await listen(context, broker, clientId);
    await client.subscribeAsync(filter, { qos: 1 });
    await client.endAsync();
  }
  await publish(broker, 0, 100);
  await pass(20);
  const middleMs = Date.now() - 10;
  await publish(broker, 100, COUNT);
  await untilEvicted(broker);
  const isRemoved = (): boolean => broker.log.filter(({ event }) => event === 'journal.segment-rewritten').length >= 3;
  await eventually('only the footers of the evicted segments are left', isRemoved, WAIT_MS);
  await broker.kill();
  // With this variable the test makes the archive of the present format.
  if (process.env.TIERED_ARCHIVE) writeFileSync(process.env.TIERED_ARCHIVE, packData(broker.dataPath, ['store']));
  const store = join(broker.dataPath, 'store');
  renameSync(store, `${store}-away`);
  await broker.start();

  const [[, kept], [, shared], [replayer, replayed]] = [
    await listen(context, broker, 'sleeper'),
    await listen(context, broker, 'worker'),
    await listen(context, broker, 'replayer'),
  ];
  await replayer.subscribeAsync('$replay/earliest/history/#', { qos: 1 });
  await publish(broker, COUNT, COUNT + 1);
  const fetched = Promise.all([fetchAll(broker), fetchAll(broker, `s@${middleMs}`)]);
  await pass(2000);
  assert.deepEqual([kept, shared, replayed], [[], [], []], 'no later message passes the evicted ones');
  renameSync(`${store}-away`, store);

  await expectNumbers('the session', kept, COUNT + 1);
  await expectNumbers('the queue', shared, COUNT + 1);
  await expectNumbers('the replay', replayed, COUNT + 1);
  assert.deepEqual(await fetched, [numbersBelow(COUNT + 1), numbersBelow(COUNT + 1).slice(100)]);
  const exported = await run(broker, 'stream', 'export', 'history');
  assert.deepEqual([exported.code, exported.out.trimEnd().split('\n').length], [0, COUNT + 1], exported.err);
  await broker.stop();
  const verified = await run(broker, 'journal', 'verify');
  assert.equal(verified.code, 0, verified.out);
});

test('formats: evicted records of format 11 are read from their store', { skip }, async (context) => {
  const broker = openBroker(context);
  unpackData(readFileSync(ARCHIVE), broker.dataPath);
  await broker.start();
  assert.deepEqual(await fetchAll(broker), numbersBelow(COUNT));
  await expectNumbers('the session', (await listen(context, broker, 'sleeper'))[1], COUNT);
  assert.equal(JSON.parse(readFileSync(join(broker.dataPath, 'journal', 'shape.json'), 'utf8')).format, 22);
});
