import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import mqtt from 'mqtt';
import mqttPacket from 'mqtt-packet';
import { WebSocket } from 'ws';
import { SETTINGS_SCHEMA } from '../../../src/settings/schema.js';
import { eventually } from '../../resilience/deadline.js';
import { DEADLINE_MS, nextMessage, settingsFor, TRANSPORTS, withNode } from '../../runtime/running-node.js';
import { publish } from '../mqtt-bytes.js';
import { clientFrame } from './client-frame.js';
import { NO_UWS } from './no-uws.js';

const ENGINES = NO_UWS === false ? ['auto', 'ws', 'uws'] : ['auto', 'ws'];
const FOREIGN = { origin: 'https://other.example' };
const REMOTE = { 'x-forwarded-for': '203.0.113.7' };
const LOCAL = { 'x-forwarded-for': '127.0.0.1' };
const ALICE = { username: 'alice', password: 'a password for this test' };

/** Sends CONNECT, PUBLISH and the close frame in one write. */
async function publishAndLeave(url: string, origin: string): Promise<void> {
  const client = new WebSocket(url, 'mqtt', { origin, headers: LOCAL, rejectUnauthorized: false });
  const [{ socket }] = await once(client, 'upgrade');
  const packets = Buffer.concat([
    mqttPacket.generate({ cmd: 'connect', clientId: '', clean: true }),
    publish({ topic: 'door', payload: origin }),
  ]);
  socket.write(Buffer.concat([clientFrame(0x82, packets), clientFrame(0x88, Buffer.alloc(0))]));
  await once(client, 'close');
}

test('WebSocket: anonymous access is for this machine', { timeout: DEADLINE_MS }, async (context) => {
  const usual = settingsFor(TRANSPORTS[0], 1); // One shard: messages of different clients then arrive in the order of their connections.
  const given = SETTINGS_SCHEMA.parse({
    mqtt: {
      listeners: [
        ...ENGINES.map((engine) => ({ name: engine, kind: 'ws', engine, behind_proxy: true })),
        { name: 'secure', kind: 'wss', behind_proxy: true },
        { name: 'listed', kind: 'ws', origins: [FOREIGN.origin] },
        { name: 'any-name', kind: 'ws' },
      ],
    },
    auth: { anonymous: true, answer_within: '60s', listeners: [{ name: 'any-name', chain: ['unverified-name'] }] },
  });
  const { listeners } = given.mqtt;
  const settings = { ...usual, auth: given.auth, mqtt: { ...usual.mqtt, listeners, overload: { ...usual.mqtt.overload, enabled: false } } };
  await withNode(settings, async (node) => {
    const urlOf = (listener: string): string => node.listeners.find(({ name }) => name === listener)?.url ?? assert.fail(listener);
    const connect = async (listener: string, headers: Record<string, string>, login = {}): Promise<mqtt.MqttClient> => {
      const wsOptions = { headers, rejectUnauthorized: false };
      const client = await mqtt.connectAsync(urlOf(listener), { ...login, reconnectPeriod: 0, protocolVersion: 5, wsOptions }, false);
      context.after(() => client.end(true));
      return client;
    };

    for (const listener of [...ENGINES, 'secure']) {
      await context.test(`${listener}: local clients are admitted, but foreign pages and remote clients are not`, async () => {
        await connect(listener, LOCAL);
        await connect(listener, { origin: 'http://localhost:3000', ...LOCAL });
        for (const headers of [{ ...FOREIGN, ...LOCAL }, REMOTE, {}]) await assert.rejects(connect(listener, headers), /Not authorized/);
      });

      await context.test(`${listener}: a foreign page cannot publish by leaving before its CONNECT is read`, async () => {
        const watcher = await connect(listener, LOCAL);
        await watcher.subscribeAsync('door');
        const first = nextMessage(watcher);
        await publishAndLeave(urlOf(listener), FOREIGN.origin);
        await watcher.publishAsync('other', '', { qos: 1 });
        await watcher.publishAsync('door', 'own');
        assert.equal(await first, 'door own');
      });
    }

    await context.test('a forwarded client is not local, with or without behind_proxy', async () => {
      const signs = [{ 'x-real-ip': '203.0.113.7' }, { forwarded: 'for=203.0.113.7' }, { 'x-forwarded-proto': 'https' }, { via: '1.1 a' }];
      for (const listener of [...ENGINES, 'secure', 'listed'])
        for (const headers of [REMOTE, ...signs]) await assert.rejects(connect(listener, headers), /Not authorized/);
      await assert.rejects(connect('listed', LOCAL), /Not authorized/);
      for (const headers of signs.slice(0, 2)) await assert.rejects(connect('auto', { ...LOCAL, ...headers }), /Not authorized/);
    });

    await context.test('a listed page may be anonymous', async () => {
      await connect('listed', FOREIGN);
    });

    await context.test('a name that nobody checks is not a login', async () => {
      for (const [listener, headers] of Object.entries({ auto: LOCAL, 'any-name': {} })) {
        await connect(listener, headers, ALICE);
        await assert.rejects(connect(listener, { ...FOREIGN, ...headers }, ALICE), /Not authorized/);
      }
    });

    await context.test('a user is always admitted, and an anonymous outsider only while the profile is open', async () => {
      await node.query({ verb: 'ask', question: 'mqtt-user-put', ask: { name: ALICE.username, password: ALICE.password } });
      const user = await connect('auto', { ...FOREIGN, ...REMOTE }, ALICE);
      await node.takeSettings({ ...settings, security: { profile: 'open' } }, new Set(['shards']));
      const outsiders = [await connect('auto', FOREIGN), await connect('auto', REMOTE)];
      await node.takeSettings(settings, new Set(['shards']));
      await eventually('the outsiders are disconnected', () => outsiders.every(({ connected }) => !connected));
      await user.publishAsync('still/here', '', { qos: 1 });
    });
  });
});
