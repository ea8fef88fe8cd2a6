'use strict';

/*
  Runs jobs, each a process of Node with one or more test files. There are as many at once as there are cores, and more while cores are idle: many tests
  wait for timers, disks and other processes. So the machine is busy to the end, and nobody has to say of a test whether it computes or waits.
*/

const { spawn } = require('node:child_process');
const fs = require('node:fs');
const { availableParallelism, cpus, getPriority } = require('node:os');
const path = require('node:path');
const { ROOT } = require('../build.js');

const SEVERAL = path.join(__dirname, 'run-files.mjs');
const CORES = availableParallelism();
/** More at once would wait for each other's deadlines. */
const RUNNING_MAX = CORES * 3;
const LOOK_MS = 200;
/** For each file that shares a process, beside the time that one may take: all of them, one behind the other, would hide for an hour that one hangs. */
const SHARING_FILE_MS = 20_000;
/** Share of the processors' time that has to be unused for one more. */
const IDLE_MIN = 0.15;
const SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 };
const OUTPUT_CHARS_MAX = 4_000_000;
/** Certificates of authorities: Node reads the whole file at each start, 0.15 s of processor time for those of Debian, and no test asks for one. */
const AUTHORITIES = 'NODE_EXTRA_CA_CERTS';

/**
  @param {readonly { files: string[], isAlone: boolean }[]} jobs in the order in which they start. Those that run alone come last.
  @param {{ flags: string[], environment: Record<string, string>, timeoutMs: number, onEnd: (job: object, end: { code: number, output: string, wallMs: number, cpuMs: number }) => void }} how
*/
function runJobs(jobs, { flags, environment, timeoutMs, onEnd }) {
  const env = { ...process.env, ...environment, [AUTHORITIES]: undefined };
  const waiting = [...jobs];
  const running = new Set();
  const stop = (code) => {
    for (const child of running) killGroup(child);
    process.exit(code);
  };
  for (const [signal, code] of Object.entries(SIGNALS)) process.once(signal, () => stop(128 + code));
  process.stdout.once('error', () => stop(1)); // Nobody reads on: `| head`.
  return new Promise((resolve) => {
    let before = processorTimes();
    let cpuMsBefore = cpuMsOfEnded();
    const begin = () => {
      const job = waiting.shift();
      const startedMs = performance.now();
      const child = startJob(job, { flags, env, timeoutMs }, (code, output) => {
        const cpuMs = cpuMsOfEnded();
        running.delete(child);
        onEnd(job, { code, output, wallMs: performance.now() - startedMs, cpuMs: cpuMs - cpuMsBefore });
        cpuMsBefore = cpuMs;
        fill();
      });
      running.add(child);
    };
    const mayBegin = (runningMax) => waiting.length > 0 && running.size < (waiting[0].isAlone ? 1 : runningMax);
    const fill = () => {
      while (mayBegin(CORES)) begin();
      if (waiting.length + running.size > 0) return;
      clearInterval(timer);
      resolve();
    };
    const timer = setInterval(() => {
      const now = processorTimes();
      const isIdle = now.idle - before.idle > IDLE_MIN * (now.all - before.all);
      before = now;
      if (isIdle && mayBegin(RUNNING_MAX)) begin();
    }, LOOK_MS);
    fill();
  });
}

function startJob(job, { flags, env, timeoutMs }, onEnd) {
  // A group of its own: what a test leaves behind ends with it.
  const child = spawn(process.execPath, [...flags, ...programOf(job)], {
    cwd: ROOT,
    env: { ...env, TEST_RUNS_ALONE: String(job.isAlone) },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let output = '';
  let isLate = false;
  const take = (chunk) => {
    if (output.length < OUTPUT_CHARS_MAX) output += chunk;
  };
  child.stdout.setEncoding('utf8').on('data', take);
  child.stderr.setEncoding('utf8').on('data', take);
  const limitMs = timeoutMs + SHARING_FILE_MS * (job.files.length - 1);
  const timer = setTimeout(() => {
    isLate = true;
    killGroup(child);
  }, limitMs);
  child.once('exit', () => killGroup(child)); // Or what it left behind would hold its output open.
  child.once('close', (code, signal) => {
    clearTimeout(timer);
    if (isLate) output += `\nnot done after ${limitMs / 1000} s: ended\n`;
    else if (signal !== null) output += `\nended by ${signal}\n`;
    onEnd(code ?? 1, output);
  });
  return child;
}

function programOf({ files }) {
  const paths = files.map((file) => path.join('dist', file.replace(/\.ts$/, '.js')));
  return paths.length === 1 ? paths : [SEVERAL, ...paths];
}

function killGroup(child) {
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error; // Nothing is left: as it should be.
  }
}

function processorTimes() {
  let idle = 0;
  let all = 0;
  for (const { times } of cpus()) {
    // Work of a lower priority, such as the simulations of CI, gives way to tests.
    idle += times.idle + (getPriority() > 0 ? 0 : times.nice);
    all += times.idle + times.user + times.nice + times.sys + times.irq;
  }
  return { idle, all };
}

/** Processor time of all children that ended, with theirs; what one job took is the difference. */
function cpuMsOfEnded() {
  const stat = fs.readFileSync('/proc/self/stat', 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[13]) + Number(fields[14])) * 10; // cutime and cstime in hundredths of a second, proc(5).
}

module.exports = { runJobs };
