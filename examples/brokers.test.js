// Four tests run side by side, each with a broker of its own. Run them with `node --test brokers.test.js`.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import amqp from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import mqtt from 'mqtt';
import { start } from 'robustmq';
import { SimpleConsumer } from 'rocketmq-client-nodejs';

suite('an order that is sent over MQTT reaches the other three protocols', { concurrency: true }, () => {
  for (const order of ['tea', 'coffee', 'milk', 'juice']) {
    test(order, async (t) => {
      const { addresses, ctl, stop } = await start();
      t.after(stop);
      await ctl('stream', 'create', 'orders', '--filters', 'orders/#', '--partitions', '1');

      const connection = await amqp.connect(addresses.amqp);
      const channel = await connection.createChannel();
      await channel.assertQueue('kitchen');
      await channel.bindQueue('kitchen', 'amq.topic', 'orders.*');

      const device = await mqtt.connectAsync(addresses.mqtt);
      await device.publishAsync('orders/new', order, { qos: 1 });
      await device.endAsync();

      const { content } = await new Promise((resolve, reject) => channel.consume('kitchen', resolve).catch(reject));
      await connection.close();
      assert.equal(content.toString(), order);
      assert.equal(await readOverRocketMq(addresses.rocketmqGrpc), order);
      assert.equal(await readOverKafka(addresses.kafka), order);
    });
  }
});

async function readOverKafka(address) {
  const consumer = new Kafka({ brokers: [address], logLevel: logLevel.WARN }).consumer({ groupId: 'billing' });
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  const { message } = await new Promise((resolve, reject) => consumer.run({ eachMessage: resolve }).catch(reject));
  await consumer.disconnect();
  return message.value.toString();
}

async function readOverRocketMq(endpoints) {
  const subscriptions = new Map([['orders', '*']]);
  // The default of 3 seconds is short for a machine that runs many tests at once.
  const consumer = new SimpleConsumer({ endpoints, namespace: '', consumerGroup: 'shipping', subscriptions, requestTimeout: 30_000 });
  await consumer.startup();
  const [message] = await consumer.receive(1);
  await consumer.shutdown();
  return message.body.toString();
}
