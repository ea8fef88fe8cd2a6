import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';

const KILLS = 3;
const WILLS = 200;
const WATCHER = { clientId: 'watcher', clean: false, properties: { sessionExpiryInterval: 600 } };

/** @param prefix of the topics of the wills. */
async function killAsTheyGoOut(context: TestContext, prefix: string): Promise<void> {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3');
  const watcher = await RawClient.connect(context, broker.url, WATCHER);
  await watcher.subscribe('gone/#', 1);
  const missing = new Set<string>();
  for (let kill = 0; kill < KILLS; kill += 1) {
    const topics = Array.from({ length: WILLS }, (_, number) => `gone/${kill}/${number}`);
    const willOf = (topic: string) => ({ will: { topic, payload: Buffer.from('x'), qos: 1, retain: false } }) as const;
    // The witness hears of a will without delay.
    const names = topics.map((topic, number) => (number % 10 === 0 ? topic : prefix + topic));
    const clients = await Promise.all(names.map((name) => RawClient.connect(context, broker.url, willOf(name))));
    const witness = await RawClient.connect(context, broker.url);
    await witness.subscribe('gone/#', 0);
    const killed = new Promise((resolve) => {
      // Several wills may arrive together, so the first call does not always see exactly one.
      witness.onPacket = () => {
        witness.onPacket = () => {};
        resolve(broker.kill());
      };
    });
    for (const { socket } of clients) socket.destroy();
    await killed;
    await broker.start();
    for (const topic of topics) missing.add(topic);
  }
  const back = await RawClient.connect(context, broker.url, WATCHER);
  const take = (): boolean => {
    for (const packet of back.packets.splice(0)) {
      if (packet.cmd !== 'publish') continue;
      missing.delete(packet.topic);
      back.say({ cmd: 'puback', messageId: packet.messageId ?? 0 });
    }
    return missing.size === 0;
  };
  await eventually('all have come', take).catch(() => {}); // Said below.
  assert.equal(missing.size, 0);
}

test('wills: none is lost between the shard of its client and that of its log, when the process ends as they go out', (context) =>
  killAsTheyGoOut(context, ''));

test('wills: nor one that is delayed', (context) => killAsTheyGoOut(context, '$delayed/1/'));
