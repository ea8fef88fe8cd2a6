import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { jsonOf, parseJson } from '../../src/base/exact-json.js';
import { type Random, SeededRandom } from '../../src/base/random.js';
import { BadValue } from '../../src/base/values.js';
import { compileRule } from '../../src/rules/compile.js';
import { FUNCTIONS } from '../../src/rules/functions/function-table.js';
import { RuleMistake } from '../../src/rules/ports.js';
import { TEST_SEED } from '../seed.js';
import { expand, pick, randomPayload, randomRule } from './random-rules.js';
import { environmentOf, recordOf } from './records.js';

/* Whatever the rule and the payload, the result is rows, a RuleMistake or a BadValue, and it comes soon. */

const RUNS = Number(process.env.FUZZED_RULES ?? 2000);
/** CPU time, with a wide margin for slow machines. Without the budget, the cases below take minutes or end the process. */
const CPU_MS_MAX = 3000;
const ODD_VALUES = String.raw`0 1 -1 8 64 253 4294967296 1e308 5e-324 1e999 -9223372036854775808 null undefined '' '\' '(' '~' '~.99e' '~c'
  '%Y%z' '%N' 'second' 'local' 'both' 'float' '__proto__' '{' [] [[]] payload map_new() hexstr2bin('ff') json_decode('"\ud800"')`.split(
  /\s+/,
);
const ENVIRONMENT = environmentOf({ decode: (_, bytes) => parseJson(bytes), encode: (_, value) => Buffer.from(jsonOf(value)) });

/** @returns the rows as JSON, or the message of the refusal. */
function outcomeOf(sql: string, payload: string | Uint8Array): string {
  const before = process.cpuUsage();
  let outcome: string;
  try {
    outcome = jsonOf(compileRule(sql).run(recordOf(payload), ENVIRONMENT));
  } catch (error) {
    if (!(error instanceof BadValue || error instanceof RuleMistake)) throw new Error(sql.slice(0, 500), { cause: error });
    outcome = error.message;
  }
  assert.ok(process.cpuUsage(before).user / 1000 < CPU_MS_MAX, `too slow: ${sql.slice(0, 500)}`);
  return outcome;
}

function mutated(random: Random, text: string): string {
  const at = random.below(text.length);
  return text.slice(0, at) + pick(random, ['', ...'()[],."\0', ...ODD_VALUES]) + text.slice(at + random.below(4));
}

function randomCall(random: Random): string {
  const [name, signatures] = pick(random, [...FUNCTIONS]);
  const { countMin, countMax } = pick(random, signatures);
  const length = Math.min(countMin + random.below(3), countMax);
  return `${name}(${Array.from({ length }, () => (random.below(3) === 0 ? expand(random, '<v>', 2) : pick(random, ODD_VALUES)))})`;
}

test(`rules: fuzzed rules and payloads give the same rows or refusal twice (TEST_SEED=${TEST_SEED})`, () => {
  const random = new SeededRandom(TEST_SEED);
  let withRows = 0;
  for (let run = 0; run < RUNS; run += 1) {
    const rule = run % 3 === 0 ? randomRule(random, 't') : `SELECT ${randomCall(random)} AS x FROM t`;
    const [sql, payload] = [rule, randomPayload(random)].map((text) => (random.below(4) === 0 ? mutated(random, text) : text));
    const outcome = outcomeOf(sql, payload);
    assert.equal(outcomeOf(sql, payload), outcome, sql);
    if (outcome.startsWith('[') && JSON.parse(outcome).length > 0) withRows += 1;
  }
  assert.ok(withRows > RUNS / 5, `only ${withRows} rules gave rows`);
});

test('rules: what would take too much time, memory or stack is refused', () => {
  const repeated = (first: string, next: string, count = 60): string => `SELECT ${first} AS a${`, ${next} AS a`.repeat(count)} FROM t`;
  const optionalLetters = Array.from({ length: 480 }, (_, place) => `${String.fromCharCode(0x4e00 + 2 * place)}?`);
  const work = /more work or memory/;
  const cases: readonly (readonly [sql: string, refusal: RegExp, payload?: string | Uint8Array])[] = [
    [repeated("'x'", 'a + a'), work],
    [repeated('1', '[a, a]'), work],
    [`${repeated('1', '[a, a]')} WHERE a = a`, work],
    [`${repeated('1', '[a, a]')} WHERE schema_check('s', a)`, work],
    [repeated(`'"'`, 'json_encode(a)'), work],
    [repeated('3', 'a * a'), /more than 400 digits/],
    [repeated('1', '[a]', 200), /nested more than 160/],
    [repeated('1', 'a', 5000), /nested more than 500/],
    [`SELECT ${'('.repeat(30_000)}`, /nested more than 64/],
    [`SELECT ${'NOT '.repeat(10_000)}`, /nested more than 64/],
    [`SELECT 1 AS a${'.a'.repeat(20_000)} FROM t`, /more than 128 names/],
    [' '.repeat(70_000), /at most 65536/],
    ['SELECT power(7, 4000000000) FROM t', /more than 400 digits/],
    ['SELECT payload.x + 1 FROM t', /more than 400 digits/, '{"x":1e999999999}'],
    ["SELECT pad('', 4000000000) FROM t", work],
    ['FOREACH [1..4000000000] FROM t', work],
    ['FOREACH [1..10001] DO item FROM t', /more than 10000 rows/],
    ['FOREACH [1..600] DO payload FROM t', /exceed its limit/, 'x'.repeat(10_000)],
    ["SELECT replace(payload, 'x', payload) FROM t", work, 'x'.repeat(100_000)],
    ["SELECT regex_replace(payload, 'x*y|x', '') FROM t", work, 'x'.repeat(20_000)],
    ['SELECT regex_match(topic, payload) FROM t', /too complex/, `(${'x'.repeat(900)}){1000}`],
    ["FOREACH [1..99] DO regex_match(topic, payload + item + '$') FROM t", /too complex/, `^${optionalLetters.join('')}`],
    ['SELECT gunzip(payload) FROM t', /inflates to more/, Buffer.concat(Array(500).fill(gzipSync(Buffer.alloc(2 ** 20))))],
  ];
  for (const [sql, refusal, payload = '{}'] of cases) assert.match(outcomeOf(sql, payload).slice(0, 300), refusal, sql.slice(0, 80));
});

test('rules: large but honest work is done', () => {
  assert.equal(outcomeOf(`SELECT 0${'+1'.repeat(20_000)} AS n FROM t`, ''), '[{"n":20000}]');
  assert.equal(outcomeOf("SELECT regex_match(payload, '^(x+)+$') AS m FROM t", `${'x'.repeat(10_000)}!`), '[{"m":false}]');
  const readings = JSON.stringify(Array.from({ length: 10_000 }, (_, n) => ({ name: `probe${n}`, heat: n / 8 })));
  const sql = 'FOREACH payload DO topic, upper(item.name) AS name, round(item.heat, 1) AS heat, now_rfc3339() AS time FROM t';
  assert.equal(JSON.parse(outcomeOf(sql, readings)).length, 10_000);
});
