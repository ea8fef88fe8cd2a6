import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { compileLike } from '../../../src/wire/selector/like.js';
import { compileSelector } from '../../../src/wire/selector/selector.js';
import { type Operand, SelectorFault } from '../../../src/wire/selector/tokens.js';

const FIELDS = new Map<string, Operand>([
  ['n', 7],
  ['half', 0.5],
  ['big', 2n ** 60n + 1n],
  ['color', 'red'],
  ['quote', "it's"],
  ['yes', true],
  ['id', Buffer.from('ab')],
  ['a b]', 1],
  ['größe', 3],
]);

function holds(text: string, isJms = false): boolean {
  const field = (name: string) => (name.includes('.') ? undefined : (fields: typeof FIELDS) => fields.get(name) ?? null);
  return compileSelector(text, { isJms, field, nowMs: () => 1000 })(FIELDS);
}

/** A condition is unknown if neither it nor its negation holds. */
function truthOf(text: string): boolean | null {
  return holds(text) ? true : holds(`NOT (${text})`) ? false : null;
}

test('selector: conditions are true, false or unknown as in SQL', () => {
  const expected: [boolean | null, string[]][] = [
    [
      true,
      ['n = 7', 'n = 7.0', 'n <> 8', 'n != 8', 'n >= 7 AND n <= 7', '1 + 2 * 3 = n', '(1 + 2) * 3 = 9', '9 - 1 - 1 = n', 'n / 2 = 3.5'],
    ],
    [true, ['n % 4 = 3', '-n = -7', '- -n = +7', 'half = .5', '7E0 = n', '7L = n', 'yes', 'yes = true', "color > 'blue'", 'color = "red"']],
    [true, ["quote = 'it''s'", '[a b]]] = 1', 'größe = 3', 'id = 0x6162', "id = 'ab'", "id LIKE 'a_'", 'UTC() = 1000', "n <> 'red'"]],
    [
      true,
      ['n between 7 and 8', 'n NOT BETWEEN 8 AND 9', "color IN ('blue', 'red')", 'n NOT IN (1, n + 1)', 'gone IS NULL', 'n IS NOT NULL'],
    ],
    [true, ['gone = 1 OR yes', 'yes OR n = 1 AND n = 2', 'NOT n = 8 AND yes', 'big = 1152921504606846977', 'big > 1152921504606846976']],
    [true, ["'5%' LIKE '5!%' ESCAPE '!'", "color NOT LIKE 'R%'"]],
    [false, ['n = 8', "n = '7'", "n < 'a'", 'yes > false', 'gone = 1 AND n = 8', "color IN ('a')", 'n BETWEEN gone AND 6', 'n IS NULL']],
    [
      null,
      ['gone = 1', 'gone <> 1', 'gone = NULL', 'gone', 'n', 'gone + 1 = 1', 'n / 0 = 1', 'half % 2 = 0', 'color + 1 = 1', '-color = 1'],
    ],
    [null, ['gone IN (1)', "gone LIKE '%'", "n LIKE '7'", 'gone = 1 AND yes', 'gone = 1 OR n = 8', 'n BETWEEN gone AND 8']],
  ];
  for (const [truth, texts] of expected) for (const text of texts) assert.equal(truthOf(text), truth, text);
});

test('selector: in JMS double quotes delimit a name, and a hexadecimal literal is a number', () => {
  assert.ok(holds('"a b]" = 1 AND n = 0x7', true));
});

test('selector: a selector that is not valid is refused with its reason', () => {
  const cases: [string, RegExp][] = [
    ['', /expected a value, but found the end/],
    ['n = 1 2', /expected the end, but found 2/],
    ['(n = 1', /expected \)/],
    ["color = 'red", /unexpected text at position 9/],
    ['n NOT 1', /expected BETWEEN, IN or LIKE/],
    ['n IN ()', /expected a value/],
    ['color LIKE color', /expected a string/],
    ["color LIKE 'a' ESCAPE 'ab'", /single character/],
    ["color LIKE 'a!' ESCAPE '!'", /ends with its escape character/],
    ['LOWER(color) = 1', /no function LOWER/],
    ['a.b = 1', /no field a.b/],
    ['id = 0x616', /odd number/],
    ['('.repeat(4000), /more than 200 tokens/],
    [`color = '${'a'.repeat(4096)}'`, /longer than 4096/],
    [`color LIKE '%${'a_'.repeat(200)}%'`, /too much text/],
  ];
  for (const [text, reason] of cases)
    assert.throws(
      () => holds(text),
      (error) => error instanceof SelectorFault && reason.test(error.message),
      text,
    );
});

test('selector: LIKE agrees with a regular expression on random patterns', () => {
  const random = new SeededRandom(1);
  const textOf = (alphabet: readonly string[], length: number): string =>
    Array.from({ length }, () => alphabet[random.below(alphabet.length)]).join('');
  let matches = 0;
  for (let round = 0; round < 5000; round += 1) {
    const isLong = round % 10 === 0;
    const pattern = isLong ? `%${textOf([...'a____'], 30 + random.below(40))}%` : textOf([...'ab😀_%%'], random.below(7));
    const text = isLong ? textOf([...'aaaaaaaa😀'], random.below(120)) : textOf([...'ab😀'], random.below(8));
    const expected = new RegExp(`^${pattern.replaceAll('%', '.*').replaceAll('_', '.')}$`, 'u').test(text);
    assert.equal(compileLike(pattern, '').test(text), expected, `${text} LIKE ${pattern}`);
    if (expected) matches += 1;
  }
  assert.ok(matches > 500);
});

test('selector: patterns and nestings that take a backtracking engine for ever are answered', () => {
  const text = 'a'.repeat(200_000);
  assert.equal(compileLike(`${'%a'.repeat(1000)}%b%`, '').test(text), false);
  assert.equal(compileLike(`%${'a_'.repeat(100)}b%`, '').test(text), false);
  assert.equal(holds(`${'('.repeat(32)}n${' BETWEEN 1 AND 2)'.repeat(32)}`), false);
});
