/*
  The binaries that the package lmdb publishes need glibc 2.34, while Node runs on 2.28. This recipe compiles that package's unchanged
  sources for the older systems. bin/bundled.js loads the result only where no published binary loads.

  Sources and definitions are those of the N-API build in lmdb's binding.gyp. Compare them when its version changes.
*/
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { packageFolder } from '../compile.mjs';

const here = dirname(fileURLToPath(import.meta.url));

/** @param {{ out: string, arch: string }} options @returns {import('../compile.mjs').Recipe} */
export function lmdbRecipe({ out, arch }) {
  const lmdb = packageFolder('lmdb');
  const engine = join(lmdb, 'dependencies/lmdb/libraries/liblmdb');
  const lz4 = join(lmdb, 'dependencies/lz4/lib');
  const filesIn = (folder) => readdirSync(folder).map((file) => join(folder, file));
  return {
    target: join(out, `lmdb-${arch}.node`),
    arch,
    inputs: [
      join(lmdb, 'package.json'),
      ...['mdb.c', 'midl.c', 'chacha8.c'].map((file) => join(engine, file)),
      join(lz4, 'lz4.c'),
      ...filesIn(join(lmdb, 'src')).sort(),
      ...filesIn(here).sort(),
    ],
    includes: [here, engine, lz4, packageFolder('node-addon-api')],
    standard: 'c++17', // With a later one, strings need a newer libstdc++ than those systems have.
    flags: [
      '-O2',
      '-fno-strict-aliasing', // The sources read the same memory through pointers of several types.
      '-fPIC',
      '-fvisibility=hidden',
      '-pthread',
      '-w',
      `-ffile-prefix-map=${dirname(lmdb)}=node_modules`,
      '--include=older-versions.h',
      '-DMDB_MAXKEYSIZE=0',
      '-DMDB_USE_ROBUST',
      '-DNAPI_DISABLE_CPP_EXCEPTIONS',
      '-DNAPI_VERSION=8',
    ],
    linkFlags: ['-pthread', '-s', '-Wl,--wrap=stat', '-Wl,--wrap=fstat'],
  };
}
