// @ts-check
'use strict';

/* `npm test -- --ci`, which .ci/run calls: plans one of the three runs, and plays it. .ci/README.md describes them. */

const fs = require('node:fs');
const path = require('node:path');
const { parseArgs } = require('node:util');
const { ROOT } = require('../build.js');
const { planRun } = require('./ci-plan.js');
const { ImportGraph } = require('./import-graph.js');
const { runJobs } = require('./pool.js');
const { Report } = require('./report.js');
const { prepareRun, print } = require('./run-setup.js');
const { toolsOf } = require('./tools.js');
const { writeWeights } = require('./weights.js');

/** @typedef {import('./pool.js').Job} Job */

const FILE_MS_MAX = 900_000;
/** A long part aims at 25 minutes, of which the setup takes about three. */
const LONG_PART_MS = 22 * 60_000;
/** No job plays this many seeds, so two rounds never play the same one. */
const ROUND_SEEDS = 10_000;
const OPTIONS = /** @type {const} */ ({
  full: { type: 'boolean', default: false },
  long: { type: 'string' },
  plan: { type: 'boolean', default: false },
  tools: { type: 'boolean', default: false },
  record: { type: 'boolean', default: false },
  'test-timeout': { type: 'string' },
});

/** @param {string[]} words the arguments of .ci/run. @param {number} seed @returns {Promise<number>} the exit code. */
async function runCi(words, seed) {
  const { values, positionals: names } = parseArgs({ args: words, options: OPTIONS, allowPositionals: true });
  const { full: isFull, long: longPart, record: isRecording } = values;
  if (longPart !== undefined && (isFull || isRecording)) throw new Error('--long cannot be combined with --full or --record.');
  const { version } = JSON.parse(fs.readFileSync(path.join(ROOT, 'package.json'), 'utf8'));
  const graph = new ImportGraph();
  const plan = planRun({ isFull, longPart, isRecording, names, seed, version }, graph);
  const timeoutMs = Number(values['test-timeout'] ?? (longPart === undefined ? FILE_MS_MAX : (plan.limitMs ?? LONG_PART_MS)));
  if (!(timeoutMs > 0)) throw new Error('--test-timeout takes a number of milliseconds.');
  if (values.tools) {
    print(toolsOf(plan.jobs, graph).join(' '));
    return 0;
  }
  const leftOut = plan.leftOut.length === 0 ? [] : [`Left out (${plan.leftOut.length} jobs, which \`.ci/run --full\` has):`];
  leftOut.push(...plan.leftOut.map((name) => `  ${name}`));
  print([...plan.summary, `TEST_SEED=${seed}`, ...(values.plan ? [...plan.chosen, ...leftOut] : [])].join('\n'));
  if (values.plan) return 0;

  const options = prepareRun({ isDetailed: false, flags: [], timeoutMs });
  const program = longPart === undefined ? '.ci/run' : `.ci/run --long ${longPart}`;
  const commandOf = (/** @type {Job} */ job) => {
    const jobNames =
      job.name.startsWith('failed seed ') || job.files.length === 0 ? [job.name] : job.files.filter((file) => file.endsWith('.test.ts'));
    return `TEST_SEED=${job.environment?.TEST_SEED ?? seed} ${program} ${jobNames.map((name) => `'${name}'`).join(' ')}`;
  };
  const report = new Report({ isDetailed: plan.showsOutput ?? false, allowedSkips: readAllowedSkips(), commandOf, print });
  const endMs = performance.now() + LONG_PART_MS;
  let { jobs } = plan;
  for (let round = 1; jobs.length > 0; round += 1) {
    await runJobs(jobs, options, (job, end) => report.add(job, end));
    jobs = plan.repeats && report.isWell ? nextRound(plan.jobs, report.times, seed + round * ROUND_SEEDS, endMs) : [];
  }
  if (isRecording) writeWeights(report.times, graph.tests);
  return report.finish([...leftOut, `${plan.summary[0]}, TEST_SEED=${seed}`]) ? 0 : 1;
}

/**
 * Returns the jobs with a new seed. A job starts only while its last time still fits before the end.
 * @param {Job[]} jobs @param {Map<string, import('./weights.js').Times>} times @param {number} seed @param {number} endMs
 * @returns {Job[]}
 */
function nextRound(jobs, times, seed, endMs) {
  const repeated = jobs.map((job) => ({
    ...job,
    environment: { ...job.environment, TEST_SEED: String(seed) },
    startsBeforeMs: endMs - (times.get(job.name)?.wallMs ?? LONG_PART_MS),
  }));
  return repeated.filter(({ startsBeforeMs }) => performance.now() < startsBeforeMs);
}

function readAllowedSkips() {
  const lines = fs.readFileSync(path.join(ROOT, '.ci/allowed-skips.txt'), 'utf8').split(/\r?\n/);
  return lines.filter((line) => line.trim() !== '' && !line.startsWith('#'));
}

module.exports = { runCi };
