import assert from 'node:assert/strict';
import { after, before, suite, type TestContext, test } from 'node:test';
import mqtt, { type IClientPublishOptions, type IPublishPacket } from 'mqtt';
import { RecordHeaders } from '../../../src/broker/topics/messages/record-headers.js';
import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { forEachHeader } from '../../../src/runtime/serving/shard/record-fields.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { fetchOf, produceOf } from './requests.js';

/* A stream processor copies the headers of its input to its output. Those that the broker wrote must not steer the output. */

type Header = readonly [name: string, value: string];

interface KafkaRecord {
  readonly key: string;
  /** Null: a tombstone. */
  readonly value: string | null;
  readonly headers: readonly Header[];
}

const STREAMS = [
  { name: 'readings', filters: ['pumps/+'], key: '{level:2}', partitions: 1 },
  { name: 'fans', filters: ['fans/#'], partitions: 1 },
  { name: 'alerts', filters: ['alerts/#'], partitions: 1 },
];

suite('crossing headers', () => {
  const settings = ['runtime.shards=3', `streams=${JSON.stringify(STREAMS)}`, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'];
  const broker = new BrokerProcess({ settings });
  let kafka: KafkaClient;
  let device: mqtt.MqttClient;
  before(async () => {
    await broker.start();
    kafka = await KafkaClient.connect(broker.portOf('kafka.tcp'));
    device = await mqtt.connectAsync(broker.url, { protocolVersion: 5, reconnectPeriod: 0 });
  });
  after(async () => {
    await device.endAsync(true);
    await broker.dispose();
  });

  async function recordsOf(stream: string): Promise<KafkaRecord[]> {
    const bytes = Buffer.from((await kafka.ask(FETCH, 11, fetchOf(stream, 0, 0))).responses[0].partitions[0].records ?? []);
    const view = new BatchView();
    const text = (at: number, length: number): string => bytes.toString('utf8', at, at + length);
    const records: KafkaRecord[] = [];
    for (let at = 0; at < bytes.length; at += view.byteLength) {
      view.reset(bytes, at, at + 12 + bytes.readInt32BE(at + 8));
      while (view.next()) {
        const headers: Header[] = [];
        forEachHeader(view, (nameAt, nameLength, valueAt, length) => headers.push([text(nameAt, nameLength), text(valueAt, length)]) > 0);
        records.push({ key: text(view.keyOffset, view.keyLength), value: text(view.valueOffset, view.valueLength), headers });
      }
    }
    return records;
  }

  /** Publishes a retained reading with QoS 2, and returns its record as a Kafka consumer sees it. */
  async function reading(pump: string, options: IClientPublishOptions = {}): Promise<KafkaRecord> {
    await device.publishAsync(`pumps/${pump}`, '39', { qos: 2, retain: true, ...options });
    const record = (await recordsOf('readings')).find(({ key }) => key === pump);
    assert.ok(record !== undefined);
    return record;
  }

  async function produce(stream: string, { key, value, headers }: KafkaRecord): Promise<void> {
    const encoded = new RecordHeaders();
    encoded.begin();
    for (const [name, text] of headers) encoded.addText(name, text);
    encoded.finish();
    const writer = new BatchWriter();
    const valueBytes = value === null ? null : Buffer.from(value);
    const keyBytes = Buffer.from(key);
    const { bytes, start, end } = encoded;
    writer.begin(0, Date.now());
    writer.append(Date.now(), keyBytes, 0, keyBytes.length, valueBytes, 0, valueBytes?.length ?? 0, bytes, start, end - start);
    writer.finish();
    const { responses } = await kafka.ask(PRODUCE, 9, produceOf(stream, 0, writer.bytes.slice(0, writer.length)));
    assert.equal(responses[0].partitionResponses[0].errorCode, 0);
  }

  /** Subscribes with Retain As Published, so that packets show the flag that their record had. */
  async function listen(context: TestContext, filter: string, options: mqtt.IClientOptions = {}): Promise<IPublishPacket[]> {
    const packets: IPublishPacket[] = [];
    const client = mqtt.connect(broker.url, { protocolVersion: 5, reconnectPeriod: 0, ...options });
    context.after(() => client.endAsync(true));
    client.on('message', (_topic, _payload, packet) => packets.push(packet));
    await client.subscribeAsync(filter, { qos: 2, rap: true, rh: 2 });
    return packets;
  }

  /** Produces a record. A connected subscriber, a session that was away and a replay must all get the same message, which is returned. */
  async function delivered(context: TestContext, topic: string, stream: string, record: KafkaRecord): Promise<IPublishPacket> {
    const session = {
      clientId: `away from ${topic}`,
      protocolVersion: 5,
      clean: false,
      properties: { sessionExpiryInterval: 60 },
    } as const;
    const away = await mqtt.connectAsync(broker.url, session);
    await away.subscribeAsync(topic, { qos: 2, rap: true, rh: 2 });
    await away.endAsync();
    const live = await listen(context, topic);
    await produce(stream, record);
    const back = await listen(context, topic, session);
    const replay = await listen(context, `$replay/1h/${topic}`);
    await eventually(`${topic} has its message`, () => [live, back, replay].every((packets) => packets.length > 0));
    assert.deepEqual(flagsOf(back[0]), flagsOf(live[0]));
    return live[0];
  }

  function flagsOf({ qos, retain, properties }: IPublishPacket): object {
    return { qos, retain, expires: properties?.messageExpiryInterval !== undefined, isText: properties?.payloadFormatIndicator === true };
  }

  const PLAIN = { qos: 1, retain: false, expires: false, isText: false };

  test('a record with another key goes to the topic of its key, without the flags of the reading', async (context) => {
    const properties = { messageExpiryInterval: 600, payloadFormatIndicator: true, userProperties: { trace: 't1' } };
    const { headers } = await reading('1', { properties });
    const packet = await delivered(context, 'fans/1', 'fans', { key: 'fans/1', value: 'on', headers });
    assert.deepEqual(flagsOf(packet), PLAIN);
    assert.deepEqual({ ...packet.properties?.userProperties }, { trace: 't1' });
  });

  test('a record with the same key and another value is another message', async (context) => {
    const { key, headers } = await reading('2');
    assert.deepEqual(flagsOf(await delivered(context, 'readings', 'readings', { key, value: '40', headers })), PLAIN);
  });

  test('a record that is copied to a stream where it has another topic is not retained there', async (context) => {
    assert.deepEqual(flagsOf(await delivered(context, 'alerts', 'alerts', await reading('3'))), PLAIN);
  });

  test('an unchanged record, as a mirror writes it, keeps its topic and flags', async (context) => {
    const packet = await delivered(context, 'pumps/4', 'readings', await reading('4'));
    assert.deepEqual(flagsOf(packet), { ...PLAIN, qos: 2, retain: true });
  });

  test('headers that the producer appends apply, also with the value that the reading had', async (context) => {
    const kept = (await reading('5')).headers.filter(([name]) => name !== 'mqtt:retain');
    const headers: Header[] = [...kept, ['mqtt:retain', '1'], ['mqtt:topic', 'fans/5']];
    assert.deepEqual(flagsOf(await delivered(context, 'fans/5', 'fans', { key: '5', value: 'on', headers })), { ...PLAIN, retain: true });
  });

  test('a header that the producer changes in its place applies, and the others do not', async (context) => {
    const record = await reading('6');
    const headers = record.headers.map(([name, value]): Header => [name, name === 'mqtt:topic' ? 'fans/6' : value]);
    assert.deepEqual(flagsOf(await delivered(context, 'fans/6', 'fans', { ...record, headers })), PLAIN);
  });

  test('a tombstone with the headers of a retained reading leaves the retained message', async (context) => {
    await device.publishAsync('fans/7', 'on', { qos: 1, retain: true });
    await produce('fans', { key: 'fans/7', value: null, headers: (await recordsOf('fans')).at(-1)?.headers ?? [] });
    const client = await mqtt.connectAsync(broker.url);
    context.after(() => client.endAsync(true));
    const payloads: string[] = [];
    await client.on('message', (_topic, payload) => payloads.push(String(payload))).subscribeAsync('fans/7');
    await eventually('the retained message comes', () => payloads.includes('on'));
  });

  test('each message of a burst keeps its own topic and flags', async (context) => {
    const values = Array.from({ length: 20 }, (_, index) => `value ${index}`);
    await Promise.all(values.map((value) => device.publishAsync('pumps/8', value, { qos: 1 })));
    const replay = await listen(context, '$replay/1h/pumps/8');
    await eventually('all are replayed', () => replay.length === values.length);
  });

  test('a header on which subscribers could disconnect comes as base64, and such a key names no topic', async (context) => {
    const headers: Header[] = [
      ['trace', 'line 1\nline 2'],
      ['odd', '\uffff'],
      ['a\tname', 'x'],
      ['content-type', 'text\n'],
      ['mqtt:reply-to', 'a/\ufdd0'],
    ];
    const { properties } = await delivered(context, 'fans', 'fans', { key: 'fans/\uffff', value: 'x', headers });
    assert.deepEqual({ ...properties?.userProperties }, { trace: 'bGluZSAxCmxpbmUgMg==', odd: '77+/', 'mq:b64': ['trace', 'odd'] });
    assert.deepEqual([properties?.contentType, properties?.responseTopic], [undefined, undefined]);
  });
});
