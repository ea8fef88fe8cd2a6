import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SettingRow } from '../../src/admin/questions/node.js';
import { settingRows } from '../../src/launcher/ctl/setting-rows.js';

function row(name: string, value: unknown, usual: unknown): SettingRow {
  return { name, value, default: usual, source: 'file', where: 'a.toml:1:1', needsRestart: false, waiting: null, about: '', form: '' };
}

test('setting rows: a plain setting is one row, as in the settings file', () => {
  assert.deepEqual(settingRows(row('mqtt.tcp.port', 1884, 1883)), [['mqtt.tcp.port', '1884', '1883', 'a.toml:1:1', 'immediately']]);
  assert.deepEqual(settingRows(row('auth.chain', ['users'], []))[0].slice(1, 3), ['["users"]', '[]']);
});

test('setting rows: a bridge has a row for each field that says something', () => {
  const topics = [
    { direction: 'out', filter: 'a/#', local_prefix: '' },
    { direction: 'in', filter: 'b/#', local_prefix: 'from/' },
  ];
  const bridges = [{ name: 'north', url: 'mqtt://far:1883', user: '', verify: true, topics }];
  assert.deepEqual(settingRows(row('mqtt.bridges', bridges, [])), [
    ['mqtt.bridges', '1 entry', '[]', 'a.toml:1:1', 'immediately'],
    ['mqtt.bridges.0.name', '"north"'],
    ['mqtt.bridges.0.url', '"mqtt://far:1883"'],
    ['mqtt.bridges.0.verify', 'true'],
    ['mqtt.bridges.0.topics.0', '{"direction":"out","filter":"a/#"}'],
    ['mqtt.bridges.0.topics.1', '{"direction":"in","filter":"b/#","local_prefix":"from/"}'],
  ]);
});
