import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { PRODUCT_VERSION } from '../../src/base/version.js';

/* What bin/bundle.js makes and bin/bundled.js runs, in a folder of its own. */

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const BUNDLES = 'dist/bundle';
const folder = mkdtempSync(join(tmpdir(), 'robustmq-bundled-'));
after(() => rmSync(folder, { recursive: true }));
const run = async (...args: readonly string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, args, { cwd: folder, timeout: 60_000, env: { ...process.env, NODE_OPTIONS: undefined } }))
    .stdout;

cpSync(join(ROOT, 'bin'), join(folder, 'bin'), { recursive: true });
mkdirSync(join(folder, BUNDLES), { recursive: true });
for (const file of readdirSync(join(ROOT, BUNDLES)))
  if (file.startsWith('ctl') && !file.endsWith('.cache')) cpSync(join(ROOT, BUNDLES, file), join(folder, BUNDLES, file));
const kept = (): string[] => readdirSync(join(folder, BUNDLES)).filter((file) => file.endsWith('.cache'));

test('bundled: what V8 compiled is kept by the first run, and one that is damaged does no harm', async () => {
  const version = `${PRODUCT_VERSION}\n`;
  assert.equal(await run('bin/robust-ctl', '--version'), version);
  const [file, ...others] = kept();
  assert.deepEqual(others, []);
  assert.ok(file.includes(`-${process.arch}`), 'another kind of processor does not find it');
  const path = join(folder, BUNDLES, file);
  const whole = readFileSync(path);
  assert.equal(await run('bin/robust-ctl', '--version'), version);
  assert.deepEqual(readFileSync(path), whole, 'it is read and not written again');
  const damaged = Buffer.from(whole);
  damaged[whole.length >> 1] ^= 0xff;
  for (const bytes of [damaged, whole.subarray(0, whole.length >> 1), Buffer.alloc(0)]) {
    writeFileSync(path, bytes);
    assert.equal(await run('bin/robust-ctl', '--version'), version);
    assert.ok(readFileSync(path).length > whole.length / 2, 'a good one has taken its place');
  }
});

test('bundled: a start with other options of V8 keeps its own code, and reads it the next time', async () => {
  await run('bin/robust-ctl', '--version');
  const [usual, ...before] = kept();
  assert.deepEqual(before, []);
  const wasUsual = readFileSync(join(folder, BUNDLES, usual));
  const runUsual = (): Promise<string> => run('bin/robust-ctl', '--version');
  const start = (): Promise<string> => run('--no-opt', 'bin/robust-ctl', '--version');
  await start();
  const others = kept().filter((file) => file !== usual);
  assert.equal(others.length, 1);
  const path = join(folder, BUNDLES, others[0]);
  const { ino } = statSync(path);
  await start();
  assert.equal(statSync(path).ino, ino, 'it is not written again');
  assert.deepEqual(readFileSync(join(folder, BUNDLES, usual)), wasUsual);
  const left = usual;
  cpSync(path, join(folder, BUNDLES, left));
  rmSync(path);
  const inodes: number[] = [];
  for (let run = 0; run < 3; run += 1) {
    inodes.push(statSync(join(folder, BUNDLES, left)).ino);
    await runUsual();
  }
  assert.ok(inodes[1] !== inodes[0] && inodes[2] === inodes[1], 'a usual start makes what it cannot read anew, once');
});

test('bundled: a server keeps its code only after a successful start', async () => {
  const caches = new URL('../../src/runtime/core/threads/code-caches.js', import.meta.url).href;
  writeFileSync(join(folder, BUNDLES, 'server.js'), '');
  const serve = async (ending: string): Promise<number> => {
    await run('-e', `require('./bin/bundled.js').run('server'); ${ending}`, '--', '--foreground');
    return kept().filter((file) => file.startsWith('server')).length;
  };
  assert.equal(await serve(''), 0);
  assert.equal(await serve(`import('${caches}').then((module) => module.allowCodeCaches())`), 1);
});

test('bundled: a thread writes no cache if the flags of V8 have changed since it loaded its code', async () => {
  writeFileSync(join(folder, BUNDLES, 'flagged.js'), '');
  const collector = new URL('../../src/runtime/core/threads/collector.js', import.meta.url).href;
  const start = async (ending: string): Promise<number> => {
    // With `-e`, the process would count as one that was started with options.
    writeFileSync(join(folder, 'start.cjs'), `require('./bin/bundled.js').run('flagged'); ${ending}`);
    await run('start.cjs');
    return kept().filter((file) => file.startsWith('flagged')).length;
  };
  assert.equal(await start(`import('${collector}').then((module) => module.exposeCollector())`), 0);
  assert.equal(await start(''), 1);
});

test('bundled: a stack names the lines of the sources, also where a line of the bundle has several', async () => {
  writeFileSync(
    join(folder, 'fails.ts'),
    [
      'interface Unused {',
      '  readonly a: string;',
      '}',
      'export function fail(text: string): never {',
      '  throw new Error(text);',
      '}',
      '',
    ].join('\n'),
  );
  writeFileSync(
    join(folder, 'entry.ts'),
    "import { fail } from './fails.js';\n\nconst words = ['one',\n  fail('two')];\nexport { words };\n",
  );
  const esbuild = join(ROOT, 'node_modules/esbuild/lib/main.js');
  const options = {
    entryPoints: ['entry.ts'],
    bundle: true,
    format: 'cjs',
    platform: 'node',
    outfile: 'out/all.js',
    sourcemap: 'external',
  };
  const program = `
    require(${JSON.stringify(esbuild)}).buildSync(${JSON.stringify(options)});
    const file = require('node:path').resolve('out/all.js');
    const installed = path.resolve('moved/all.js'); // Cached code names the place where it was built.
    fs.mkdirSync('moved');
    fs.writeFileSync(installed + '.map.gz', zlib.gzipSync(fs.readFileSync(file + '.map')));
    require('./bin/stacks.js').nameSources(installed);
    try { require(file); } catch (error) { console.log(error.stack); }`;
  const lines = (await run('-e', program)).split('\n');
  assert.equal(lines[0], 'Error: two');
  assert.match(lines[1], /^ {4}at fail \(.*\/fails\.ts:5:9\)$/);
  assert.match(lines[2], /^ {4}at .*\/entry\.ts:4:3\)?$/);
  assert.match(lines[3], /^ {4}at .*node:internal/);
});
