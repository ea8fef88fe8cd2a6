import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { FETCH, LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { fetchOf, produceOf } from '../../protocols/kafka/requests.js';
import { RemotingClient } from '../../protocols/rocketmq/remoting-client.js';
import { messagesOf } from '../../protocols/rocketmq/remoting-frames.js';
import { KafkaLink } from '../../simulation/broker/clients/kafka-link.js';
import { type Account, payloadOf } from './book.js';
import { BACK_OFF_MS, type Part, type Publisher, type Send } from './round.js';

/* Scenes in which a consumer of Kafka or RocketMQ reads a partition that has a size limit. Their protocols report what it has missed. */

const RECORDS = 64;
const RECORDS_PER_SEGMENT = 8;
/** The base offset and the length stand before what the length of a batch counts. */
const BATCH_PREFIX_BYTES = 12;
const EARLIEST = -2;
const PULL = { found: 0, offsetMoved: 21 } as const;

/** Reads once from an offset. @returns the next offset, and whether the broker said that the log starts only there. */
type Read = (offset: number) => Promise<{ readonly next: number; readonly isLogStart: boolean }>;

/** Produces to partition 0, with keys that are no MQTT topics of the stream. */
export function kafkaProducer({ stage, actor }: Part, stream: string, bytes: number): Publisher {
  const link = new KafkaLink(stage, actor);
  const send: Send = async (entries) => {
    const writer = new BatchWriter();
    const nowMs = stage.scheduler.nowMs();
    writer.begin(0, nowMs);
    for (const entry of entries) {
      const [key, value] = [Buffer.from(`customer-${entry.index % 7}`), payloadOf(entry, bytes)];
      writer.append(nowMs, key, 0, key.length, value, 0, value.length, null, 0, 0);
    }
    writer.finish();
    const response = await link.ask(PRODUCE, 9, produceOf(stream, 0, writer.bytes.slice(0, writer.length)));
    const stored = response?.responses[0].partitionResponses[0];
    if (stored?.errorCode !== ERROR.none) return;
    for (const [at, entry] of entries.entries()) Object.assign(entry, { acknowledgedMs: actor.nowMs, offset: stored.baseOffset + at });
  };
  return { send, close: () => link.close() };
}

/** Fetches once from partition 0. @returns the next offset, or null if the log starts later. */
export async function fetchValues(link: KafkaLink, stream: string, offset: number, take: (value: Buffer) => void): Promise<number | null> {
  const fetched = (await link.ask(FETCH, 11, fetchOf(stream, 0, offset, { maxWaitMs: 200 })))?.responses[0]?.partitions[0];
  if (fetched?.errorCode === ERROR.offsetOutOfRange) return null;
  const bytes = Buffer.from(fetched?.records ?? []);
  const view = new BatchView();
  let next = offset;
  for (let at = 0; at < bytes.length; at += view.byteLength) {
    view.reset(bytes, at, at + BATCH_PREFIX_BYTES + bytes.readInt32BE(at + 8));
    while (view.next()) take(Buffer.from(view.recordsBytes.subarray(view.valueOffset, view.valueOffset + view.valueLength)));
    next = view.lastOffset + 1;
  }
  return next;
}

export async function kafkaConsumer(part: Part): Promise<void> {
  const { stage, actor, limits } = part;
  const account = part.open('Kafka consumer');
  const link = new KafkaLink(stage, actor);
  const { send, close } = kafkaProducer(part, 'clicks', limits.segmentBytes / RECORDS_PER_SEGMENT);
  await followLog(part, account, send, async (offset) => {
    const next = await fetchValues(link, 'clicks', offset, (value) => account.take(value, actor.nowMs));
    if (next !== null) return { next, isLogStart: false };
    const topics = [{ name: 'clicks', partitions: [{ partitionIndex: 0, timestamp: EARLIEST }] }];
    const start = (await link.ask(LIST_OFFSETS, 5, { replicaId: -1, isolationLevel: 0, timeoutMs: 0, topics }))?.topics[0].partitions[0];
    return { next: start?.errorCode === ERROR.none ? start.offset : offset, isLogStart: true };
  });
  link.close();
  close();
}

export async function rocketMqConsumer(part: Part): Promise<void> {
  const { stage, actor, limits } = part;
  const account = part.open('RocketMQ consumer');
  const client = new RemotingClient((events) => stage.machine.dial('rocketmq', { client: actor, latencyMs: 0.5, ...events }));
  const send: Send = async (entries) => {
    for (const entry of entries) {
      const { code, fields } = await client.send('parcels', payloadOf(entry, limits.segmentBytes / RECORDS_PER_SEGMENT));
      if (code === 0) Object.assign(entry, { acknowledgedMs: actor.nowMs, offset: Number(fields.queueOffset) });
    }
  };
  await followLog(part, account, send, async (offset) => {
    const frame = await client.pull('couriers', 'parcels', offset, { suspendTimeoutMillis: 200 });
    if (frame.code === PULL.found) for (const { body } of messagesOf(frame)) account.take(body, actor.nowMs);
    return { next: Number(frame.fields.nextBeginOffset ?? offset), isLogStart: frame.code === PULL.offsetMoved };
  });
  client.close();
}

/** The consumer starts at once or late. It may miss a record that the log start has passed, if the later records fill the size limit. */
async function followLog(part: Part, account: Account, send: Send, read: Read): Promise<void> {
  const skipped: (readonly [from: number, to: number])[] = [];
  // The headers of the later records may take the room of one more.
  account.excuseOf = ({ index, offset }) =>
    account.entries.length - index >= RECORDS_PER_SEGMENT && skipped.some(([from, to]) => from <= offset && offset < to) ? 'uncounted' : [];
  let isOver = false;
  const consume = async (): Promise<void> => {
    await part.actor.sleep(part.pick([0, 1500, 3000]));
    for (let offset = 0; !isOver; await part.actor.sleep(BACK_OFF_MS)) {
      const { next, isLogStart } = await read(offset);
      if (isLogStart) skipped.push([offset, next]);
      offset = next;
    }
  };
  const produce = async (): Promise<void> => {
    await part.publish(account, send, RECORDS, 2, 50);
    await part.calm();
    await part.drain(account, send);
    isOver = true;
  };
  await part.ready();
  await Promise.all([consume(), produce()]);
}
