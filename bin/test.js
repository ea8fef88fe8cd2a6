// @ts-check
'use strict';

/*
  npm test: builds what is stale, then runs every test of dist with Node's own runner.

    node bin/test.js [all | changed] [part of a path]... [--node-flag]...

    npm test                                        all but the slow ones, which are named *.slow.test.ts
    npm test -- all                                 with them
    npm test -- --ci [arguments of .ci/run]         a run of CI, for which .ci/run installs the tools
    npm test -- ring settings                       tests with such a path
    npm test -- changed                             what differs from the main branch: tests that import or start one of these files
    npm test -- cluster --test-timeout=900000       a file fails after that

  TEST_SEED repeats the random choices of a run. By default it follows from the committed `src`.
  Stacks name lines of src where paths are given, and of dist where all tests run: reading source maps is a fifth of the work then.
*/

const { runCi } = require('./testing/ci-run.js');
const { ImportGraph } = require('./testing/import-graph.js');
const { chooseTests, planJobs } = require('./testing/plan.js');
const { runJobs } = require('./testing/pool.js');
const { Report } = require('./testing/report.js');
const { prepareRun, print } = require('./testing/run-setup.js');
const { chooseSeed } = require('./testing/seed.js');

/** A file that hangs fails after that. */
const FILE_MS_MAX = 300_000;
const TIMEOUT_FLAG = '--test-timeout=';

/** @param {string[]} words @param {number} seed */
async function runTests(words, seed) {
  const wanted = words.filter((word) => !word.startsWith('-'));
  const flags = words.filter((word) => word.startsWith('-') && !word.startsWith(TIMEOUT_FLAG));
  const timeoutMs = Number(words.findLast((word) => word.startsWith(TIMEOUT_FLAG))?.slice(TIMEOUT_FLAG.length) ?? FILE_MS_MAX);
  const graph = new ImportGraph();
  const { tests, leftOut } = chooseTests(wanted, graph);
  if (tests.length === 0) {
    process.stderr.write('No test file has such a path.\n');
    return 2;
  }
  const isDetailed = wanted.some((word) => word !== 'all');
  const options = prepareRun({ isDetailed, flags, timeoutMs });
  print(`${tests.length} test files, TEST_SEED=${seed}`);
  if (leftOut.length > 0) print(`Slow tests (${leftOut.length} files) are left out: \`npm test -- all\` has them.`);
  const commandOf = (/** @type {import('./testing/pool.js').Job} */ { files }) =>
    `TEST_SEED=${seed} npm test -- ${files.filter((file) => file.endsWith('.test.ts')).join(' ')}`;
  const report = new Report({ isDetailed, allowedSkips: null, commandOf, print });
  await runJobs(planJobs(tests, graph, []), options, (job, end) => report.add(job, end));
  return report.finish() ? 0 : 1;
}

/** @param {string[]} words */
async function main(words) {
  // No test may reach the remote broker of a developer's own context.
  process.env.ROBUST_MQ_CONTEXT = 'local';
  process.env.ROBUST_MQ_URL = '';
  const seed = chooseSeed(process.env.TEST_SEED);
  process.env.TEST_SEED = String(seed);
  return words[0] === '--ci' ? runCi(words.slice(1), seed) : runTests(words, seed);
}

main(process.argv.slice(2)).then(
  (code) => {
    process.exitCode = code;
  },
  (error) => {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = 1;
  },
);
