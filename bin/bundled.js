'use strict';

/*
  Runs a file that bin/bundle.js made: in the main thread or in any other.

  What V8 compiled is kept beside the file, as of the first run, and read by all later ones: compiling is the greater part of a start.

    dist/bundle/shard-HASH.js-VERSION OF V8-CPU.cache        CRC-32 u32 | code
    dist/bundle/shard-HASH.js-VERSION OF V8-CPU-TAG.cache    of threads that load with other flags, from the user or the server: V8 refuses the first

  Where that folder cannot be written to, each start compiles again, and nothing else is different.
*/

const fs = require('node:fs');
const { createRequire } = require('node:module');
const path = require('node:path');
const url = require('node:url');
const vm = require('node:vm');
const { getEnvironmentData, isMainThread, setEnvironmentData, threadId } = require('node:worker_threads');
const zlib = require('node:zlib');
const { nameSources } = require('./stacks.js');

const ROOT = path.resolve(__dirname, '..');
const BUNDLES = path.join(ROOT, 'dist/bundle');
/** A thread writes its cache after this time, or a multiple of it if the server is still starting. */
const SETTLED_MS = 3000;
const hasOptions = process.execArgv.length > 0 || Boolean(process.env.NODE_OPTIONS);
/** The program that is the server also talks to it: then it compiles other parts. */
const isServing = isMainThread && process.argv.includes('--foreground');

/** All threads share these cells with src/runtime/core/threads/code-caches.ts. */
const CELLS_KEY = 'robustmq.code-caches';
const HAS_CHANGED_FLAGS = 0;
const IS_STARTING = 1;
const cells = getEnvironmentData(CELLS_KEY) ?? new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
setEnvironmentData(CELLS_KEY, cells);
if (isServing) Atomics.store(cells, IS_STARTING, 1);

// A small buffer that a session keeps holds its whole pool in memory. Node's default is eight times as large.
Buffer.poolSize = 8 * 1024;

/** @param {string} name of a file in dist/bundle. @returns what its entry exports. */
exports.run = function run(name) {
  const file = path.join(BUNDLES, `${name}.js`);
  nameSources(file);
  const source = fs.readFileSync(file, 'latin1'); // It is ASCII.
  const tag = flagsTag();
  // V8 accepts code that was compiled on another kind of processor, and then crashes. The package has caches from Linux.
  const machine = process.platform === 'linux' ? process.arch : `${process.platform}-${process.arch}`;
  const kept = new KeptCode(`${file}-${process.versions.v8}-${machine}${isServing ? '-serving' : ''}${tag}.cache`, tag);
  const script = new vm.Script(`(function (exports, require, module, __urlOf, __addon) {${source}\n})`, {
    filename: file,
    cachedData: kept.read(),
  });
  const module = { exports: {} };
  script.runInThisContext()(module.exports, createRequire(file), module, urlOf, addon);
  kept.keep(script);
  return module.exports;
};

/** The part of a cache's name that stands for V8's flags. It is empty unless the user or the server has set one. */
function flagsTag() {
  const hasFlags = hasOptions || Atomics.load(cells, HAS_CHANGED_FLAGS) === 1;
  return hasFlags ? `-${require('node:v8').cachedDataVersionTag().toString(16)}` : '';
}

/** Of the module that a part of the bundle was. */
function urlOf(place) {
  return url.pathToFileURL(place.startsWith('node_modules/') ? installed(place) : path.join(ROOT, 'dist', place)).href;
}

/** npm puts packages beside this one or above it. */
function installed(place) {
  for (let folder = ROOT; ; folder = path.dirname(folder)) {
    const file = path.join(folder, place);
    if (fs.existsSync(file) || folder === path.dirname(folder)) return file;
  }
}

/** The binary of a package that has one package for each platform: the one for this Node alone is faster, where there is one. */
function addon(name) {
  // robust-ctl imports msgpackr on all systems, which then decodes in JavaScript.
  if (process.platform !== 'linux') throw new Error(`the addon ${name} is used only on Linux`);
  const folder = path.dirname(installed(`node_modules/${name}-${process.platform}-${process.arch}/package.json`));
  const kinds = [`abi${process.versions.modules}.glibc`, 'napi.glibc', 'napi.musl'].map((kind) => path.join(folder, `node.${kind}.node`));
  // The npm package has its own build of LMDB for systems that are too old for these: see native-bindings/lmdb/recipe.mjs.
  const own = path.join(ROOT, `native-bindings/build/${path.basename(name)}-${process.arch}.node`);
  let fault;
  for (const file of [...kinds, own].filter((kind) => fs.existsSync(kind))) {
    try {
      return require(file);
    } catch (error) {
      fault ??= error; // It is for another C library, or a newer one. The first error names the missing version.
    }
  }
  throw fault ?? new Error(`${folder} is not installed: npm leaves it out with --omit=optional`);
}

class KeptCode {
  #file;
  #tag;
  #isThere = false;

  constructor(file, tag) {
    this.#file = file;
    this.#tag = tag;
  }

  /** V8 itself looks whether it made it, and whether all of it is there is looked at here. */
  read() {
    let bytes;
    try {
      bytes = fs.readFileSync(this.#file);
    } catch {
      return undefined; // The first run.
    }
    const code = bytes.subarray(4);
    this.#isThere = bytes.length > 4 && bytes.readUInt32LE(0) === zlib.crc32(code);
    return this.#isThere ? code : undefined;
  }

  /** @param {vm.Script} script V8 may have refused what was read, as of another processor. */
  keep(script) {
    if (this.#isThere && !script.cachedDataRejected) return;
    // A cache is written only once. One from a failed or unfinished start would lack code that all later starts need.
    const isStarting = () => Atomics.load(cells, IS_STARTING) === 1;
    const finish = () => {
      clearInterval(timer);
      process.off('exit', finish);
      // V8 marks a cache with the flags of this moment. If they have changed, the threads that look for this file would refuse it.
      if (!isStarting() && flagsTag() === this.#tag) this.#write(script.createCachedData());
    };
    const timer = setInterval(() => {
      if (!isStarting()) finish();
    }, SETTLED_MS).unref();
    process.once('exit', finish);
  }

  #write(code) {
    const sum = Buffer.alloc(4);
    sum.writeUInt32LE(zlib.crc32(code));
    const temporary = `${this.#file}.${process.pid}-${threadId}`;
    try {
      fs.writeFileSync(temporary, Buffer.concat([sum, code]), { flag: 'wx' });
      fs.renameSync(temporary, this.#file);
    } catch {
      // Nobody may write here, or the disk is full: the next start compiles again.
      fs.rmSync(temporary, { force: true });
    }
  }
}
