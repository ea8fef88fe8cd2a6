// @ts-check
'use strict';

/*
  npm test: builds what is stale, then runs every test of dist with Node's own runner.

    node bin/test.js [all | changed] [part of a path]... [--node-flag]...

    npm test                                        all but the slow ones, which are named *.slow.test.ts
    npm test -- all                                 with them
    npm test -- all --ci                            also the checks of testing/ci-checks.js, for which .ci/run installs the tools
    npm test -- ring settings                       tests with such a path
    npm test -- changed                             what differs from the main branch: tests that import or start one of these files
    npm test -- cluster --test-timeout=900000       a file fails after that

  Stacks name lines of src where paths are given, and of dist where all tests run: reading source maps is a fifth of the work then.
*/

const fs = require('node:fs');
const path = require('node:path');
const { buildIfStale, hasNative, ROOT } = require('./build.js');
const { listChecks } = require('./testing/ci-checks.js');
const { openFolders } = require('./testing/folders.js');
const { ImportGraph } = require('./testing/import-graph.js');
const { PassedChecks } = require('./testing/passed-checks.js');
const { chooseTests, planJobs } = require('./testing/plan.js');
const { runJobs } = require('./testing/pool.js');
const { Report } = require('./testing/report.js');
const { writeWeights } = require('./testing/weights.js');

/** A file that hangs fails after that. */
const FILE_MS_MAX = 300_000;
const TIMEOUT_FLAG = '--test-timeout=';
const CI_FLAG = '--ci';

/** @param {string} line */
function print(line) {
  process.stdout.write(`${line}\n`);
}

function readAllowedSkips() {
  const lines = fs.readFileSync(path.join(ROOT, '.ci/allowed-skips.txt'), 'utf8').split(/\r?\n/);
  return lines.filter((line) => line.trim() !== '' && !line.startsWith('#'));
}

/** @param {InstanceType<typeof PassedChecks>} passed @param {string[]} wanted `all`, or parts of names. */
async function chooseChecks(passed, wanted) {
  const checks = (await listChecks()).filter(({ name }) => wanted.some((word) => word === 'all' || name.includes(word)));
  return checks.flatMap((check) => {
    const job = passed.jobOf(check, Boolean(process.env.CI_RELEASE));
    if (job === null) print(`= ${check.name}: has passed with the same inputs`);
    return job ?? [];
  });
}

/** @param {string[]} words */
async function main(words) {
  // No test may reach the remote broker of a developer's own context.
  process.env.ROBUST_MQ_CONTEXT = 'local';
  process.env.ROBUST_MQ_URL = '';
  const isCi = words.includes(CI_FLAG);
  const wanted = words.filter((word) => !word.startsWith('-'));
  const flags = words.filter((word) => word.startsWith('-') && !word.startsWith(TIMEOUT_FLAG) && word !== CI_FLAG);
  const timeoutMs = Number(words.findLast((word) => word.startsWith(TIMEOUT_FLAG))?.slice(TIMEOUT_FLAG.length) ?? FILE_MS_MAX);
  if (!buildIfStale(false)) {
    process.stderr.write('RMQ-1007 build failed (see above).\n');
    return 1;
  }
  const graph = new ImportGraph();
  const { tests, leftOut } = chooseTests(wanted, graph);
  const passed = new PassedChecks();
  const jobs = planJobs(tests, graph, isCi ? await chooseChecks(passed, wanted) : []);
  if (jobs.length === 0) {
    process.stderr.write('No test file has such a path.\n');
    return 2;
  }
  const transports = hasNative() ? 'native and node' : 'node only: the native addon was not built';
  process.stdout.write(`Node ${process.version}, transport ${transports}, ${tests.length} test files\n`);
  if (leftOut.length > 0) process.stdout.write(`Slow tests (${leftOut.length} files) are left out: \`npm test -- all\` has them.\n`);
  const isWhole = wanted.every((word) => word === 'all');
  const report = new Report({ isDetailed: !isWhole, allowedSkips: isCi ? readAllowedSkips() : null, print });
  const { environment, remove } = openFolders();
  process.once('exit', remove);
  // Most tests are short lives of whole brokers: threads of the garbage collector would cost more than they give.
  const nodeFlags = [isWhole ? '--single-threaded-gc' : '--enable-source-maps', '--test-reporter=spec', ...flags];
  await runJobs(jobs, { environment, flags: nodeFlags, timeoutMs }, (job, end) => {
    if (report.add(job, end)) passed.record(job.name);
  });
  if (isCi && wanted.includes('all') && !process.env.CI_RELEASE) writeWeights(report.times);
  return report.finish() ? 0 : 1;
}

main(process.argv.slice(2)).then((code) => {
  process.exitCode = code;
});
