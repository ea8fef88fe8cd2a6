// @ts-check
'use strict';

/* .ci/weights.tsv has the seconds that test files and checks took in a CI run. They decide the order of jobs, never which jobs run. */

const fs = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../build.js');

const FILE = path.join(ROOT, '.ci/weights.tsv');
const HEADER = 'name\twall\tprocessor\n';
/** Shorter jobs are left out of the file. */
const LISTED_MS_MIN = 5000;

/** @typedef {{ wallMs: number, cpuMs: number }} Times */

/** @returns {Map<string, Times>} by the path of a test file or the name of a check. */
function readWeights() {
  const rows = fs.readFileSync(FILE, 'utf8').trimEnd().split('\n').slice(1);
  const cells = rows.map((row) => row.split('\t'));
  return new Map(cells.map(([name, wall, cpu]) => [name, { wallMs: Number(wall) * 1000, cpuMs: Number(cpu) * 1000 }]));
}

/** Checks that did not run keep their figures. @param {Map<string, Times>} measured */
function writeWeights(measured) {
  const checks = [...readWeights()].filter(([name]) => !name.startsWith('test/'));
  const rows = [...new Map([...checks, ...measured])]
    .filter(([, { wallMs }]) => wallMs >= LISTED_MS_MIN)
    .map(([name, { wallMs, cpuMs }]) => `${name}\t${Math.round(wallMs / 1000)}\t${Math.round(cpuMs / 1000)}\n`);
  fs.writeFileSync(FILE, HEADER + rows.sort().join(''));
}

module.exports = { readWeights, writeWeights };
