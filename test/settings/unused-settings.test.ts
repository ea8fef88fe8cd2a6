import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../../src/settings/parse.js';

function warnedOf(...assignments: string[]): string[] {
  return loadSettings({ configPath: null, assignments, environment: {} }).warnings.map(({ what }) => what.split(' ')[0]);
}

test('unused settings: a setting of a listener that stays off is named, unless the listener is turned off by name', () => {
  for (const table of ['kafka.tls', 'amqp.tls', 'http.tls', 'amqp.management.tls']) {
    const given = `${table}.version_min=1.3`;
    assert.deepEqual(warnedOf(given), [`${table}.version_min`]);
    for (const enabled of [true, false]) assert.deepEqual(warnedOf(given, `${table}.enabled=${enabled}`), []);
  }
});

test('unused settings: a source that no chain asks is named', () => {
  assert.deepEqual(warnedOf('auth.sources=[{"name":"cache","type":"redis"}]'), ['auth.sources.0']);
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
