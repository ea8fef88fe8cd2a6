import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Compatibility } from '../../../src/base/compatibility.js';
import { toJson } from '../../../src/connectors/columns/scalars.js';
import { cellsReader } from '../../../src/connectors/columns/table-columns.js';
import type { ConnectorDefinition, ConnectorPlan } from '../../../src/connectors/control/ports.js';
import { Selection } from '../../../src/connectors/delivery/selection.js';
import { compatibilityOf, formerDefaultsOf } from '../../../src/connectors/options/compatibility.js';
import type { Row } from '../../../src/connectors/ports.js';
import { upgradeAdviceOf } from '../../../src/runtime/operations/operators/connectors/upgrade-advice.js';
import { EMPTY_DEFINITION } from '../../../src/runtime/serving/connectors/plans.js';
import { environmentOf, recordOf } from '../../rules/records.js';

function rowOf(compatibility: Compatibility, payload: string, sql = ''): Row {
  const record = recordOf(payload, { key: Buffer.from('shop-7'), timestampMs: 1234 });
  return new Selection({ filters: ['#'], streams: [], sql, compatibility }).rowsOf(record, environmentOf(), false)[0];
}

/** The cells of an upsert whose key is the first column. A name that begins with `last` is a required column of time. */
function cellsOf(names: readonly string[], row: Row): unknown[] {
  const columns = names.map((name) => ({
    name,
    isRequired: /^last/.test(name),
    isTime: /^last/.test(name),
    convert: (value: unknown) => value,
  }));
  return cellsReader(columns, [0])(row);
}

test("compatibility: an upsert of 0.9 goes on writing the record's time, but leaves its key and a calibration offset alone", () => {
  const names = ['device', 'last_heartbeat', 'key'];
  assert.deepEqual(cellsOf(names, rowOf('0.9', '{"device":"a"}')), ['a', 1234, undefined]);
  assert.deepEqual(cellsOf(['device', 'offset'], rowOf('0.9', '{"device":"a"}')), ['a', undefined]);
  assert.deepEqual(cellsOf(names, rowOf('0.10', '{"device":"a"}')), ['a', undefined, undefined]);
});

test('compatibility: a sink of 0.9 takes no field that is nested, spelled otherwise or not selected', () => {
  const payload = '{"mac":"a","name":"ESP","energy":{"power":5},"switch:0":true}';
  const sql = 'SELECT *, payload.mac AS device FROM "#"';
  assert.deepEqual(cellsOf(['device', 'name'], rowOf('0.9', payload, sql)), ['a', undefined]);
  assert.deepEqual(cellsOf(['device', 'name'], rowOf('0.11', payload, sql)), ['a', 'ESP']);
  assert.deepEqual(cellsOf(['MAC', 'energy_power', 'switch_0'], rowOf('0.9', payload)), ['a', undefined, undefined]);
  assert.deepEqual(cellsOf(['MAC', 'energy_power', 'switch_0'], rowOf('0.11', payload)), ['a', 5, true]);
});

test('compatibility: plain payloads and keys with dots keep their meaning of 0.9', () => {
  assert.throws(() => rowOf('0.9', '21.5'), /not a JSON object/);
  const asJson = (compatibility: Compatibility): string => toJson('21.5', rowOf(compatibility, '21.5', 'SELECT payload FROM "#"'));
  assert.deepEqual([asJson('0.9'), asJson('0.10')], ['"21.5"', '21.5']);
  const put = (compatibility: Compatibility): string =>
    JSON.stringify(rowOf(compatibility, '{}', `SELECT map_put('a.b', 1, map_new()) AS m FROM "#"`).fields);
  assert.deepEqual([put('0.9'), put('0.10')], ['{"m":{"a.b":1}}', '{"m":{"a":{"b":1}}}']);
});

test('compatibility: the option overrides the stored version, and brings the defaults that the type has', () => {
  const restored = { compatibility: '0.10', options: { compatibility: '0.9' } } as const;
  assert.equal(compatibilityOf(restored), '0.9');
  assert.deepEqual(formerDefaultsOf(restored, ['table', 'time_unit', 'time_zone']), { time_unit: 'ms', time_zone: 'UTC' });
  assert.deepEqual(formerDefaultsOf({ compatibility: '0.10' }, ['time_unit']), {});
});

test('compatibility: a sink that 0.10 may have changed names the command that restores it, until an operator has chosen', () => {
  const adviceOf = (changes: Partial<ConnectorDefinition>) => {
    const definition = { ...EMPTY_DEFINITION, url: 'postgresql://db/iot', compatibility: '0.10', ...changes } as const;
    const plan: ConnectorPlan = {
      tenant: 'default',
      name: 'devices',
      kind: 'sink',
      isEnabled: true,
      definition,
      secretValues: {},
      fault: null,
    };
    return upgradeAdviceOf(plan);
  };
  assert.equal(adviceOf({})?.command, 'robust-ctl sink update devices --option compatibility=0.9');
  assert.match(adviceOf({ origin: 'settings' })?.text ?? '', /Set it in the settings file/);
  const unaffected = [
    { compatibility: '0.9' },
    { compatibility: '0.11' },
    { options: { compatibility: '0.10' } },
    { url: 'kafka://a' },
  ] as const;
  for (const changes of unaffected) assert.equal(adviceOf(changes), null);
});
