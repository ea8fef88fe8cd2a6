import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import type { TenantQuotas } from '../../src/metadata/catalogue/resources.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { eventually } from '../resilience/deadline.js';
import { withSharedNode } from './shared-node.js';

/** A limit of clients, as `--set` has it. */
const limit = (path: string, value: number | string): string => `mqtt.limits.${path}=${value}`;

async function enter(context: TestContext, node: RunningNode, options: mqtt.IClientOptions = {}): Promise<mqtt.MqttClient> {
  const client = await mqtt.connectAsync(node.listeners[0].url, { reconnectPeriod: 0, protocolVersion: 5, ...options });
  context.after(() => client.end(true));
  return client;
}

/** Reason codes of a burst of publishes. */
function codesOf(client: mqtt.MqttClient, count: number): Promise<number[]> {
  return Promise.all(
    Array.from({ length: count }, () =>
      client.publishAsync('t', 'x', { qos: 1 }).then(
        (packet) => (packet as unknown as { reasonCode?: number } | undefined)?.reasonCode ?? 0,
        (error: { code?: number }) => error.code ?? -1,
      ),
    ),
  );
}

test('limits: connections of an address are counted over all shards, and those that are gone make room', async (context) => {
  await withSharedNode(
    async (node) => {
      const clients = [];
      for (let i = 0; i < 6; i += 1) clients.push(await enter(context, node));
      await assert.rejects(enter(context, node), { code: 0x97 });
      await clients[0].endAsync();
      await eventually('its place is free', () => node.connections() <= 5);
      await enter(context, node);
    },
    limit('address.connections', 6),
  );
});

test('limits: connections that come too fast are refused by their rate', async (context) => {
  await withSharedNode(
    async (node) => {
      const outcomes = await Promise.allSettled(Array.from({ length: 20 }, () => enter(context, node)));
      const refused = outcomes.filter((outcome) => outcome.status === 'rejected').map(({ reason }) => (reason as { code: number }).code);
      assert.ok(refused.length >= 10 && refused.every((code) => code === 0x9f), JSON.stringify(refused));
    },
    limit('node.connections_per_second', 5),
  );
});

test('limits: a client above its rate is paused, and nothing is lost', async (context) => {
  await withSharedNode(
    async (node) => {
      const [publisher, receiver] = [await enter(context, node), await enter(context, node)];
      let heard = 0;
      receiver.on('message', () => {
        heard += 1;
      });
      await receiver.subscribeAsync('t', { qos: 1 });
      const beganMs = performance.now();
      for (let burst = 0; burst < 3; burst += 1) await codesOf(publisher, 100);
      await eventually('all came', () => heard === 300);
      const tookMs = performance.now() - beganMs;
      assert.ok(tookMs > 1000, `300 at 100 a second, the first 100 at once, took ${tookMs} ms`);
    },
    limit('client.messages_per_second', 100),
  );
});

test('limits: with on_excess = "reject" what is beyond the rate is refused, and the client stays', async (context) => {
  await withSharedNode(
    async (node) => {
      const publisher = await enter(context, node);
      const codes = await codesOf(publisher, 200);
      const refused = codes.filter((code) => code === 0x97).length;
      assert.ok(refused >= 100 && refused <= 150, `${refused} of 200 refused`);
      assert.ok(publisher.connected);
    },
    limit('on_excess', 'reject'),
    limit('client.messages_per_second', 50),
  );
});

test('limits: with on_excess = "disconnect" the client hears 0x96 and goes', async (context) => {
  await withSharedNode(
    async (node) => {
      const publisher = await enter(context, node);
      const gone = new Promise<number>((resolve) => publisher.once('disconnect', (packet) => resolve(packet.reasonCode ?? -1)));
      publisher.on('error', () => {});
      void codesOf(publisher, 100);
      assert.equal(await gone, 0x96);
    },
    limit('on_excess', 'disconnect'),
    limit('client.messages_per_second', 10),
  );
});

test('limits: what goes to a client is slowed down: QoS 1 waits, QoS 0 is dropped', async (context) => {
  await withSharedNode(
    async (node) => {
      const [publisher, receiver] = [await enter(context, node), await enter(context, node)];
      const heard = new Map<number, number>();
      receiver.on('message', (_topic, _payload, { qos }) => heard.set(qos, (heard.get(qos) ?? 0) + 1));
      await receiver.subscribeAsync('#', { qos: 1 });
      const beganMs = performance.now();
      await Promise.all(Array.from({ length: 250 }, () => publisher.publishAsync('one', 'x', { qos: 1 })));
      await eventually('QoS 1 has come', () => heard.get(1) === 250);
      assert.ok(performance.now() - beganMs > 1000, 'a hundred a second');
      for (let i = 0; i < 500; i += 1) publisher.publish('zero', 'x', { qos: 0 });
      await publisher.publishAsync('one', 'end', { qos: 1 });
      await eventually('the last one has come', () => heard.get(1) === 251);
      assert.ok((heard.get(0) ?? 0) < 250, `${heard.get(0)} of 500`);
    },
    limit('client.messages_out_per_second', 100),
  );
});

test('limits: quotas of a tenant are those of the catalogue, and take effect at once', async (context) => {
  await withSharedNode(async (node) => {
    const put = async (quotas: Partial<TenantQuotas>): Promise<void> => {
      await node.query({ verb: 'ask', question: TENANTS.put.name, ask: { name: 'default', quotas } });
      await node.query({ verb: 'ask', question: 'stream-list', ask: {} }); // Every shard takes the change before it answers this.
    };
    const first = await enter(context, node, { clientId: 'first', clean: false, properties: { sessionExpiryInterval: 60 } });
    await first.subscribeAsync(['a', 'b'], { qos: 1 });
    await put({ sessions: 2, subscriptions: 3 });
    const second = await enter(context, node, { clientId: 'second' });
    const isRefused = async (): Promise<boolean> => {
      const third = await enter(context, node, { clientId: 'third' }).catch((error: { code: number }) => error.code);
      if (typeof third === 'number') return third === 0x97;
      await third.endAsync();
      return false;
    };
    await eventually('shards know of it: two sessions', isRefused);
    const granted = await second.subscribeAsync(['c', 'd'], { qos: 1 }).catch((error: unknown) => error);
    assert.match(String(granted), /quota|151/i, 'one more subscription');
    await first.endAsync();
    await assert.rejects(enter(context, node, { clientId: 'third' }), { code: 0x97 }, 'a session without its client counts');
    await put({ connections: 1 });
    await eventually('the client of the second is the only one', () => node.connections() === 1);
    await assert.rejects(enter(context, node, { clientId: 'first', clean: false }), { code: 0x97 });
    await put({});
    await enter(context, node, { clientId: 'third' });
  });
});
