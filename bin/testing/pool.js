// @ts-check
'use strict';

/*
  Runs jobs in their order. One job runs for each core, and more while the cores stay idle, because many tests wait for timers, disks and
  other processes.
*/

const { availableParallelism, cpus, getPriority } = require('node:os');
const { startJob } = require('./job-process.js');
const { childrenCpuMs } = require('./processor-time.js');

/**
 * `heavy` jobs, such as those with a cluster, count as two. An `alone` job has only `spare` jobs beside it. Those have no deadlines, and
 * take the processor time that the others leave.
 * @typedef {'normal' | 'heavy' | 'alone' | 'spare'} Load
 */
/**
 * A job runs test files, or else a command.
 * @typedef {object} Job
 * @property {string} name
 * @property {Load} load
 * @property {string[]} files
 * @property {string} [command]
 * @property {Record<string, string>} [environment] variables that win over those of the run.
 * @property {number} [startsBeforeMs] the job is left out if it has not started by this time of `performance.now()`.
 */
/** @typedef {{ code: number, output: string, wallMs: number, cpuMs: number }} JobEnd */

const CORES = availableParallelism();
/** With more jobs at once, the threads of a broker would wait for seconds when all jobs become busy together. */
const SLOTS_MAX = Math.ceil(CORES * 2.5);
const SLOTS = { normal: 1, heavy: 2, alone: SLOTS_MAX, spare: 0 };
const LOOK_MS = 250;
/** Another job starts after this share of the processors' time was unused for so many looks in a row. */
const IDLE_MIN = 0.15;
const IDLE_LOOKS = 2;
const SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 };

/**
 * @param {readonly Job[]} jobs
 * @param {import('./job-process.js').TestOptions} options
 * @param {(job: Job, end: JobEnd) => void} onEnd
 * @returns {Promise<void>}
 */
function runJobs(jobs, options, onEnd) {
  const waiting = new Set(jobs);
  /** The running jobs, with the functions that end them. @type {Map<Job, () => void>} */
  const running = new Map();
  const stop = (/** @type {number} */ code) => {
    for (const end of running.values()) end();
    process.exit(code);
  };
  // These listeners come first, so that those of an earlier call do not end the process before the jobs.
  for (const [signal, code] of Object.entries(SIGNALS))
    process.prependOnceListener(/** @type {NodeJS.Signals} */ (signal), () => stop(128 + code));
  process.stdout.prependOnceListener('error', () => stop(1)); // The reader has gone, as with `| head`.
  return new Promise((resolve) => {
    let cpuMsBefore = childrenCpuMs();
    const startNext = (/** @type {boolean} */ isIdle) => {
      const isInTime = (/** @type {Job} */ { startsBeforeMs = Number.POSITIVE_INFINITY }) => performance.now() < startsBeforeMs;
      const job = [...waiting].find((next) => isInTime(next) && mayStart(next, [...running.keys()], isIdle));
      if (job === undefined) return false;
      waiting.delete(job);
      const startedMs = performance.now();
      const end = startJob(job, options, (code, output) => {
        const cpuMs = childrenCpuMs() - cpuMsBefore;
        cpuMsBefore += cpuMs;
        running.delete(job);
        onEnd(job, { code, output, wallMs: performance.now() - startedMs, cpuMs });
        fill();
      });
      running.set(job, end);
      return true;
    };
    const fill = () => {
      while (startNext(false));
      if (running.size > 0) return;
      clearInterval(timer);
      resolve();
    };
    const timer = watchIdleTime(() => startNext(true));
    fill();
  });
}

/** @param {Job} job @param {Job[]} running @param {boolean} isIdle */
function mayStart({ load }, running, isIdle) {
  const spare = running.filter((job) => job.load === 'spare').length;
  if (load === 'spare') return spare < CORES;
  const slots = running.reduce((sum, job) => sum + SLOTS[job.load], SLOTS[load]);
  return slots <= SLOTS_MAX && (isIdle || running.length - spare < CORES);
}

/** @param {() => void} onIdle */
function watchIdleTime(onIdle) {
  let before = processorTimes();
  let idleLooks = 0;
  return setInterval(() => {
    const now = processorTimes();
    idleLooks = now.idle - before.idle > IDLE_MIN * (now.all - before.all) ? idleLooks + 1 : 0;
    before = now;
    if (idleLooks < IDLE_LOOKS) return;
    idleLooks = 0;
    onIdle();
  }, LOOK_MS);
}

function processorTimes() {
  let idle = 0;
  let all = 0;
  for (const { times } of cpus()) {
    // Spare jobs give way to the others, so their time counts as idle.
    idle += times.idle + (getPriority() > 0 ? 0 : times.nice);
    all += times.idle + times.user + times.nice + times.sys + times.irq;
  }
  return { idle, all };
}

module.exports = { runJobs };
