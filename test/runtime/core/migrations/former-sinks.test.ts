import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { ZodObject } from 'zod';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { PRODUCT_VERSION } from '../../../../src/base/version.js';
import { SINK_TYPES } from '../../../../src/connectors/types/sink-types.js';
import { JSON_LENGTH_MAX } from '../../../../src/metadata/catalogue/limits.js';
import type { ConnectorValue } from '../../../../src/metadata/catalogue/resources.js';
import { levelOf, putLevel } from '../../../../src/metadata/feature-level.js';
import { Registration } from '../../../../src/metadata/registration.js';
import { hasFormerSinks, migrationMarkOf, originOfBackup, sinkMigrationOf } from '../../../../src/runtime/core/migrations/former-sinks.js';
import { storedDefinition, withEnabled } from '../../../../src/runtime/operations/operators/connectors/ground.js';
import { EMPTY_DEFINITION } from '../../../../src/runtime/serving/connectors/plans.js';
import { Machine, SAMPLES } from '../../../metadata/catalogue/samples.js';

const tenant = 'default';
const ORIGIN = { scope: 0, key: 'upgraded-from' };
const COLUMN_DEFAULTS = { time_unit: 'ms', time_zone: 'UTC', rounding: 'refuse' };

/** The catalogue of an older version, whose nodes are upgraded one by one. */
class Nodes {
  readonly machine = new Machine();
  readonly reader = this.machine.catalogue.reader;

  constructor(version: string, count = 1, level = 0) {
    this.machine.accept(SAMPLES['initialise-cluster']);
    for (let at = 0; at < count; at += 1)
      this.machine.accept({ ...SAMPLES['register-node'], id: 0, uuid: randomUUID(), name: `n${at}`, version });
    if (level > 0) this.machine.accept(putLevel(level, null));
  }

  put(name: string, fields: object): void {
    const settings = JSON.stringify({ ...EMPTY_DEFINITION, id: randomUUID(), ...fields });
    this.machine.accept({ kind: 'put-connector', value: { tenant, name, type: 'sink', settings, isEnabled: true }, expected: null });
  }

  sink(name: string): ConnectorValue {
    return this.reader.get('connector', { tenant, name }) ?? assert.fail(name);
  }

  /** Starts a node with this build as the leader, and lets it propose until nothing is left. */
  upgrade(at = 0): void {
    const { id, uuid, name, address, roles } = this.reader.list('node', { limit: 10 })[at];
    const registration = new Registration(
      {
        identity: { clusterId: '', nodeId: id, uuid },
        self: { name, address, roles, version: PRODUCT_VERSION },
        reader: this.reader,
        leader: id,
        isAlone: this.reader.count('node') === 1,
        hasCommittedOwnTerm: true,
        propose: (envelopes, _deadlineMs, done) => {
          assert.ok(!hasFormerSinks(this.reader) || levelOf(this.reader) < 13);
          done({ kind: 'applied', result: this.machine.applyBatch(envelopes), index: 0 });
        },
      },
      '',
      sinkMigrationOf,
      SILENT_LOGGER,
    );
    for (let step = 0; step < 10; step += 1) registration.takeStep();
  }
}

function migrate(version: string, fields: object): { isEnabled: boolean; options: object; why: string | undefined } {
  const nodes = new Nodes(version);
  nodes.put('sink', fields);
  nodes.upgrade();
  assert.deepEqual([levelOf(nodes.reader), nodes.reader.get('setting', ORIGIN)], [13, null]);
  const { options, pausedByUpgrade } = storedDefinition(nodes.sink('sink'));
  return { isEnabled: nodes.sink('sink').isEnabled, options, why: pausedByUpgrade };
}

const running = (options: object): object => ({ isEnabled: true, options, why: undefined });

test('former sinks: one of 0.10 goes on, and merges equal points if it writes points', () => {
  assert.deepEqual(migrate('0.10.0', { url: 'postgresql://db/iot' }), running({}));
  for (const url of ['influxdb://db/iot', 'greptimedb+https://db/iot', 'opentsdb://db'])
    assert.deepEqual(migrate('0.10.0', { url }), running({ same_time: 'merge-equal' }));
  const withSameTime = (url: string, same_time: string) => migrate('0.10.0', { url, options: { same_time } });
  assert.deepEqual(withSameTime('influxdb://db/iot', 'overwrite'), running({ same_time: 'overwrite' }));
  assert.deepEqual(withSameTime('opentsdb://db', 'refuse'), running({ same_time: 'merge-equal' }));
  assert.deepEqual(withSameTime('influxdb://db/iot', 'refuse'), {
    isEnabled: false,
    options: { same_time: 'refuse' },
    why: 'same_time=refuse now also refuses equal messages that have the same time',
  });
});

test('former sinks: one of 0.9 goes on with its former defaults, unless its rows can differ', () => {
  assert.deepEqual(migrate('0.9.0', { url: 'http://hook/' }), running({}));
  assert.deepEqual(migrate('0.9.0', { url: 's3://b', options: { time_unit: 's' } }), running({ ...COLUMN_DEFAULTS, time_unit: 's' }));
  assert.deepEqual(migrate('0.9.0', { url: 'postgresql://db/iot' }), {
    isEnabled: false,
    options: COLUMN_DEFAULTS,
    why: 'it now fills columns from nested and unselected fields',
  });
  assert.equal(migrate('0.9.0', { url: 's3://b', options: { columns: 'a int' } }).isEnabled, false);
  assert.match(migrate('0.9.0', { url: 'http://hook/', sql: `SELECT map_get('a.b', payload) FROM "#"` }).why ?? '', /key with dots/);
});

test('former sinks: the rule that a sink names counts like its own SQL', () => {
  const nodes = new Nodes('0.9.0');
  const rule = { tenant, name: 'dotted', sql: `SELECT map_put('a.b', 1, payload) FROM "#"`, actions: '{}', isEnabled: true };
  nodes.machine.accept({ kind: 'put-rule', value: rule, expected: null });
  nodes.put('sink', { url: 'http://hook/', rule: 'dotted' });
  nodes.upgrade();
  assert.equal(nodes.sink('sink').isEnabled, false);
});

test('former sinks: each type has the options that the migration gives it, and gets all former defaults that it has', () => {
  for (const { schemes, options: form } of SINK_TYPES) {
    const known = form instanceof ZodObject ? Object.keys(form.shape) : [];
    for (const url of schemes.map((scheme) => `${scheme}://server/path`)) {
      const expected = Object.keys(COLUMN_DEFAULTS).filter((name) => known.includes(name));
      assert.deepEqual(Object.keys(migrate('0.9.0', { url }).options), expected, url);
      assert.deepEqual(Object.keys(migrate('0.10.0', { url }).options), known.includes('same_time') ? ['same_time'] : [], url);
    }
  }
});

test("former sinks: the operator's choice decides before the version that created the sink, and is removed", () => {
  const url = 'influxdb://db/iot';
  assert.deepEqual(migrate('0.11.0', { url, compatibility: '0.11' }), running({}));
  assert.deepEqual(migrate('0.11.0', { url, options: { compatibility: '0.11' } }), running({}));
  const chosen = { url, compatibility: '0.11', options: { compatibility: ' 0.10' } };
  assert.deepEqual(migrate('0.11.0', chosen), running({ same_time: 'merge-equal' }));
});

test('former sinks: one of the settings that needs options is paused, because the file would replace them', () => {
  assert.deepEqual(migrate('0.10.0', { url: 'http://hook/', origin: 'settings' }), running({}));
  const { isEnabled, why } = migrate('0.10.0', { url: 'influxdb://db/iot', origin: 'settings' });
  assert.deepEqual([isEnabled, why], [false, 'the settings file must give it the options same_time=merge-equal']);
});

test('former sinks: one that is too long for more options is paused, and an unreadable one does not hold the level back', () => {
  const fields = { url: 's3://b', id: randomUUID() };
  const sql = 'x'.repeat(JSON_LENGTH_MAX - 100 - JSON.stringify({ ...EMPTY_DEFINITION, ...fields }).length);
  assert.equal(migrate('0.9.0', { ...fields, sql, origin: 'settings' }).why, 'no room for more options');
  const nodes = new Nodes('0.9.0');
  nodes.put('broken', { options: 5 });
  nodes.upgrade();
  assert.equal(levelOf(nodes.reader), 13);
});

for (const [version, level, isEnabled] of [
  ['0.9.0', 5, false],
  ['0.10.0', 6, true],
] as const)
  test(`former sinks: a cluster of ${version} is migrated when its last node is upgraded, and its level rises after that`, () => {
    const nodes = new Nodes(version, 3, level);
    const names = Array.from({ length: 40 }, (_, at) => `sink-${at}`);
    for (const name of names) nodes.put(name, { url: 'postgresql://db/iot' });
    const before = nodes.sink('sink-0');
    nodes.upgrade(0);
    nodes.upgrade(1);
    assert.deepEqual([nodes.sink('sink-0'), levelOf(nodes.reader), hasFormerSinks(nodes.reader)], [before, level, true]);
    nodes.upgrade(2);
    assert.deepEqual([levelOf(nodes.reader), new Set(names.map((name) => nodes.sink(name).isEnabled))], [13, new Set([isEnabled])]);
  });

test('former sinks: a cluster that tried a later version, and then ran on 0.10, has the sinks of 0.10', () => {
  const nodes = new Nodes('0.10.0', 1, 6);
  nodes.machine.accept({ kind: 'put-setting', value: { ...ORIGIN, value: '0.9' }, expected: null });
  nodes.put('sink', { url: 'postgresql://db/iot' });
  nodes.upgrade();
  assert.equal(nodes.sink('sink').isEnabled, true);
});

test('former sinks: beside nodes of 0.11, migrated and new sinks have the field that those read, and an edit keeps it', () => {
  const nodes = new Nodes('0.11.0', 3, 12);
  nodes.put('former', { url: 'influxdb://db/iot' });
  assert.deepEqual(migrationMarkOf(nodes.sink('former')), { compatibility: undefined });
  nodes.put('new', { url: 'influxdb://db/iot', ...migrationMarkOf(null) });
  nodes.upgrade(0);
  assert.deepEqual([levelOf(nodes.reader), hasFormerSinks(nodes.reader)], [12, false]);
  for (const name of ['former', 'new']) assert.equal(JSON.parse(nodes.sink(name).settings).compatibility, '0.11');
  assert.deepEqual(migrationMarkOf(nodes.sink('former')), { compatibility: '0.11' });
  assert.deepEqual(storedDefinition(nodes.sink('new')).options, {});
});

test('former sinks: after a restore, `node resume` does not resume a paused one, and `sink resume` removes its notice', () => {
  const nodes = new Nodes(PRODUCT_VERSION);
  assert.deepEqual(originOfBackup('0.10.0'), []);
  for (const value of originOfBackup('0.9.0')) nodes.machine.accept({ kind: 'put-setting', value, expected: null });
  nodes.put('sink', { url: 'clickhouse://db/iot', isPausedByRestore: true });
  nodes.upgrade();
  const paused = nodes.sink('sink');
  assert.deepEqual([paused.isEnabled, storedDefinition(paused).isPausedByRestore], [false, undefined]);
  assert.deepEqual(withEnabled(paused, false), paused);
  const { pausedByUpgrade, compatibility } = JSON.parse(withEnabled(paused, true).settings);
  assert.deepEqual([pausedByUpgrade, compatibility], [undefined, '0.11']);
});

test('former sinks: a sink whose settings file drops the option before the migration still follows that version', () => {
  const nodes = new Nodes('0.11.0', 1, 12);
  const sink = { url: 'postgres://db/iot', origin: 'settings' };
  nodes.put('sink', { ...sink, options: { compatibility: '0.9' }, compatibility: '0.11' });
  nodes.put('sink', { ...sink, options: {}, ...migrationMarkOf(nodes.sink('sink')) });
  assert.equal(hasFormerSinks(nodes.reader), true);
  nodes.upgrade();
  assert.deepEqual([nodes.sink('sink').isEnabled, storedDefinition(nodes.sink('sink')).options], [false, COLUMN_DEFAULTS]);
});
