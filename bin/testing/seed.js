// @ts-check
'use strict';

/* One seed decides the random choices of all tests, and the gate's sample. It changes whenever the product's source changes. */

const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../build.js');
const { git } = require('./git.js');

/** The simulators take seeds of up to nine digits, and count up from the first. */
const SEED_MAX = 900_000_000;

/**
 * @param {string | undefined} given the value of TEST_SEED.
 * @returns {number} that seed, or that of the committed `src`, or 1 without git.
 */
function chooseSeed(given, root = ROOT) {
  if (!given) {
    const tree = git(['rev-parse', '--verify', '--quiet', 'HEAD:./src'], root);
    return tree === null ? 1 : Number.parseInt(tree.slice(0, 7), 16);
  }
  if (!/^\d+$/.test(given) || Number(given) > SEED_MAX)
    throw new Error(`TEST_SEED must be a whole number up to ${SEED_MAX}, not "${given}".`);
  return Number(given);
}

/** Orders names by a seed. Adding a name does not reorder the others. @param {readonly string[]} names @param {number} seed */
function shuffled(names, seed) {
  const keyed = names.map((name) => ({ name, key: createHash('sha256').update(`${seed} ${name}`).digest().readUInt32BE() }));
  return keyed.sort((a, b) => a.key - b.key).map(({ name }) => name);
}

/**
 * A row of .ci/failed-seeds.tsv. `flags` has those of a simulator, or a test's variables as NAME=VALUE.
 * @typedef {{ job: string, seed: string, flags: string }} FailedSeed
 */

/** @returns {FailedSeed[]} */
function readFailedSeeds() {
  const rows = fs.readFileSync(path.join(ROOT, '.ci/failed-seeds.tsv'), 'utf8').trimEnd().split(/\r?\n/).slice(1);
  return rows.map((row) => {
    const [job, seed, flags = ''] = row.split('\t');
    if (!/^\d+$/.test(seed)) throw new Error(`This row of .ci/failed-seeds.tsv needs a job, a tab and a seed: ${row}`);
    return { job, seed, flags };
  });
}

module.exports = { chooseSeed, readFailedSeeds, shuffled };
