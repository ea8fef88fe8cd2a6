// @ts-check
'use strict';

/*
  Large libraries that most brokers never load, or that several kinds of thread use, have bundles of their own. They then add nothing to the
  files and code caches that every start reads.
*/

const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');
const PACKAGES = ['@peculiar/x509', 'mongodb', 're2js', 'undici'];

/** Makes the other bundles load these packages from their files. @type {import('esbuild').Plugin} */
exports.PACKAGE_IMPORTS = {
  name: 'packages',
  setup(build) {
    const filter = new RegExp(`^(${PACKAGES.join('|')})$`);
    build.onResolve({ filter }, ({ path: name }) => ({ path: `./${path.basename(name)}.cjs`, external: true }));
  },
};

/** @param {string} folder takes the bundles. @returns {Promise<string[]>} the files that are in them. */
exports.bundlePackages = async function bundlePackages(folder) {
  const { peerDependencies } = require(path.join(ROOT, 'node_modules/mongodb/package.json'));
  const { metafile } = await require('esbuild').build({
    absWorkingDir: ROOT,
    entryPoints: PACKAGES.map((name) => ({ in: name, out: path.basename(name) })),
    outdir: folder,
    outExtension: { '.js': '.cjs' },
    bundle: true,
    platform: 'node',
    target: 'node26',
    // MongoDB's driver uses these for features such as Kerberos, if a user has installed them. SOCKS proxies always work.
    external: Object.keys(peerDependencies).filter((name) => name !== 'socks'),
    keepNames: true,
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    logLevel: 'warning',
  });
  return Object.keys(metafile.inputs);
};
