import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { type ConnectionOptions, connect } from 'node:tls';
import mqtt from 'mqtt';
import { ok, RemotingClient } from '../protocols/rocketmq/remoting-client.js';

/* The clients of tls.slow.test.ts. They have their own process, which trusts the test's CA, so they all keep their default TLS options. */

const require = createRequire(import.meta.url);
const host = process.argv[2];
const ports: Record<string, number> = JSON.parse(process.argv[3]);
const [username, password] = ['admin', 'client-secret'];
const TIMEOUT_MS = 60_000;

function at(listener: string): string {
  return `${host}:${ports[listener]}`;
}

function remotingClient(listener: string): RemotingClient {
  return new RemotingClient(({ onBytes, onClose }) => {
    const socket = connect({ host, port: ports[listener] }).on('data', onBytes).on('close', onClose);
    return { send: (bytes) => void socket.write(bytes), close: () => void socket.end() };
  });
}

for (const url of [`mqtts://${at('mqtt.tls')}`, `wss://${at('mqtt.wss')}/mqtt`]) {
  await assert.rejects(mqtt.connectAsync(url, { reconnectPeriod: 0 }), /Connection refused/);
  const client = await mqtt.connectAsync(url, { username, password });
  await client.publishAsync('demo/hello', 'hello', { qos: 1 });
}

const amqp = require('amqplib');
await assert.rejects(amqp.connect(`amqps://${at('amqp.tls')}`), /ACCESS.REFUSED/);
const channel = await (await amqp.connect(`amqps://${username}:${password}@${at('amqp.tls')}`)).createConfirmChannel();
await channel.assertQueue('jobs');
channel.sendToQueue('jobs', Buffer.from('hello'));
await channel.waitForConfirms();
assert.equal(String((await channel.get('jobs')).content), 'hello');

const [nameServer, broker] = [remotingClient('rocketmq.name_server'), remotingClient('rocketmq.broker')];
assert.notEqual((await remotingClient('rocketmq.broker').send('orders', 'anonymous')).code, 0);
nameServer.credentials = [username, password];
broker.credentials = [username, password];
await ok(broker.send('orders', 'hello'));
assert.ok(String((await nameServer.ask(105, { topic: 'orders' })).body).includes(at('rocketmq.broker')));

// grpc-js sends the dialled IP address as the server name, which Node.js refuses. The certificate is still compared with the address.
require('node:tls').connect = (options: ConnectionOptions, onSecure: () => void) => connect({ ...options, servername: '' }, onSecure);
const { Producer } = require('rocketmq-client-nodejs');
const sessionCredentials = { accessKey: username, accessSecret: password };
const producer = new Producer({
  endpoints: at('rocketmq.grpc'),
  namespace: '',
  sslEnabled: true,
  sessionCredentials,
  requestTimeout: TIMEOUT_MS,
});
await producer.startup();
await producer.send({ topic: 'orders', body: Buffer.from('hello') });

const whoami = `https://${at('amqp.management')}/api/whoami`;
assert.equal((await fetch(whoami)).status, 401);
assert.equal((await fetch(whoami, { headers: { authorization: `Basic ${btoa(`${username}:${password}`)}` } })).status, 200);

const origin = `https://${at('http')}`;
assert.equal((await fetch(`${origin}/dashboard/`)).status, 200);
assert.equal((await fetch(`${origin}/api/v1/streams`)).status, 401);
const signedIn = await fetch(`${origin}/api/v1/session`, {
  method: 'POST',
  headers: { origin, 'content-type': 'application/json' },
  body: JSON.stringify({ name: 'admin', password: 'operator-secret' }),
});
assert.match(signedIn.headers.get('set-cookie') ?? (await signedIn.text()), /; Secure/);
process.exit(0);
