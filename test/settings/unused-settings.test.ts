import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../../src/settings/parse.js';

function warnedOf(...assignments: string[]): string[] {
  return loadSettings({ configPath: null, assignments, environment: {} }).warnings.map(({ what }) => what.split(' ')[0]);
}

test('unused settings: a certificate on a listener that stays off is named, unless the listener is turned off by name', () => {
  for (const table of ['kafka.tls', 'amqp.tls', 'http.tls', 'amqp.management.tls']) {
    const pair = [`${table}.cert=/a.pem`, `${table}.key=/a.key`];
    assert.deepEqual(warnedOf(...pair), [`${table}.cert`]);
    for (const enabled of [true, false]) assert.deepEqual(warnedOf(...pair, `${table}.enabled=${enabled}`), []);
  }
});

test('unused settings: a CA that verifies nothing and a source that no chain asks are named', () => {
  assert.deepEqual(warnedOf('mqtt.tls.ca=/ca.pem'), ['mqtt.tls.ca']);
  assert.deepEqual(warnedOf('mqtt.tls.ca=/ca.pem', 'mqtt.tls.verify=optional'), []);
  assert.deepEqual(warnedOf('tls.cert=/a.pem', 'tls.key=/a.key', 'tls.ca=/ca.pem'), ['tls.ca']);
  assert.deepEqual(warnedOf('mqtt.listeners=[{"name":"a","kind":"wss","ca":"/ca.pem"}]'), ['mqtt.listeners.0.ca']);
  const bridge = { name: 'up', url: 'mqtt://localhost', ca: '/ca.pem', topics: [{ filter: '#', direction: 'out' }] };
  assert.deepEqual(warnedOf(`mqtt.bridges=${JSON.stringify([bridge])}`), ['mqtt.bridges.0.ca']);
  const sources = 'auth.sources=[{"name":"cache","type":"redis","tls":{"ca":"/ca.pem"}}]';
  assert.deepEqual(warnedOf(sources), ['auth.sources.0.tls.ca', 'auth.sources.0']);
});

test('unused settings: a public host name for listeners that only this machine reaches is named', () => {
  assert.deepEqual(warnedOf('node.advertised_host=broker.example'), ['node.advertised_host']);
  assert.deepEqual(warnedOf('node.advertised_host=localhost'), []);
});

test('unknown keys: a key without its table is not taken for that of another protocol', () => {
  assert.throws(() => warnedOf('amqp.port=1'), /did you mean amqp\.tcp\.port or amqp\.tls\.port or amqp\.management\.port\?/);
  assert.throws(() => warnedOf('kafka.cert=a'), /did you mean kafka\.tls\.cert\?/);
  assert.throws(
    () => warnedOf('amqp.token=a'),
    (error: Error) => !error.message.includes('http.token'),
  );
});
