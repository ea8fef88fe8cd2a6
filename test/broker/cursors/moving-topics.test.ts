import assert from 'node:assert/strict';
import { test } from 'node:test';
import mqtt from 'mqtt';
import { askControl } from '../../../src/launcher/control-client.js';
import { DurableBroker } from '../../durability/durable-broker.js';
import { eventually } from '../../resilience/deadline.js';

const DEVICES = 24;
const PARTITIONS = [1, 2, 3, 5, 7, 11];
const KEPT = { clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 600 } } as const;

test('moving topics: sessions that are away get all that was acknowledged while a stream was made and grew', async (context) => {
  const broker = await DurableBroker.start(context, 'runtime.shards=3');
  const ask = (question: string, ask: object): Promise<unknown> => askControl(broker.dataPath, { verb: 'ask', question, ask }, 20_000);
  const topics = Array.from({ length: DEVICES }, (_, device) => `devices/${device}`);
  for (const topic of topics) {
    const device = await mqtt.connectAsync(broker.url, { ...KEPT, clientId: topic });
    await device.subscribeAsync(topic, { qos: 1 });
    await device.endAsync();
  }

  let isOn = true;
  const publish = async (topic: string): Promise<string[]> => {
    const client = await mqtt.connectAsync(broker.url, { protocolVersion: 5 });
    const acknowledged: string[] = [];
    for (let number = 0; isOn || acknowledged.length === 0; number += 1) {
      // Between two shards that do not agree yet a publish may be refused.
      const answer = await client.publishAsync(topic, String(number), { qos: 1 }).catch(() => null);
      if (answer !== null) acknowledged.push(String(number));
    }
    await client.endAsync();
    return acknowledged;
  };
  const publishing = Promise.all(topics.map(publish));
  for (const [step, partitions] of PARTITIONS.entries())
    await ask(step === 0 ? 'stream-create' : 'stream-change', { name: 'devices', filters: ['devices/#'], partitions });
  isOn = false;

  for (const [at, acknowledged] of (await publishing).entries()) {
    const heard: string[] = [];
    const device = mqtt.connect(broker.url, { ...KEPT, clientId: topics[at] });
    context.after(() => device.endAsync(true));
    device.on('message', (_topic, payload) => heard.push(payload.toString()));
    await eventually(`the last message of ${topics[at]}`, () => heard.includes(acknowledged[acknowledged.length - 1]));
    assert.deepEqual(heard, acknowledged);
  }
});
