import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { RawClient } from '../../../clients/raw-client.js';
import { run } from '../../../clients/run-ctl.js';
import { connectClient, connectInbox, type Inbox } from '../../../clients/running-broker.js';
import { countOf } from '../../../durability/run-options.js';
import { bad, good, Stage, stopBroker, WAIT_MS } from './stage.js';

const FLOOD = countOf('SCHEMA_FLOOD', 6000);
const V5 = { protocolVersion: 5 } as const;

async function payloadsOf(inbox: Inbox, count: number): Promise<string[]> {
  return (await inbox.until(count, WAIT_MS)).map(({ payload }) => payload);
}

after(stopBroker);

test('bound schemas: a diverted MQTT message is in its stream when it is acknowledged, and reaches no subscriber', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('pumps', 'divert', '--store-origin', '--partitions', '6');
  const { client: listener, inbox } = await connectInbox(context, stage.url);
  await listener.subscribeAsync(['pumps/#', 'invalid/#'], { qos: 1 });
  const will = { topic: 'pumps/will', payload: Buffer.from('gone'), qos: 0, retain: true } as const;
  const client = await connectClient(context, stage.url, { ...V5, clientId: 'pump', will });
  for (let n = 0; n < 8; n += 1) {
    await client.publishAsync(`pumps/${n}`, bad(n), { qos: n < 4 ? 1 : 2, retain: true, properties: { userProperties: { a: 'b' } } });
    const { text, headers, origin } = (await stage.records('invalid.pumps'))[n];
    assert.deepEqual([text, headers['invalid-topic'], headers.a, origin?.clientId], [bad(n), `pumps/${n}`, 'b', 'pump']);
    assert.match(headers['invalid-reason'], /integer/);
  }
  await client.publishAsync('pumps/0', 'unconfirmed', { qos: 0 });
  await client.publishAsync('$delayed/1/pumps/0', 'late', { qos: 1 });
  assert.match(await stage.ctl('explain', '--client', 'pump', '--topic', 'pumps/1'), /did not match the schema/);
  client.stream.destroy();
  assert.deepEqual((await stage.texts('invalid.pumps', 11)).slice(8).sort(), ['gone', 'late', 'unconfirmed']);
  await listener.publishAsync('pumps/0', good(1), { qos: 1, retain: true });
  await listener.subscribeAsync('pumps/#', { qos: 1 });
  await inbox.until(2);
  await listener.publishAsync('pumps/0', '', { qos: 1, retain: true });
  assert.deepEqual(await payloadsOf(inbox, 3), [good(1), good(1), '']);
});

test('bound schemas: MQTT 5 is refused with 0x99, and MQTT 3, which cannot be told, is diverted', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('strict', 'refuse');
  const before = await stage.metric(/schema_messages_total.*refused/);
  const client = await RawClient.connect(context, stage.url, { clean: false, properties: { sessionExpiryInterval: 60 } });
  client.say({ cmd: 'publish', topic: 'strict/a', payload: bad(0), qos: 0, dup: false, retain: false });
  for (const qos of [1, 2] as const) {
    assert.equal(await client.publish({ topic: 'strict/a', payload: bad(qos), qos }, 7), 0x99);
    client.packets.length = 0;
    assert.ok((await client.publish({ topic: 'strict/a', payload: good(qos), qos }, 7)) < 0x80);
  }
  await (await connectClient(context, stage.url)).publishAsync('strict/a', bad(3), { qos: 1 });
  assert.deepEqual([await stage.texts('strict'), await stage.texts('invalid.strict')], [[good(1), good(2)], [bad(3)]]);
  assert.equal(await stage.metric(/schema_messages_total.*refused/), before + 3);
});

test('bound schemas: a QoS 2 message that is sent again on another connection is diverted once', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('once', 'divert');
  for (const dup of [false, true, true]) {
    const client = await RawClient.connect(context, stage.url, { clientId: 'once', clean: false }, 4);
    await client.publish({ topic: 'once/a', payload: bad(1), qos: 2, dup }, 9);
  }
  assert.deepEqual(await stage.texts('invalid.once'), [bad(1)]);
});

for (const [action, qos] of [
  ['divert', 0],
  ['divert', 1],
  ['refuse', 2],
] as const)
  test(`bound schemas: a flood with QoS ${qos} and the action ${action} keeps its order`, async (context) => {
    const stage = await Stage.open(context);
    const name = `flood${qos}`;
    await stage.createBound(name, action, '--qos0', 'false');
    const { client: listener, inbox } = await connectInbox(context, stage.url);
    await listener.subscribeAsync(`${name}/#`, { qos: 1 });
    const client = await RawClient.connect(context, stage.url, {}, 4);
    const payloads = Array.from({ length: FLOOD }, (_, n) => (n % 5 < 2 ? bad(n) : good(n)));
    client.socket.cork();
    for (const [n, payload] of payloads.entries())
      client.say({ cmd: 'publish', topic: `${name}/a`, payload, qos, messageId: n + 1, dup: false, retain: false });
    client.socket.uncork();
    const [valid, invalid] = [payloads.filter((_, n) => n % 5 >= 2), payloads.filter((_, n) => n % 5 < 2)];
    assert.deepEqual(await payloadsOf(inbox, valid.length), valid);
    assert.deepEqual(await stage.texts(`invalid.${name}`, invalid.length), invalid);
    if (qos === 0) return;
    await client.until(() => client.packets.length > FLOOD, 'all answers', WAIT_MS);
    assert.deepEqual(
      client.packets.slice(1).map(({ messageId }) => messageId),
      payloads.map((_, n) => n + 1),
    );
  });

test('bound schemas: messages behind one whose check spends the turn are answered rightly and in order', async (context) => {
  const stage = await Stage.open(context);
  await stage.createBound('heavy', 'refuse');
  const client = await RawClient.connect(context, stage.url, { clean: false, properties: { sessionExpiryInterval: 60 } });
  const heavy = `{"n":0,"more":[${'[{}],'.repeat(30_000)}0]}`;
  const payloads = Array.from({ length: 24 }, (_, n) => (n % 6 === 0 ? heavy : n % 2 === 0 ? good(n) : bad(n)));
  client.socket.cork();
  const answers = payloads.map((payload, n) => client.publish({ topic: 'heavy/a', payload, qos: n < 12 ? 1 : 2 }, n + 1));
  client.socket.uncork();
  assert.deepEqual(
    (await Promise.all(answers)).map((code) => code === 0x99),
    payloads.map((_, n) => n % 2 === 1),
  );
  assert.deepEqual(
    (await stage.texts('heavy')).map((text) => text.slice(0, 9)),
    payloads.flatMap((text, n) => (n % 2 === 0 ? text.slice(0, 9) : [])),
  );
});

test('bound schemas: count lets everything pass, operators are refused, and unbinding ends the checks', async (context) => {
  const stage = await Stage.open(context);
  const failureOf = async (...words: string[]): Promise<string> => (await run(stage.broker, ...words)).err;
  await stage.createBound('trial', 'count');
  const client = await connectClient(context, stage.url);
  await client.publishAsync('trial/a', bad(1), { qos: 1 });
  assert.equal(await stage.metric(/schema_messages_total.*counted/), 1);
  assert.match(await failureOf('schema', 'bind', 'trial', 'unheard-of'), /unheard-of/);
  await stage.ctl('schema', 'bind', 'trial', 'reading');
  assert.match(await stage.ctl('stream', 'describe', 'trial'), /Schema +reading \(refuse\)/);
  const publisher = await connectClient(context, stage.url, { protocolVersion: 5 });
  await assert.rejects(publisher.publishAsync('trial/a', bad(2), { qos: 1 }), { code: 0x99 }, 'by default the publisher is told');
  assert.match(await failureOf('mqtt', 'publish', 'trial/a', bad(2)), /does not match the schema/);
  assert.match(await failureOf('stream', 'produce', 'trial', bad(2)), /does not match the schema.*integer/);
  assert.match(await failureOf('stream', 'delete', 'invalid.trial', '--yes'), /unbind that schema first/);
  await stage.ctl('schema', 'unbind', 'trial', '--yes');
  await stage.ctl('stream', 'delete', 'invalid.trial', '--yes');
  await client.publishAsync('trial/a', bad(3), { qos: 1 });
  assert.deepEqual(await stage.texts('trial'), [bad(1), bad(3)]);
});
