import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

/* Runs a RocketMQ client for wires.ts. It needs a process of its own, because it leaves timers and log files behind. */

interface Client {
  send(topic: string, isDelayed: boolean): Promise<unknown>;
  consume(count: number): Promise<void>;
}

const require = createRequire(import.meta.url);
const [wire, address, name] = process.argv.slice(2);
const TIMEOUT_MS = 60_000;

async function remoting(): Promise<Client> {
  const { Consumer, Message, Producer } = require('ali-ons');
  const options = { nameSrv: address, httpclient: { request: () => assert.fail('the client needs no HTTP') } };
  const producer = new Producer({ ...options, producerGroup: 'producers', sendMsgTimeout: TIMEOUT_MS });
  await producer.ready();
  return {
    send(topic, isDelayed) {
      const message = new Message(topic, 'tag', '{}');
      if (isDelayed) message.properties.DELAY = '18';
      return producer.send(message);
    },
    consume: (count) =>
      new Promise((resolve) => {
        let left = count;
        const consumer = new Consumer({ ...options, consumerGroup: name, persistConsumerOffsetInterval: 200 });
        consumer.subscribe(name, '*', async () => {
          left -= 1;
          if (left === 0) resolve();
          if (left < 0) await new Promise(() => {});
        });
      }),
  };
}

async function grpc(): Promise<Client> {
  const { Producer, SimpleConsumer } = require('rocketmq-client-nodejs');
  const options = { endpoints: address, namespace: '', requestTimeout: TIMEOUT_MS };
  const producer = new Producer(options);
  await producer.startup();
  return {
    send: (topic, isDelayed) => producer.send({ topic, body: Buffer.from('{}'), ...(isDelayed && { delay: 3_600_000 }) }),
    async consume(count) {
      const consumer = new SimpleConsumer({ ...options, consumerGroup: name, subscriptions: new Map([[name, '*']]) });
      await consumer.startup();
      for (let left = count; left > 0;)
        for (const message of await consumer.receive(left, TIMEOUT_MS)) {
          await consumer.ack(message);
          left -= 1;
        }
    },
  };
}

const client = await (wire === 'grpc' ? grpc() : remoting());
for await (const line of createInterface({ input: process.stdin })) {
  const [command, count] = line.split(' ');
  if (command === 'consume') await client.consume(Number(count));
  else if (command === 'lose') await assert.rejects(client.send('locked', false));
  else for (let i = 0; i < Number(count); i += 1) await client.send(name, command === 'delay');
  process.stdout.write('done\n');
}
process.exit();
