import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { read, run, said } from '../clients/run-ctl.js';
import { HAS_KCAT } from '../cluster/faults/kcat-load.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';
import { NO_S3 } from '../storage/objects/servers.js';
import { ALL_PROTOCOLS, backupFolder, withRestored } from './backup/restored.js';
import { isAlarmed, startBehindProxy } from './proxied-store.js';
import { fetchLines, numbersBelow, publish, statusOf, untilEvicted, WAIT_MS } from './tiered-broker.js';

const skip = !HAS_KCAT && 'kcat is not installed';
const PAYLOAD_BYTES = 512;
/** More than a segment. */
const STEP = 3000;

/** Hexadecimal digits shrink to a little more than half, so the compressed records still fill several files. */
const payloadOf = (number: number): string => hash('shake256', String(number), { outputLength: PAYLOAD_BYTES / 2 });

async function expectRecords(broker: BrokerProcess, count: number): Promise<void> {
  assert.deepEqual(await fetchLines(broker), numbersBelow(count).map(payloadOf));
}

async function isCompressed(broker: BrokerProcess): Promise<boolean> {
  const { streamsBytes, uncompressedBytes } = await read(broker, 'journal', 'usage');
  return streamsBytes < uncompressedBytes * 0.7;
}

test('compressed history: uploads that a store loses or changes are repeated, and changed downloads reach no reader', {
  skip: skip || NO_S3,
}, async (context) => {
  const [broker, proxy] = await startBehindProxy(context);
  let count = 0;
  for (const mode of ['lost-put', 'flipped-put'] as const) {
    const before = await statusOf(broker);
    proxy.mode = mode;
    await publish(broker, count, count + STEP, payloadOf);
    count += STEP;
    await eventually(`an alarm about ${mode}`, () => isAlarmed(broker), WAIT_MS);
    await said(broker, 'storage', 'evict');
    assert.equal((await statusOf(broker)).objects, before.objects);
    proxy.mode = 'pass';
    await untilEvicted(broker);
    await eventually(`the end of the alarm about ${mode}`, () => !isAlarmed(broker), WAIT_MS);
  }
  const { remoteBytes } = await read(broker, 'storage', 'status');
  assert.ok(remoteBytes > 0 && remoteBytes < count * PAYLOAD_BYTES * 0.7, `the store has compressed records: ${remoteBytes} bytes`);

  let rangesAsked = 0;
  proxy.before = ({ range }) => {
    if (range !== null) rangesAsked += 1;
    if (rangesAsked > 3) proxy.mode = 'pass';
  };
  proxy.mode = 'flipped-get';
  await expectRecords(broker, count);
  assert.ok(rangesAsked > 3);
});

test('compressed history: backups restore all records if segments are rewritten during them and between them', {
  skip,
}, async (context) => {
  const count = 4 * STEP;
  const broker = await BrokerProcess.start(context, ...ALL_PROTOCOLS, 'journal.compression_rate=0');
  const folder = backupFolder(context);
  const [plain, cut, during, after] = ['plain', 'cut', 'during', 'after'].map((name) => join(folder, name));
  await said(broker, 'stream', 'create', 'history', '--filters', 'history/#', '--partitions', '1');
  await publish(broker, 0, count, payloadOf);
  const { bytes: plainBytes } = await read(broker, 'backup', plain);
  await broker.stop();

  broker.set('journal.compression_rate=512KiB');
  await broker.start();
  await eventually('a first segment is compressed', () => broker.log.some(({ event }) => event.endsWith('segment-compressed')), WAIT_MS);
  const slow = run(broker, 'backup', cut, '--rate', '256KiB', '--retry-for', '1s');
  const isWriting = (): boolean => readdirSync(folder).some((name) => name !== 'plain' && statSync(join(folder, name)).size > 0);
  await eventually('the backup writes', isWriting, WAIT_MS);
  await broker.kill();
  assert.match((await slow).err, /RMQ-1043/);
  assert.deepEqual(readdirSync(folder), ['plain']);

  await broker.start();
  assert.equal(await isCompressed(broker), false, 'most segments are still to be rewritten');
  await said(broker, 'backup', during, '--base', plain, '--rate', '1MiB');
  await eventually('the segments are compressed', () => isCompressed(broker), WAIT_MS);
  const { bytes } = await read(broker, 'backup', after, '--base', during);
  assert.ok(bytes < plainBytes * 0.7);
  for (const file of [during, after]) await withRestored(file, { settings: ALL_PROTOCOLS }, (restored) => expectRecords(restored, count));
});
