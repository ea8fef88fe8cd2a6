import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { compileSchema, SCHEMA_TASKS } from '../../../src/schemas/formats/all-formats.js';
import type { SchemaSource } from '../../../src/schemas/formats/codec.js';
import { seedOf } from '../../metadata/catalogue/samples.js';
import { avro, EXAMPLES, json, proto, record } from './examples.js';

const RUNS = Number(process.env.SCHEMA_FUZZ_RUNS ?? 200);
/** Processor time, with the garbage collector's threads. Without their limits, the costly cases take minutes. */
const CPU_MS_MAX = 3000;
const WORDS = [
  '__proto__',
  'constructor',
  'null',
  'record',
  'array',
  'long',
  '$ref',
  'not',
  'allOf',
  'Reading',
  '-1',
  '1e999',
  '{',
  '"',
  '/*',
  '',
];

const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const keyed = (length: number, make: (at: number) => unknown): Record<string, unknown> =>
  Object.fromEntries(times(length, (at) => [`a${at}`, make(at)]));

function bounded(work: () => unknown): { outcome: string; ms: number } {
  const before = process.cpuUsage();
  let outcome = 'passes';
  try {
    work();
  } catch (error) {
    assert.ok(error instanceof Error);
    outcome = error.message;
  }
  const ms = process.cpuUsage(before).user / 1000;
  assert.ok(ms < CPU_MS_MAX, `${ms} ms: ${outcome}`);
  return { outcome, ms };
}

test('fuzz: costly schemas and payloads end in bounded time', (context) => {
  const doubling = { ...keyed(40, (at) => ({ anyOf: times(2, () => ({ $ref: `#/$defs/a${at + 1}` })) })), a40: false };
  const longKey = JSON.stringify({ ['/'.repeat(200_000)]: times(90_000, () => 1) });
  const noise = times(20_000, (at) => (at * 7919).toString(2)).join('');
  const empties = times(40, (at) => at).reduce((inner, at) => record(`R${at + 1}`, { a: inner, b: `R${at}` }), record('R0', {}));
  const cases: Record<string, [SchemaSource, string, RegExp]> = {
    doubling: [json({ $ref: '#/$defs/a0', $defs: doubling }), `"${'a'.repeat(100_000)}"`, /limit of work/],
    values: [json({}), `[${'[{}],'.repeat(800_000)}1]`, /more than 100000 values/],
    commas: [json({}), JSON.stringify('",'.repeat(300_000)), /passes/],
    loop: [json({ allOf: [{ $ref: '#' }] }), '1', /limit of work/],
    unique: [json({ uniqueItems: true }), JSON.stringify(times(45_000, (at) => ({ at }))), /passes/],
    errors: [json({ contains: { $ref: '#/$defs/a' }, $defs: { a: { type: 'null' } } }), `[${times(90_000, () => 1)}]`, /limit of work/],
    longKey: [json({ additionalProperties: { items: { $ref: '#' } } }), longKey, /passes/],
    deep: [json({ items: { $ref: '#' } }), '['.repeat(90_000) + ']'.repeat(90_000), /stack/],
    backtracking: [json({ pattern: '^(a+)+$' }), `"${'a'.repeat(100_000)}!"`, /must match/],
    states: [json({ pattern: '1[01]{20}[^01]' }), `"${noise.slice(0, 70_000)}"`, /must match/],
    repeats: [json({ pattern: 'a{1000}'.repeat(5000) }), '""', /patterns expand/],
    wide: [json({ properties: keyed(900, () => ({ type: 'string' })) }), '{}', /passes/],
    wider: [json({ anyOf: times(4000, (at) => ({ const: at })) }), '1', /more than/],
    references: [
      json({ allOf: times(590, (at) => ({ $ref: `#/$defs/a${at}` })), $defs: keyed(590, (minimum) => ({ minimum })) }),
      '1',
      /must be/,
    ],
    empties: [avro(empties), '', /nesting|limit of work/],
    records: [avro(times(450, (at) => record(`R${at}`, {}))), '\0', /passes/],
    fields: [
      proto(`message A { repeated A a = 1; ${times(1900, (at) => `bool a${at}=${at + 2};`).join('')} }`),
      '\n\0'.repeat(50_000),
      /limit of work/,
    ],
    extensions: [
      proto(`extend B { ${times(200, (at) => `bool a${at}=1;`).join('')} } ${times(900, (at) => `message A${at}{}`).join('')}`),
      '',
      /not defined/,
    ],
    packages: [proto(`package ${'a.'.repeat(30_000)}a;`), '', /depth|full name/],
  };
  for (const [name, [source, payload, expected]] of Object.entries(cases)) {
    const { outcome, ms } = bounded(() => compileSchema(source)(null).check(Buffer.from(payload)));
    context.diagnostic(`${name}: ${Math.round(ms)} ms`);
    assert.match(outcome, expected, name);
  }
});

test('fuzz: damaged schemas and payloads are handled or refused, and change nothing else', async () => {
  const edits = fc.array(fc.tuple(fc.noBias(fc.nat()), fc.noBias(fc.nat(255))), { minLength: 1, maxLength: 3 });
  const builtIns = Object.getOwnPropertyNames(Object.prototype);
  for (const [original, value] of EXAMPLES) {
    const codec = compileSchema(original)(null);
    const good = codec.encode(value);
    const descriptor = original.type === 'protobuf' ? SCHEMA_TASKS.render({ source: original, isSerialized: true }) : null;
    let accepted = 0;
    const property = fc.property(edits, (changes) => {
      const damage = (bytes: Buffer): Buffer =>
        changes.reduce((all, [at, byte]) => all.fill(byte, at % all.length, (at % all.length) + 1), bytes);
      const parts = original.text.split(/([\w$]+)/);
      const words = [...WORDS, ...parts.filter((_, at) => at % 2 === 1)];
      for (const [at, word] of changes) parts[(at % (parts.length - 1)) | 1] = words[word % words.length];
      const payload = damage(Buffer.from(good));
      bounded(() => codec.decode(payload));
      for (const text of [parts.join(''), ...(descriptor === null ? [] : [damage(Buffer.from(descriptor, 'base64')).toString('base64')])]) {
        const source = { ...original, text };
        bounded(() => compileSchema(source)(null).decode(payload));
        if (bounded(() => SCHEMA_TASKS.inspect({ source, messages: [] })).outcome !== 'passes') continue;
        accepted += 1;
        assert.deepEqual(SCHEMA_TASKS.compare({ reader: source, writer: source }), [], text);
        bounded(() => SCHEMA_TASKS.compare({ reader: source, writer: original }));
      }
      assert.deepEqual(codec.decode(good), value);
    });
    await fc.assert(property, { numRuns: RUNS, seed: seedOf(), endOnFailure: true });
    assert.ok(accepted > 0, `some damaged ${original.type} schemas are still valid`);
  }
  assert.deepEqual(Object.getOwnPropertyNames(Object.prototype), builtIns);
});
