import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { after, before, beforeEach, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import rhea from 'rhea';
import { ERROR } from '../../src/protocols/kafka/error-codes.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../src/protocols/kafka/messages/connection.js';
import { RawClient } from '../clients/raw-client.js';
import { PATIENT_WITH_LAG } from '../clients/three-shards.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';
import { frame } from '../transport/mqtt-bytes.js';
import { methodFrame, PROTOCOL_HEADER, request, startOk } from './amqp/classic/frames.js';
import { RawClient as AmqpClient } from './amqp/classic/raw-client.js';
import { KafkaClient } from './kafka/kafka-client.js';
import { login } from './kafka/users.js';
import { WITH_ROCKETMQ } from './rocketmq/listeners.js';
import { dialPort, RemotingClient } from './rocketmq/remoting-client.js';

/* These tests check what clients and the log are told about a refusal. The authentication source is down unless a test sets a result. */

let result: 'allow' | 'deny' | null = null;
const source = createServer((_request, response) => {
  response.writeHead(result === null ? 503 : 200, { 'content-type': 'application/json' }).end(JSON.stringify({ result }));
});
let broker: BrokerProcess;

before(async () => {
  await once(source.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(source.address() as AddressInfo).port}`;
  broker = new BrokerProcess();
  broker.settings.push(
    ...['kafka.tcp', 'amqp.tcp', 'amqp.management', 'http'].flatMap((name) => [`${name}.enabled=true`, `${name}.port=0`]),
    ...WITH_ROCKETMQ,
    PATIENT_WITH_LAG,
    'runtime.shards=1', // One shard: more keep-alives must expire on it than one piece of work closes.
    'mqtt.packet_bytes_max=4096',
    `auth.sources=${JSON.stringify([{ name: 'accounts', type: 'http', url }])}`,
    'mqtt.listeners=[{"name":"small","kind":"tcp","connections_max":1}]',
    'auth.chain=accounts',
    'auth.anonymous=false',
    'auth.listeners=[{"name":"mqtt.tcp","anonymous":true}]',
  );
  await broker.start();
});

beforeEach(() => {
  result = null;
});

after(async () => {
  await broker.dispose();
  source.close();
});

function untilLogged(event: string, text: RegExp): Promise<unknown> {
  return eventually(`${event} is logged`, () =>
    broker.log.some((line) => line.event === event && text.test(line.msg) && 'address' in line && line.address === '127.0.0.1'),
  );
}

function connectKafka(): Promise<KafkaClient> {
  return KafkaClient.connect(broker.portOf('kafka.tcp'));
}

test('refusals: a wrong Kafka password remains a failed authentication during its back-off', async () => {
  result = 'deny';
  for (let attempt = 0; attempt < 8; attempt += 1)
    assert.equal(await login(await connectKafka(), 'forgetful', 'wrong'), ERROR.saslAuthenticationFailed);
});

test('refusals: a Kafka login that cannot be checked is closed without an error code', async () => {
  await assert.rejects(login(await connectKafka(), 'ann'), /the connection is closed/);
  const bearer = await connectKafka();
  await bearer.ask(SASL_HANDSHAKE, 1, { mechanism: 'OAUTHBEARER' });
  const authBytes = Buffer.from('n,a=ann,\x01auth=Bearer token\x01\x01');
  await assert.rejects(bearer.ask(SASL_AUTHENTICATE, 2, { authBytes }), /the connection is closed/);
});

test('refusals: an AMQP 0-9-1 login that cannot be checked gets CONNECTION_FORCED after tuning, and the log has the cause', async (context) => {
  const client = new AmqpClient(broker.portOf('amqp.tcp'));
  context.after(() => void client.socket.destroy());
  client.send(PROTOCOL_HEADER);
  await client.expect('connection.start');
  client.send(methodFrame(0, startOk(['authentication_failure_close'], 'secret')));
  const { channelMax, frameMax } = await client.expect('connection.tune');
  client.send(request(0, 'connection.tune-ok', { channelMax, frameMax }), request(0, 'connection.open', { virtualHost: '/' }));
  assert.match(await client.failure(), /^connection 320 .*accounts does not answer; try again later/);
  await untilLogged('login.refused', /accounts does not answer/);
});

test('refusals: MQTT, RocketMQ and HTTP report a login that cannot be checked as temporary', async (context) => {
  const mqtt = await RawClient.open(context, broker.url);
  mqtt.say({ cmd: 'connect', protocolVersion: 5, clientId: 'c', username: 'ann', password: Buffer.from('secret') });
  assert.equal((await mqtt.hear('connack')).reasonCode, 0x88);
  const remoting = new RemotingClient(dialPort(broker.portOf('rocketmq.broker')));
  context.after(() => remoting.close());
  remoting.credentials = ['ann', 'secret'];
  assert.equal((await remoting.send('orders', 'x')).code, 14);
  const headers = { authorization: `Basic ${btoa('ann:secret')}` };
  assert.equal((await fetch(`http://127.0.0.1:${broker.portOf('amqp.management')}/api/whoami`, { headers })).status, 503);
  assert.equal((await fetch(`http://127.0.0.1:${broker.portOf('http')}/registry/subjects`, { headers })).status, 429);
});

test('refusals: rhea with its defaults retries until the authentication source is back', async () => {
  const place = { host: '127.0.0.1', port: broker.portOf('amqp.tcp') };
  const connection = rhea.create_container().connect({ ...place, username: 'ann', password: 'secret' });
  const [{ reconnecting }] = await once(connection, 'disconnected');
  assert.equal(reconnecting, true);
  connection.on('disconnected', () => {});
  result = 'allow';
  await once(connection, 'connection_open');
  connection.close();
  await once(connection, 'connection_close');
  assert.equal(connection.error, undefined);
});

test('refusals: the client and the log are told which limit an MQTT packet exceeds', async (context) => {
  const client = await RawClient.connect(context, broker.url);
  client.sayBytes(frame(0x30, Buffer.alloc(5000)));
  const reason = /a packet of 5003 bytes exceeds mqtt\.packet_bytes_max/;
  assert.match((await client.hear('disconnect')).properties?.reasonString ?? '', reason);
  await untilLogged('mqtt.packet-refused', reason);
});

test('refusals: all clients are disconnected when many keep-alives expire together', async (context) => {
  const clients = await Promise.all(Array.from({ length: 60 }, () => RawClient.connect(context, broker.url, { keepalive: 1 })));
  for (const client of clients) assert.equal((await client.hear('disconnect', 30_000)).reasonCode, 0x8d);
});

test('refusals: the log says so when a client begins TLS on a plain listener of any protocol', async () => {
  const events = {
    'mqtt.tcp': 'mqtt.packet-refused',
    'kafka.tcp': 'kafka.request-refused',
    'amqp.tcp': 'amqp.connection-closed',
    'rocketmq.broker': 'rocketmq.connection-closed',
  };
  for (const [listener, event] of Object.entries(events)) {
    await once(connectTls({ host: '127.0.0.1', port: broker.portOf(listener) }), 'error');
    await untilLogged(event, /TLS/);
  }
});

test('refusals: the log has the causes that MQTT 3 and Kafka cannot tell a client', async (context) => {
  (await RawClient.open(context, broker.url)).say({ cmd: 'pingreq' });
  await untilLogged('mqtt.connection-closed', /the first packet is not CONNECT/);
  await (await connectKafka()).ask(SASL_HANDSHAKE, 1, { mechanism: 'GSSAPI' });
  await untilLogged('login.refused', /does not offer the SASL mechanism "GSSAPI"/);
  const requests = {
    '0000000a0011006300000001ffff': /version 99 of the request with API key 17/,
    '0000000a0011000100000001ffff': /malformed/,
  };
  for (const [hex, cause] of Object.entries(requests)) {
    const socket = connect(broker.portOf('kafka.tcp'), '127.0.0.1').on('error', () => {});
    socket.resume().write(hex, 'hex');
    await untilLogged('kafka.connection-closed', cause);
  }
});

test('refusals: the log names the limit of a listener that refuses a connection', async (context) => {
  for (let count = 0; count < 2; count += 1) {
    const socket = connect(broker.portOf('small'), '127.0.0.1').on('error', () => {});
    context.after(() => void socket.destroy());
  }
  await eventually('the limit is logged', () => broker.log.some(({ msg }) => /the listener's connections_max is reached/.test(msg)));
});
