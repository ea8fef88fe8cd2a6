// @ts-check
'use strict';

/* The steps before the first job, which `npm test` and the runs of CI share. */

const { buildIfStale, hasNative } = require('../build.js');
const { openFolders } = require('./folders.js');

/** @param {string} line */
function print(line) {
  process.stdout.write(`${line}\n`);
}

/**
 * Builds what is stale, and makes the folders for the tests' files.
 * @param {{ isDetailed: boolean, flags: string[], timeoutMs: number }} options `flags` go to Node.js.
 * @returns {import('./job-process.js').TestOptions}
 */
function prepareRun({ isDetailed, flags, timeoutMs }) {
  if (!buildIfStale(false)) throw new Error('RMQ-1007 build failed (see above).');
  print(`Node ${process.version}, transport ${hasNative() ? 'native and node' : 'node only: the native addon was not built'}`);
  const { environment, remove } = openFolders();
  process.once('exit', remove);
  // Most tests start a broker for a short time, in which the threads of the garbage collector cost more than they save.
  return {
    environment,
    flags: [isDetailed ? '--enable-source-maps' : '--single-threaded-gc', '--test-reporter=spec', ...flags],
    timeoutMs,
  };
}

module.exports = { prepareRun, print };
