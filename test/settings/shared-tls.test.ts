import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changesBetween } from '../../src/settings/changes.js';
import { httpTlsOf, listenersOf, managementTlsOf } from '../../src/settings/listeners.js';
import { examineSettings, type LoadedSettings, loadSettings } from '../../src/settings/parse.js';

const PAIR = ['tls.cert=/all.pem', 'tls.key=/all.key'];
const PUBLIC = [...PAIR, 'tls.host=0.0.0.0', 'security.profile=hardened', 'node.advertised_host=broker.example'];

function load(...assignments: string[]): LoadedSettings {
  return loadSettings({ configPath: null, assignments, environment: {} });
}

function problemsOf(...assignments: string[]): string[] {
  return examineSettings({ configPath: null, assignments, environment: {} }).problems.map(({ what }) => what);
}

test('[tls]: every listener either has the certificate and the host, or stays on this machine', () => {
  const { settings, sources, warnings } = load(...PUBLIC);
  const all = [...listenersOf(settings), ...httpTlsOf(settings.http), ...managementTlsOf(settings)];
  const secured = all.filter(({ host, cert, takesPlainText }) => host === '0.0.0.0' && cert === '/all.pem' && takesPlainText !== true);
  assert.equal(secured.length, 9);
  assert.deepEqual(
    all.filter((listener) => !secured.includes(listener)).map(({ name, host }) => `${name} ${host}`),
    ['mqtt.tcp 127.0.0.1', 'mqtt.ws 127.0.0.1', 'kafka.tcp 127.0.0.1', 'amqp.tcp 127.0.0.1'],
  );
  assert.deepEqual(settings.grpc, load().settings.grpc);
  assert.deepEqual(
    all.filter(({ protocol }) => protocol === 'kafka').map(({ advertised_host }) => advertised_host),
    ['127.0.0.1', 'broker.example'],
  );
  assert.deepEqual(sources.get('kafka.tls.enabled'), { kind: 'set', where: '--set tls.cert=/all.pem' });
  assert.deepEqual(warnings, []);
});

test('[tls]: the settings of a listener win, also when they repeat a default', () => {
  const own = ['mqtt.tls.cert=/own.pem', 'mqtt.tls.key=/own.key', 'mqtt.wss.host=127.0.0.1', 'kafka.tls.enabled=false'];
  const shared = ['tls.verify=required', 'tls.ca=/ca.pem', 'tls.crl=/crl.pem', 'tls.version_min=1.3'];
  const { mqtt, kafka, amqp } = load(...own, 'amqp.tls.verify=none', ...PUBLIC, ...shared).settings;
  assert.deepEqual([mqtt.tls.cert, mqtt.tls.key, mqtt.tls.version_min, mqtt.tls.verify], ['/own.pem', '/own.key', '1.3', 'required']);
  assert.deepEqual([mqtt.wss.host, kafka.tls.enabled, amqp.tls.verify, amqp.tls.crl], ['127.0.0.1', false, 'none', '']);
  assert.deepEqual(problemsOf(...PAIR, 'mqtt.tls.cert=/own.pem'), ['mqtt.tls.cert: and key must be set together']);
});

test('[tls]: a listener that accepts plain text does not get the host', () => {
  const further = 'mqtt.listeners=[{"name":"plain","kind":"tcp"},{"name":"secure","kind":"wss"}]';
  const modes = ['rocketmq.broker.tls_mode=disabled', 'rocketmq.grpc.tls_mode=permissive'];
  const { rocketmq, http, amqp, mqtt } = load(
    ...PUBLIC,
    ...modes,
    further,
    'http.tls.enabled=false',
    'amqp.management.tls.enabled=false',
  ).settings;
  for (const { host } of [rocketmq.broker, rocketmq.grpc, http, amqp.management, mqtt.listeners[0]]) assert.equal(host, '127.0.0.1');
  assert.deepEqual([rocketmq.grpc.cert, mqtt.listeners[1].cert, mqtt.listeners[1].host], ['/all.pem', '/all.pem', '0.0.0.0']);
});

test('[tls]: a mistake is reported once, and anonymous clients are not let in from other machines', () => {
  assert.deepEqual(problemsOf('tls.host=0.0.0.0'), ['tls.host: requires tls.cert and tls.key']);
  assert.deepEqual(problemsOf('tls.cert=/all.pem'), ['tls.cert: and key must be set together']);
  assert.deepEqual(problemsOf(...PAIR, 'tls.verify=required'), ['tls.ca: is required to verify client certificates']);
  assert.throws(() => load(...PAIR, 'tls.host=0.0.0.0'), /RMQ-1012/);
});

test('[tls]: a reload applies the table and the public host name', () => {
  const waiting = changesBetween(load().settings, load(...PUBLIC).settings).filter(({ isHot }) => !isHot);
  assert.deepEqual(waiting, []);
});
