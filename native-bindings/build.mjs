/*
  Builds the native data plane with g++ alone: no node-gyp, no download.

    node native-bindings/build.mjs                build if the sources changed (a fresh build costs one hash of the sources)
    node native-bindings/build.mjs --sanitize     the AddressSanitizer variant, for `native-bindings/sanitize.mjs`
    node native-bindings/build.mjs --force        build in any case
    node native-bindings/build.mjs --out <dir>    another place than native-bindings/build
    node native-bindings/build.mjs --arch arm64   for another processor, with its cross compiler
    node native-bindings/build.mjs --lmdb         LMDB's addon for glibc before 2.34 instead; see lmdb/recipe.mjs

  Only N-API and stable libuv functions are used, so one binary serves every Node version. Exit code 1 and one sentence when
  it cannot be built: the broker then runs on node:net.
*/
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { buildAddon } from './compile.mjs';
import { lmdbRecipe } from './lmdb/recipe.mjs';

const here = dirname(fileURLToPath(import.meta.url));
const NAPI_VERSION = 8;
const { values: options } = parseArgs({
  options: {
    sanitize: { type: 'boolean', default: false },
    force: { type: 'boolean', default: false },
    lmdb: { type: 'boolean', default: false },
    out: { type: 'string', default: join(here, 'build') },
    arch: { type: 'string', default: process.arch },
  },
});

/** @param {{ out: string, arch: string, sanitize: boolean }} options @returns {import('./compile.mjs').Recipe} */
function dataPlaneRecipe({ out, arch, sanitize }) {
  const sources = readdirSync(join(here, 'src')).filter((file) => /\.(cc|h)$/.test(file));
  const older = ['-Wl,--wrap=pthread_once', '-Wl,--wrap=__pthread_key_create']; // See src/older-libc.cc.
  return {
    target: join(out, `robustmq-napi${NAPI_VERSION}-${sanitize ? 'asan' : arch}.node`),
    arch,
    inputs: sources.sort().map((file) => join(here, 'src', file)),
    includes: [],
    standard: 'c++23',
    flags: [
      ...(sanitize ? ['-O1', '-g', '-fsanitize=address,undefined', '-fno-omit-frame-pointer'] : ['-O3', '-DNDEBUG']),
      '-fPIC',
      '-fvisibility=hidden',
      '-Wall',
      '-Wextra',
      '-Werror',
      `-DNAPI_VERSION=${NAPI_VERSION}`,
    ],
    linkFlags: sanitize ? ['-fsanitize=address,undefined'] : ['-static-libstdc++', '-static-libgcc', '-s', ...older],
  };
}

const what = options.lmdb ? 'LMDB for older systems' : 'native data plane';
try {
  const recipe = options.lmdb ? lmdbRecipe(options) : dataPlaneRecipe(options);
  if (await buildAddon(recipe, options.force)) process.stdout.write(`${what} built: ${recipe.target}\n`);
} catch (error) {
  process.stderr.write(`${what} not built: ${error.message}\n`);
  process.exitCode = 1;
}
