// @ts-check
'use strict';

/* Runs one job in a process group of its own, and collects its output. */

const { spawn } = require('node:child_process');
const path = require('node:path');
const { ROOT } = require('../build.js');

const LOADER = path.join(__dirname, 'run-files.mjs');
/** Each further file in a process extends its time limit by this much. */
const SHARING_FILE_MS = 20_000;
/** Checks install and build things, and those of the lowest priority may wait for all others. They get multiples of a file's time limit. */
const CHECK_TIME_FACTOR = 2;
const SPARE_TIME_FACTOR = 8;
/** A check gets this long to remove its containers and mounts before it is killed. */
const CLEAN_UP_MS = 30_000;
const OUTPUT_CHARS_MAX = 4_000_000;
/** Linux may divide processor time between sessions first (autogroups, sched(7)), so the job's session gets the lowest priority too. */
const LOWEST_PRIORITY = '{ echo 19 > /proc/self/autogroup; } 2> /dev/null || true; renice 19 $$ > /dev/null;';

/** @typedef {{ flags: string[], environment: Record<string, string>, timeoutMs: number }} TestOptions */

/**
 * @param {import('./pool.js').Job} job
 * @param {TestOptions} options
 * @param {(code: number, output: string) => void} onEnd
 * @returns {() => void} a function that ends the job.
 */
function startJob(job, options, onEnd) {
  const { words, env, limitMs } = job.command === undefined ? testProcess(job, options) : checkProcess(job, options);
  const child = spawn(words[0], words.slice(1), {
    cwd: ROOT,
    env: { ...env, ...job.environment },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const kill = () => signalGroup(child, 'SIGKILL');
  const end = job.command === undefined ? kill : () => signalGroup(child, 'SIGTERM');
  let output = '';
  let isLate = false;
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk) => {
      if (output.length < OUTPUT_CHARS_MAX) output += chunk;
    });
  let timer = setTimeout(() => {
    isLate = true;
    // On this signal run-files.mjs prints the brokers' last log lines, and exits.
    if (job.command === undefined) child.kill('SIGUSR2');
    else end();
    timer = setTimeout(kill, CLEAN_UP_MS);
  }, limitMs);
  child.once('exit', kill); // Processes that the job left behind would keep its output open.
  child.once('close', (code, signal) => {
    clearTimeout(timer);
    if (isLate) onEnd(1, `${output}\nnot done after ${limitMs / 1000} s: ended\n`);
    else onEnd(code ?? 1, signal === null ? output : `${output}\nended by ${signal}\n`);
  });
  return end;
}

/** @param {import('./pool.js').Job} job @param {TestOptions} options */
function testProcess({ files, load }, { flags, environment, timeoutMs }) {
  const paths = files.map((file) => path.join('dist', file.replace(/\.ts$/, '.js')));
  return {
    words: [process.execPath, ...flags, LOADER, ...paths],
    // Node reads the extra certificates at each start, which takes 0.15 s for those of Debian, and no test needs them.
    env: { ...process.env, ...environment, NODE_EXTRA_CA_CERTS: undefined, TEST_RUNS_ALONE: String(load === 'alone') },
    limitMs: timeoutMs + SHARING_FILE_MS * (files.length - 1),
  };
}

/** @param {import('./pool.js').Job} job @param {TestOptions} options */
function checkProcess({ command, load }, { timeoutMs }) {
  const isSpare = load === 'spare';
  return {
    words: ['bash', '-euo', 'pipefail', '-c', `${isSpare ? LOWEST_PRIORITY : ''} ${command}`],
    // The settings of the npm that started this runner must not reach the npm of a check, which works in other folders.
    env: Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_(package|lifecycle|config_local_prefix)/.test(name))),
    limitMs: timeoutMs * (isSpare ? SPARE_TIME_FACTOR : CHECK_TIME_FACTOR),
  };
}

/** @param {import('node:child_process').ChildProcess} child @param {NodeJS.Signals} signal */
function signalGroup({ pid }, signal) {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ESRCH') throw error; // ESRCH means that no process is left.
  }
}

module.exports = { startJob };
