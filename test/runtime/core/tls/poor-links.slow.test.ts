import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import mqtt from 'mqtt';
import type { Settings } from '../../../../src/settings/schema.js';
import { settingsWithListeners } from '../../../harness/settings.js';
import { eventually } from '../../../resilience/deadline.js';
import { clientHello } from '../../../transport/wire-client.js';
import { listenerOf } from '../../listener-rig.js';
import { DEADLINE_MS, settingsFor, withNode } from '../../running-node.js';

const HELLO = await clientHello();
const OPTIONS = { timeout: 4 * DEADLINE_MS };
const OTHER_ADDRESS = '127.0.0.2';
const QUOTA_EXCEEDED = 0x97;

function settingsOf(engine: string, shards: number, address: object = {}): Settings {
  return settingsWithListeners(['mqtt.tls'], {
    data_path: settingsFor('native', shards).data_path,
    runtime: { shards, tls_engine: engine },
    // No handshake times out, so no test can pass by waiting for that.
    mqtt: { tls: { handshake_timeout: '1h' }, limits: { address } },
  });
}

/** Returns a client that has sent its bytes and never goes on. */
async function stall(context: TestContext, port: number, bytes = HELLO): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1' }).on('error', () => {});
  context.after(() => socket.destroy());
  await once(socket.resume(), 'connect');
  socket.write(bytes);
  return socket;
}

async function logIn(context: TestContext, port: number, localAddress: string): Promise<mqtt.MqttClient> {
  const build = () => connectTls({ socket: connect({ port, host: '127.0.0.1', localAddress }), rejectUnauthorized: false });
  const client = new mqtt.MqttClient(build, { protocolVersion: 5, reconnectPeriod: 0 });
  context.after(() => client.endAsync(true));
  await new Promise((resolve, reject) => client.once('connect', resolve).on('error', reject).once('close', reject));
  return client;
}

for (const engine of ['auto', 'node']) {
  test(`tls, engine ${engine}: a healthy device connects beside 2,000 stalled and unfinished handshakes`, OPTIONS, async (context) => {
    // One shard: all handshakes must meet in the same queue.
    await withNode(settingsOf(engine, 1), async (node) => {
      const { port } = listenerOf(node, 'mqtt.tls');
      const stalled: Socket[] = [];
      for (let count = 0; count < 1000; count += 1) {
        stalled.push(await stall(context, port));
        await stall(context, port, HELLO.subarray(0, 50));
      }
      await eventually('every whole ClientHello is answered', () => stalled.every(({ bytesRead }) => bytesRead > 0), DEADLINE_MS);
      await logIn(context, port, OTHER_ADDRESS);
      assert.equal(stalled.filter(({ closed }) => closed).length, 0);
    });
  });

  test(`tls, engine ${engine}: handshakes count towards the connections of their address on all shards`, OPTIONS, async (context) => {
    await withNode(settingsOf(engine, 3, { connections: 5 }), async (node) => {
      const { port } = listenerOf(node, 'mqtt.tls');
      for (let count = 0; count < 2; count += 1) await logIn(context, port, '127.0.0.1');
      const sockets: Socket[] = [];
      for (let count = 0; count < 9; count += 1) {
        const socket = await stall(context, port);
        await eventually('the handshake is answered or refused', () => socket.bytesRead > 0 || socket.closed);
        sockets.push(socket);
      }
      assert.equal(sockets.map(({ bytesRead }) => Number(bytesRead > 0)).join(''), '111000000');
      await logIn(context, port, OTHER_ADDRESS);
      for (const socket of sockets) socket.end();
      await eventually('the broker has closed the handshakes', () => sockets.every(({ closed }) => closed));
      for (let count = 0; count < 3; count += 1) await logIn(context, port, '127.0.0.1');
      await assert.rejects(logIn(context, port, '127.0.0.1'), { code: QUOTA_EXCEEDED });
    });
  });

  test(`tls, engine ${engine}: the handshakes of a trusted HTTP proxy do not count towards its own address`, OPTIONS, async (context) => {
    const settings = settingsWithListeners(['mqtt.wss'], {
      data_path: settingsFor('native', 3).data_path,
      runtime: { shards: 3, tls_engine: engine },
      mqtt: { wss: { behind_proxy: true }, limits: { address: { connections: 2 } } },
    });
    await withNode(settings, async (node) => {
      const sockets = await Promise.all(Array.from({ length: 10 }, () => stall(context, listenerOf(node, 'mqtt.wss').port)));
      await eventually('every handshake is answered', () => sockets.every(({ bytesRead }) => bytesRead > 0));
    });
  });

  test(`tls, engine ${engine}: unfinished handshakes count towards the rate of their address`, OPTIONS, async (context) => {
    await withNode(settingsOf(engine, 3, { connections_per_second: 5 }), async (node) => {
      const { port } = listenerOf(node, 'mqtt.tls');
      const beganMs = Date.now();
      const sockets = await Promise.all(Array.from({ length: 200 }, () => stall(context, port)));
      await eventually('all are answered or refused', () => sockets.every(({ bytesRead, closed }) => bytesRead > 0 || closed));
      const answered = sockets.filter(({ bytesRead }) => bytesRead > 0).length;
      assert.ok(answered >= 5 && answered <= 6 + (5 * (Date.now() - beganMs)) / 1000, `${answered} were answered`);
      await logIn(context, port, OTHER_ADDRESS);
    });
  });
}
