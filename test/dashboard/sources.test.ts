import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync } from 'node:zlib';
import { PUBLISHING, VERDICTS } from '../../src/launcher/ctl/mqtt/explain.js';
import { QUESTIONS } from '../../src/runtime/operations/operators/answers/all-answers.js';

const BUILT = fileURLToPath(new URL('../../dashboard/', import.meta.url));
/** Of script and style, as browsers get them. */
const PACKED_BYTES_MAX = 100_000;
const FOLDER = fileURLToPath(new URL('../../../dashboard/', import.meta.url));
/** What would take text of strangers for markup or code, and addresses of other hosts. */
const RISKY =
  /\b(?:innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML|srcdoc|document\.write|eval|new Function)\b|https?:\/\/|javascript:/;

test('dashboard: text of strangers goes into text nodes, and nothing comes from other hosts', () => {
  const files = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((name) => /\.(?:tsx?|css|html)$/.test(name));
  assert.ok(files.length > 20, 'the sources are there');
  const found = files.map((name) => [name, RISKY.exec(readFileSync(FOLDER + name, 'utf8'))?.[0]]).filter(([, risk]) => risk !== undefined);
  assert.deepEqual(found, []);
});

test('dashboard: script and style are small, and everything that index.html names is there', () => {
  const files = readdirSync(BUILT);
  const packed = files.filter((name) => /\.(?:js|css)$/.test(name)).map((name) => brotliCompressSync(readFileSync(BUILT + name)).length);
  assert.equal(packed.length, 2, files.join());
  assert.ok(packed[0] + packed[1] < PACKED_BYTES_MAX, `${packed[0]} and ${packed[1]} bytes`);
  const named = [...readFileSync(`${BUILT}index.html`, 'utf8').matchAll(/(?:src|href)="([^"]+)"/g)].map(([, name]) => name);
  assert.deepEqual(
    named.filter((name) => !files.includes(name)),
    [],
  );
});

test('dashboard: why a client gets nothing is told in the words of robust-ctl', () => {
  const texts = readdirSync(`${FOLDER}texts/english`)
    .map((name) => readFileSync(`${FOLDER}texts/english/${name}`, 'utf8'))
    .join();
  for (const verdicts of [VERDICTS, PUBLISHING])
    for (const [verdict, sentence] of Object.entries(verdicts)) assert.ok(texts.includes(`${verdict}: '${sentence}'`), sentence);
});

test('dashboard: the script has the routes that the server serves, and none of its schemas', () => {
  const script = readFileSync(BUILT + readdirSync(BUILT).find((name) => name.endsWith('.js')), 'utf8');
  const routes = [...script.matchAll(/([\w-]+)"?:\{method:`(\w+)`,path:`([^`]+)`\}/g)].map((match) => match.slice(1).join(' '));
  assert.ok(routes.includes('mqtt-delayed-cancel DELETE /mqtt/delayed/{id}'));
  assert.ok(routes.includes('sink-pause POST /sinks/{name}/pause'));
  const served = new Set(QUESTIONS.map(({ name, http }) => `${name} ${http?.method} ${http?.path}`));
  assert.deepEqual(
    routes.filter((route) => !served.has(route) && !/ \/(?:session|events)\b/.test(route)),
    [],
  );
  assert.ok(!script.includes('ZodObject'));
});
