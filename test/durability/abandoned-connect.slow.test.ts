import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';

const DEVICES = Array.from({ length: 60 }, (_, number) => ({
  clientId: `device-${number}`,
  clean: false,
  properties: { sessionExpiryInterval: 600 },
}));

test('sessions: a client that is reset between CONNECT and CONNACK keeps its session and its messages over a restart', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3');
  for (const device of DEVICES) {
    const client = await RawClient.connect(context, broker.url, device);
    await client.subscribe('orders', 1);
    client.socket.destroy();
  }
  const writer = await RawClient.connect(context, broker.url);
  await writer.publish({ topic: 'orders', payload: 'wake up', qos: 1 }, 1);

  const links = await Promise.all(DEVICES.map(() => RawClient.open(context, broker.url)));
  await RawClient.connect(context, broker.url); // The connections before this one have reached their shards.
  for (const [at, link] of links.entries()) {
    link.say({ cmd: 'connect', protocolVersion: 5, ...DEVICES[at] });
    link.socket.resetAndDestroy();
  }
  // Each round needs all shards and a commit, as the moves of the sessions do.
  for (let round = 0; round < 10; round += 1) await writer.subscribe(`round/${round}`, 1);
  for (let round = 0; round < 10; round += 1) await writer.publish({ topic: `other/${round}`, payload: '', qos: 1 }, 2 + round);
  assert.equal(await broker.stop(), 0);

  await broker.start();
  for (const device of DEVICES) {
    const client = await RawClient.open(context, broker.url);
    client.say({ cmd: 'connect', protocolVersion: 5, ...device });
    assert.equal((await client.hear('connack')).sessionPresent, true, device.clientId);
    assert.equal(String((await client.hear('publish')).payload), 'wake up');
  }
});
