import assert from 'node:assert/strict';
import { after, before, suite, type TestContext, test } from 'node:test';
import mqtt, { type IPublishPacket } from 'mqtt';
import { RecordHeaders } from '../../../src/broker/topics/messages/record-headers.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { AT, CODEC, writeI32, writeI64 } from '../../../src/journal/batch/layout.js';
import { recodeBatch } from '../../../src/journal/batch/recode.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS, DELETE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { produceOf } from './requests.js';

/* Whatever a producer writes into a record, and wherever: MQTT clients get what can be said to them, once and in order. */

const PARTITIONS = [0, 1, 2, 3];
const INVALID_RECORD = 87;
const KEPT = { clean: false, properties: { sessionExpiryInterval: 3600 } };

interface Given {
  readonly key?: string;
  /** Null: a tombstone. */
  readonly value: string | null;
  /** By name, or encoded. */
  readonly headers?: Readonly<Record<string, Uint8Array | string>> | Uint8Array;
}

function batchOf(...records: readonly Given[]): Uint8Array {
  const writer = new BatchWriter();
  writer.begin(0, Date.now());
  for (const { key: keyText, value: text, headers: given = {} } of records) {
    const [key, value] = [keyText === undefined ? null : Buffer.from(keyText), text === null ? null : Buffer.from(text)];
    const headers = given instanceof Uint8Array ? given : encoded(given);
    writer.append(Date.now(), key, 0, key?.length ?? 0, value, 0, value?.length ?? 0, headers, 0, headers.length);
  }
  writer.finish();
  return writer.bytes.slice(0, writer.length);
}

function encoded(given: Readonly<Record<string, Uint8Array | string>>): Uint8Array {
  const headers = new RecordHeaders();
  headers.begin();
  for (const [name, value] of Object.entries(given)) headers.add(name, Buffer.from(value), 0, Buffer.byteLength(value));
  headers.finish();
  return headers.bytes.subarray(headers.start, headers.end);
}

class Heard {
  readonly packets: IPublishPacket[] = [];

  get texts(): string[] {
    return this.packets.map(({ topic, payload }) => `${topic} ${payload}`);
  }

  /** All up to the one that says `end`. */
  async untilEnd(): Promise<string[]> {
    await eventually('the end has come', () => this.texts.some((text) => text.endsWith(' end')));
    return this.texts.filter((text) => !text.endsWith(' end'));
  }
}

for (const shards of [1, 3])
  suite(`crossing records (shards: ${shards})`, () => {
    const streams = '[{"name":"sites","filters":["site/#"],"partitions":4}]';
    const settings = [
      `runtime.shards=${shards}`,
      `journal.groups=${shards}`,
      `kafka.partition_blocks=${shards === 1}`,
      `streams=${streams}`,
      'kafka.tcp.enabled=true',
      'kafka.tcp.port=0',
    ];
    const broker = new BrokerProcess({ settings });
    let client: KafkaClient;
    before(async () => {
      await broker.start();
      client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
    });
    after(() => broker.dispose());

    async function createTopic(name: string, configs: { name: string; value: string }[] = []): Promise<void> {
      const topic = { name, numPartitions: PARTITIONS.length, replicationFactor: 1, assignments: [], configs };
      assert.equal(
        (await client.ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false })).topics[0].errorCode,
        0,
      );
    }

    async function produce(topic: string, partition: number, batch: Uint8Array, errorCode = 0): Promise<void> {
      const { responses } = await client.ask(PRODUCE, 9, produceOf(topic, partition, batch));
      assert.equal(responses[0].partitionResponses[0].errorCode, errorCode);
    }

    async function listen(context: TestContext, filter: string, options: mqtt.IClientOptions = {}): Promise<Heard> {
      const heard = new Heard();
      const own = mqtt.connect(broker.url, { protocolVersion: 5, reconnectPeriod: 0, ...options });
      context.after(() => own.endAsync(true));
      own.on('message', (_topic, _payload, packet) => heard.packets.push(packet));
      await own.subscribeAsync(filter, { qos: 1 });
      return heard;
    }

    /** A session that is away. @returns what brings it back. */
    async function leave(context: TestContext, filter: string): Promise<() => Promise<Heard>> {
      const options = { clientId: `away from ${filter}`, protocolVersion: 5, ...KEPT } as const;
      const own = await mqtt.connectAsync(broker.url, options);
      await own.subscribeAsync(filter, { qos: 1 });
      await own.endAsync();
      return () => listen(context, filter, options);
    }

    test('headers that are no text come as base64, and those that MQTT has no place for are left out', async (context) => {
      const live = await listen(context, 'site/headers');
      const comeBack = await leave(context, 'site/headers');
      const headers = {
        ...{ plain: 'text', attempt: Uint8Array.of(0, 0, 0, 7), trace: Uint8Array.of(0xff), 'a\0b': 'no name' },
        ...{ 'content-type': Uint8Array.of(0xc3), 'mqtt:reply-to': 'a/#', 'mq:expires-at': String(Date.now() * 1000) },
      };
      for (const partition of PARTITIONS) await produce('sites', partition, batchOf({ key: 'site/headers', value: 'x', headers }));
      for (const heard of [live, await comeBack()]) {
        await eventually('all are there', () => heard.packets.length === PARTITIONS.length);
        for (const { properties: { userProperties, contentType, responseTopic } = {} } of heard.packets) {
          assert.deepEqual({ ...userProperties }, { plain: 'text', attempt: 'AAAABw==', trace: '/w==', 'mq:b64': ['attempt', 'trace'] });
          assert.deepEqual([contentType, responseTopic], [undefined, undefined]);
        }
      }
    });

    test('a compressed record that is too long for a packet is passed over, and one with broken headers is refused', async (context) => {
      await createTopic('packed', [{ name: 'max.message.bytes', value: String(2 * 2 ** 20) }]);
      const live = await listen(context, 'packed');
      const comeBack = await leave(context, 'packed');
      await produce('packed', 0, recodeBatch(batchOf({ value: 'x'.repeat(20 * 2 ** 20) }), CODEC.gzip));
      await produce('packed', 0, recodeBatch(batchOf({ value: 'x', headers: Uint8Array.of(2, 0xff, 0xff) }), CODEC.gzip), INVALID_RECORD);
      await produce('packed', 0, batchOf({ value: 'end' }));
      for (const heard of [live, await comeBack(), await listen(context, '$replay/1h/packed')])
        assert.deepEqual(await heard.untilEnd(), []);
    });

    test('compressed records that are not at their offsets, or of no time that there is, are refused', async (context) => {
      const comeBack = await leave(context, 'site/odd');
      const [key, writer] = [Buffer.from('site/odd'), new BatchWriter()];
      writer.begin(0, Date.now());
      for (const value of [Buffer.from('first'), Buffer.from('second')])
        writer.appendAt(0, 9e15, key, 0, key.length, value, 0, value.length, null, 0, 0);
      writer.finish(2);
      writeI32(writer.bytes, AT.recordCount, 3);
      writeI64(writer.bytes, AT.maxTimestamp, Date.now());
      await produce('sites', 0, recodeBatch(writer.bytes.slice(0, writer.length), CODEC.gzip), INVALID_RECORD);
      for (const partition of PARTITIONS) await produce('sites', partition, batchOf({ key: 'site/odd', value: 'end' }));
      for (const heard of [await comeBack(), await listen(context, '$replay/1h/site/odd')]) assert.deepEqual(await heard.untilEnd(), []);
    });

    test('a session gets the records of each partition and topic in their order, whichever are copied', async (context) => {
      const live = await listen(context, '#', { clientId: 'there', ...KEPT });
      const comeBack = await leave(context, '#');
      const keys = ['site/1', 'sites', 'k', 'site/2', 'site/3', 'sites', 'site/4', 'k', 'site/1', 'site/2'];
      await Promise.all(
        PARTITIONS.map((partition) =>
          produce('sites', partition, batchOf(...keys.map((key, at) => ({ key, value: `${partition} ${at}` })))),
        ),
      );
      for (const heard of [live, await comeBack()]) {
        await eventually('all are there', () => heard.packets.length === keys.length * PARTITIONS.length);
        const ordered = (by: (text: string) => string): string[] => heard.texts.toSorted((a, b) => by(a).localeCompare(by(b)));
        assert.deepEqual(
          ordered((text) => text.slice(0, -2)),
          ordered((text) => text),
        );
      }
    });

    test('a replay has the topics that subscribers had', async (context) => {
      await createTopic('orders.new');
      for (const partition of PARTITIONS)
        await produce('orders.new', partition, batchOf({ value: `${partition}` }, { key: 'site/forged', value: `${partition}` }));
      await produce('mqtt', 0, batchOf({ key: 'site/forged+', value: 'no topic' }));
      const [own, other] = [await listen(context, '$replay/1h/orders/new'), await listen(context, '$replay/1h/site/+')];
      await eventually('all are there', () => own.packets.length === 2 * PARTITIONS.length);
      await produce('sites', 0, batchOf({ key: 'site/last', value: 'end' }));
      assert.deepEqual(
        (await other.untilEnd()).filter((text) => text.includes('forged')),
        [],
      );
    });

    test('records have the topic of their stream, also if its log is of another, and never one of the server', async (context) => {
      for (const name of ['site.9', '_24SYS.forged', 'a_01']) await createTopic(name);
      const live = await listen(context, 'site/9');
      const system = await listen(context, '$SYS/forged');
      const comeBack = await leave(context, 'site/9');
      for (const name of ['_24SYS.forged', 'a_01']) await produce(name, 0, batchOf({ value: 'x' }));
      await produce('site.9', 1, batchOf({ value: 'x' }, { value: 'end' }));
      for (const heard of [live, await comeBack()]) assert.deepEqual(await heard.untilEnd(), ['site/9 x']);
      assert.deepEqual(system.texts, []);
    });

    test('a tombstone that is to be retained takes the retained message away', async (context) => {
      await createTopic('state');
      const headers = { 'mqtt:retain': '1' };
      for (const value of ['on', null]) await produce('state', 0, batchOf({ value, headers }));
      const later = await listen(context, 'state');
      await produce('state', 0, batchOf({ value: 'end' }));
      assert.deepEqual(await later.untilEnd(), []);
    });

    test('copies go with their topic', async (context) => {
      await createTopic('brief');
      const comeBack = await leave(context, 'brief');
      await produce('brief', 0, batchOf({ value: 'deleted' }));
      await client.ask(DELETE_TOPICS, 4, { topics: [], topicNames: ['brief'], timeoutMs: 30_000 });
      await createTopic('brief');
      const back = await comeBack();
      await produce('brief', 0, batchOf({ value: 'end' }));
      assert.deepEqual(await back.untilEnd(), []);
    });
  });

test('crossing records: what MQTT clients published keeps its topic in a replay when its stream has other filters by then', async (context) => {
  const streamWith = (filter: string): string => `streams=[{"name":"telemetry","filters":["${filter}"]}]`;
  const broker = await BrokerProcess.start(context, streamWith('site/#'));
  const publisher = await mqtt.connectAsync(broker.url);
  await publisher.publishAsync('site/7', 'end', { qos: 1 });
  await publisher.endAsync();
  await broker.stop();
  broker.set(streamWith('plant/#'));
  await broker.start();
  const heard = new Heard();
  const reader = mqtt.connect(broker.url, { reconnectPeriod: 0 }).on('message', (_topic, _payload, packet) => heard.packets.push(packet));
  context.after(() => reader.endAsync(true));
  await reader.subscribeAsync('$replay/1h/#');
  await heard.untilEnd();
  assert.deepEqual(heard.texts, ['site/7 end']);
});
