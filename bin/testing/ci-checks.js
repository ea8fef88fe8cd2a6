// @ts-check
'use strict';

/* The checks that .ci/run puts into one queue with the test files. It sets the variables that their commands use. */

const fs = require('node:fs');
const path = require('node:path');

/** @typedef {import('./pool.js').Job} Job */
/** @typedef {import('./seed.js').FailedSeed} FailedSeed */

/** The tests of robust-ctl that use a broker. The full run repeats the first list over HTTPS, and `--long matrices` the second. */
const CTL_TESTS = ['clients/robust-ctl', 'launcher/ctl-all-protocols', 'backup/commands'];
const FURTHER_CTL_TESTS = [
  ...['amqp', 'storage', 'tier', 'users'].map((name) => `launcher/ctl-${name}`),
  'ctl/import/into-broker',
  'operators/connectors/commands',
];
/** The compatibility scripts use fixed ports, so each gets a network of its own. They start Node often, and need no extra certificates. */
const PYTHON = `env -u NODE_EXTRA_CA_CERTS unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$CLIENTS_PYTHON" -B`;
const STORED = '"$SHARED_DIR"/stored-data';
/** The checks of the packages, each with the variable that shortens it. */
const PACKAGES = [
  { name: 'npm package', command: '.ci/installed', short: 'SHORT=1' },
  { name: 'container image', command: '.ci/image', short: 'SHORT=1' },
  { name: 'Debian package', command: '.ci/debian', short: 'SHORT=1' },
  { name: 'Helm chart and operator', command: '.ci/kubernetes', short: 'SCENARIO=validation,lease,options' },
];
const FEATURES = ['--tiers behind,direct', '--queues', '--topology', '--crossing', '--rocketmq', '--connectors'];
/**
 * The jobs of the broker's simulator, each with the flags of its runs and their numbers of seeds. Runs share a process, because the first
 * seed of a process costs twice as much as a later one.
 * @type {Record<string, Record<string, number>>}
 */
const BROKER_SEEDS = {
  'simulated brokers': { '': 25, '--ledger': 25, '--history': 3, ...Object.fromEntries(FEATURES.map((flags) => [flags, 1])) },
  'simulated clusters': {
    '--nodes 3': 8,
    '--damage': 8,
    '--damage --splits': 8,
    '--room': 5,
    '--ledger --nodes 3': 2,
    ...Object.fromEntries([...FEATURES, '--splits', '--shares', '--history'].map((flags) => [`${flags} --nodes 3`, 1])),
  },
};
const METADATA_SEEDS = 8;
const SIMULATOR = 'dist/test/simulation';
const SIMULATOR_FLAGS = '--single-threaded-gc --min-semi-space-size=32 --max-semi-space-size=32';

/** @param {string} name @param {string} command for bash, in the root of the clone. @param {Job['load']} load @returns {Job} */
function check(name, command, load = 'heavy') {
  return { name, command, load, files: [] };
}

/** Returns the checks of the full run. @param {FailedSeed[]} failedSeeds the simulators also play theirs. */
function listChecks(failedSeeds = []) {
  return [
    ...protocolChecks(),
    ctlOverHttps('robust-ctl over HTTPS', CTL_TESTS),
    ...compatibilityChecks(),
    ...PACKAGES.map(({ name, command, short }) => check(`${name} (short)`, `${short} ${command}`)),
    ...simulations(1, failedSeeds),
  ];
}

function protocolChecks() {
  return [
    check('MQTT conformance on one shard', 'CONFORMANCE_SHARDS=1 node bin/test.js mqtt/conformance'),
    check('MQTT conformance on node:net', 'CONFORMANCE_TRANSPORT=node node bin/test.js mqtt/conformance'),
    // The vectors and Debian's clients have short, fixed deadlines.
    check('MQTT clients and vectors', '.ci/mqtt-clients', 'alone'),
    ...['kafka-vectors', 'amqp-vectors', 'raft-vectors'].map((name) =>
      sharedCheck(name, name, `node bin/${name}.js "$SHARED_DIR/${name}"`),
    ),
  ];
}

/** @param {string} name @param {string[]} tests parts of the paths of test files. */
function ctlOverHttps(name, tests) {
  return check(name, `CTL_REMOTE=1 node bin/test.js ${tests.join(' ')}`);
}

function furtherCtlOverHttps() {
  return ctlOverHttps('further commands of robust-ctl over HTTPS', FURTHER_CTL_TESTS);
}

function compatibilityChecks() {
  const released = '"$SHARED_DIR"/interface';
  const archives = (listShared('stored-data') ?? []).filter((file) => /^format-[\w-]+\.tar\.xz$/.test(file)).sort();
  return [
    sharedCheck('released interface', 'interface', `${PYTHON} ${released}/interface.py check . ${released}/released.json`),
    ...archives.map((file) =>
      check(`stored data: ${path.basename(file, '.tar.xz')}`, `${PYTHON} ${STORED}/old-data.py check . ${STORED}/${file}`),
    ),
    ...(archives.length > 0 ? [] : [sharedCheck('stored data', 'stored-data', `echo 'stored-data has no archive'; exit 1`)]),
    rollingUpgrade(),
  ];
}

function rollingUpgrade() {
  const command =
    `if [[ -z \${CLUSTER_OLD_BUILD:-} ]]; then echo 'skipped: the released commit is not in this clone'; ` +
    `else ${PYTHON} ${STORED}/rolling-upgrade.py "$CLUSTER_OLD_BUILD" .; fi`;
  return sharedCheck('rolling upgrade from the latest release', 'stored-data', command);
}

/** @param {string} folder below SHARED_DIR. @returns {string[] | null} its files, or null if it is not there. */
function listShared(folder) {
  const shared = process.env.SHARED_DIR;
  return shared !== undefined && fs.existsSync(path.join(shared, folder)) ? fs.readdirSync(path.join(shared, folder)) : null;
}

/** @param {string} name @param {string} folder below SHARED_DIR that it needs. @param {string} command */
function sharedCheck(name, folder, command) {
  const skip = `echo 'skipped: ${folder} is not beside this clone (SHARED_DIR says where it is)'`;
  return check(name, listShared(folder) === null ? skip : command);
}

function wholePackageChecks() {
  return [
    ...PACKAGES.map(({ name, command }) => check(name, command)),
    // npm builds everything in a clone of its own for this.
    check('installation from git', '.ci/installed "git+file://$PWD#$(git rev-parse HEAD)"'),
  ];
}

/** Each run plays seeds from TEST_SEED on. @param {number} factor multiplies their number. @param {FailedSeed[]} failedSeeds */
function simulations(factor, failedSeeds = []) {
  const range = (/** @type {number} */ seeds) => `--first "$TEST_SEED" --seeds ${seeds * factor}`;
  const replaysOf = (/** @type {string} */ name) =>
    failedSeeds.filter(({ job }) => job === name).map(({ flags, seed }) => `${flags} --seed ${seed}`);
  const metadata = [range(METADATA_SEEDS), ...replaysOf('simulated metadata')].map((flags) => `run.js --minutes 7 ${flags}`);
  return [
    simulation('simulated metadata', ...metadata),
    ...Object.entries(BROKER_SEEDS).map(([name, seedsByFlags]) => {
      const runs = [...Object.entries(seedsByFlags).map(([flags, seeds]) => `${flags} ${range(seeds)}`), ...replaysOf(name)];
      // Shrinking a failure takes minutes. The command that the simulator prints for it does that.
      return simulation(name, `broker/run.js ${runs.map((flags) => `${flags} --shrink 0`).join(' --and ')}`);
    }),
  ];
}

/** @param {string} name @param {string[]} programs with their arguments. They run one after the other. */
function simulation(name, ...programs) {
  const node = `env -u NODE_EXTRA_CA_CERTS node ${SIMULATOR_FLAGS}`;
  return check(name, programs.map((program) => `${node} ${SIMULATOR}/${program}`).join('; '), 'spare');
}

module.exports = { check, furtherCtlOverHttps, listChecks, simulation, simulations, wholePackageChecks };
