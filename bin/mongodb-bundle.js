// @ts-check
'use strict';

/*
  MongoDB's driver takes 8 MB as installed packages, and 1 MB as a bundle. It has a bundle of its own, because two kinds of thread use it
  and most brokers never load it.
*/

const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');
const FILE_NAME = 'mongodb.cjs';

/** Makes the other bundles load the driver from that file. @type {import('esbuild').Plugin} */
exports.MONGODB_IMPORTS = {
  name: 'mongodb',
  setup: (build) => build.onResolve({ filter: /^mongodb$/ }, () => ({ path: `./${FILE_NAME}`, external: true })),
};

/** @param {string} folder takes the bundle. @returns {Promise<string[]>} the files that are in the bundle. */
exports.bundleMongoDb = async function bundleMongoDb(folder) {
  const { peerDependencies } = require(path.join(ROOT, 'node_modules/mongodb/package.json'));
  const { metafile } = await require('esbuild').build({
    absWorkingDir: ROOT,
    entryPoints: ['mongodb'],
    outfile: path.join(folder, FILE_NAME),
    bundle: true,
    platform: 'node',
    target: 'node26',
    // The driver uses these for features such as Kerberos, if a user has installed them. SOCKS proxies always work.
    external: Object.keys(peerDependencies).filter((name) => name !== 'socks'),
    keepNames: true,
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    logLevel: 'warning',
  });
  return Object.keys(metafile.inputs);
};
