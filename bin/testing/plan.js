'use strict';

/*
  Which test files run, and which of them in one process.
*/

const path = require('node:path');
const { listChangedFiles } = require('./changed-files.js');

/** Starts a whole broker, in this process or in another. */
const BROKER = 'workers/shard.ts';
/** Brokers and a browser for all files of a process. They are loaded before them, so that their end is that of the process. */
const SHARED = ['test/clients/shared-broker.ts', 'test/dashboard/open-page.ts'];
/** Its tests wait for disks and restarts: they come first, and others beside them. */
const LONGEST = 'test/durability/';
/** So many files share a process at most, and so many that start brokers: what comes last should be short. */
const SHARING_MAX = 24;
const SHARING_BROKERS_MAX = 8;
/**
  Loops of kills and outages, loads, fuzzers, tests in a browser and files that start many brokers take too long for `npm test`, which
  has five minutes on two cores. They run when their path is named, and for every commit in .ci/run.
*/
const isSlow = (test) => test.endsWith('.slow.test.ts');
/** These run up to five brokers under load for minutes, or add network interfaces. They come last, one at a time, with nothing beside them. */
const isAlone = (test) => (isSlow(test) && test.startsWith('test/cluster/faults/')) || test === 'test/cluster/outage.slow.test.ts';
/** Each of these takes minutes, which would bring a shared process near its time limit. They have their own processes and start first. */
const UNSHARED = ['test/connectors/suite/all-sinks.slow.test.ts', 'test/dashboard/every-page.slow.test.ts'];
/** A change to one of them may reach everything. */
const FOUNDATIONS = ['package-lock.json', 'tsconfig.json', 'bin/build.js', 'bin/bundle.js'];
/** Looks at the text of all files. */
const HOUSE_RULES = 'test/tidy.test.ts';

/**
  @param {string[]} wanted parts of paths; `changed` stands for what a change reaches, `all` for everything. None: all but the slow ones.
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

function testsOfChange(tests, graph) {
  const changed = listChangedFiles();
  if (changed === null || changed.some((file) => FOUNDATIONS.includes(file) || file.startsWith('native-bindings/'))) return tests;
  const product = changed.filter((file) => !file.startsWith('bin/test'));
  const files = new Set(product.flatMap((file) => (file.endsWith('.ts') ? [file] : graph.naming(file))));
  return tests.filter((test) => test === HOUSE_RULES || [...graph.reachOf(test)].some((file) => files.has(file)));
}

/**
  Tests share processes, first with those of their room: Node's start and the modules are most of what a short test costs. Those that start brokers take longest and come first.
  @returns {{ name: string, files: string[], isAlone: boolean }[]} files in the order in which a process loads them.
*/
function planJobs(chosen, graph) {
  const tests = chosen.filter((test) => !isAlone(test) && !UNSHARED.includes(test));
  const unshared = chosen.filter((test) => UNSHARED.includes(test)).map((test) => [test]);
  const alone = chosen.filter((test) => isAlone(test)).map((test) => [test]);
  const isWhole = (test) => graph.reachOf(test).has(BROKER);
  const isLong = (test) => Number(test.startsWith(LONGEST));
  const whole = share(
    tests.filter(isWhole).sort((a, b) => isLong(b) - isLong(a)),
    SHARING_BROKERS_MAX,
  );
  const parts = share(
    tests.filter((test) => !isWhole(test)),
    SHARING_MAX,
  );
  return [...unshared, ...whole, ...parts, ...alone].map((files) => ({
    isAlone: alone.includes(files),
    name: nameOfAll(files),
    files: files.length > 1 ? [...SHARED.filter((shared) => files.some((file) => graph.reachOf(file).has(shared))), ...files] : files,
  }));
}

function share(tests, max) {
  const processes = [];
  for (const test of tests) {
    const last = processes.at(-1);
    if (last !== undefined && last.length < max) last.push(test);
    else processes.push([test]);
  }
  return processes;
}

/** `ring: copy, doorbell; settings: parse`. */
function nameOfAll(files) {
  const rooms = [...new Set(files.map(roomOf))];
  if (files.length === 1) return nameOf(files[0]);
  const within = (room) => files.filter((file) => roomOf(file) === room).map((file) => path.relative(room, nameOf(file)) || room);
  return rooms.map((room) => `${room}: ${within(room).join(', ')}`).join('; ');
}

function roomOf(test) {
  return test.split('/')[1].replace(/\.test\.ts$/, '');
}

function nameOf(test) {
  return test.slice('test/'.length).replace(/(\.slow)?\.test\.ts$/, '');
}

module.exports = { chooseTests, planJobs };
