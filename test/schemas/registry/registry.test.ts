import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../src/base/clock.js';
import { BadValue } from '../../../src/base/values.js';
import type { StoredRecord } from '../../../src/rules/ports.js';
import { SCHEMA_TASKS } from '../../../src/schemas/formats/all-formats.js';
import type { SchemaSource } from '../../../src/schemas/formats/codec.js';
import { payloadCheckersOf } from '../../../src/schemas/payload-checkers.js';
import { BOUND_SUBJECT, type SchemaReference } from '../../../src/schemas/ports.js';
import { type Candidate, Registry, type RegistryGround } from '../../../src/schemas/registry/registry.js';
import { ruleSchemasOf } from '../../../src/schemas/rule-schemas.js';
import { Machine, SAMPLES } from '../../metadata/catalogue/samples.js';
import { avro, json, proto, record } from '../formats/examples.js';

const of = ({ type, text }: SchemaSource, ...references: SchemaReference[]): Candidate => ({ type, text, references });
const hex = (text: string): Buffer => Buffer.from(text, 'hex');

function open(machine = new Machine(), changeTimeMs = (): number => 0): { machine: Machine; registry: Registry } {
  const ground: RegistryGround = {
    reader: machine.catalogue.reader,
    changeTimeMs,
    propose: async (command) => machine.run(command),
    run: async (name, task) => Reflect.apply(SCHEMA_TASKS[name], null, [task]),
  };
  return { machine, registry: new Registry(ground, 'default') };
}

function bind(machine: Machine, subject: string): void {
  const stream = { ...SAMPLES['create-stream'].stream, name: 'bound', topicConfigs: [{ name: BOUND_SUBJECT, value: subject }] };
  machine.accept({ kind: 'create-stream', stream });
}

test('registry: equal schemas share an id, and no id is allocated twice', async () => {
  const { registry } = open();
  assert.equal((await registry.register('a', of(avro('int')))).id, 1);
  assert.equal((await registry.register('b', of(avro({ type: 'int' })))).id, 1);
  assert.equal((await registry.register('a', of(avro('long')))).id, 2);
  await assert.rejects(registry.delete('a', 0, true), { errorCode: 40405 });
  assert.deepEqual(await registry.delete('a', 0, false), [1, 2]);
  assert.equal(registry.schemas.versionsWithId(2).length, 1);
  await registry.delete('a', 0, true);
  assert.equal(registry.schemas.versionsWithId(2).length, 0);
  assert.equal((await registry.register('a', of(avro('string')))).id, 3);
});

test('registry: an import keeps its id and version, and read-only refuses changes', async () => {
  const { registry } = open();
  const imported = { ...of(avro('int')), id: 100_007, version: 5 };
  await assert.rejects(registry.register('a', imported), /not in import mode/);
  await registry.configure('', 'mode', 'import');
  assert.equal((await registry.register('a', imported)).version, 5);
  await assert.rejects(registry.register('b', { ...imported, text: '"long"' }), /another schema has the id 100007/);
  await registry.configure('', 'mode', 'readonly');
  await assert.rejects(registry.register('a', of(avro('long'))), /read-only/);
  await registry.configure('a', 'mode', 'readwrite');
  const { id, version } = await registry.register('a', of(avro('long')));
  assert.deepEqual([id, version], [100_008, 6]);
});

test('registry: of two concurrent versions that contradict each other, one is refused', async () => {
  const { machine, registry } = open();
  await registry.register('a', of(avro('int')));
  const results = await Promise.allSettled(['null', 'string'].map((type) => open(machine).registry.register('a', of(avro(['int', type])))));
  assert.deepEqual(
    results.map((result) => (result.status === 'fulfilled' ? result.value.version : result.reason.errorCode)),
    [2, 409],
  );
});

test('registry: a transitive level compares with all versions', async () => {
  const { registry } = open();
  for (const text of ['int32 a = 1;', '']) await registry.register('a', of(proto(`message A { ${text} }`)));
  const reused = of(proto('message A { string a = 1; }'));
  assert.deepEqual(await registry.test('a', reused, null), []);
  await registry.configure('a', 'compatibility', 'full_transitive');
  await assert.rejects(registry.register('a', reused), /field 1 is read as string or bytes and written as varint/);
});

test('registry: what is referenced or bound stays, and a bound subject takes only what can be enforced', async () => {
  const { machine, registry } = open();
  await registry.configure('', 'compatibility', 'none');
  await registry.register('unit', of(avro(record('Unit', {}))));
  await registry.register('a', of(avro(record('A', { unit: 'Unit' })), { name: 'Unit', subject: 'unit', version: -1 }));
  await assert.rejects(registry.delete('unit', 1, false), { errorCode: 42206 });
  bind(machine, 'a');
  for (const version of [0, 1]) await assert.rejects(registry.delete('a', version, false), /stream "bound" is bound/);
  for (const name of ['a', 'unit'])
    assert.equal(machine.refuse({ kind: 'delete-schema', key: { tenant: 'default', name, version: 1 }, expected: null }).code, 'in-use');
  await registry.register('free', of(json({ pattern: '(?!a)' })));
  await assert.rejects(registry.register('a', of(json({ pattern: '(?!a)' }))), /RE2 does not support/);
});

test('registry: a schema from before the registry has an id that lasts', async () => {
  const { machine, registry } = open();
  machine.accept(SAMPLES['put-schema']);
  const { id } = registry.version('temperature', 1);
  assert.equal((await registry.register('temperature', of(json({ type: 'number' })))).id, id);
  await assert.rejects(registry.register('temperature', of(json({ type: 'string' }))), { errorCode: 409 });
  await registry.delete('temperature', 1, false);
  assert.equal(registry.version('temperature', 1, true).id, id);
});

test('checker: it follows the subject, with and without a prefix, and only in its tenant', async () => {
  const { machine, registry } = open();
  const checkers = payloadCheckersOf(machine.catalogue.reader);
  const checker = checkers.checkerOf('default', 'a', 'B');
  assert.match(String(checker.check(hex('0801'))), /does not exist/);
  await registry.register('a', of(proto('message A {} message B { int32 n = 1; }')));
  await registry.register('other', of(proto('message A {}')));
  assert.deepEqual([checker.fault(), checker.check(hex('0801')), checker.check(hex('000000000102020801'))], [null, null, null]);
  assert.match(String(checker.check(hex('0000000001000801'))), /is a A, not a B/);
  assert.match(String(checker.check(hex('0000000001ff'))), /malformed/);
  assert.match(String(checker.check(hex('000000000200'))), /id 2 is not a version/);
  assert.match(String(checker.check(Buffer.alloc(5 * 1024 * 1024))), /at most/);
  assert.match(String(checkers.checkerOf('default', 'a', 'C').fault()), /no message "C"/);
  assert.match(String(checkers.checkerOf('acme', 'a', null).fault()), /does not exist/);
});

test('checker: a burst of different versions is cut off', async () => {
  const { machine, registry } = open();
  for (const letter of 'abcdefg') await registry.register('a', of(json({ title: letter.repeat(60_000) })));
  const checker = payloadCheckersOf(machine.catalogue.reader, new ManualClock()).checkerOf('default', 'a', null);
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6, 7].filter((id) => checker.check(hex(`000000000${id}31`)) !== null),
    [6],
  );
});

test('rule schemas: records decode by prefix or binding, and only a bad message is a BadValue', async () => {
  const { machine, registry } = open();
  const schemas = ruleSchemasOf(machine.catalogue.reader, 'default');
  const decode = (stream: string, bytes: string): unknown =>
    schemas.decodeRecord({ stream, value: new Uint8Array(hex(bytes)) } as StoredRecord);
  assert.equal(decode('free', '00000000010204'), undefined);
  assert.throws(
    () => schemas.decode('a', hex('02'), null),
    (error) => !(error instanceof BadValue),
  );
  for (const fields of [{ a: 'int', b: 'int' }, { a: 'int' }]) await registry.register('a', of(avro(record('A', fields))));
  bind(machine, 'a');
  assert.deepEqual(
    [decode('free', '00000000010204'), decode('free', '0000000001ff'), decode('free', '02')],
    [{ a: 1, b: 2 }, undefined, undefined],
  );
  assert.deepEqual([decode('bound', '02'), decode('bound', '0204')], [{ a: 1 }, { a: 1, b: 2 }]);
  assert.throws(() => decode('bound', 'ff'), BadValue);
  assert.throws(() => schemas.encode('a', { a: 'x' }, null), BadValue);
});

const withField = (field: object): Candidate => of(avro({ type: 'record', name: 'Room', fields: [field] }));

test('rule schemas: an Avro record without a prefix is decoded by the version that was the latest at its time', async () => {
  let nowMs = 100;
  const { machine, registry } = open(new Machine(), () => nowMs);
  const schemas = ruleSchemasOf(machine.catalogue.reader, 'default');
  const decodeAt = (timestampMs: number): unknown =>
    schemas.decodeRecord({ stream: 'bound', value: Uint8Array.of(2), timestampMs } as StoredRecord);
  await registry.register('a', withField({ name: 'humidity', type: 'int' }));
  nowMs = 200;
  await registry.register('a', withField({ name: 'volts', type: 'int', default: 0 }));
  bind(machine, 'a');
  assert.deepEqual([50, 199, 200, -1].map(decodeAt), [{ humidity: 1 }, { humidity: 1 }, { volts: 1 }, { volts: 1 }]);
  assert.deepEqual(schemas.decode('a', hex('02'), null, 150), { humidity: 1 });
  assert.deepEqual(schemas.decode('a', schemas.encode('a', { volts: 1 }, null), null, 150), { volts: 1 });
  nowMs = 300;
  await registry.delete('a', 2, false);
  assert.deepEqual([150, 250, 350].map(decodeAt), [{ humidity: 1 }, { volts: 1 }, { humidity: 1 }]);
  nowMs = 400;
  const renamed = await registry.register('a', withField({ name: 'rh', aliases: ['humidity'], type: 'long' }));
  assert.equal(await registry.layoutWarning(renamed), null);
  assert.deepEqual([150, 250, 450].map(decodeAt), [{ rh: 1 }, { volts: 1 }, { rh: 1 }]);
});

test('registry: a bound subject refuses an Avro version that would misread messages without a prefix', async () => {
  const { machine, registry } = open();
  const [humidity, volts, amperes] = ['humidity', 'volts', 'amperes'].map((name) => ({ name, type: 'int', default: 0 }));
  const register = (...fields: object[]) => registry.register('a', of(avro({ type: 'record', name: 'Room', fields })));
  await register(humidity, volts);
  bind(machine, 'a');
  for (const fields of [[volts, humidity], [humidity, amperes], [amperes, humidity, volts], [volts]])
    await assert.rejects(register(...fields), /would misread messages of version 1 .* unbind the stream/);
  const longer = await register(humidity, volts, amperes);
  assert.match(String(await registry.layoutWarning(longer)), /still write version 1 need Confluent's prefix/);
  const record = { stream: 'bound', value: Uint8Array.of(2, 4), timestampMs: -1 } as StoredRecord;
  assert.deepEqual(ruleSchemasOf(machine.catalogue.reader, 'default').decodeRecord(record), { humidity: 1, volts: 2 });
});

test('registry: an Avro schema is found with its references written out', async () => {
  const { registry } = open();
  const unit = record('plant.Unit', { n: 'int' });
  await registry.register('unit', of(avro(unit)));
  const stored = await registry.register(
    'a',
    of(avro(record('A', { unit: 'plant.Unit' })), { name: 'plant.Unit', subject: 'unit', version: 1 }),
  );
  assert.equal(await registry.lookUp('a', of(avro(record('A', { unit })))), stored);
  assert.equal(await registry.register('a', of(avro(record('A', { unit })))), stored);
  assert.equal(await registry.lookUp('a', of(avro(record('A', { unit: record('plant.Unit', {}) })))), undefined);
});

test('registry: invalid Avro names and defaults are refused in a new schema, but can be imported and used', async () => {
  const { machine, registry } = open();
  const schemas = ruleSchemasOf(machine.catalogue.reader, 'default');
  const cases = [
    [withField({ name: 'a', type: 'string', default: null }), { a: 'x' }, /default of field "a"/],
    [withField({ name: 'a; throw 1', type: 'int' }), { 'a; throw 1': 1 }, /invalid name/],
    [of(avro({ type: 'enum', name: 'E', symbols: ['1-a'] })), '1-a', /invalid name/],
    [of(avro({ namespace: 'plant-a', ...record('A', { next: ['null', 'plant-a.A'] }) })), { next: { next: null } }, /invalid name/],
  ] as const;
  for (const [at, [schema, value, reason]] of cases.entries()) {
    const subject = `s${at}`;
    await assert.rejects(registry.register(subject, schema), reason);
    await assert.rejects(registry.test(subject, schema, null), reason);
    await registry.configure(subject, 'mode', 'import');
    await registry.register(subject, { ...schema, id: at + 1 });
    await registry.configure(subject, 'mode', '');
    assert.equal((await registry.register(subject, { ...schema, text: ` ${schema.text}` })).id, at + 1);
    assert.deepEqual(schemas.decode(subject, schemas.encode(subject, value, null), null), value);
  }
});

test('registry: a long schema is taken once all nodes can store it', async () => {
  const long = of(proto(`/* ${'x'.repeat(1_000_000)} */ message A {}`));
  await assert.rejects(open().registry.register('a', long), /the limit is 65536/);
  assert.equal((await open(new Machine(), () => 1).registry.register('a', long)).version, 1);
});
