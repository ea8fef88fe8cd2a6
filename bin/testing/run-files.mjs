// @ts-check

/*
  Runs several test files in one process, because starting Node and loading modules is most of what a short test costs. Each test file is a
  suite with its own hooks, and its times go to standard error for report.js. Any other file is loaded for the whole process.
*/

import { after, describe } from 'node:test';
import { pathToFileURL } from 'node:url';
import { childrenCpuMs } from './processor-time.js';

const files = process.argv.slice(2);
let previous = { wallMs: 0, cpuMs: 0 };

for (const file of files.filter((name) => !name.endsWith('.test.js'))) await load(file);
for (const file of files.filter((name) => name.endsWith('.test.js'))) {
  const name = file.slice('dist/'.length, -'.js'.length);
  describe(name, async () => {
    await load(file);
    after(() => reportTimes(name));
  });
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
