'use strict';

/* What a developer sees: one line for each process of tests, all of the output of those that failed, and what failed once more at the end. */

const COUNTS = /^ℹ (tests|fail|cancelled|skipped) (\d+)$/gm;
const SKIPPED = /^\s*﹣ (.+) \([\d.]+ms\) # (.+)$/gm;
/** Node's reporter repeats the failures of a process after this line. */
const FAILURES = '✖ failing tests:';
const SUMMARY_LINES_MAX = 14;
const SUMMARY_LINE_CHARS_MAX = 200;
const NOT_CHOSEN = 'test name does not match pattern';

class Report {
  #isDetailed;
  #startedMs = performance.now();
  #tests = 0;
  #skipped = 0;
  #cpuMs = 0;
  #failed = [];
  /** By reason: what was not looked at should be known. */
  #reasons = new Map();

  /** @param {boolean} isDetailed each test has a line. */
  constructor(isDetailed) {
    this.#isDetailed = isDetailed;
  }

  add(job, { code, output, wallMs, cpuMs }) {
    const counts = Object.fromEntries([...output.matchAll(COUNTS)].map(([, name, count]) => [name, Number(count)]));
    const isWell = code === 0 && counts.fail === 0 && counts.cancelled === 0;
    this.#tests += counts.tests ?? 0;
    this.#cpuMs += cpuMs;
    if (!isWell) this.#failed.push({ name: job.name, summary: summarizeFailures(output) });
    for (const [, , reason] of output.matchAll(SKIPPED)) {
      if (reason === NOT_CHOSEN) continue;
      this.#skipped += 1;
      this.#reasons.set(reason, (this.#reasons.get(reason) ?? 0) + 1);
    }
    if (this.#isDetailed || !isWell) process.stdout.write(`\n${output.trimEnd()}\n`);
    process.stdout.write(
      `${isWell ? '✔' : '✖'} ${job.name}: ${counts.tests ?? 'no'} tests, ${secondsOf(wallMs)} (processor ${secondsOf(cpuMs)})\n`,
    );
  }

  /** @returns {boolean} whether all passed. */
  finish() {
    for (const [reason, count] of this.#reasons) process.stdout.write(`﹣ ${count} skipped: ${reason}\n`);
    for (const { name, summary } of this.#failed) process.stdout.write(`✖ failed: ${name} (its whole output is above)\n${summary}\n`);
    const isWell = this.#failed.length === 0;
    const took = `${secondsOf(performance.now() - this.#startedMs)}, processor ${secondsOf(this.#cpuMs)}`;
    process.stdout.write(`${isWell ? '✔ all well' : '✖ FAILED'}: ${this.#tests} tests, ${this.#skipped} skipped, ${took}\n`);
    return isWell;
  }
}

/** Returns the first failure of a process in a few lines, or the end of its output if it did not finish. */
function summarizeFailures(output) {
  const at = output.lastIndexOf(FAILURES);
  const lines = output
    .slice(at < 0 ? 0 : at + FAILURES.length)
    .split('\n')
    .filter((line) => line.trim() !== '' && !line.includes('node:internal/'));
  const chosen = at < 0 ? lines.slice(-SUMMARY_LINES_MAX) : lines.slice(0, SUMMARY_LINES_MAX);
  return chosen.map((line) => `  ${line.slice(0, SUMMARY_LINE_CHARS_MAX)}`).join('\n');
}

function secondsOf(ms) {
  return `${(ms / 1000).toFixed(1)} s`;
}

module.exports = { Report };
