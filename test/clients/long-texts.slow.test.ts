import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { join as joinPath } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LISTENER_NAMES } from '../../bench/robust-bench/free-ports.js';
import type { RecordingLogger } from '../../src/base/logger.js';
import { MqttService as M } from '../../src/metadata/grpc/generated/robustmq/v1/mqtt.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import type { Settings } from '../../src/settings/schema.js';
import { freePort } from '../harness/free-port.js';
import { settingsWithListeners } from '../harness/settings.js';
import { generatedToken, openClient } from '../metadata/grpc/public-client.js';
import { call } from '../metadata/grpc/raw-calls.js';
import { Peer } from '../protocols/mqtt/conformance/peer.js';
import { settingsWithAllPorts, withNode } from '../runtime/running-node.js';
import { connectOf, TEXT_FIELDS } from './text-fields.js';

/*
  Every text field, of 65,535 bytes and of 0, 1 or 65,534, in one of two tenants, or with LONG_TEXTS=all of each length and in both, while everything that copies such a text somewhere is switched on: events under $SYS,
  sessions that stay and want all, traces, slow subscriptions, rules of rewrite, access and auto-subscription, a bridge, the audit log. Then operators ask for
  lists, the node starts again, and they ask once more. No shard ends.
*/

const LENGTHS = [0, 1, 65_534, 65_535] as const;
const IS_WHOLE = process.env.LONG_TEXTS === 'all';
const TENANTS = ['default', 'plant'] as const;
/** No method is offered, a rule makes a topic too long, and DISCONNECT ends a connection anyway. */
const REFUSED = /^(authentication|rewritten will topic, 6553|reason string of DISCONNECT)/;

/** Of the node, with its token. */
async function ask(node: RunningNode, { data_path }: Settings, method: string, path: string, body?: object): Promise<unknown> {
  const token = readFileSync(joinPath(data_path, 'secrets/http-token'), 'utf8').trim();
  const headers = { authorization: `Bearer ${token}`, ...(body === undefined ? {} : { 'content-type': 'application/json' }) };
  const response = await fetch(`http://${node.httpAddress}/api/v1${path}`, {
    ...{ method, headers },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  assert.equal(response.status, 200, `${method} ${path.slice(0, 200)}: ${text.slice(0, 500)}`);
  return JSON.parse(text);
}

async function makeRules(node: RunningNode, settings: Settings): Promise<void> {
  const put = (path: string, body: object): Promise<unknown> => ask(node, settings, 'PUT', path, body);
  await put('/tenants/plant', {});
  await put('/amqp/vhosts/plant', { anonymous: 'allow' });
  for (const tenant of TENANTS) {
    await put('/mqtt/auto-subscriptions/inbox', { tenant, filter: 'inbox/${clientid}' });
    await put('/mqtt/auto-subscriptions/mail', { tenant, filter: 'mail/${username}/#', qos: 2 });
    await put('/mqtt/topic-rewrites/longer', {
      tenant,
      filter: 'rewritten/#',
      pattern: '^rewritten/(.*)$',
      target: 'much/longer/than/before/$1',
    });
    await put('/acl-rules/no', { tenant, permission: 'deny', filter: 'forbidden/#' });
    await put('/acl-rules/yes', { tenant, permission: 'allow', order: 200, filter: '#' });
    await ask(node, settings, 'POST', '/mqtt/traces', { name: `all-${tenant}`, kind: 'client', value: '*', tenant, payloadBytesMax: 100 });
  }
}

/** A client that wants everything and stays. @returns when its tenant lets it in. */
async function watch(port: number, tenant: string, wants: readonly string[]): Promise<Peer> {
  for (let tries = 0; ; tries += 1) {
    const peer = await Peer.dial(port, 5);
    peer.send(connectOf(tenant, { id: 'watcher' }));
    const answer = await peer.hearOrClose();
    if (answer?.cmd === 'connack' && answer.reasonCode === 0) {
      for (const filter of wants) await peer.subscribe(filter, { qos: 1 });
      return peer;
    }
    assert.ok(tries < 100, `${tenant} lets nobody in`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** Says it all, and waits until the broker has read it: it answers PINGREQ, or has closed. */
async function converse(port: number, connect: Uint8Array, rest: Uint8Array): Promise<boolean> {
  const peer = await Peer.dial(port, 5);
  peer.send(connect);
  const first = await peer.hearOrClose();
  let isOpen = first?.cmd === 'connack' && first.reasonCode === 0;
  if (isOpen) {
    peer.send(rest);
    peer.say({ cmd: 'pingreq' });
    for (;;) {
      const packet = await peer.hearOrClose();
      isOpen = packet !== null && packet.cmd !== 'disconnect';
      if (!isOpen || packet?.cmd === 'pingresp') break;
    }
  }
  peer.drop(); // Without DISCONNECT: a will is due.
  return isOpen;
}

/** A WebSocket request with a text in its sub-protocols and its path: answered, or closed. */
async function requestWebSocket(url: string, value: string): Promise<void> {
  const { hostname, port } = new URL(url);
  const socket = dial(Number(port), hostname).on('error', () => {});
  const answered = new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
  const key = 'Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==';
  socket.write(`GET /mqtt?${value} HTTP/1.1\r\nHost: x\r\n${key}\r\nSec-WebSocket-Protocol: ${value}, mqtt\r\n\r\n`);
  await answered;
  socket.destroy();
}

/** Lists, row by row: what stands in a page is also where the next one begins. */
async function readLists(context: TestContext, node: RunningNode, settings: Settings): Promise<void> {
  const lists = ['clients', 'sessions', 'subscriptions', 'retained', 'delayed', 'shared'];
  for (const list of lists) {
    let after = '';
    for (let pages = 0; pages < 300; pages += 1) {
      // A line of HTTP has 16 KiB: longer places go by gRPC below.
      if (after.length > 5000) break;
      const page = (await ask(node, settings, 'GET', `/mqtt/${list}?limit=7&after=${encodeURIComponent(after)}`)) as {
        next?: string | null;
      };
      if (typeof page.next !== 'string') break;
      after = page.next;
    }
  }
  for (const list of ['slow-subscriptions', 'traces']) await ask(node, settings, 'GET', `/mqtt/${list}`);
  const grpc = openClient(context, node.grpcAddress, generatedToken(settings.data_path));
  const any = { match: '', topic: '', tenant: '', user: '', address: '', listener: '' };
  for (const method of [M.listClients, M.listSessions, M.listSubscriptions, M.listRetained, M.listDelayed, M.listSharedGroups]) {
    let pageToken = '';
    for (let pages = 0; pages < 300; pages += 1) {
      // Subscriptions one by one, of those who have a long identifier too: both are in the place of the next page.
      const wanted = method === M.listSubscriptions ? { match: 'y*', filter: '', pageSize: 1 } : { filter: '#', pageSize: 3 };
      const page = { ...any, ...wanted, pageToken };
      const { answer, failed } = await call(grpc, method as typeof M.listClients, page);
      assert.equal(failed, null, `${method.path}: ${failed?.details}`);
      pageToken = answer?.nextPageToken ?? '';
      if (pageToken === '') break;
    }
    assert.equal(pageToken, '', `${method.path} ends`);
  }
}

/** No shard ended, and nothing of the disk was set aside. */
function assertWhole({ records }: RecordingLogger, when: string): void {
  const fault = records.find(({ event }) => event === 'shard.died' || event === 'shard.hung' || event === 'stored.set-aside');
  assert.equal(fault?.event, undefined, `${when}: ${String(fault?.fields.error ?? fault?.fields.why)}`);
}

test('long texts: no field of any legal length ends a shard, wherever it is copied to', async (context) => {
  const port = await freePort();
  const plain = settingsWithAllPorts('native', 3);
  const settings = settingsWithListeners(LISTENER_NAMES, {
    data_path: plain.data_path,
    runtime: { shards: 3 },
    mqtt: {
      tcp: { port },
      tls: { enabled: false },
      wss: { enabled: false },
      slow_subscriptions: { enabled: true, threshold: '1ms' },
      bridges: [{ name: 'loop', url: `mqtt://127.0.0.1:${port}`, topics: [{ filter: 'carried/#', remote_prefix: 'from/here/' }] }],
    },
  });
  const refused: string[] = [];
  await withNode(settings, async (node, log) => {
    await makeRules(node, settings);
    const watchers = await Promise.all(TENANTS.map((tenant) => watch(port, tenant, ['$SYS/#', '#', '$share/all/#'])));
    for (const [at, field] of TEXT_FIELDS.entries()) {
      const tenants = IS_WHOLE ? TENANTS : [TENANTS[at % TENANTS.length]];
      const lengths = IS_WHOLE ? LENGTHS : [LENGTHS[at % 3], LENGTHS[3]];
      const rows = tenants.flatMap((tenant) =>
        lengths.map((length) => ({ tenant, length, row: `${field.name}, ${length} bytes, ${tenant}` })),
      );
      await Promise.all(
        rows.map(async ({ tenant, length, row }) => {
          const { connect, rest } = field.say('x'.repeat(length), tenant);
          const isOpen = await converse(port, connect, rest);
          if (!isOpen && (length > 0 || field.mayBeEmpty)) refused.push(row);
        }),
      );
      assertWhole(log, field.name);
    }
    const webSocket = node.listeners.find(({ name }) => name === 'mqtt.ws')?.url ?? '';
    for (const length of LENGTHS) await requestWebSocket(webSocket, 'x'.repeat(length));
    for (const watcher of watchers) watcher.drop();
    await readLists(context, node, settings);
    assertWhole(log, 'lists');
  });
  const known = refused.filter((row) => !REFUSED.test(row));
  assert.deepEqual(known, [], 'what is legal is taken');
  await withNode(settings, async (node, log) => {
    for (const tenant of TENANTS) (await watch(port, tenant, [])).drop();
    await readLists(context, node, settings);
    assertWhole(log, 'after the start');
  });
});
