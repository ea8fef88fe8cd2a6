// @ts-check
'use strict';

/* Decides which checks a CI run repeats, and records the inputs of those that pass in .ci/passed.json. */

const { execFileSync } = require('node:child_process');
const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../build.js');

class PassedChecks {
  #root;
  #file;
  /** The hash of the inputs with which each check last passed. @type {Record<string, string>} */
  #hashes;
  /** The hashes of the checks that run in full now. @type {Map<string, string>} */
  #pending = new Map();

  /** @param {string} root of the clone. */
  constructor(root = ROOT) {
    this.#root = root;
    this.#file = path.join(root, '.ci/passed.json');
    this.#hashes = fs.existsSync(this.#file) ? JSON.parse(fs.readFileSync(this.#file, 'utf8')) : {};
  }

  /**
   * @param {import('./ci-checks.js').Check} check
   * @param {boolean} isRelease
   * @returns {import('./pool.js').Job | null} null if nothing of the check needs to run.
   */
  jobOf({ name, command, load, inputs, shortCommand }, isRelease) {
    const job = { name, command, load, files: [] };
    if (inputs === undefined) return job;
    const hash = this.#hashOf(command, inputs);
    if (isRelease || this.#hashes[name] !== hash) {
      this.#pending.set(name, hash);
      return job;
    }
    return shortCommand === undefined ? null : { ...job, name: `${name} (short)`, command: shortCommand };
  }

  /** @param {string} name of a job that has passed. */
  record(name) {
    const hash = this.#pending.get(name);
    if (hash === undefined) return;
    this.#hashes[name] = hash;
    fs.writeFileSync(this.#file, `${JSON.stringify(this.#hashes, Object.keys(this.#hashes).sort(), 2)}\n`);
  }

  /** The hash includes the product's version, so a new version repeats every check. @param {string} command @param {string[]} inputs */
  #hashOf(command, inputs) {
    const read = (/** @type {string} */ file) => fs.readFileSync(path.join(this.#root, file));
    const exists = (/** @type {string} */ file) => fs.existsSync(path.join(this.#root, file));
    const missing = inputs.find((input) => !input.startsWith(':!') && !exists(input));
    if (missing !== undefined) throw new Error(`The input ${missing} of \`${command}\` does not exist.`);
    const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...inputs, ':!*.md'];
    const files = execFileSync('git', list, { cwd: this.#root, encoding: 'utf8' }).split('\0');
    const hash = createHash('sha256').update(`${JSON.parse(String(read('package.json'))).version}\0${command}`);
    for (const file of files.filter((name) => name !== '' && exists(name)).sort()) hash.update(`\0${file}\0`).update(read(file));
    return hash.digest('hex').slice(0, 32);
  }
}

module.exports = { PassedChecks };
