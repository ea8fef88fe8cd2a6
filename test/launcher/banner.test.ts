import assert from 'node:assert/strict';
import { test } from 'node:test';
import { banner } from '../../src/launcher/banner.js';
import type { RunningListener, RunningNode } from '../../src/launcher/ports.js';
import { type StatusReport, statusTable, uptimeText } from '../../src/launcher/status-page.js';
import { takesAnonymous } from '../../src/settings/auth-chain.js';
import { loadSettings } from '../../src/settings/parse.js';

const TCP: RunningListener = { name: 'mqtt.tcp', url: 'mqtt://127.0.0.1:1883', host: '127.0.0.1', port: 1883 };
const WS: RunningListener = { name: 'mqtt.ws', url: 'ws://127.0.0.1:8083/mqtt', host: '127.0.0.1', port: 8083 };

function bannerOf(listeners: readonly RunningListener[], shardCount = 1, ...assignments: string[]): string {
  const loaded = loadSettings({ configPath: null, assignments, environment: {} });
  const node: RunningNode = {
    listeners,
    shardCount,
    transportKind: 'native',
    webSocketEngine: 'uws',
    tlsEngine: 'node:tls',
    grpcAddress: '127.0.0.1:1228',
    certificates: { authorityPath: '', reload: async () => [] },
    httpAddress: '127.0.0.1:58080',
    managementUrl: 'http://127.0.0.1:15672',
    dashboardUrl: () => 'http://127.0.0.1:58080/dashboard/',
    takesAnonymous: (listener) => takesAnonymous(loaded.settings.auth, 'local', listener, false),
    connections: () => 0,
    query: () => Promise.resolve({}),
    status: () => ({}),
    takeSettings: async () => {},
    noteReload: () => {},
    stop: () => Promise.resolve(),
    onAskOrigins: () => {},
    onFatal: () => {},
  };
  return banner({ version: '1.2.3', node, loaded, readyMs: 1210, howToStop: 'Ctrl-C to stop' });
}

test('banner: holds the addresses, the engines, where things are, and commands to try', () => {
  const text = bannerOf([TCP, WS]);
  assert.match(text, /^RobustMQ 1\.2\.3 {3}node-1 {3}profile: local {3}Node v\d+.* {3}1 shard\n/);
  assert.match(text, /MQTT {6}mqtt:\/\/127\.0\.0\.1:1883 {3}ws:\/\/127\.0\.0\.1:8083\/mqtt\n/);
  assert.match(text, /Data {6}\.\/data\n/);
  assert.match(text, /built-in defaults/);
  assert.match(text, /transport native, WebSocket uws/);
  assert.match(text, /Local only/);
  assert.match(
    text,
    /mosquitto_sub -h 127\.0\.0\.1 -p 1883 -t 'demo\/#' -v\n {2}mosquitto_pub -h 127\.0\.0\.1 -p 1883 -t demo\/hello -m hi\n/,
  );
  assert.match(text, /Ready in 1\.21 s\. Ctrl-C to stop\.\n$/);
});

test('banner: an open server says so, and names an address that can be connected to', () => {
  const text = bannerOf([{ ...TCP, host: '0.0.0.0' }], 4);
  assert.match(text, /OPEN TO EVERYONE/);
  assert.match(text, /4 shards/);
  assert.match(text, /mosquitto_sub -h 127\.0\.0\.1 -p 1883/);
});

test('banner: where names are checked it says so, and names the listeners where they are not', () => {
  const far = [
    { ...TCP, host: '0.0.0.0' },
    { ...WS, host: '0.0.0.0' },
  ];
  assert.match(bannerOf(far, 1, 'auth.anonymous=false'), /must log in/);
  assert.match(
    bannerOf(far, 1, 'auth.anonymous=false', 'auth.listeners=[{"name":"mqtt.ws","anonymous":true}]'),
    /OPEN TO EVERYONE.*\(mqtt\.ws\)/,
  );
});

test('banner: Kafka has a line of its own', () => {
  const text = bannerOf([TCP, { ...TCP, name: 'kafka.tcp', port: 9092, url: 'kafka://127.0.0.1:9092' }]);
  assert.match(text, /MQTT {6}mqtt:\/\/127\.0\.0\.1:1883\n {2}Kafka {5}kafka:\/\/127\.0\.0\.1:9092\n/);
});

test('banner: the commands for a TLS listener trust a CA, and log in where anonymous clients are refused', () => {
  const tls = { ...TCP, name: 'mqtt.tls', port: 8883, url: 'mqtts://127.0.0.1:8883' };
  const kafka = { ...TCP, name: 'kafka.tcp', port: 9092, url: 'kafka://127.0.0.1:9092' };
  assert.match(bannerOf([kafka, tls], 1, 'auth.anonymous=false'), /mosquitto_sub -h \S+ -p 8883 --cafile \S+ -u USER -P PASSWORD -t /);
  assert.doesNotMatch(bannerOf([kafka]), /Try it/);
});

test("banner: RabbitMQ's API is listed under AMQP, and RocketMQ's ports have their roles", () => {
  const urls = { 'amqp.tcp': 'amqp://h:5672', 'rocketmq.name_server': 'rocketmq://h:9876', 'rocketmq.grpc': 'rocketmq://h:8081' };
  const lines = bannerOf(Object.entries(urls).map(([name, url]) => ({ ...TCP, name, url }))).split('\n');
  assert.deepEqual(lines.slice(1, 5), [
    '  AMQP      amqp://h:5672',
    "            http://127.0.0.1:15672/api (RabbitMQ's management API)",
    '  RocketMQ  rocketmq://h:9876 (name server, for remoting clients)',
    '            rocketmq://h:8081 (endpoint for gRPC clients)',
  ]);
});

test('banner: with WebSocket alone the commands use it', () => {
  assert.match(bannerOf([WS]), /npx mqtt sub -l ws -h 127\.0\.0\.1 -p 8083 /);
});

test('banner: fits a terminal of 100 columns', () => {
  for (const line of bannerOf([TCP, WS]).split('\n')) assert.ok(line.length <= 100, line);
});

test('status: uptime shows its two largest units', () => {
  assert.deepEqual([0, 59_999, 60_000, 3_725_000, 90_061_000].map(uptimeText), ['0 s', '59 s', '1 m 0 s', '1 h 2 m', '1 d 1 h']);
});

const REPORT: StatusReport = {
  state: 'ready',
  pid: 7,
  version: '1.2.3',
  nodeVersion: 'v20.0.0',
  nodeId: 'node-1',
  uptimeMs: 1000,
  dataPath: '/data',
  configFiles: [],
  listeners: [TCP, WS],
  shards: 2,
  connections: 5,
  transport: 'native',
  webSocketEngine: 'uws',
  tlsEngine: 'node:tls',
  grpcAddress: '127.0.0.1:1228',
  httpAddress: '',
  settings: {},
  waiting: [],
  node: null,
};

test('status: the table has a row for every fact and no colour codes unless asked', () => {
  const table = statusTable(REPORT, false);
  for (const word of [
    'ready',
    '7',
    '1 s',
    '1.2.3',
    'mqtt://127.0.0.1:1883',
    'ws://127.0.0.1:8083/mqtt',
    'native',
    'uws',
    'node:tls',
    '/data',
  ]) {
    assert.ok(table.includes(word), word);
  }
  assert.equal(table.includes('\u001b'), false);
});

test('status: a node that is ready and refuses publishes says so, and why', () => {
  const sentence = 'RMQ-1019 the disk of /data is full';
  const checks = [
    { name: 'shards', isWell: true, sentence: 'all shards serve' },
    { name: 'journal', isWell: false, sentence },
  ];
  const table = statusTable({ ...REPORT, node: { checks } }, false);
  assert.match(table, /ready, but unhealthy/);
  assert.ok(table.includes(sentence) && !table.includes('all shards serve'));
});

test('status: the address of an HTTP port with TLS begins with https', () => {
  for (const [value, url] of [[true, ' https://a:1'] as const, [false, ' http://a:1'] as const]) {
    const settings = { 'http.tls.enabled': { value, source: 'file', where: '' } };
    assert.ok(statusTable({ ...REPORT, httpAddress: 'a:1', settings }, false).includes(url));
  }
});

test('banner: it warns of a stream whose filter another stream hides', () => {
  const streams = 'streams=[{"name":"safety","filters":["plant/+/alarm"]},{"name":"readings","filters":["plant/#"]}]';
  assert.match(bannerOf([TCP], 1, streams), /Warning {3}.* of stream "safety" is hidden by .* of stream "readings"/);
});
