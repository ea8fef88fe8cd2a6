// A device publishes a reading over MQTT, and a Kafka consumer receives it. No connector is in between.
import { Kafka, logLevel } from 'kafkajs';
import mqtt from 'mqtt';
import { start } from 'robustmq';

const broker = await start();
// The stream stores all MQTT topics that match its filter. Kafka clients see it as a topic.
await broker.ctl('stream', 'create', 'sensors', '--filters', 'sensors/#');

const device = await mqtt.connectAsync(broker.addresses.mqtt);
await device.publishAsync('sensors/kitchen', JSON.stringify({ celsius: 21.5 }), { qos: 1 });
await device.endAsync();

const kafka = new Kafka({ brokers: [broker.addresses.kafka], logLevel: logLevel.WARN });
const consumer = kafka.consumer({ groupId: 'analytics' });
await consumer.connect();
await consumer.subscribe({ topic: 'sensors', fromBeginning: true });
const { message } = await new Promise((resolve, reject) => consumer.run({ eachMessage: resolve }).catch(reject));
// The record's key is the MQTT topic.
console.log(`${message.key}: ${message.value}`);

await consumer.disconnect();
await broker.stop();
