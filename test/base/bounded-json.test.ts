import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkJsonSyntax, parseBoundedJson, parseJsonLists, REQUEST_DEPTH_MAX, REQUEST_VALUES_MAX } from '../../src/base/bounded-json.js';

const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

test('bounded JSON: the greatest depth is parsed, and one level more is refused', () => {
  const deepest = nested(REQUEST_DEPTH_MAX);
  assert.deepEqual(parseBoundedJson(deepest), JSON.parse(deepest));
  for (const text of [`[${deepest}]`, `{"a":${deepest}}`, `["]\\\\",${deepest}]`])
    assert.throws(() => parseBoundedJson(text), /nested more than 256 levels deep/);
});

test('bounded JSON: siblings and brackets in strings add no depth', () => {
  const value = [`"${'['.repeat(1000)}`, ...Array.from({ length: 1000 }, () => ({}))];
  assert.deepEqual(parseBoundedJson(JSON.stringify(value)), value);
});

test('bounded JSON: the greatest number of values is parsed, and one more is refused', () => {
  const most = Array(REQUEST_VALUES_MAX).fill('",\\');
  assert.deepEqual(parseBoundedJson(JSON.stringify(most)), most);
  assert.throws(() => parseBoundedJson(JSON.stringify([...most, 0])), /more than 16384 values/);
});

test('bounded JSON: long lists are parsed like any JSON, and each entry has the limits of a request', async () => {
  const list = JSON.stringify(Array.from({ length: 10_000 }, (_, at) => ({ name: `],"${at}` })));
  const text = ` { "a:\\"" : ${list} , "__proto__": {"b": 1}, "none": [ ], "c": 1, "c": "," }\n`;
  assert.deepEqual(await parseJsonLists(text), JSON.parse(text));
  await assert.rejects(parseJsonLists(`{"a":[${list}]}`), /more than 16384 values/);
  const start = `{"a":"${'x'.repeat(20_000)}"`;
  for (const end of ['', ']', '}}', ',}', ',1:2}', ',"b"}', ',"b":[1,]}', ',"b":[1}}', ',"b":[1] 2}', ',"b":[1 2]}'])
    await assert.rejects(parseJsonLists(start + end), SyntaxError, end);
});

test('bounded JSON: the syntax check agrees with JSON.parse on every small change of a text', () => {
  const passes = (check: (text: string) => unknown, text: string): boolean => {
    try {
      check(text);
      return true;
    } catch {
      return false;
    }
  };
  for (const valid of [' {"a":[-1.5e+3,0,{},[ ]],"\\u00e9\\n":{"":null}}', '[true,false]', '""', '1'])
    for (let at = 0; at <= valid.length; at += 1)
      for (const piece of ['', ...' \n\0\u00a0"\\,:[]{}0-.e'])
        for (const rest of [valid.slice(at), valid.slice(at + 1)]) {
          const text = valid.slice(0, at) + piece + rest;
          assert.equal(passes(checkJsonSyntax, text), passes(JSON.parse, text), text);
        }
  checkJsonSyntax(nested(100_000));
});
