// @ts-check
'use strict';

/* Builds what `import { start } from 'robustmq'` loads. It is CommonJS, so that `require` and Jest can load it too. */

const fs = require('node:fs');
const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');
/** The sources find `bin` from their place in `dist/src/library`. */
const MODULE_URL = "const moduleUrl = require('node:url').pathToFileURL(`${__dirname}/../src/library/start.js`).href;";

/** @param {string} folder takes the bundle and its types. @returns {Promise<string[]>} the files that are in the bundle. */
exports.bundleLibrary = async function bundleLibrary(folder) {
  const { metafile } = await require('esbuild').build({
    absWorkingDir: ROOT,
    entryPoints: ['src/library/start.ts'],
    outfile: path.join(folder, 'library.cjs'),
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    banner: { js: `'use strict';\n${MODULE_URL}` },
    define: { 'import.meta.url': 'moduleUrl' },
    metafile: true,
    logLevel: 'warning',
  });
  const types = fs.readFileSync(path.join(ROOT, 'src/library/api.ts'), 'utf8');
  fs.writeFileSync(path.join(folder, 'library.d.cts'), `/// <reference lib="esnext.disposable" />\n${types}`);
  return Object.keys(metafile.inputs);
};
