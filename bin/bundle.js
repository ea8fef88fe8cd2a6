'use strict';

/*
  What runs is one file for each program and each kind of thread: to find, read and compile some hundred modules in every thread takes longer than all
  else that a start does.

    src/main.ts  --esbuild-->  dist/bundle/main-HASH.js         everything it imports, but for NOT_BUNDLED
                               dist/bundle/main-HASH.js.map.gz  which line of src stands where, for bin/stacks.js
                               dist/bundle/main.cjs             runs it by bin/bundled.js
                               dist/src/main.js                 runs it, too: whoever starts the module gets the bundle

  Tests import the other modules of dist as the compiler made them. The page for browsers is made beside: dashboard.js.
*/

const fs = require('node:fs');
const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');
const BUNDLES = path.join(ROOT, 'dist/bundle');

/** Programs, and threads by the files that start them. */
const ENTRIES = [
  'src/early.ts',
  'src/main.ts',
  'src/ctl.ts',
  'workers/shard.ts',
  'workers/raft.ts',
  'workers/auth.ts',
  'workers/hash.ts',
  'workers/merge.ts',
  'workers/certificate.ts',
  'workers/hub.ts',
  'workers/schemas.ts',
  'workers/storage.ts',
  'workers/connector.ts',
  'bench/robust-bench/main.ts',
  'bench/robust-bench/load-worker.ts',
];

/** Packages with binaries or files of their own, and clients of databases that few have: they are loaded from node_modules when they are needed. */
const NOT_BUNDLED = ['@grpc/reflection', '@node-rs/argon2', 'grpc-health-check', 'ioredis', 'ldapts', 'mysql2', 'pg', 'piscina'];

/** @returns {Promise<boolean>} false if a bundle could not be made; why is on standard error. */
async function bundle() {
  const esbuild = require('esbuild');
  const { TEXTS } = require('./bundle-texts.js');
  const { writeLicences } = require('./licences.js');
  const { bundleDashboard } = require('./dashboard.js');
  const { bundleLibrary } = require('./library.js');
  const { bundlePackages, PACKAGE_IMPORTS } = require('./package-bundles.js');
  const before = fs.existsSync(BUNDLES) ? fs.readdirSync(BUNDLES) : [];
  let outputs;
  let inputs;
  let files;
  try {
    const { metafile, outputFiles } = await esbuild.build({
      absWorkingDir: ROOT,
      entryPoints: ENTRIES.map((entry) => ({ in: entry, out: nameOf(entry) })),
      entryNames: '[name]-[hash]',
      outdir: BUNDLES,
      bundle: true,
      format: 'cjs',
      platform: 'node',
      target: 'node26',
      external: NOT_BUNDLED,
      supported: { 'dynamic-import': false },
      plugins: [TEXTS, PACKAGE_IMPORTS],
      alias: { 'readable-stream': 'node:stream' }, // A copy of what Node has: much to load, for one class.
      banner: { js: "'use strict';" },
      // Whitespace and comments are a quarter of a bundle. Lines stay short, because Node prints the line of an uncaught error.
      minifyWhitespace: true,
      lineLimit: 200,
      // A bundle turns constants into variables, which V8 reads again at each use. This writes their values into the code.
      minifySyntax: true,
      sourcemap: 'external',
      sourcesContent: false,
      metafile: true,
      write: false,
      logLevel: 'warning',
    });
    outputs = metafile.outputs;
    files = outputFiles;
    const otherInputs = await Promise.all([bundleDashboard(), bundleLibrary(BUNDLES), bundlePackages(BUNDLES)]);
    inputs = [...Object.keys(metafile.inputs), ...otherInputs.flat()];
  } catch {
    return false; // It has said why.
  }
  fs.mkdirSync(BUNDLES, { recursive: true });
  await Promise.all(files.map(writeOutput));
  writeLicences(BUNDLES, inputs);
  for (const [file, { entryPoint }] of Object.entries(outputs)) if (entryPoint) writeStarter(entryPoint, path.basename(file, '.js'));
  const isOld = (file) => /\.js\b/.test(file) && outputs[`dist/bundle/${file.split('.js')[0]}.js`] === undefined;
  for (const file of before.filter(isOld)) fs.rmSync(path.join(BUNDLES, file), { force: true }); // Two starts may build at once.
  return true;
}

/** Source maps are rarely read, and compressing them makes the installed package 8 MB smaller. */
async function writeOutput({ path: file, contents }) {
  if (!file.endsWith('.map')) return fs.promises.writeFile(file, contents);
  const gzip = require('node:util').promisify(require('node:zlib').gzip);
  return fs.promises.writeFile(`${file}.gz`, await gzip(contents, { level: 6 }));
}

/** `bench/robust-bench/main.ts` is robust-bench. */
function nameOf(entry) {
  const name = path.basename(entry, '.ts');
  return entry === 'bench/robust-bench/main.ts' ? 'bench' : name;
}

/** A thread starts some milliseconds earlier without Node's loader of modules. */
const THREADS_PACKAGE = '{ "type": "commonjs" }\n';

/** In the place of the module that the compiler made. */
function writeStarter(entry, bundleName) {
  const file = path.join(ROOT, 'dist', entry.replace(/\.ts$/, '.js'));
  const starter = `${nameOf(entry)}.cjs`;
  fs.writeFileSync(path.join(BUNDLES, starter), `module.exports = require('../../bin/bundled.js').run('${bundleName}');\n`);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  const place = path.relative(path.dirname(file), path.join(BUNDLES, starter));
  if (entry.startsWith('workers/')) {
    fs.writeFileSync(path.join(ROOT, 'dist/workers/package.json'), THREADS_PACKAGE);
    fs.writeFileSync(file, `module.exports = require('${place}');\n`);
  } else {
    fs.writeFileSync(file, `import '${place}';\n`);
  }
}

function canBundle() {
  return fs.existsSync(path.join(ROOT, 'node_modules/esbuild/package.json'));
}

/** Of an older build. The compiler has to write the entries again. @returns {boolean} whether there was one. */
function removeBundles() {
  if (!fs.existsSync(BUNDLES)) return false;
  fs.rmSync(BUNDLES, { recursive: true });
  fs.rmSync(path.join(ROOT, 'dist/workers/package.json'), { force: true });
  return true;
}

module.exports = { BUNDLES, canBundle, removeBundles };

if (require.main === module) {
  bundle().then((isMade) => {
    process.exitCode = isMade ? 0 : 1;
  });
}
