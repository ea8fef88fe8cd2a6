import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { IClientPublishOptions } from 'mqtt';
import { PUBLISH } from '../../src/admin/questions/mqtt-messages.js';
import { closeOf, connectClient, connectInbox, urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

/* libmosquitto disconnects on a control character or non-character in any string, so the broker never passes one on (MQTT 5.0 §5.4.9). */

const TOPIC_NAME_INVALID = 0x90;
const IMPLEMENTATION_SPECIFIC_ERROR = 0x83;
const V5 = { protocolVersion: 5 } as const;
const BAD_PROPERTIES: readonly NonNullable<IClientPublishOptions['properties']>[] = [
  { userProperties: { note: 'a\tb' } },
  { userProperties: { 'a\u0085b': 'x' } },
  { userProperties: { note: '\u{1fffe}' } },
  { contentType: 'text/plain\n' },
  { responseTopic: 'reply/\ufdd0' },
];

test('disallowed text: such a publish is refused by its acknowledgement, and the next one is delivered', async (context) => {
  const url = urlOf(await sharedBroker());
  const { client: subscriber, inbox } = await connectInbox(context, url, V5);
  await subscriber.subscribeAsync('odd/#', { qos: 1 });
  const publisher = await connectClient(context, url, V5);
  for (const qos of [1, 2] as const) {
    for (const topic of ['odd/\uffff', '$delayed/1/odd/\ufdef'])
      await assert.rejects(publisher.publishAsync(topic, 'odd', { qos }), { code: TOPIC_NAME_INVALID });
    for (const properties of BAD_PROPERTIES)
      await assert.rejects(publisher.publishAsync('odd/a', 'odd', { qos, properties }), { code: IMPLEMENTATION_SPECIFIC_ERROR });
  }
  await publisher.publishAsync('odd/\uffff', 'odd', { qos: 0 });
  await publisher.publishAsync('odd/a', 'odd', { qos: 0, properties: BAD_PROPERTIES[0] });
  await publisher.publishAsync('odd/\ufffd\ufdf0', 'next', { qos: 1, properties: { userProperties: { note: 'grün \u{1f600}' } } });
  assert.deepEqual(
    (await inbox.until(1)).map(({ payload }) => payload),
    ['next'],
  );
});

test('disallowed text: an MQTT 3 publisher is disconnected, since its acknowledgement cannot refuse', async (context) => {
  const publisher = await connectClient(context, urlOf(await sharedBroker()));
  publisher.publish('odd/\uffff', 'odd', { qos: 1 });
  await closeOf(publisher);
});

test('disallowed text: a client with such a will is not let in', async (context) => {
  const url = urlOf(await sharedBroker());
  const wills = [{ topic: 'odd/\uffff' }, { topic: 'odd/will', properties: { userProperties: { note: 'a\nb' } } }];
  for (const will of wills) await assert.rejects(connectClient(context, url, { ...V5, will: { ...will, payload: Buffer.from('x') } }));
});

test('disallowed text: an operator cannot publish it', async () => {
  const broker = await sharedBroker();
  for (const ask of [
    { topic: 'odd/\uffff' },
    { topic: 'odd/a', userProperties: [['note', 'a\tb']] },
    { topic: 'odd/a', contentType: '\n' },
  ])
    await assert.rejects(broker.query({ verb: 'ask', question: PUBLISH.name, ask }), { code: 'RMQ-1036' });
});
