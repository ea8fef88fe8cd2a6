// @ts-check
'use strict';

/* Prints one line for each job, the whole output of those that fail, and the failures once more at the end. */

const COUNTS = /^ℹ (tests|pass|fail|cancelled) (\d+)$/gm;
/** A test that leaves out one of its steps says so in a diagnostic. */
const SKIPPED_TEST = /^\s*(?:﹣ .+ \([\d.]+ms\) #|ℹ skipped:) (.+)$/gm;
/** A script reports a skip in the first form, and a nested run of this runner in the second. */
const SKIPPED_CHECK = /^(?:﹣ \d+ )?skipped: (.+)$/gm;
/** run-files.mjs writes these lines. */
const FILE_TIMES = /⏱ (\S+) (\d+) (\d+)\n/g;
/** Node's reporter repeats the failures of a process after this line. */
const FAILURES = '✖ failing tests:';
const SUMMARY_LINES_MAX = 14;
/** A compatibility check begins each finding with this word, and goes on with its other checks. */
const FINDING = 'WRONG ';
const SUMMARY_LINE_CHARS_MAX = 400;
const NOT_CHOSEN = 'test name does not match pattern';

class Report {
  /**
   * The times of the jobs that passed, by the path of a test file or the name of a check.
   * @type {Map<string, import('./weights.js').Times>}
   */
  times = new Map();
  #options;
  #startedMs = performance.now();
  /** Each test and each check counts as one. */
  #counts = { passed: 0, failed: 0 };
  #cpuMs = 0;
  /** @type {{ name: string, summary: string }[]} */
  #failed = [];
  /** The numbers of skipped tests, by reason. @type {Map<string, number>} */
  #skips = new Map();

  /**
   * @param {object} options
   * @param {boolean} options.isDetailed whether each test gets a line.
   * @param {string[] | null} options.allowedSkips a job fails if the reason of a skip contains none of these. null allows all skips.
   * @param {(job: import('./pool.js').Job) => string} options.commandOf returns the command that repeats a job, with its seed.
   * @param {(line: string) => void} options.print
   */
  constructor(options) {
    this.#options = options;
  }

  /** @param {import('./pool.js').Job} job @param {import('./pool.js').JobEnd} end @returns {boolean} whether the job passed. */
  add(job, end) {
    const { isDetailed, allowedSkips, commandOf, print } = this.#options;
    const isCheck = job.command !== undefined;
    const output = end.output.replace(FILE_TIMES, '');
    const counts = Object.fromEntries([...output.matchAll(COUNTS)].map(([, name, count]) => [name, Number(count)]));
    const reasons = [...output.matchAll(isCheck ? SKIPPED_CHECK : SKIPPED_TEST)].map(([, why]) => why).filter((why) => why !== NOT_CHOSEN);
    const unlisted = new Set(reasons.filter((why) => allowedSkips?.every((allowed) => !why.includes(allowed))));
    const hasFailed = end.code !== 0 || (!isCheck && (counts.fail !== 0 || counts.cancelled !== 0));
    const problems = [...unlisted].map((why) => `  This skip is not in .ci/allowed-skips.txt: ${why}`);
    if (hasFailed) problems.unshift(summarizeFailures(output));
    const isWell = problems.length === 0;

    if (!isWell) this.#failed.push({ name: job.name, summary: [...problems, `  Repeat it with: ${commandOf(job)}`].join('\n') });
    this.#counts.passed += isCheck ? Number(isWell && reasons.length === 0) : (counts.pass ?? 0);
    if (!isWell) this.#counts.failed += Math.max(1, isCheck ? 0 : (counts.fail ?? 0) + (counts.cancelled ?? 0));
    for (const why of reasons) this.#skips.set(why, (this.#skips.get(why) ?? 0) + 1);
    this.#cpuMs += end.cpuMs;
    // A check that was skipped at once says nothing about its cost.
    if (isWell && !(isCheck && /^skipped: .*\n$/.test(output))) this.#addTimes(job, end);
    if (isDetailed || !isWell) print(`\n${output.trimEnd()}`);
    const tests = isCheck ? '' : `${counts.tests ?? 'no'} tests, `;
    print(`${isWell ? '✔' : '✖'} ${job.name}: ${tests}${secondsOf(end.wallMs)} (processor ${secondsOf(end.cpuMs)})`);
    return isWell;
  }

  get isWell() {
    return this.#failed.length === 0;
  }

  /** @param {string[]} notes lines to print before the result. @returns {boolean} whether all jobs passed. */
  finish(notes = []) {
    const { print } = this.#options;
    for (const line of notes) print(line);
    for (const [reason, count] of this.#skips) print(`﹣ ${count} skipped: ${reason}`);
    for (const { name, summary } of this.#failed) print(`✖ failed: ${name} (its whole output is above)\n${summary}`);
    const skipped = [...this.#skips.values()].reduce((sum, count) => sum + count, 0);
    const took = `${secondsOf(performance.now() - this.#startedMs)}, processor ${secondsOf(this.#cpuMs)}`;
    print(`${this.isWell ? '✔ all well' : '✖ FAILED'}: ${took}`);
    print(`${this.#counts.passed} passed, ${this.#counts.failed} failed, ${skipped} skipped`);
    return this.isWell;
  }

  /** @param {import('./pool.js').Job} job @param {import('./pool.js').JobEnd} end */
  #addTimes({ name, files, environment }, { output, wallMs, cpuMs }) {
    // A file that runs with other variables has other times, which must not replace its usual ones.
    if (files.length === 0 || environment !== undefined) this.times.set(name, { wallMs, cpuMs });
    else if (files.length === 1) this.times.set(files[0], { wallMs, cpuMs });
    else for (const [, file, wall, cpu] of output.matchAll(FILE_TIMES)) this.times.set(file, { wallMs: Number(wall), cpuMs: Number(cpu) });
  }
}

/** Returns the first failure of a process in a few lines, or else its findings or the end of its output. @param {string} output */
function summarizeFailures(output) {
  const at = output.lastIndexOf(FAILURES);
  const lines = output
    .slice(at < 0 ? 0 : at + FAILURES.length)
    .split('\n')
    .filter((line) => line.trim() !== '' && !line.includes('node:internal/'));
  const findings = lines.filter((line) => line.startsWith(FINDING)).slice(0, SUMMARY_LINES_MAX);
  const ending = findings.length > 0 ? findings : lines.slice(-SUMMARY_LINES_MAX);
  const chosen = at < 0 ? ending : lines.slice(0, SUMMARY_LINES_MAX);
  return chosen.map((line) => `  ${line.slice(0, SUMMARY_LINE_CHARS_MAX)}`).join('\n');
}

/** @param {number} ms */
function secondsOf(ms) {
  return `${(ms / 1000).toFixed(1)} s`;
}

module.exports = { Report };
