// @ts-check
'use strict';

/* Turns the arguments of .ci/run into jobs. It needs no build and no installed packages, because it also says which tools to install. */

const { changeOfGate } = require('./changed-files.js');
const { listChecks } = require('./ci-checks.js');
const { BUDGET, chooseGate } = require('./gate.js');
const { LONG_PARTS } = require('./long-parts.js');
const { jobOfTest, planJobs } = require('./plan.js');
const { readFailedSeeds } = require('./seed.js');
const { isQuick, isSlow, QUICK_TESTS, readWeights } = require('./weights.js');

/** @typedef {import('./pool.js').Job} Job */
/** @typedef {import('./plan.js').ImportGraph} ImportGraph */

/**
 * @typedef {object} CiRequest
 * @property {boolean} isFull
 * @property {string | undefined} longPart
 * @property {boolean} isRecording whether the run measures weights, and so may lack some.
 * @property {string[]} names parts of the names of the wanted jobs.
 * @property {number} seed
 * @property {string} version of the product.
 */

/**
 * @typedef {object} CiPlan
 * @property {Job[]} jobs
 * @property {string[]} summary the lines that describe the run.
 * @property {string[]} chosen a line for each job, with its cost and the reason for it.
 * @property {string[]} leftOut the names of the jobs of the full run that the gate leaves out.
 * @property {boolean} [repeats]
 * @property {number} [limitMs] the time for a job, if it is not the usual one.
 * @property {boolean} [showsOutput] whether jobs that pass print their output too.
 */

/** Archives come from outside the repository, so a check may lack a weight. */
const UNKNOWN_SECONDS = 60;
/** A job that runs alone also keeps the idle core from others. Simulations use a part of that time. */
const ALONE_CORES = 1.5;

/** @param {CiRequest} request @param {ImportGraph} graph @returns {CiPlan} */
function planRun(request, graph) {
  if (request.longPart !== undefined) return planLongPart(request.longPart, request.names, graph);
  const weights = readWeights();
  const unweighed = graph.tests.filter((test) => isSlow(test) && !weights.has(test));
  if (unweighed.length > 0 && !request.isRecording)
    throw new Error(`.ci/weights.tsv lacks slow test files. Measure them with: .ci/run --record ${unweighed.join(' ')}`);
  const failedSeeds = readFailedSeeds();
  const checks = listChecks(failedSeeds);
  checks.push(...replaysOfTests(failedSeeds, checks, graph));
  const slow = [...graph.tests.filter(isSlow).map((test) => ({ ...jobOfTest(test), name: test })), ...checks];
  const costs = new Map([{ name: QUICK_TESTS, load: 'normal' }, ...slow].map(({ name, load }) => [name, costOf(weights.get(name), load)]));
  const { title, parts } = chooseParts(request, costs, graph);

  const chosen = new Set(Object.values(parts).flat());
  const tests = graph.tests.filter((test) => chosen.has(test) || (isQuick(test) && chosen.has(QUICK_TESTS)));
  const chosenChecks = checks.filter(({ name }) => chosen.has(name));
  const sumOf = (/** @type {string[]} */ names) => names.reduce((sum, name) => sum + (costs.get(name) ?? 0), 0);
  if (sumOf(parts.always ?? []) > BUDGET.always && !request.isRecording)
    throw new Error(
      `The jobs of every gate take ${sumOf(parts.always)} s of processor time, and may take ${BUDGET.always} s. Shorten some.`,
    );
  return {
    jobs: planJobs(tests, graph, parts.always === undefined ? chosenChecks : chosenChecks.map(atNormalPriority)),
    summary: [title, ...Object.entries(parts).map(([part, names]) => `${part}: ${names.length} jobs, ${sumOf(names)} s of processor time`)],
    chosen: Object.entries(parts).flatMap(([part, names]) => names.map((name) => `${part}\t${costs.get(name) ?? ''}\t${name}`)),
    leftOut: request.names.length > 0 ? [] : [...costs.keys()].filter((name) => !chosen.has(name)),
  };
}

/**
 * @param {CiRequest} request @param {Map<string, number>} costs @param {ImportGraph} graph
 * @returns {{ title: string, parts: Record<string, string[]> }} the names of the chosen jobs, by the reason for them.
 */
function chooseParts({ isFull, names, seed, version }, costs, graph) {
  const all = [...costs.keys()];
  if (names.length > 0) return { title: 'The named jobs', parts: { named: named([...all, ...graph.tests.filter(isQuick)], names) } };
  if (isFull) return { title: 'The full run', parts: { full: all } };
  if (!/-dev(\.\d+)?$/.test(version))
    return { title: `The full run, because ${version} is the version of a release`, parts: { full: all } };
  const { base, files } = changeOfGate(process.env.CI_BASE);
  const change =
    base === null ? 'no known change, because git cannot read this folder' : `${files.length} files changed since ${base.slice(0, 8)}`;
  return { title: `The gate, with ${change}`, parts: chooseGate({ costs, changed: files, seed }) };
}

/** @param {string} part @param {string[]} names @param {ImportGraph} graph @returns {CiPlan} */
function planLongPart(part, names, graph) {
  if (!Object.hasOwn(LONG_PARTS, part)) throw new Error(`--long takes one of: ${Object.keys(LONG_PARTS).join(', ')}.`);
  const { jobs: jobsOfPart, repeats, ...options } = LONG_PARTS[part];
  const all = jobsOfPart();
  const wanted = names.length === 0 ? all.map(idOf) : named(all.map(idOf), names);
  const jobs = all.filter((job) => wanted.includes(idOf(job)));
  return {
    jobs: planJobs([], graph, jobs),
    summary: [`The long part "${part}"`],
    chosen: wanted,
    leftOut: [],
    repeats: repeats && names.length === 0,
    ...options,
  };
}

/** The gate leaves little time idle, so a simulation of the lowest priority would run alone at its end. @param {Job} job @returns {Job} */
function atNormalPriority(job) {
  return job.load === 'spare' ? { ...job, load: 'normal' } : job;
}

/** Returns the name by which a job is chosen. @param {Job} job */
function idOf({ name, files }) {
  return files[0] ?? name;
}

/** A whole name selects that job alone, although it may be a part of other names. @param {string[]} all @param {string[]} words */
function named(all, words) {
  const found = words.flatMap((word) => {
    const matches = all.includes(word) ? [word] : all.filter((name) => name.includes(word));
    if (matches.length === 0)
      throw new Error(`No test file or check has "${word}" in its name. \`.ci/run --full --plan\` lists the names.`);
    return matches;
  });
  return [...new Set(found)];
}

/** @param {import('./weights.js').Times | undefined} times @param {string} load @returns {number} seconds of processor time. */
function costOf(times, load) {
  if (times === undefined) return UNKNOWN_SECONDS;
  return Math.ceil(Math.max(times.cpuMs, load === 'alone' ? times.wallMs * ALONE_CORES : 0) / 1000);
}

/**
 * Returns a job for each failed seed of a test file. The simulators' own jobs play their failed seeds.
 * @param {import('./seed.js').FailedSeed[]} failedSeeds @param {Job[]} checks @param {ImportGraph} graph @returns {Job[]}
 */
function replaysOfTests(failedSeeds, checks, graph) {
  return failedSeeds.flatMap(({ job, seed, flags }) => {
    if (job.startsWith('simulated ') && checks.some(({ name }) => name === job)) return [];
    if (!graph.tests.includes(job)) throw new Error(`"${job}" in .ci/failed-seeds.tsv is neither a test file nor a job of a simulator.`);
    const variables = Object.fromEntries([...flags.matchAll(/(\w+)=(\S*)/g)].map(([, name, value]) => [name, value]));
    return { ...jobOfTest(job), name: `failed seed ${seed} of ${job}`, environment: { ...variables, TEST_SEED: seed } };
  });
}

module.exports = { planRun };
