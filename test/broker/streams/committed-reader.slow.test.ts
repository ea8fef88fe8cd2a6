import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_TENANT as tenant } from '../../../src/base/tenant-names.js';
import { READ } from '../../../src/broker/streams/records/serve-reads.js';
import { StreamReader } from '../../../src/broker/streams/records/stream-reader.js';
import { endMarker } from '../../../src/journal/batch/end-marker.js';
import { AT, ATTRIBUTE, LENGTH_EXCLUDES } from '../../../src/journal/batch/layout.js';
import { sealBatch } from '../../../src/journal/batch/seal.js';
import type { PartitionLog } from '../../../src/journal/ports.js';
import { ALL_MESSAGES } from '../../../src/protocols/rocketmq/model/filters.js';
import type { PartitionPage } from '../../../src/runtime/serving/shard/questions.js';
import { NOT_LOADED } from '../../../src/storage/ports.js';
import { batchOfValue } from '../../protocols/kafka/batches.js';
import { inTurn, ReaderScene, type ReadingNode, STREAM } from './reader-scene.js';

/** Null tells the consumer to ask again. */
type Page = { readonly offsets: readonly number[]; readonly next: number } | null;
type Read = (node: ReadingNode, from: number, done: (page: Page) => void) => void;

const bytesMax = 2 ** 18;

/** Each sends the request that its consumers send. */
const CALLERS: Readonly<Record<string, Read>> = {
  'AMQP streams': ({ context, target }, from, done) =>
    context.peers.ask(READ, target.group, { tenant, stream: STREAM, streamId: target.stream, partition: 0, from, isProbe: false }, (page) =>
      done(page && { offsets: offsetsIn(page.batches), next: page.next }),
    ),
  RocketMQ: ({ partitions, topic: { topicId } }, from, done) =>
    partitions.fetch({ tenant, stream: STREAM, topicId, partition: 0 }, from, { filter: ALL_MESSAGES, countMax: 32, bytesMax }, (page) =>
      done(page && { offsets: page.messages.map(({ offset }) => offset), next: page.next }),
    ),
  sinks: ({ connectors, target }, from, done) =>
    connectors.read({ tenant, places: [{ stream: STREAM, streamId: target.stream, partition: 0, from }], bytesMax }, ([page]) =>
      done(page && { offsets: offsetsIn([page.bytes]), next: page.next }),
    ),
  operators: ({ view, target }, from, done) =>
    view.askShard(0, { kind: 'read', stream: target.stream, from: [[0, from]], bytesMax, look: null }, (answer) => {
      const page = answer?.fault === null ? (answer.body as PartitionPage[])[0] : null;
      done(page && { offsets: page.records.map(({ offset }) => offset), next: page.next });
    }),
};

/** Every batch of these tests has one record. */
function offsetsIn(batches: readonly Uint8Array[]): number[] {
  const bytes = Buffer.concat(batches);
  const offsets: number[] = [];
  for (let at = 0; at < bytes.length; at += LENGTH_EXCLUDES + bytes.readInt32BE(at + AT.batchLength))
    offsets.push(Number(bytes.readBigInt64BE(at)));
  return offsets;
}

function beginTransaction(log: PartitionLog, producerId: number): void {
  const batch = Buffer.from(batchOfValue(Buffer.from('x')));
  batch.writeInt16BE(ATTRIBUTE.transactional, AT.attributes);
  batch.writeBigInt64BE(BigInt(producerId), AT.producerId);
  sealBatch(batch, 0, batch.length);
  log.transactions.begin(producerId, 0);
  log.transactions.wrote(producerId, log.appendBatch(batch, 0, batch.length, 1).baseOffset, false);
}

function endTransaction(log: PartitionLog, producerId: number, isCommitted: boolean): void {
  const marker = endMarker(producerId, 0, isCommitted, Date.now());
  log.transactions.end(producerId, log.appendBatch(marker, 0, marker.length, 1).baseOffset, isCommitted);
}

test('committed reader: an AMQP consumer that resumes at a deposed leader gets no record twice', () =>
  ReaderScene.play(async (scene) => {
    await scene.append(3);
    const { front } = scene;
    const offsets: number[] = [];
    const drain = (): void => {
      for (let record = reader.next(); record !== null; record = reader.next()) offsets.push(record.offset);
    };
    const events = { onStarted: drain, onReadable: drain, onTick: () => {}, onDeleted: () => {} };
    const reader = new StreamReader({ ...front, onClosed: () => {} }, tenant, front.topic, 0, events);
    front.context.later(() => reader.start({ offset: 5 }));
    await scene.depose();
    await scene.append(4);
    await scene.until(() => offsets.includes(6));
    assert.deepEqual(offsets, [5, 6]);
  }));

for (const [caller, read] of Object.entries(CALLERS)) {
  const pageAt = (node: ReadingNode, from: number): Promise<Page> => inTurn(node, (done) => read(node, from, done));
  const check = (name: string, run: (scene: ReaderScene) => Promise<void>, streamSettings?: object): void =>
    void test(`committed reader, ${caller}: ${name}`, () => ReaderScene.play(run, streamSettings));

  /** Follows the pages as a consumer does, until one ends at `to`. @returns the offsets of their records. */
  const consume = async (scene: ReaderScene, from: number, to: number): Promise<number[]> => {
    const { front } = scene;
    const offsets: number[] = [];
    for (let next = from; next !== to; await scene.sleep(50)) {
      const page = await pageAt(front, next);
      offsets.push(...(page?.offsets ?? []));
      next = page?.next ?? next;
    }
    return offsets;
  };

  for (const hasReserve of [true, false])
    check(`a deposed leader${hasReserve ? '' : ' with a full disk'} does not move a consumer back`, async (scene) => {
      await scene.append(3);
      if (!hasReserve) Object.defineProperty(scene.leader.context.journal, 'hasReserve', { value: false });
      const consumed = consume(scene, 5, 7);
      await scene.depose();
      await scene.append(4);
      assert.deepEqual(await consumed, [5, 6]);
    });

  check('a consumer outside the log continues at its nearer end, and pages are bounded', async (scene) => {
    await scene.append(6, 100_000);
    assert.deepEqual(await pageAt(scene.front, 9), { offsets: [], next: 6 });
    await scene.write((log) => log.group.truncate(log.key, 2));
    assert.deepEqual(await consume(scene, 0, 6), [2, 3, 4, 5]);
    const page = await pageAt(scene.front, 2);
    assert.ok(page !== null && page.next > 2 && page.next < 6);
  });

  check(
    'a consumer beyond the end of a stream in memory continues at its start',
    async (scene) => {
      await scene.append(3);
      assert.deepEqual(await consume(scene, 9, 3), [0, 1, 2]);
    },
    { storage: 'memory', flush: 'none' },
  );

  check('markers and aborted records are hidden, and an open transaction holds later records back', async (scene) => {
    await scene.write((log) => beginTransaction(log, 1));
    await scene.write((log) => endTransaction(log, 1, false));
    await scene.append(1);
    await scene.write((log) => beginTransaction(log, 2));
    await scene.append(1);
    assert.deepEqual(await pageAt(scene.front, 0), { offsets: [2], next: 3 });
    await scene.write((log) => endTransaction(log, 2, true));
    assert.deepEqual(await consume(scene, 3, 6), [3, 4]);
  });

  check('a damaged record is skipped, and one that is not loaded yet is waited for', async (scene) => {
    await scene.append(5);
    const { log } = scene;
    const readStored = log.read.bind(log);
    let missesLeft = 6;
    log.read = (from, limit, visit) => {
      let isDamaged = false;
      const status = readStored(from, limit, (batch, sequence) => {
        if (batch.baseOffset === 3 && missesLeft > 0) {
          missesLeft -= 1;
          throw NOT_LOADED;
        }
        isDamaged = batch.baseOffset === 1;
        return !isDamaged && visit(batch, sequence);
      });
      return isDamaged ? 'corrupt' : status;
    };
    assert.deepEqual(await consume(scene, 0, 5), [0, 2, 3, 4]);
  });

  // The answers to operators do not travel on the links between shards.
  if (caller !== 'operators')
    check('records wait while the link to the consumer is full', async (scene) => {
      await scene.append(2);
      const { runLinks } = scene.leader.context;
      runLinks.isFull = () => true;
      const page = pageAt(scene.front, 0);
      assert.equal(await Promise.race([page, scene.sleep(300)]), undefined);
      runLinks.isFull = () => false;
      assert.deepEqual(await page, { offsets: [0, 1], next: 2 });
    });
}
