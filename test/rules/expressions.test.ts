import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { jsonOf } from '../../src/base/exact-json.js';
import { BadValue } from '../../src/base/values.js';
import { TEST_SEED } from '../seed.js';
import { resultOf } from './records.js';

const PAYLOAD = '{"ns":1896091200123456789,"fine":0.12345678901234567891,"list":[10,20,30],"nil":null,"a-b":{"end":"{\\"c\\":1}"}}';

/** Each line has expressions, and after `=>` their results as JSON, or `!` and a part of the error. */
const EXAMPLES: Readonly<Record<string, string>> = {
  operators: `
    1 + 2 * 3 - -1, 7 / 2, -7 div 2, -7 mod 2, 10 - 3 - 2, -(1 + 1) => 8,3.5,-3,-1,5,-2
    'it''s ' + 5, "plain", "qos" => "it's 5","plain",1
    '10' > 9, '10' > '9', 1 = '1', true = 'true', [1] = [1.0], 1 <> 2 => true,false,true,true,true,true
    true OR false AND false, NOT 1 = 2, 2 IN (1, 2), 20 NOT IN payload.list => true,true,true,false
    payload.nil IS NULL, payload.none IS NOT NULL, payload.none != 1 => true,false,true
    topic =~ 'plant/+/oven', topic =~ 'plant/+' => true,false
    CASE qos WHEN 0 THEN 'a' WHEN 1 THEN 'b' END, CASE WHEN false THEN 1 / 0 ELSE 2 END => "b",2
    'a' + payload.none => !a missing value
    'warm' > 1 => !cannot compare
    1 mod 0 => !division by zero`,
  paths: `
    payload.list[1], payload.list[-1], payload.list[4], payload.list[2..3], [1..3] => 10,30,null,[20,30],[1,2,3]
    payload."a-b".end.c, payload['list'][qos + 1], payload.list.length => 1,20,null`,
  'wide numbers': `
    payload.ns + 1, payload.ns div 1000, payload.ns / 1000000 => 1896091200123456790,1896091200123456,1896091200123.456789
    9007199254740991 + 2, power(3, 40), bitsl(1, 63) => 9007199254740993,12157665459056928801,9223372036854775808
    payload.fine * 10, round(payload.fine, 4), ceil(payload.fine), floor(-payload.fine) => 1.2345678901234567891,0.1235,1,-1
    payload.ns = 1896091200123456788, int('18446744073709551615'), str(payload.ns) => false,18446744073709551615,"1896091200123456789"
    payload.ns / 17 => !would lose digits
    sqrt(payload.ns) => !float()
    1e308 * 10 => !not a finite number`,
  'mathematics and types': `
    round(-2.5), abs(-3), fmod(7.5, 2), sqrt(16), power(2, -1), bitxor(6, 3), bitnot(0), bitsr(-9, 1) => -3,3,1.5,4,0.5,5,-1,-5
    int('-1.5'), float('2.567', 2), float2str(100, 2), float2str(100, 0), str(1 / 3), bool(1) => -2,2.57,"100.0","100","0.3333333333",true
    is_null(payload.nil), is_null_var(payload.nil), is_int(payload.ns), is_empty([]) => false,true,true,true
    coalesce(payload.nil, payload.none, 0), coalesce_ne('', 'b') => 0,"b"
    int(topic) => !expected a number`,
  strings: String.raw`
    strlen('a😀'), reverse('a😀'), substr('😀bc', 1, 1), pad('7', 4, 'both', '0'), concat('a', 1, 'b') => 2,"😀a","b","0700","a1b"
    split('x//y', '/'), split('x/y/', '/', 'trailing_notrim'), tokens('x-y_z', '_-') => ["x","y"],["x/y",""],["x","y","z"]
    replace('x.y.z', '.', '$&'), find(topic, '/', 'trailing'), unescape('\x41\t') => "x$&y$&z","/oven","A\t"
    sprintf('~-3s|~4.16.0B|~.2f|~p~~', 'a', 255, 0.5, [1]), join_to_string('+', payload.list) => "a  |00FF|0.50|[1]~","10+20+30"
    regex_replace('a1b2', '([a-z])\d', '\1\&&'), regex_replace('ab', '', '-') => "a&a1b&b2","-a-b-"
    regex_extract(topic, '(\d)/(.)'), regex_match(topic, '(?i)OVEN$') => ["7","o"],true
    regex_extract('éa', '^(\pL)'), regex_match('1é', '^\pL'), regex_match('É', '(?i)^é|^\pN') => ["é"],false,true
    unescape('\q') => !not a valid escape`,
  'maps and arrays': `
    map_to_entries(map_put('k', 1, map_new())), map_get('x', payload.none, 4), map_size(payload) => [{"key":"k","value":1}],4,5
    map_get('a-b.end.c', payload), mget('a-b.end', payload), map_get('list.x', payload, 7), map_get('a.b', '{"a.b":2}') => 1,null,7,2
    map_put('a.b', 2, '{"a":{"c":1}}'), mput('a.b', 2, '{}'), map_put('a.b', 2, '{"a.b":1}') => {"a":{"c":1,"b":2}},{"a.b":2},{"a.b":2}
    last(payload.list), sublist(2, 1, payload.list), contains('10', payload.list) => 30,[20],false
    nth(4, payload.list) => !an array with an item 4`,
  bytes: `
    gunzip(gzip('é')), unzip(zip('é')), base64_encode(hexstr2bin('ff00')), md5('') => "é","é","/wA=","d41d8cd98f00b204e9800998ecf8427e"
    subbits(hexstr2bin('0FF4'), 5, 12, 'integer', 'signed'), subbits(hexstr2bin('FFFFFFFFFFFFFFFF'), 64) => -12,18446744073709551615
    subbits(hexstr2bin('0000C03F'), 1, 32, 'float', 'signed', 'little'), subbits(hexstr2bin('C100'), 1, 16, 'float') => 1.5,-2.5
    subbits('a', 2, 8) => !has only 8
    hexstr2bin('abc') => !pairs of hexadecimal
    base64_decode('a*bc') => !expected base64`,
  times: `
    now_timestamp(), now_timestamp('nanosecond'), mongo_date() => 1896091200,1896091200250000000,{"$date":"2030-01-31T12:00:00.250Z"}
    format_date('nanosecond', '-03:30', '%d.%m.%Y %H:%M:%S.%N%z', payload.ns) => "31.01.2030 08:30:00.123456789-0330"
    format_date('millisecond', 0, '%Y %S.%3N', -1), date_to_unix_ts('second', 3600, '%Y%m%d%H', '2030013113') => "1969 59.999",1896091200
    rfc3339_to_unix_ts(unix_ts_to_rfc3339(payload.ns, 'nanosecond'), 'nanosecond') => 1896091200123456789
    rfc3339_to_unix_ts('2030-02-30T00:00:00Z') => !a date that exists
    unix_ts_to_rfc3339(timestamp) => !check its unit`,
  'named zones': `
    format_date('second', 'Europe/Berlin', '%H%:z'), format_date('second', 'Europe/Berlin', '%H%:z', 1782900000) => "13+01:00","12+02:00"
    date_to_unix_ts('second', 'Europe/Berlin', '%Y%m%d%H', '2026070112'), timezone_to_second('Asia/Kolkata') => 1782900000,19800
    format_date('second', 'UTC', '%H', date_to_unix_ts('second', 'Europe/Berlin', '%Y%m%d%H', '2029102802')) => "01"
    format_date('second', 'UTC', '%H', date_to_unix_ts('second', 'Europe/Berlin', '%Y%m%d%H', '2030102702')) => "00"
    date_to_unix_ts('second', 'Europe/Berlin', '%Y%m%d%H', '2026032902') => !do not skip
    format_date('second', 'Europe/Berlin', '%Y', payload.ns) => !check its unit
    timezone_to_second(topic) => !a zone such as`,
};

for (const [subject, lines] of Object.entries(EXAMPLES)) {
  test(`rules: the examples of ${subject} give their results`, () => {
    for (const line of lines.trim().split('\n')) {
      const [expressions, expected] = line.split(' => ');
      const compute = (): string => jsonOf(resultOf(`[${expressions}]`, PAYLOAD));
      if (expected.startsWith('!'))
        assert.throws(compute, (error) => error instanceof BadValue && error.message.includes(expected.slice(1)), line);
      else assert.equal(compute(), `[${expected}]`);
    }
  });
}

test('rules: arithmetic on integers of up to 64 bits equals that of BigInt', async () => {
  const integer = fc.constantFrom(8n, 32n, 53n, 64n).chain((bits) => fc.bigInt(-(2n ** bits), 2n ** bits));
  await fc.assert(
    fc.property(integer, integer, (a, b) => {
      fc.pre(b !== 0n);
      const expressions = ['+', '-', '*', 'div', 'mod', '<'].map((operator) => `payload.a ${operator} ${b}`);
      assert.equal(jsonOf(resultOf(`[${expressions}]`, `{"a":${a}}`)), `[${[a + b, a - b, a * b, a / b, a % b, a < b]}]`);
    }),
    { seed: TEST_SEED, numRuns: 200 },
  );
});
