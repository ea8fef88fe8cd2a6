import type { Random } from '../../src/base/random.js';

/* Random rules that are valid and mostly well-typed, and payloads for them. */

/** `<n>` is a number, `<i>` an integer, `<s>` a string, `<b>` a condition, `<a>` an array, and `<v>` any value. */
const FORMS: Readonly<Record<string, readonly string[]>> = {
  i: [
    '7',
    '-3',
    'qos',
    'offset',
    'partition',
    'timestamp',
    'payload.count',
    'payload.serial',
    "now_timestamp('nanosecond')",
    '(<i> * <i>)',
    '(<i> div 7)',
    '(<i> mod <i>)',
    'bitxor(<i>, <i>)',
    'round(<n>)',
    'strlen(<s>)',
    'length(<a>)',
    'subbits(md5(<s>), 3, 64)',
  ],
  n: ['0.1', 'payload.heat', 'payload.fine', 'random()', '<i>', '(<n> + <n>)', '(<n> - <n>)', '(<n> / 4)', 'abs(<n>)', 'sin(float(<n>))'],
  s: [
    "'it''s'",
    'topic',
    'id',
    'stream',
    'payload.note',
    'uuid_v4()',
    'now_rfc3339()',
    "coalesce(clientid, '?')",
    '(<s> + <n>)',
    'upper(<s>)',
    'substr(<s>, 1, 5)',
    'json_encode(<v>)',
    "regex_replace(<s>, '[aeiou]', '(&)')",
    'unzip(zip(<s>))',
    "sprintf('~s ~p', <s>, <a>)",
  ],
  b: ['true', 'payload.on', "topic =~ '+/1'", '<n> > <n>', '<s> != <s>', '(<b> OR <b>)', '(<b> AND <b>)', 'NOT <b>', 'is_num(<v>)'],
  a: ['payload.list', '[1..3]', 'map_keys(payload)', '[<v>, <v>]', "split(<s>, '/')", 'sublist(2, <a>)'],
  v: [
    'payload',
    'payload.none',
    'pub_props',
    'flags',
    'key',
    'peerhost',
    '<i>',
    '<n>',
    '<n>',
    '<s>',
    '<s>',
    '<b>',
    '<a>',
    '<a>[-1]',
    'gzip(<s>)',
    'CASE WHEN <b> THEN <v> ELSE <v> END',
    'map_put(<s>, <v>, map_new())',
  ],
};

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)];
}

export function expand(random: Random, template: string, depth = 4): string {
  return template.replace(/<([a-z])>/g, (_, kind: string) => {
    const forms = FORMS[kind].filter((form) => depth > 0 || !form.includes('<'));
    return expand(random, pick(random, forms), depth - 1);
  });
}

export function randomRule(random: Random, from: string): string {
  const fields = Array.from({ length: 1 + random.below(4) }, (_, place) => pick(random, [`<v> AS f${place}`, `<v> AS inner.f${place}`]));
  const start = pick(random, [
    `SELECT ${fields}`,
    `SELECT *, ${fields}`,
    `SELECT <n> AS n, n * 2 AS m, ${fields}`,
    `FOREACH <a> DO item, ${fields}`,
    `FOREACH <a> AS e DO e, ${fields} INCASE <b>`,
    'FOREACH <a>',
  ]);
  return expand(random, `${start} FROM ${from}${pick(random, ['', ' WHERE <b>'])}`);
}

export function randomPayload(random: Random): string {
  const note = JSON.stringify(pick(random, ['', 'a/b', `'); DROP TABLE "t"; --`, 'two\r\nlines\0', 'süß 😀']));
  const numbers = `"count":${random.below(5)},"heat":${random.nextFraction() * 50},"serial":${2n ** 64n - BigInt(random.nextU32())}`;
  const list = pick(random, ['[]', '[1,null,"x"]', '[{"__proto__":{"a":1}},[9007199254740993]]']);
  return `{${numbers},"fine":0.1234567890123456789${random.below(10)},"on":${random.below(2) === 0},"note":${note},"list":${list}}`;
}
