/*
  One real client, which runs until it fails or is killed. It prints each message that was acknowledged to it, or that it received.

    node client.js PROTOCOL produce|consume PORT PASSWORD

  The topic is named like the protocol. With an empty password the client has its library's default credentials, if there are any.
*/

import { createRequire } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

const require = createRequire(import.meta.url);
const [topic, role, port, password] = process.argv.slice(2);
const address = `127.0.0.1:${port}`;
const login = password === '' ? undefined : { username: 'admin', password };
const SENDERS = 8;
/** The longest pause of a sender. It leaves processor time for the clients that start more slowly. */
const PAUSE_MS_MAX = 30;
/** The default timeouts of 1 to 3 s are too short for a busy machine. */
const TIMEOUT_MS = 30_000;

/** @param {string | Buffer} body */
function print(body) {
  process.stdout.write(`${body}\n`);
}

/** @param {(body: string) => Promise<unknown>} send resolves with the acknowledgement. */
async function produce(send) {
  const senders = Array.from({ length: SENDERS }, async (_, sender) => {
    for (let number = 0; ; number += 1) {
      const body = `message-${sender}-${number}`;
      await send(body);
      print(body);
      await delay(Math.random() * PAUSE_MS_MAX);
    }
  });
  await Promise.all(senders);
}

const CLIENTS = {
  async mqtt() {
    const mqtt = require('mqtt');
    const url = `mqtt://${address}`;
    const options = { ...login, protocolVersion: 5, reconnectPeriod: 0 };
    const session = { ...options, clientId: 'reader', clean: false, properties: { sessionExpiryInterval: 3600 } };
    if (role === 'consume') return mqtt.connect(url, session).on('message', (_, body) => print(body));
    const reader = await mqtt.connectAsync(url, session);
    await reader.subscribeAsync('site/#', { qos: 1 });
    await reader.endAsync();
    const client = await mqtt.connectAsync(url, options);
    await produce((body) => client.publishAsync('site/1', body, { qos: 1 }));
  },

  async kafka() {
    const { Kafka } = createRequire(`${process.env.IMAGE_WORK}/`)('kafkajs');
    const access = login === undefined ? { retry: { retries: 0 } } : { sasl: { mechanism: 'scram-sha-256', ...login } };
    const kafka = new Kafka({ brokers: [address], connectionTimeout: TIMEOUT_MS, ...access });
    const client = role === 'produce' ? kafka.producer() : kafka.consumer({ groupId: topic });
    await client.connect();
    if (role === 'produce') return produce((value) => client.send({ topic, messages: [{ value }] }));
    await client.subscribe({ topic, fromBeginning: true });
    await client.run({ eachMessage: async ({ message }) => print(message.value) });
  },

  async amqp() {
    const connection = await require('amqplib').connect({ hostname: '127.0.0.1', port: Number(port), ...login });
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue(topic, { durable: true });
    if (role === 'consume') return channel.consume(topic, ({ content }) => print(content), { noAck: true });
    await produce(promisify((body, done) => channel.sendToQueue(topic, Buffer.from(body), { persistent: true }, done)));
  },

  async 'rocketmq-grpc'() {
    const { Producer, SimpleConsumer } = require('rocketmq-client-nodejs');
    const sessionCredentials = login && { accessKey: login.username, accessSecret: password };
    const options = { endpoints: address, namespace: '', sessionCredentials, requestTimeout: TIMEOUT_MS };
    const subscriptions = new Map([[topic, '*']]);
    const client = role === 'produce' ? new Producer(options) : new SimpleConsumer({ ...options, consumerGroup: topic, subscriptions });
    await client.startup();
    if (role === 'produce') return produce((body) => client.send({ topic, body: Buffer.from(body) }));
    for (;;) for (const { body } of await client.receive(32, 600_000)) print(body);
  },
};

await CLIENTS[topic]();
