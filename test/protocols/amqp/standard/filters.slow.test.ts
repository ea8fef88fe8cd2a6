import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import rhea from 'rhea';
import { classicChannel, failureOf, type Inbox, newQueue, publishAll, RheaClient } from './rhea-client.js';

const { wrap_described: described, wrap_symbolic_map: symbolicMap } = rhea.types;
const OFFSET = 'rabbitmq:stream-offset-spec';
const FIRST = { [OFFSET]: described('first', OFFSET) };

type Filter = Record<string, unknown>;

function sql(text: string): Filter {
  return { 'sql-filter': described(text, 0x120) };
}

/** A stream with three messages of AMQP 1.0 and one of AMQP 0-9-1, whose ids are m0 to m3. */
async function newStream(context: TestContext): Promise<{ client: RheaClient; address: string; open(filter: Filter): Promise<Inbox> }> {
  const channel = await classicChannel(context);
  const queue = await newQueue(channel, { 'x-queue-type': 'stream' });
  const address = `/queues/${queue}`;
  const client = await RheaClient.connect(context);
  await publishAll(
    await client.sender(address),
    { message_id: 'm0', subject: 'order.new', priority: 9, application_properties: { region: 'emea', price: 10 }, body: 0 },
    { message_id: 'm1', subject: 'order.paid', application_properties: { region: 'apac', price: 99.5 }, body: 1 },
    { message_id: 'm2', subject: '&odd', creation_time: new Date(5000), message_annotations: { 'x-stream-filter-value': 'red' }, body: 2 },
  );
  channel.sendToQueue(queue, Buffer.from('3'), { messageId: 'm3', appId: 'shop', headers: { region: 'emea', price: 50 } });
  await channel.waitForConfirms();
  return { client, address, open: (filter) => client.inbox(undefined, { source: { address, filter }, credit_window: 0 }) };
}

async function idsIn(inbox: Inbox): Promise<string> {
  return (await inbox.drain()).map(({ message }) => message.message_id).join(' ');
}

test('amqp 1.0 streams: a consumer begins at its offset, and gets the offset of each message', async (context) => {
  const { open } = await newStream(context);
  const offsets = (await (await open(FIRST)).drain()).map(({ message }) => message.message_annotations?.['x-stream-offset']);
  assert.deepEqual(offsets, [0, 1, 2, 3]);
  const cases: [unknown, string][] = [
    [2, 'm2 m3'],
    ['next', ''],
    ['1h', 'm0 m1 m2 m3'],
    [new Date(Date.now() - 3_600_000), 'm0 m1 m2 m3'],
  ];
  for (const [offset, ids] of cases) assert.equal(await idsIn(await open({ any: described(offset, OFFSET) })), ids, String(offset));
  assert.equal(await idsIn(await open({ [OFFSET]: 3 })), 'm3');
  assert.equal(await idsIn(await open({ ...FIRST, 'rabbitmq:stream-filter': ['red'] })), 'm2');
});

test('amqp 1.0 streams: filter expressions choose among messages of both versions', async (context) => {
  const { open } = await newStream(context);
  const properties = (fields: object): Filter => ({ p: described(symbolicMap(fields), 0x173) });
  const application = (fields: object): Filter => ({ a: described(fields, 'amqp:application-properties-filter') });
  const cases: [Filter, string][] = [
    [properties({ subject: '&p:order.' }), 'm0 m1'],
    [properties({ subject: '&s:paid', 'message-id': 'm1' }), 'm1'],
    [properties({ subject: '&&odd', 'creation-time': new Date(5000) }), 'm2'],
    [properties({ 'group-id': 'shop' }), 'm3'],
    [application({ region: 'emea' }), 'm0 m3'],
    [application({ price: null }), 'm0 m1 m3'],
    [{ ...application({ region: 'emea' }), ...properties({ subject: '&p:' }) }, 'm0'],
    [sql("region IN ('emea', 'apac') AND price * 2 >= 100"), 'm1 m3'],
    [sql("header.priority > 4 OR p.subject LIKE '%.p_id'"), 'm0 m1'],
    [sql('a.region IS NULL AND properties.creation_time < UTC()'), 'm2'],
    [sql("region <> 'emea'"), 'm1'],
    [{ 'jms-selector': described("JMSType = 'order.new' or price between 40 and 60", 'apache.org:selector-filter:string') }, 'm0 m3'],
  ];
  for (const [at, [filter, ids]] of cases.entries()) assert.equal(await idsIn(await open({ ...FIRST, ...filter })), ids, `case ${at}`);
});

test('amqp 1.0 streams: the attach names the filters in force, and an expression that cannot be applied is refused', async (context) => {
  const { client, open } = await newStream(context);
  const { receiver } = await open({ ...FIRST, ...sql('TRUE'), unknown: described(1, 0x999) });
  assert.deepEqual(Object.keys(receiver.source.filter ?? {}).sort(), [OFFSET, 'sql-filter']);
  for (const filter of [sql('price >'), sql('header.ttl = 1'), { p: described(symbolicMap({ colour: 'red' }), 0x173) }]) {
    assert.equal(await failureOf((await open(filter)).receiver), 'amqp:invalid-field');
  }
  const address = `/queues/${await newQueue(await classicChannel(context))}`;
  assert.equal(
    await failureOf((await client.inbox(undefined, { source: { address, filter: sql('TRUE') } })).receiver),
    'amqp:not-implemented',
  );
});
