'use strict';

/*
  What each source file needs when it runs: files that it imports, and files that it starts in a thread or a process. Imports of types alone do not count:
  they change no behaviour.
*/

const fs = require('node:fs');
const path = require('node:path');
const { listFiles, ROOT } = require('../build.js');

const FOLDERS = ['src', 'workers', 'bench', 'test'];
const IMPORT = /^(?:import|export)\s+(?!type\s)(?:[^'";]*?\sfrom\s+)?'(\.[^'\n]+)'/gm;
const LATER = /\bimport\('(\.[^'\n]+)'\)|new URL\('(\.[^'\n]+\.js)', import\.meta\.url\)/g;

/** Programs that tests start by their path, and what they run. */
const PROGRAMS = { 'robust-server': 'src/main.ts', 'robust-ctl': 'src/ctl.ts', 'robust-bench': 'bench/robust-bench/main.ts' };

class ImportGraph {
  /** By path from the root: `src/base/clock.ts`. */
  #files = new Map();

  /** The results of `reachOf`. */
  #reaches = new Map();

  constructor() {
    for (const file of FOLDERS.flatMap((folder) => listFiles(path.join(ROOT, folder)))) {
      if (!file.endsWith('.ts')) continue;
      const name = path.relative(ROOT, file);
      const text = fs.readFileSync(file, 'utf8');
      const next = [...text.matchAll(IMPORT), ...text.matchAll(LATER)].map(([, imported, started]) =>
        path.join(path.dirname(name), (imported ?? started).replace(/\.js$/, '.ts')),
      );
      if (name.startsWith('test/'))
        next.push(...Object.keys(PROGRAMS).flatMap((program) => (text.includes(program) ? [PROGRAMS[program]] : [])));
      this.#files.set(name, { next, text });
    }
  }

  /** @returns {string[]} in their order. */
  get tests() {
    return [...this.#files.keys()].filter((name) => name.endsWith('.test.ts')).sort();
  }

  /** All that a file needs, itself included. @returns {Set<string>} */
  reachOf(name) {
    if (this.#reaches.has(name)) return this.#reaches.get(name);
    const reached = new Set([name]);
    for (const file of reached) for (const next of this.#files.get(file)?.next ?? []) reached.add(next); // A set also visits what is added meanwhile.
    this.#reaches.set(name, reached);
    return reached;
  }

  /** @param {string} name @returns {string} */
  textOf(name) {
    return this.#files.get(name)?.text ?? '';
  }

  /** Files that name a file which is no module, as those do that read it. @returns {string[]} */
  naming(file) {
    const named = new RegExp(`['"\`/]${path.basename(file).replaceAll('.', '\\.')}['"\`]`);
    return [...this.#files].filter(([, { text }]) => named.test(text)).map(([name]) => name);
  }
}

module.exports = { ImportGraph };
