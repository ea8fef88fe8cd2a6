// @ts-check
'use strict';

/*
  The build, in two parts. Each runs only when a source of it changed since the last one that worked:

    list of (path, size, time of change) of every source  --SHA-1-->  a stamp beside what was built

    programs   C++ to native-bindings/build, TypeScript to dist/bundle (bundle.js)    seconds, for whoever starts one
    all        TypeScript to dist, module by module, and types are checked            for tests; the compiler goes on from what it knows

  As a program: `node bin/build.js` builds if stale, `--force` all of it, `--native-required` fails where no native addon comes out.
  An installation has no sources, and runs the programs it was given.
*/

const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const { BUNDLES, canBundle, removeBundles } = require('./bundle.js');

const ROOT = path.resolve(__dirname, '..');
const DIST = path.join(ROOT, 'dist');
const COMPILED = path.join(DIST, '.tsbuildinfo'); // As tsconfig.json has it.
const TSC = path.join(ROOT, 'node_modules/typescript/bin/tsc');
const NATIVE = path.join(ROOT, 'native-bindings');
const ALL = { stamp: path.join(DIST, '.build-stamp'), folders: ['src', 'workers', 'bench', 'test', 'dashboard', 'native-bindings/src'] };
const PROGRAMS = {
  stamp: path.join(BUNDLES, '.build-stamp'),
  folders: ['src', 'workers', 'bench/robust-bench', 'dashboard', 'native-bindings/src'],
};
const SOURCE_FILES = [
  'bin/bundle.js',
  'bin/dashboard.js',
  'bin/bundle-texts.js',
  'bin/library.js',
  'bin/licences.js',
  'bin/package-bundles.js',
  'bin/third-party/parts.json',
  'tsconfig.json',
  'package-lock.json',
  'native-bindings/build.mjs',
  'native-bindings/compile.mjs',
];

/** @param {boolean} isForced @returns {boolean} false if the build failed; why is on standard error. */
function buildIfStale(isForced) {
  const stamp = stampOf(ALL.folders);
  if (!isForced && readStamp(ALL) === stamp) return buildProgramsIfStale();
  if (!fs.existsSync(TSC)) {
    process.stderr.write('The TypeScript compiler is not installed.\n');
    return false;
  }
  process.stderr.write('Building what changed ...\n');
  if (isForced || !fs.existsSync(path.join(DIST, 'src')) || (!canBundle() && removeBundles())) fs.rmSync(COMPILED, { force: true });
  if (!isCompiled()) return false;
  removeOrphans();
  // The compiler may have written entries anew, in the place of what runs their bundles.
  if (!buildPrograms()) return false;
  fs.writeFileSync(ALL.stamp, stamp);
  return true;
}

/** What a start needs. @param {() => void} onStale before it is built. @returns {boolean} false if the build failed; why is on standard error. */
function buildProgramsIfStale(onStale = () => {}) {
  if (!canBundle())
    return fs.existsSync(path.join(DIST, 'src/main.js')) && readStamp(ALL) === stampOf(ALL.folders) ? true : buildIfStale(false);
  if (readStamp(PROGRAMS) === stampOf(PROGRAMS.folders)) return true;
  onStale();
  process.stderr.write('Building what changed ...\n');
  return buildPrograms();
}

function buildPrograms() {
  buildNative();
  if (!canBundle()) {
    process.stderr.write('esbuild is not installed, so every start loads the modules one by one. Run `npm install` to add it.\n');
    return true;
  }
  const stamp = stampOf(PROGRAMS.folders);
  if (!run(path.join(__dirname, 'bundle.js'))) return false;
  fs.writeFileSync(PROGRAMS.stamp, stamp);
  return true;
}

/** Each start asks whether there is something to build: what builds is loaded when there is. @param {string} script @param {string[]} args @returns {boolean} whether it ended well. */
function run(script, ...args) {
  const { spawnSync } = require('node:child_process');
  return spawnSync(process.execPath, [script, ...args], { cwd: ROOT, stdio: ['ignore', 2, 2] }).status === 0;
}

/** The page for browsers is only checked: esbuild makes it. */
function isCompiled() {
  // Each checker thread infers the types of the schemas again, so more of them only help where cores are free.
  const checkers = require('node:os').availableParallelism() < 4 ? ['--checkers', '1'] : [];
  return ['tsconfig.json', 'dashboard/tsconfig.json'].every((project) => run(TSC, '-p', path.join(ROOT, project), ...checkers));
}

/** The addon may be missing: the transport on node:net works without. build.mjs says why. @returns {boolean} */
function buildNative() {
  const script = path.join(NATIVE, 'build.mjs');
  if (!fs.existsSync(script) || !require('./platform.js').canRunBroker()) return false;
  return run(script);
}

function hasNative() {
  return listFiles(path.join(NATIVE, 'build')).some((file) => path.basename(file) === `robustmq-napi8-${process.arch}.node`);
}

/** Output whose source is gone would still be found by the tests. */
function removeOrphans() {
  for (const file of listFiles(DIST)) {
    const match = /^(.*?)(\.d\.ts|\.js\.map|\.js)$/.exec(file);
    if (match !== null && !fs.existsSync(path.join(ROOT, `${path.relative(DIST, match[1])}.ts`))) fs.rmSync(file);
  }
}

/** @param {string} folder */
function listFiles(folder) {
  return fs.existsSync(folder) ? filesIn(folder) : [];
}

/** @param {string} folder @returns {string[]} */
function filesIn(folder) {
  return fs.readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const full = `${folder}/${entry.name}`;
    return entry.isDirectory() ? filesIn(full) : [full];
  });
}

/** @param {string[]} folders */
function stampOf(folders) {
  const files = [...folders.flatMap((folder) => listFiles(path.join(ROOT, folder))), ...SOURCE_FILES.map((file) => path.join(ROOT, file))];
  const hash = createHash('sha1');
  for (const file of files.sort()) {
    const { size, mtimeMs } = fs.statSync(file);
    hash.update(`${file.slice(ROOT.length + 1)}\0${size}\0${mtimeMs}\n`);
  }
  return hash.digest('hex');
}

/** @param {{ stamp: string }} build */
function readStamp({ stamp }) {
  return fs.existsSync(stamp) ? fs.readFileSync(stamp, 'utf8') : '';
}

module.exports = { ROOT, DIST, buildIfStale, buildProgramsIfStale, hasNative, listFiles };

if (require.main === module) {
  const isFresh = buildIfStale(process.argv.includes('--force'));
  const isNativeMissing = process.argv.includes('--native-required') && !hasNative();
  if (isNativeMissing)
    process.stderr.write('RMQ-1008 native transport is not available (no addon was built). Read the output of the compiler.\n');
  process.exitCode = isFresh && !isNativeMissing ? 0 : 1;
}
