/* Compiles and links one addon with g++ alone, for this processor or, with a cross compiler, for the other one. */

import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';

const CROSS_COMPILERS = {
  x64: { command: 'x86_64-linux-gnu-g++', debianPackage: 'g++-x86-64-linux-gnu' },
  arm64: { command: 'aarch64-linux-gnu-g++', debianPackage: 'g++-aarch64-linux-gnu' },
};
const JOBS = 3;

/**
 * @typedef {object} Recipe
 * @property {string} target path of the addon, ending in `.node`.
 * @property {string} arch as in `process.arch`.
 * @property {string[]} inputs paths of all files whose change needs a new build; the C and C++ sources among them are compiled.
 * @property {string[]} includes folders with headers, beside those of N-API.
 * @property {string} standard of the C++ sources, as for `-std`.
 * @property {string[]} flags for C and C++.
 * @property {string[]} linkFlags
 */

/** Throws if it cannot be built. @param {Recipe} recipe @param {boolean} isForced @returns {Promise<boolean>} false if it was up to date. */
export async function buildAddon(recipe, isForced) {
  const { target, arch } = recipe;
  if (process.platform !== 'linux') throw new Error(`it needs Linux, this is ${process.platform}`);
  if (!Object.hasOwn(CROSS_COMPILERS, arch)) throw new Error(`it needs x64 or arm64, not ${arch}`);
  const stamp = target.replace(/\.node$/, '.hash');
  const wanted = hashOf(recipe);
  if (!isForced && existsSync(target) && existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted) return false;
  const compiler = findCompiler(arch);
  mkdirSync(dirname(target), { recursive: true });
  const folder = mkdtempSync(join(dirname(target), 'objects-'));
  try {
    // Renaming is atomic: a broker that starts meanwhile loads the old binary or the new one.
    renameSync(await compile(compiler, recipe, folder), target);
    writeFileSync(stamp, wanted);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  return true;
}

/** @param {string} name of an installed package. @returns {string} */
export function packageFolder(name) {
  const places = createRequire(import.meta.url).resolve.paths(name);
  const folder = places.map((place) => join(place, name)).find((place) => existsSync(place));
  if (folder === undefined) throw new Error(`the package ${name} is not installed (npm ci)`);
  return folder;
}

/** @param {Recipe} recipe */
function hashOf({ arch, inputs, standard, flags, linkFlags }) {
  const hash = createHash('sha256').update([arch, standard, ...flags, ...linkFlags].join(' '));
  for (const file of inputs) hash.update(basename(file)).update(readFileSync(file));
  return hash.digest('hex');
}

/** @param {string} arch @returns {string} */
function findCompiler(arch) {
  const isCross = arch !== process.arch;
  const { command, debianPackage } = CROSS_COMPILERS[arch];
  const candidates = isCross ? [command] : ['g++', 'c++', 'clang++'];
  const compiler = candidates.find((candidate) => spawnSync(candidate, ['--version'], { stdio: 'ignore' }).status === 0);
  if (compiler === undefined) throw new Error(`there is no C++ compiler for ${arch} (install ${isCross ? debianPackage : 'g++'})`);
  return compiler;
}

/** @param {string} compiler @param {Recipe} recipe @param {string} folder for intermediate files. @returns {Promise<string>} the addon. */
async function compile(compiler, { inputs, includes, standard, flags, linkFlags }, folder) {
  const headers = [...includes, join(packageFolder('node-api-headers'), 'include')].map((include) => `-I${include}`);
  const objectOf = (source) => join(folder, `${basename(source)}.o`);
  const waiting = inputs.filter((file) => /\.(c|cc|cpp)$/.test(file));
  const objects = waiting.map(objectOf);
  let isGood = true;
  const job = async () => {
    for (let source = waiting.shift(); source !== undefined && isGood; source = waiting.shift()) {
      const language = source.endsWith('.c') ? ['-x', 'c'] : [`-std=${standard}`, '-fno-exceptions', '-fno-rtti'];
      if (!(await run(compiler, [...language, ...flags, ...headers, '-c', source, '-o', objectOf(source)]))) isGood = false;
    }
  };
  await Promise.all(Array.from({ length: JOBS }, job));
  if (!isGood) throw new Error('the compiler refused the sources');
  const linked = join(folder, 'linked.node');
  if (!(await run(compiler, ['-shared', ...linkFlags, ...objects, '-o', linked]))) throw new Error('the linker failed');
  return linked;
}

/** @param {string} command @param {string[]} parameters @returns {Promise<boolean>} whether it succeeded. */
function run(command, parameters) {
  return new Promise((resolve) => {
    const child = spawn(command, parameters, { stdio: ['ignore', 'inherit', 'inherit'] });
    child.on('error', () => resolve(false));
    child.on('exit', (code) => resolve(code === 0));
  });
}
