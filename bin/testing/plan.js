// @ts-check
'use strict';

/* Decides which test files run, which of them share a process, and in which order the jobs start. */

const path = require('node:path');
const { listChangedFiles } = require('./changed-files.js');
const { isSlow, readWeights } = require('./weights.js');

/** @typedef {InstanceType<typeof import('./import-graph.js').ImportGraph>} ImportGraph */
/** @typedef {import('./pool.js').Job} Job */

/** A test that reaches this file starts a whole broker, in its own process or in another. */
const BROKER = 'workers/shard.ts';
const SHARED_BROKER = 'test/clients/shared-broker.ts';
/** These hold a broker or a browser for all files of a process. They are loaded first, so that they end with the process. */
const SHARED = [SHARED_BROKER, 'test/dashboard/open-page.ts'];
/** The limits for one process: its files, its files that start brokers, and its expected time. A longer file has a process of its own. */
const SHARING_MAX = 24;
const SHARING_BROKERS_MAX = 8;
const SHARING_MS_MAX = 120_000;
/** The expected times of files that have no weight. */
const GUESS_MS = 1000;
const SLOW_GUESS_MS = 20_000;
/**
 * These run up to five brokers under load for minutes, or add network interfaces, which makes a browser abort its requests. A split, or
 * the move of a lead, beside other jobs can pause its lane for 8 seconds, after which publishes are refused.
 */
const ALONE = /^test\/cluster\/(faults\/.*|outage|rolling-restart|split)\.slow\.test\.ts$/;
/** These change the environment of their process, which other files would see while they load. */
const OWN_PROCESS = ['test/library/start.slow.test.ts'];
/** A change to one of these may affect every test. */
const FOUNDATIONS = ['package-lock.json', 'tsconfig.json', 'bin/build.js', 'bin/bundle.js'];
/** This test reads the text of all files. */
const HOUSE_RULES = 'test/tidy.test.ts';
const WEIGHTS = readWeights();

/**
  @param {string[]} wanted parts of paths; `changed` stands for what a change reaches, `all` for everything. None: all but the slow ones.
  @param {ImportGraph} graph
  @returns {{ tests: string[], leftOut: string[] }} `leftOut`: slow tests that would otherwise be among them.
*/
function chooseTests(wanted, graph) {
  const { tests } = graph;
  if (wanted.includes('all')) return { tests, leftOut: [] };
  const parts = wanted.filter((word) => word !== 'changed');
  const named = tests.filter((test) => parts.some((part) => test.includes(part)));
  const reached = wanted.length === 0 ? tests : parts.length < wanted.length ? testsOfChange(tests, graph) : [];
  const leftOut = reached.filter((test) => isSlow(test) && !named.includes(test));
  return { tests: tests.filter((test) => (named.includes(test) || reached.includes(test)) && !leftOut.includes(test)), leftOut };
}

/** @param {string[]} tests @param {ImportGraph} graph */
function testsOfChange(tests, graph) {
  const changed = listChangedFiles();
  if (changed === null || changed.some((file) => FOUNDATIONS.includes(file) || file.startsWith('native-bindings/'))) return tests;
  const product = changed.filter((file) => !file.startsWith('bin/test'));
  const files = new Set(product.flatMap((file) => (file.endsWith('.ts') ? [file] : graph.naming(file))));
  return tests.filter((test) => test === HOUSE_RULES || [...graph.reachOf(test)].some((file) => files.has(file)));
}

/**
 * Jobs that run alone come first, while there are still spare jobs to use the time that they leave. The others follow, longest first.
 * @param {string[]} tests @param {ImportGraph} graph @param {Job[]} checks @returns {Job[]}
 */
function planJobs(tests, graph, checks) {
  const jobs = shareProcesses(tests, graph).map((files) => ({
    name: nameOfAll(files),
    load: loadOf(files[0]),
    files: files.length > 1 ? [...SHARED.filter((shared) => files.some((file) => graph.reachOf(file).has(shared))), ...files] : files,
  }));
  return [...jobs, ...checks].sort((a, b) => Number(b.load === 'alone') - Number(a.load === 'alone') || weightOf(b) - weightOf(a));
}

/** Returns a job that runs one test file in a process of its own. @param {string} test @returns {Job} */
function jobOfTest(test) {
  return { name: nameOf(test), load: loadOf(test), files: [test] };
}

/** @param {string} test @returns {import('./pool.js').Load} */
function loadOf(test) {
  if (ALONE.test(test)) return 'alone';
  return isSlow(test) && test.startsWith('test/cluster/') ? 'heavy' : 'normal';
}

/** @param {Job} job */
function weightOf({ name, load, files }) {
  // The wall time of a spare job only says how long it gave way to others.
  if (load === 'spare') return WEIGHTS.get(name)?.cpuMs ?? GUESS_MS;
  return expectedMs(files.length > 0 ? files : [name]);
}

/** @param {string[]} names of test files or checks. */
function expectedMs(names) {
  return names.reduce((sum, name) => sum + (WEIGHTS.get(name)?.wallMs ?? (isSlow(name) ? SLOW_GUESS_MS : GUESS_MS)), 0);
}

/**
 * Neighbouring files of one kind share a process, because they load the same modules. A shared broker keeps the users and rules of earlier
 * files, and a slow file has other neighbours in each gate. So slow files do not share such a broker, with each other or with quick files.
 * @param {string[]} tests @param {ImportGraph} graph
 */
function shareProcesses(tests, graph) {
  /** @type {string[][]} */
  const processes = [];
  /** The process of each kind that takes further files. @type {Map<string, string[]>} */
  const open = new Map();
  const usesSharedBroker = (/** @type {string} */ test) => graph.reachOf(test).has(SHARED_BROKER);
  for (const test of tests) {
    const startsBroker = graph.reachOf(test).has(BROKER);
    const kind = `${loadOf(test)} ${startsBroker} ${isSlow(test)}`;
    const mayShare = !ALONE.test(test) && !OWN_PROCESS.includes(test);
    const last = mayShare ? open.get(kind) : undefined;
    const filesMax = startsBroker ? SHARING_BROKERS_MAX : SHARING_MAX;
    const wouldShareBroker = isSlow(test) && usesSharedBroker(test) && last?.some(usesSharedBroker);
    if (last !== undefined && !wouldShareBroker && last.length < filesMax && expectedMs([...last, test]) <= SHARING_MS_MAX) {
      last.push(test);
      continue;
    }
    const files = [test];
    processes.push(files);
    if (mayShare && expectedMs(files) < SHARING_MS_MAX) open.set(kind, files);
  }
  return processes;
}

/** `ring: copy, doorbell; settings: parse`. @param {string[]} files */
function nameOfAll(files) {
  const rooms = [...new Set(files.map(roomOf))];
  if (files.length === 1) return nameOf(files[0]);
  const within = (/** @type {string} */ room) =>
    files.filter((file) => roomOf(file) === room).map((file) => path.relative(room, nameOf(file)) || room);
  return rooms.map((room) => `${room}: ${within(room).join(', ')}`).join('; ');
}

/** @param {string} test */
function roomOf(test) {
  return test.split('/')[1].replace(/\.test\.ts$/, '');
}

/** @param {string} test */
function nameOf(test) {
  return test.slice('test/'.length).replace(/(\.slow)?\.test\.ts$/, '');
}

module.exports = { chooseTests, jobOfTest, planJobs };
