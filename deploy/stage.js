/*
  Copies the built product into an empty folder, for the container image and the Debian package:

    node deploy/stage.js DIR

  DIR gets the programs, their production dependencies and all licences. Binaries are those for the processor and the major version of
  the Node that runs this script, on glibc. The clone is only read.

  The same build gives the same bytes: modes are fixed, all times are SOURCE_DATE_EPOCH (default 0), and V8's code caches, which depend
  on earlier starts, are left out.
*/

import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const { arch, versions } = process;

/** The product's own files, by folder. Every entry must match a file. @type {[folder: string, names: RegExp][]} */
const PRODUCT_FILES = [
  ['.', /^(CHANGELOG\.md|LICENSE|package\.json)$/],
  ['bin', /^(robust.*|package\.json|(bundled|child-broker|platform|programs|signals|stacks)\.js)$/],
  ['config', /\.toml$/],
  ['config/monitoring', /\.(json|yml)$/],
  ['dist/bench/robust-bench', /^load-worker\.js$/],
  ['dist/bundle', /\.(c?js|map\.gz|json|txt)$/],
  ['dist/dashboard', /^[^.]/],
  ['dist/workers', /\.js(on)?$/],
  ['native-bindings/build', new RegExp(`^robustmq-napi8-${arch}\\.node$`)],
];

/** Type declarations, and binaries for musl. */
const UNUSED_PACKAGE = /\/(@types\/.*|undici-types|strict-event-emitter-types|.*-musl)$/;
const RUNTIME_FILE = /\.([cm]?js|json|proto|wasm)$/;
const LICENCE_FILE = /(^|\/)(licen[cs]e|copying|copyright|notice)[^/]*$/i;
const DEVELOPMENT_FILE = /(^|\/)(\.|(tests?|bench|benchmarks?|examples?|docs?|bin|etc)\/|(eslint|tsconfig)[^/]*$)|\.test\.js$/;
const BROWSER_BUILD = /\/protobufjs\/dist\//;

/** @returns {string[]} paths relative to the clone. */
function productFiles() {
  return PRODUCT_FILES.flatMap(([folder, names]) => {
    const found = exists(folder) ? fs.readdirSync(path.join(ROOT, folder)).filter((name) => names.test(name)) : [];
    if (found.length === 0) throw new Error(`${folder} is not built. Install g++, and run \`npm ci\`.`);
    return found.map((name) => path.join(folder, name));
  });
}

/** @returns {string[]} paths relative to the clone. */
function dependencyFiles() {
  return Object.entries(readJson('package-lock.json').packages).flatMap(([folder, locked]) => {
    const isForThisMachine = (locked.os?.includes('linux') ?? true) && (locked.cpu?.includes(arch) ?? true);
    if (folder === '' || locked.dev || !isForThisMachine || UNUSED_PACKAGE.test(folder)) return [];
    if (!exists(folder) || readJson(`${folder}/package.json`).version !== locked.version)
      throw new Error(`${folder} is not installed in version ${locked.version}. Run \`npm ci\`.`);
    return packageFiles(folder).map((file) => `${folder}/${file}`);
  });
}

/** @param {string} folder of an installed package. @returns {string[]} paths relative to that folder. */
function packageFiles(folder) {
  const all = filesBelow(path.join(ROOT, folder)).filter((file) => !DEVELOPMENT_FILE.test(file));
  // A package without a licence file has the text in its README.
  const licencePattern = all.some((file) => LICENCE_FILE.test(file)) ? LICENCE_FILE : /^readme/i;
  const licences = all.filter((file) => licencePattern.test(file));
  const code = all.filter((file) => RUNTIME_FILE.test(file) && !BROWSER_BUILD.test(`${folder}/${file}`));
  // Where a package has several builds, bin/bundled.js loads the first of these.
  const preferred = [`node.abi${versions.modules}.glibc.node`, 'node.napi.glibc.node'].find((name) => all.includes(name));
  const binaries = preferred === undefined ? all.filter((file) => file.endsWith('.node')) : [preferred];
  return [...licences, ...code, ...binaries];
}

/** Nested packages are left out: the lock file lists them. @param {string} folder @returns {string[]} */
function filesBelow(folder) {
  return fs.readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return [entry.name];
    return entry.name === 'node_modules' ? [] : filesBelow(path.join(folder, entry.name)).map((file) => `${entry.name}/${file}`);
  });
}

/** @param {string} target @param {number} seconds the time of every file, since 1970. */
function stage(target, seconds) {
  if (!Number.isSafeInteger(seconds) || seconds < 0) throw new Error('SOURCE_DATE_EPOCH must be a number of seconds.');
  if (fs.existsSync(target) && fs.readdirSync(target).length > 0) throw new Error(`${target} is not empty.`);
  for (const file of [...productFiles(), ...dependencyFiles()].sort()) {
    fs.mkdirSync(path.dirname(path.join(target, file)), { recursive: true });
    fs.copyFileSync(path.join(ROOT, file), path.join(target, file));
  }
  for (const entry of ['.', ...fs.readdirSync(target, { recursive: true })]) {
    const copy = path.join(target, entry);
    fs.chmodSync(copy, entry.startsWith('bin/robust') || fs.statSync(copy).isDirectory() ? 0o755 : 0o644);
    fs.utimesSync(copy, seconds, seconds);
  }
}

/** @param {string} file relative to the clone. */
function exists(file) {
  return fs.existsSync(path.join(ROOT, file));
}

/** @param {string} file relative to the clone. */
function readJson(file) {
  return JSON.parse(fs.readFileSync(path.join(ROOT, file), 'utf8'));
}

const [target, ...extra] = process.argv.slice(2);
if (!target || target.startsWith('-') || extra.length > 0) {
  process.stderr.write('Usage: node deploy/stage.js DIR\n');
  process.exit(2);
}
try {
  stage(path.resolve(target), Number(process.env.SOURCE_DATE_EPOCH ?? 0));
} catch (error) {
  process.stderr.write(`Cannot stage the product: ${error.message}\n`);
  process.exitCode = 1;
}
