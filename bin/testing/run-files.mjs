// @ts-check

/*
  Runs several test files in one process, because starting Node and loading modules is most of what a short test costs. Each test file is a
  suite with its own hooks, and its times go to standard error for report.js. Any other file is loaded for the whole process.

  A test that fails gets the last lines that brokers have logged, which test/harness/failure-log.ts publishes.
*/

import { subscribe } from 'node:diagnostics_channel';
import { after, afterEach, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { childrenCpuMs } from './processor-time.js';

const LOG_LINES_MAX = 30;
const LOG_LINE_CHARS_MAX = 600;

const files = process.argv.slice(2);
let previous = { wallMs: 0, cpuMs: 0 };
/** @type {string[]} */
const logLines = [];

subscribe('robustmq:test-log', (line) => {
  if (logLines.push(String(line).slice(0, LOG_LINE_CHARS_MAX)) > LOG_LINES_MAX) logLines.shift();
});
afterEach((context) => {
  if ('passed' in context && !context.passed) printLogLines(`"${context.name}" failed`);
});
process.once('SIGUSR2', () => {
  printLogLines('the time limit ended');
  process.exit(1);
});

for (const file of files.filter((name) => !name.endsWith('.test.js'))) await load(file);
for (const file of files.filter((name) => name.endsWith('.test.js'))) {
  const name = file.slice('dist/'.length, -'.js'.length);
  describe(name, async () => {
    await load(file).catch((error) => {
      // `skipFileIf` of test/harness/requirements.ts throws this.
      if (error?.code !== 'SKIP_TEST_FILE') throw error;
      test('all tests of this file', { skip: error.message }, () => {});
    });
    after(() => {
      reportTimes(name);
      logLines.length = 0;
    });
  });
}

/** @param {string} event */
function printLogLines(event) {
  if (logLines.length > 0) process.stderr.write(`The last log lines of brokers when ${event}:\n${logLines.splice(0).join('\n')}\n`);
}

/** @param {string} file */
function load(file) {
  return import(pathToFileURL(file).href);
}

/** Suites run one after the other, so a file's times are those since the end of the previous one. @param {string} name */
function reportTimes(name) {
  const { user, system } = process.cpuUsage();
  const now = { wallMs: Math.round(performance.now()), cpuMs: Math.round((user + system) / 1000) + childrenCpuMs() };
  process.stderr.write(`⏱ ${name}.ts ${now.wallMs - previous.wallMs} ${now.cpuMs - previous.cpuMs}\n`);
  previous = now;
}
