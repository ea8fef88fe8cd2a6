// @ts-check
'use strict';

/*
  npm runs this before it packs. It builds the binaries that a checkout does not need: the addon for the other processor, and LMDB for
  older systems. Without a cross compiler the package is made all the same, and the output says what it lacks.
*/

const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');

/** The processors on which the broker runs. */
const ARCHITECTURES = ['x64', 'arm64'];
const NATIVE = path.resolve(__dirname, '../native-bindings');
/** Symbol versions that RHEL 8 lacks: it has glibc 2.28 and the libstdc++ of GCC 8. */
const NEWER_VERSION = /(?<=\0)(GLIBC_2\.(29|[3-9]\d)|GLIBCXX_3\.4\.(2[6-9]|[3-9]\d)|CXXABI_1\.3\.(1[2-9]|[2-9]\d))(?=\0)/g;

/** @param {string} name of the binary. @param {string[]} options of build.mjs. @param {string} consequence of its absence. */
function build(name, options, consequence) {
  const binary = path.join(NATIVE, 'build', name);
  if (spawnSync(process.execPath, [path.join(NATIVE, 'build.mjs'), ...options], { stdio: ['ignore', 2, 2] }).status !== 0) {
    fs.rmSync(binary, { force: true }); // A binary of older sources must not be packed.
    process.stderr.write(`Warning: the package lacks ${name}: ${consequence}.\n`);
    return;
  }
  const newer = fs.readFileSync(binary, 'latin1').match(NEWER_VERSION);
  if (newer !== null) process.stderr.write(`Warning: ${name} needs ${newer.join(', ')}. To support glibc 2.28, pack on Debian 12.\n`);
}

for (const arch of ARCHITECTURES) {
  build(`robustmq-napi8-${arch}.node`, ['--arch', arch], `on ${arch} the broker will use Node's slower sockets`);
  build(`lmdb-${arch}.node`, ['--arch', arch, '--lmdb'], `on ${arch} the broker will need glibc 2.34`);
}
