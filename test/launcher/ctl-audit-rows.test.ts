import assert from 'node:assert/strict';
import { test } from 'node:test';
import { auditTable } from '../../src/launcher/ctl/audit-rows.js';
import { auditEntries } from '../../src/telemetry/audit/audit-entries.js';

const T = '2026-03-01T12:00:00.000Z';

function shown(...records: readonly object[]): string[] {
  const lines = records.map((record, at) => JSON.stringify({ seq: at + 1, time: T, ...record, previous: 'p', hash: 'h' }));
  return auditEntries(lines).map(({ who, what, about, outcome }) => [who, what, about, outcome].join(' | '));
}

const rule = { tenant: 'default', name: 'no-guests', order: 1, filter: '#' };
const done = { event: 'operator.done', question: 'mqtt-acl-rule-put', ask: rule, by: 'http 10.0.0.7 as ann' };
const written = { event: 'acl-rule.written', record: rule };

test('audit rows: a change by an operator is one event, though the log has two records of it', () => {
  const row = 'http 10.0.0.7 as ann | acl-rule-put | no-guests | done';
  assert.deepEqual(shown(written, done), [row]);
  assert.deepEqual(shown(written, done, written, done), [row, row], 'done twice');
  const stream = { name: 's1', partitions: 1 };
  const made = { event: 'operator.done', question: 'stream-create', ask: { stream }, by: 'control socket' };
  assert.deepEqual(shown({ event: 'stream.written', record: stream }, made), ['control socket | stream-create | s1 | done']);
});

test('audit rows: a change that came by another node is there, without its author', () => {
  assert.deepEqual(shown(written), [' | acl-rule | no-guests | written']);
  assert.deepEqual(shown(written, { ...done, time: '2026-03-01T13:00:00.000Z' }).length, 2, 'an hour later is another change');
  const ban = { event: 'ban.deleted', key: { tenant: 'acme', kind: 'client', value: 'sensor-7' } };
  assert.deepEqual(shown(ban), [' | ban | client sensor-7 of tenant acme | deleted']);
});

test('audit rows: what was refused or failed says why', () => {
  const client = { tenant: 'default', clientId: 'c1', user: 'bob', address: '10.0.0.9' };
  assert.deepEqual(shown({ event: 'authentication.refused', why: 'wrong password', ...client, count: 3 }), [
    'client c1, user bob, 10.0.0.9 | authentication |  | refused: wrong password (3 times)',
  ]);
  assert.deepEqual(shown({ event: 'publish.refused', why: 'site/1', ...client, count: 1 }), [
    'client c1, user bob, 10.0.0.9 | publish | site/1 | refused',
  ]);
  assert.deepEqual(shown({ ...done, event: 'operator.failed', error: 'RMQ-1023 not found' }), [
    'http 10.0.0.7 as ann | acl-rule-put | no-guests | failed: RMQ-1023 not found',
  ]);
  assert.deepEqual(shown({ event: 'audit.missing', lines: 5 }), [' | audit | lines 5 | missing']);
});

test('audit rows: a damaged line is shown as it is', () => {
  assert.deepEqual(auditEntries(['{"seq":'])[0].about, '{"seq":');
});

test('audit rows: a reload of many settings and a long client identifier do not widen the table', () => {
  const applied = Array.from({ length: 12 }, (_, index) => `mqtt.setting_number_${index}`);
  const changes = applied.map((path) => ({ path, before: 1, after: 2, why: '' }));
  const records = [
    { event: 'settings.reloaded', by: 'control socket', applied, changes },
    { event: 'authentication.refused', clientId: 'x'.repeat(20_000), user: 'ann', address: '10.0.0.9', why: 'wrong password' },
  ];
  const table = auditTable(auditEntries(records.map((record) => JSON.stringify({ time: T, ...record }))));
  for (const line of table.split('\n')) assert.ok(line.length <= 160, line);
  for (const word of [...applied, 'user ann', '10.0.0.9']) assert.ok(table.includes(word), word);
  assert.ok(table.split('\n').length < 32);
});
