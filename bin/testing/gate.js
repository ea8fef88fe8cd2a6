// @ts-check
'use strict';

/* Chooses the gate's jobs from those of the full run. The choice depends on the change, the seed and the weights, never on the clock. */

const { jobsOfFile } = require('./areas.js');
const { shuffled } = require('./seed.js');
const { QUICK_TESTS } = require('./weights.js');

/** Seconds of processor time. Two cores do about 100 of them in a minute. */
const BUDGET = { all: 2000, always: 1450, change: 430, sample: 150 };
/** The beginnings of the names of the jobs that every gate runs. */
const ALWAYS = [
  QUICK_TESTS,
  'released interface',
  'rolling upgrade from the latest release',
  'simulated ',
  'test/durability/kill-loop.',
  'test/protocols/kafka/kill-loop.',
  'test/durability/amqp/crashes.',
  'test/durability/rocketmq/crashes.',
  'test/durability/power-cut.',
  'test/cluster/amqp-leaders.',
  'test/cluster/damage/damage.',
  'test/auth/acl-matrix.',
  'test/auth/entries.',
  'test/docs/commands.',
  'MQTT clients and vectors',
  'kafka-vectors',
  'amqp-vectors',
  'raft-vectors',
  'npm package (short)',
  'failed seed ',
];
const ARCHIVE = /^stored data: format-(\d+)/;

/**
 * @typedef {object} GateInput
 * @property {ReadonlyMap<string, number>} costs the seconds of processor time of every job of the full run, by its name.
 * @property {readonly string[]} changed the paths of the changed files.
 * @property {number} seed
 */

/** @param {GateInput} input @returns {{ always: string[], change: string[], sample: string[] }} */
function chooseGate({ costs, changed, seed }) {
  const names = [...costs.keys()];
  const costOf = (/** @type {string} */ name) => costs.get(name) ?? 0;
  const sumOf = (/** @type {string[]} */ jobs) => jobs.reduce((sum, name) => sum + costOf(name), 0);
  const { newest, older } = splitArchives(names);
  const always = [...names.filter((name) => ALWAYS.some((start) => name.startsWith(start))), ...newest];
  const left = new Set(names.filter((name) => !always.includes(name)));
  /** Takes each job that still fits. @param {string[]} wanted @param {number} seconds */
  const take = (wanted, seconds) => {
    const taken = [];
    for (const name of wanted) if (sumOf(taken) + costOf(name) <= seconds && left.delete(name)) taken.push(name);
    return taken;
  };

  const concerned = changed.map((file) => jobsOfFile(file, names));
  const ranks = [changed, concerned.flatMap(({ near }) => near), concerned.flatMap(({ far }) => far)];
  const wanted = ranks.flatMap((rank) => [...new Set(rank)].sort((a, b) => costOf(a) - costOf(b)));
  const change = take(wanted, Math.min(BUDGET.change, BUDGET.all - BUDGET.sample - sumOf(always)));
  // One older archive comes first, so that every gate opens one.
  const sample = take([...shuffled(older, seed).slice(0, 1), ...shuffled([...left], seed)], BUDGET.all - sumOf(always) - sumOf(change));
  return { always, change, sample };
}

/** Returns the archives of the newest format, and the others. @param {string[]} names */
function splitArchives(names) {
  const formatOf = (/** @type {string} */ name) => Number(ARCHIVE.exec(name)?.[1] ?? 0);
  const archives = names.filter((name) => name.startsWith('stored data'));
  const format = Math.max(...archives.map(formatOf));
  return { newest: archives.filter((name) => formatOf(name) === format), older: archives.filter((name) => formatOf(name) < format) };
}

module.exports = { ALWAYS, BUDGET, chooseGate };
