'use strict';

/*
  npm test: builds what is stale, then runs every test of dist with Node's own runner.

    node bin/test.js [all | changed] [part of a path]... [--node-flag]...

    npm test                                        all but the slow ones, which are named *.slow.test.ts
    npm test -- all                                 with them, as .ci/run does
    npm test -- ring settings                       tests with such a path
    npm test -- changed                             what differs from the main branch: tests that import or start one of these files
    npm test -- cluster --test-timeout=900000       a file fails after that

  Stacks name lines of src where paths are given, and of dist where all tests run: reading source maps is a fifth of the work then.
*/

const { buildIfStale, hasNative } = require('./build.js');
const { openFolders } = require('./testing/folders.js');
const { ImportGraph } = require('./testing/import-graph.js');
const { chooseTests, planJobs } = require('./testing/plan.js');
const { runJobs } = require('./testing/pool.js');
const { Report } = require('./testing/report.js');

/** A file that hangs fails after that. */
const FILE_MS_MAX = 300_000;
const TIMEOUT_FLAG = '--test-timeout=';

async function main(words) {
  const wanted = words.filter((word) => !word.startsWith('-'));
  const flags = words.filter((word) => word.startsWith('-') && !word.startsWith(TIMEOUT_FLAG));
  const timeoutMs = Number(words.findLast((word) => word.startsWith(TIMEOUT_FLAG))?.slice(TIMEOUT_FLAG.length) ?? FILE_MS_MAX);
  if (!buildIfStale(false)) {
    process.stderr.write('RMQ-1007 build failed (see above).\n');
    return 1;
  }
  const graph = new ImportGraph();
  const { tests, leftOut } = chooseTests(wanted, graph);
  if (tests.length === 0) {
    process.stderr.write('No test file has such a path.\n');
    return 2;
  }
  const transports = hasNative() ? 'native and node' : 'node only: the native addon was not built';
  process.stdout.write(`Node ${process.version}, transport ${transports}, ${tests.length} test files\n`);
  if (leftOut.length > 0) process.stdout.write(`Slow tests (${leftOut.length} files) are left out: \`npm test -- all\` has them.\n`);
  const isWhole = wanted.every((word) => word === 'all');
  const report = new Report(!isWhole);
  const { environment, remove } = openFolders();
  process.once('exit', remove);
  // Most tests are short lives of whole brokers: threads of the garbage collector would cost more than they give.
  await runJobs(planJobs(tests, graph), {
    environment,
    flags: [isWhole ? '--single-threaded-gc' : '--enable-source-maps', '--test-reporter=spec', ...flags],
    timeoutMs,
    onEnd: (job, end) => report.add(job, end),
  });
  return report.finish() ? 0 : 1;
}

main(process.argv.slice(2)).then((code) => {
  process.exitCode = code;
});
