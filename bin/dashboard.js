// @ts-check
'use strict';

/*
  The page for browsers, served by the HTTP port from memory:

    dashboard/main.tsx, style/all.css, icon.svg  --esbuild-->  dist/dashboard/{app,style,icon}-HASH.*
    dashboard/index.html                         ---------->   dist/dashboard/index.html, which names them

  Each name changes with its content, so browsers may keep all but index.html for ever.
*/

const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');

const ROOT = path.resolve(__dirname, '..');
const PAGE = path.join(ROOT, 'dist/dashboard');
const ENTRIES = { app: 'dashboard/main.tsx', style: 'dashboard/style/all.css', icon: 'dashboard/icon.svg' };

/**
 * Runs dashboard/api/operations.ts and replaces it with its table of routes, so that browsers load neither the schemas nor zod.
 * @type {import('esbuild').Plugin}
 */
const ROUTE_TABLE = {
  name: 'route-table',
  setup(build) {
    build.onLoad({ filter: /\/dashboard\/api\/operations\.ts$/ }, async ({ path: file }) => {
      const { outputFiles } = await build.esbuild.build({
        stdin: { contents: `import { ROUTES } from ${JSON.stringify(file)}; console.log(JSON.stringify(ROUTES));`, resolveDir: ROOT },
        bundle: true,
        format: 'esm',
        platform: 'node',
        write: false,
      });
      const routes = execFileSync(process.execPath, ['--input-type=module'], { input: outputFiles[0].text, encoding: 'utf8' });
      return { contents: `export const ROUTES = ${routes};` };
    });
  },
};

/** Oxc shortens statements and reuses short names, which makes the compressed script 5 % smaller. @param {string} script @returns {Promise<string>} */
async function minifyAgain(script) {
  const { minify } = await import('oxc-minify');
  const { code, errors } = await minify('app.mjs', script, { module: true });
  if (errors.length === 0) return code;
  process.stderr.write(`The dashboard's script cannot be minified: ${errors[0].message}\n`);
  throw new Error(errors[0].message);
}

/** @returns {Promise<string[]>} the files that are part of it. */
exports.bundleDashboard = async function bundleDashboard() {
  const { metafile, outputFiles } = await require('esbuild').build({
    absWorkingDir: ROOT,
    entryPoints: Object.entries(ENTRIES).map(([out, entry]) => ({ in: entry, out })),
    entryNames: '[name]-[hash]',
    outdir: PAGE,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    tsconfigRaw: {}, // That of the broker is not about browsers.
    loader: { '.svg': 'copy' },
    legalComments: 'none', // Texts of licences are in LICENSES.txt of the bundles.
    plugins: [ROUTE_TABLE],
    metafile: true,
    write: false,
    logLevel: 'warning',
  });
  fs.mkdirSync(PAGE, { recursive: true });
  for (const { path: file, text } of outputFiles) fs.writeFileSync(file, file.endsWith('.js') ? await minifyAgain(text) : text);
  const built = Object.keys(metafile.outputs).map((file) => path.basename(file));
  let html = fs.readFileSync(path.join(ROOT, 'dashboard/index.html'), 'utf8');
  for (const name of built) html = html.replace(name.replace(/-[A-Z0-9]{8}(\.\w+)$/, '$1'), name);
  fs.writeFileSync(path.join(PAGE, 'index.html'), html);
  for (const file of fs.readdirSync(PAGE)) if (file !== 'index.html' && !built.includes(file)) fs.rmSync(path.join(PAGE, file));
  return Object.keys(metafile.inputs);
};
