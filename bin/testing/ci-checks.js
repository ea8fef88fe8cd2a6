// @ts-check
'use strict';

/* The checks that .ci/run puts into one queue with the test files. It sets the variables that their commands use. */

const fs = require('node:fs');
const path = require('node:path');

/** @typedef {import('./pool.js').Job} Job */

const TLS_TESTS = '--test --test-concurrency=1 --test-reporter=dot dist/test/transport/{tls/*,native-stream-edges}.test.js';
/** The tests of robust-ctl that use a broker. */
const CTL_TESTS = [
  'clients/robust-ctl',
  ...['all-protocols', 'amqp', 'storage', 'tier', 'users'].map((name) => `launcher/ctl-${name}`),
  'ctl/import/into-broker',
  'operators/connectors/commands',
  'backup/commands',
];
/** The checks of the packages, each with the variable that shortens it. */
const PACKAGES = [
  { name: 'npm package', command: '.ci/installed', short: 'SHORT=1' },
  { name: 'container image', command: '.ci/image', short: 'SHORT=1' },
  { name: 'Debian package', command: '.ci/debian', short: 'SHORT=1' },
  { name: 'Helm chart and operator', command: '.ci/kubernetes', short: 'SCENARIO=validation,lease,options' },
];
/** The flags of the broker's simulator, each with the number of seeds that the gate and the full run play. */
const FEATURE_SEEDS = { '--tiers behind,direct': 1, '--queues': 2, '--topology': 1, '--crossing': 1, '--rocketmq': 1, '--connectors': 1 };
const BROKER_SEEDS = {
  '': 25,
  '--nodes 3': 8,
  '--damage': 8,
  '--damage --splits': 8,
  '--nodes 3 --splits': 2,
  '--shares --nodes 3': 1,
  ...FEATURE_SEEDS,
  ...Object.fromEntries(Object.entries(FEATURE_SEEDS).map(([flags, seeds]) => [`${flags} --nodes 3`, seeds])),
};
const METADATA_SEEDS = 8;
const SIMULATOR = 'dist/test/simulation';
/** Much of a simulation's code runs too rarely to repay an early optimization. Later versions of V8 do not have this flag. */
const LATE_OPTIMIZATION = process.versions.node.startsWith('20.') ? '--interrupt-budget=400000' : '';
const SIMULATOR_FLAGS = '--single-threaded-gc --min-semi-space-size=32 --max-semi-space-size=32';

/** @param {string} name @param {string} command for bash, in the root of the clone. @param {Job['load']} load @returns {Job} */
function check(name, command, load = 'heavy') {
  return { name, command, load, files: [] };
}

/** Returns the checks of the full run. */
function listChecks() {
  return [
    ...protocolChecks(),
    check('robust-ctl over HTTPS', `CTL_REMOTE=1 node bin/test.js ${CTL_TESTS.join(' ')}`),
    ...compatibilityChecks(),
    ...PACKAGES.map(({ name, command, short }) => check(`${name} (short)`, `${short} ${command}`)),
    ...simulations(1),
  ];
}

function protocolChecks() {
  return [
    check('MQTT conformance on one shard', 'CONFORMANCE_SHARDS=1 node bin/test.js mqtt/conformance'),
    check('MQTT conformance on node:net', 'CONFORMANCE_TRANSPORT=node node bin/test.js mqtt/conformance'),
    check('TLS on Node.js 22', `"$NODEJS_22" ${TLS_TESTS}`),
    check('TLS on Node.js 24', `"$NODEJS_24" ${TLS_TESTS}`),
    // The vectors and Debian's clients have short, fixed deadlines.
    check('MQTT clients and vectors', '.ci/mqtt-clients', 'alone'),
    ...['kafka-vectors', 'amqp-vectors', 'raft-vectors'].map((name) =>
      sharedCheck(name, name, `node bin/${name}.js "$SHARED_DIR/${name}"`),
    ),
  ];
}

function compatibilityChecks() {
  // These scripts use fixed ports, so each gets a network of its own. They start Node often, and need no extra certificates.
  const python = `env -u NODE_EXTRA_CA_CERTS unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$CLIENTS_PYTHON" -B`;
  const stored = '"$SHARED_DIR"/stored-data';
  const released = '"$SHARED_DIR"/interface';
  const upgradeFrom = (/** @type {string} */ variable) =>
    `if [[ -z \${${variable}:-} ]]; then echo 'skipped: the released commit is not in this clone'; ` +
    `else ${python} ${stored}/rolling-upgrade.py "$${variable}" .; fi`;
  const archives = (listShared('stored-data') ?? []).filter((file) => /^format-[\w-]+\.tar\.xz$/.test(file)).sort();
  return [
    sharedCheck('released interface', 'interface', `${python} ${released}/interface.py check . ${released}/released.json`),
    ...archives.map((file) =>
      check(`stored data: ${path.basename(file, '.tar.xz')}`, `${python} ${stored}/old-data.py check . ${stored}/${file}`),
    ),
    ...(archives.length > 0 ? [] : [sharedCheck('stored data', 'stored-data', `echo 'stored-data has no archive'; exit 1`)]),
    sharedCheck('rolling upgrade from the latest release', 'stored-data', upgradeFrom('CLUSTER_OLD_BUILD')),
    sharedCheck('rolling upgrade from the release before', 'stored-data', upgradeFrom('CLUSTER_OLDER_BUILD')),
  ];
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

/** Each job plays seeds from TEST_SEED on. SIMULATED_SEEDS overrides their number. @param {number} factor multiplies that number. */
function simulations(factor) {
  const range = (/** @type {number} */ seeds) => `--first "$TEST_SEED" --seeds "\${SIMULATED_SEEDS:-${seeds * factor}}"`;
  return [
    simulation('simulated metadata', `run.js --minutes 7 ${range(METADATA_SEEDS)}`),
    ...Object.entries(BROKER_SEEDS).map(([flags, seeds]) =>
      simulation(`simulated brokers ${flags}`.trim(), `broker/run.js ${flags} ${range(seeds)}`),
    ),
  ];
}

/** @param {string} name @param {string} program with its arguments. */
function simulation(name, program) {
  return check(name, `env -u NODE_EXTRA_CA_CERTS node ${SIMULATOR_FLAGS} ${LATE_OPTIMIZATION} ${SIMULATOR}/${program}`, 'spare');
}

module.exports = { check, listChecks, simulation, simulations, wholePackageChecks };
