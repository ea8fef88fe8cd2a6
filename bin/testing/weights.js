// @ts-check
'use strict';

/* .ci/weights.tsv has the seconds that test files and checks take. They decide the order of the jobs, and what fits into the gate. */

const fs = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../build.js');

const FILE = path.join(ROOT, '.ci/weights.tsv');
const HEADER = 'name\twall\tprocessor\n';
/** The name under which all test files that are not slow are chosen, and weighed together. */
const QUICK_TESTS = 'npm test';
/** A shorter file among those has no row of its own. */
const LISTED_MS_MIN = 5000;

/** @typedef {{ wallMs: number, cpuMs: number }} Times */

/** Slow tests are left out of `npm test`. They run when their path is named, and in .ci/run. @param {string} name */
function isSlow(name) {
  return name.endsWith('.slow.test.ts');
}

/** @param {string} name of a test file or a check. */
function isQuick(name) {
  return name.endsWith('.test.ts') && !isSlow(name);
}

/** @returns {Map<string, Times>} by the path of a test file or the name of a check. */
function readWeights() {
  const rows = fs.readFileSync(FILE, 'utf8').trimEnd().split(/\r?\n/).slice(1);
  const cells = rows.map((row) => row.split('\t'));
  return new Map(cells.map(([name, wall, cpu]) => [name, { wallMs: Number(wall) * 1000, cpuMs: Number(cpu) * 1000 }]));
}

/**
 * Jobs that were not measured keep their figures.
 * @param {Map<string, Times>} measured @param {readonly string[]} tests all test files that exist.
 */
function writeWeights(measured, tests) {
  const weights = new Map([...readWeights(), ...measured]);
  const quick = tests.filter(isQuick).map((test) => measured.get(test));
  if (quick.every((times) => times !== undefined)) {
    const sumOf = (/** @type {keyof Times} */ field) => quick.reduce((sum, times) => sum + times[field], 0);
    weights.set(QUICK_TESTS, { wallMs: sumOf('wallMs'), cpuMs: sumOf('cpuMs') });
  }
  const rows = [...weights]
    .filter(([name]) => !name.endsWith('.test.ts') || tests.includes(name))
    .filter(([name, { wallMs }]) => !isQuick(name) || wallMs >= LISTED_MS_MIN)
    .map(([name, { wallMs, cpuMs }]) => `${name}\t${Math.ceil(wallMs / 1000)}\t${Math.ceil(cpuMs / 1000)}\n`);
  fs.writeFileSync(FILE, HEADER + rows.sort().join(''));
}

module.exports = { isQuick, isSlow, QUICK_TESTS, readWeights, writeWeights };
