import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import mqtt from 'mqtt';
import { askControl } from '../../../src/launcher/control-client.js';
import type { LiveSetting } from './live-setting.js';
import { entry } from './offers.js';
import { lastSeen, type Stage } from './stage.js';

/* Who comes in, and where; bridges, HTTP, streams, the audit log and the log. */

const NOBODY = { username: '' };
const BOB = { username: 'bob', password: Buffer.from('secret') };

/** Whether the first wrong password delays the account. */
async function delaysGuesser(stage: Stage): Promise<boolean> {
  const delays = (): number => stage.broker.log.filter(({ event }) => event === 'auth.back-off').length;
  const before = delays();
  await entry({ username: `guess-${Math.random()}`, password: Buffer.from('no') })(stage);
  return lastSeen(async () => delays() > before, Boolean, 2000);
}

/** Whether a new listener takes clients. */
function isOpen(name: string): (stage: Stage) => Promise<boolean> {
  return async (stage) => {
    const line = stage.broker.log.findLast((candidate) => candidate.name === name);
    if (line === undefined || line.event !== 'listener.ready') return false;
    return (await entry({}, name)(stage)) === 0;
  };
}

/** CONNACK; -1: the connection was ended before. */
async function entryOrEnd(stage: Stage): Promise<unknown> {
  try {
    return await entry()(stage);
  } catch {
    return -1;
  }
}

/** Whether a WebSocket gets in by this path. */
function opensWeb(stage: Stage): Promise<boolean> {
  return entersByWebSocket(stage, '/other', { username: 'ann', password: 'secret' });
}

function admitsForeignPage(stage: Stage): Promise<boolean> {
  return entersByWebSocket(stage, '/mqtt', { wsOptions: { origin: 'https://elsewhere.example' } });
}

async function entersByWebSocket(stage: Stage, path: string, options: mqtt.IClientOptions): Promise<boolean> {
  const { href } = new URL(path, stage.broker.urlOf('mqtt.ws'));
  try {
    const client = await mqtt.connectAsync(href, { ...options, reconnectPeriod: 0, connectTimeout: 1000 }, false);
    await client.endAsync(true);
    return true;
  } catch {
    return false;
  }
}

function tlsProtocol(stage: Stage): Promise<string | null> {
  const { hostname, port } = new URL(stage.broker.urlOf('mqtt.tls'));
  return new Promise((resolve) => {
    const socket = connectTls({ host: hostname, port: Number(port), rejectUnauthorized: false, maxVersion: 'TLSv1.2' }, () => {
      resolve(socket.getProtocol());
      socket.destroy();
    });
    socket.on('error', () => resolve(null));
  });
}

/** Whether what is published here comes back by a bridge to this broker itself. */
async function isBridged(stage: Stage): Promise<boolean> {
  const { client } = await stage.client();
  await stage.subscribe(client, 'far/#');
  const seen = await lastSeen(
    async () => {
      await stage.publish(client, { topic: 'near/a' });
      return client.count('publish');
    },
    (count) => count > 0,
    3000,
  );
  client.socket.destroy();
  return seen > 0;
}

function bridgeTo(stage: Stage): unknown {
  return [
    {
      name: 'round',
      url: stage.broker.urlOf('mqtt.tcp'),
      user: 'ann',
      password: 'secret',
      topics: [{ filter: '#', direction: 'out', local_prefix: 'near/', remote_prefix: 'far/' }],
    },
  ];
}

/** What HTTP says to a path, with a token. */
function http(path: string, token = ''): (stage: Stage) => Promise<number> {
  return async (stage) => {
    const url = stage.broker.log.findLast((line) => line.name === 'http')?.url;
    const response = await fetch(`${url}${path}`, { headers: { authorization: `Bearer ${token}` } });
    await response.arrayBuffer();
    return response.status;
  };
}

async function hasStream(stage: Stage): Promise<boolean> {
  const answer = await askControl(stage.broker.dataPath, { verb: 'ask', question: 'stream-list', ask: {} }, 5000);
  return JSON.stringify(answer?.body).includes('"meters/#"');
}

/** Whether a refusal is in the audit log a moment later. */
async function isAudited(stage: Stage): Promise<boolean> {
  const username = `audited-${Math.random()}`;
  await entry({ username, password: Buffer.from('no') })(stage);
  const directory = join(stage.broker.dataPath, 'audit');
  return lastSeen(
    () => readdirSync(directory).some((name) => readFileSync(join(directory, name), 'utf8').includes(username)),
    (isThere) => isThere,
    2500,
  );
}

async function auditFiles(stage: Stage): Promise<boolean> {
  const directory = join(stage.broker.dataPath, 'audit');
  const before = readdirSync(directory).length;
  const failLogin = (suffix: number) => entry({ username: `${'x'.repeat(200)}${suffix}`, password: Buffer.from('no') })(stage);
  for (let i = 0; i < 30; i += 1) await failLogin(i);
  return lastSeen(
    async () => {
      // Those refusals may share one write, and only the next write starts a new file.
      await failLogin(0);
      return readdirSync(directory).length > before;
    },
    (isMore) => isMore,
    4000,
  );
}

/** Whether clients that connect are lines of the log, as JSON. Threads look at the level now and then. */
async function isLogged(stage: Stage): Promise<boolean> {
  const before = stage.broker.log.length;
  return lastSeen(
    async () => {
      await entry()(stage);
      return stage.broker.log.slice(before).some(({ event }) => event === 'client.connected');
    },
    (isThere) => isThere,
    1000,
  );
}

/** Settings that name files or ports of the broker at hand. */
export function rest(stage: Stage): readonly LiveSetting[] {
  const [guests, everybody] = ['guests', 'everybody'].map((name) => join(stage.broker.dataPath, name));
  const ann = readFileSync(join(stage.broker.dataPath, 'passwords'), 'utf8');
  writeFileSync(guests, ann.replace('ann', 'bob'));
  writeFileSync(everybody, ann + ann.replace('ann', 'bob'));
  const staff = { name: 'staff', type: 'password-file', path: join(stage.broker.dataPath, 'passwords') };
  const sources = [staff, { name: 'guests', type: 'password-file', path: guests }];
  const chain = ['certificate', 'psk', 'users', 'staff', 'guests'];
  const extra = { name: 'extra', kind: 'tcp', port: 0 };
  return [
    { path: 'auth.anonymous', to: false, look: entry(NOBODY), sees: 0x86, isQuick: true },
    { path: 'auth.chain', to: chain, beside: { auth: { sources } }, look: entry(BOB), sees: 0 },
    { path: 'auth.sources', to: [{ ...staff, path: everybody }], look: entry(BOB), sees: 0 },
    { path: 'auth.listeners', to: [{ name: 'mqtt.tcp', anonymous: false }], look: entry(NOBODY), sees: 0x86 },
    { path: 'auth.failures_max', to: 1, beside: { auth: { backoff: '10s' } }, look: delaysGuesser, sees: true },
    { path: 'security.profile', to: 'open', look: admitsForeignPage, sees: true },
    { path: 'mqtt.listeners', to: [extra], look: isOpen('extra'), sees: true, isQuick: true },
    { path: 'mqtt.tcp.connections_max', to: 3, look: entryOrEnd, sees: -1 },
    {
      path: 'mqtt.tcp.connections_per_second_max',
      to: 1,
      look: async (at) => (await Promise.all([1, 2, 3].map(() => entryOrEnd(at)))).includes(-1),
      sees: true,
    },
    { path: 'mqtt.connections_max', to: 5, look: entryOrEnd, sees: -1 },
    { path: 'mqtt.ws.path', to: '/other', look: (at) => lastSeen(() => opensWeb(at), Boolean, 2000), sees: true },
    { path: 'mqtt.tls.version_min', to: '1.3', look: tlsProtocol, sees: null },
    { path: 'mqtt.bridges', to: bridgeTo(stage), look: isBridged, sees: true, isQuick: true },
    { path: 'http.token', to: 'sixteen-letters-or-more', look: http('/api/openapi.json', 'sixteen-letters-or-more'), sees: 200 },
    { path: 'http.metrics', to: 'nobody', look: http('/metrics'), sees: 401 },
    { path: 'streams', to: [{ name: 'meters', filters: ['meters/#'] }], look: hasStream, sees: true },
    { path: 'audit.enabled', to: false, look: isAudited, sees: false },
    { path: 'audit.file_bytes_max', to: 4096, look: auditFiles, sees: true },
    { path: 'log.level', to: 'debug', look: isLogged, sees: true, isQuick: true },
    { path: 'log.format', to: 'pretty', beside: { log: { level: 'debug' } }, look: isLogged, sees: false },
  ];
}
