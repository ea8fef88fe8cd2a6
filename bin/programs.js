'use strict';

/* How the programs of this folder go on: in what was built of them. In a checkout that is built first if there is none, or if it is stale. */

const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const url = require('node:url');

const ROOT = path.resolve(__dirname, '..');
const POOL_THREADS_MAX = 128;

/**
 * @param {string} name of the bundle. @param {string} modulePath what it was bundled from, for checkouts without a bundler.
 * @param {boolean} mustBeFresh What is stale must not keep anybody from asking a running server, or from stopping it.
 * @param {boolean} isServing This very process becomes the server.
 */
exports.enter = function enter(name, modulePath, mustBeFresh, isServing = false) {
  const bundle = path.join(ROOT, `dist/bundle/${name}.cjs`);
  const module = path.join(ROOT, 'dist', modulePath);
  const isThere = () => fs.existsSync(bundle) || fs.existsSync(module);
  const early = path.join(ROOT, 'dist/bundle/early.cjs');
  const sizesPool = isServing && process.env.UV_THREADPOOL_SIZE === undefined;
  if (sizesPool) sizeThreadPool(os.availableParallelism()); // Adding a variable is not safe once other threads run; changing it is.
  const threads = isServing && fs.existsSync(early) ? require(early) : null; // They load while this thread looks around.
  const isCheckout = fs.existsSync(path.join(ROOT, 'tsconfig.json'));
  if (isCheckout && (mustBeFresh || !isThere()) && !require('./build.js').buildProgramsIfStale(() => threads?.drop())) {
    process.stderr.write('RMQ-1007 build failed (see above). Run `npm ci` and `npm run build`, and read its output.\n');
    process.exit(1);
  }
  if (!isThere()) {
    process.stderr.write(`RMQ-1007 build failed (${bundle} is not in this package). Install it again.\n`);
    process.exit(1);
  }
  if (sizesPool && fs.existsSync(early)) sizeThreadPool(require(early).cores ?? os.availableParallelism()); // It knows a container's limit.
  if (fs.existsSync(bundle)) {
    require(bundle);
    return;
  }
  process.setSourceMapsEnabled(true);
  import(url.pathToFileURL(module).href);
};

/** Shards wait for the disk on the threads of Node's pool, which all share. It has four, however many cores there are, unless it is told before its first use. */
function sizeThreadPool(cores) {
  process.env.UV_THREADPOOL_SIZE = String(Math.min(POOL_THREADS_MAX, Math.max(4, 2 * cores)));
}
