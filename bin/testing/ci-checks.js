// @ts-check
'use strict';

/* The checks that .ci/run puts into one queue with the test files. It sets the variables that their commands use. */

const fs = require('node:fs');
const path = require('node:path');
const { pathToFileURL } = require('node:url');
const { DIST } = require('../build.js');

/**
 * @typedef {object} Check
 * @property {string} name
 * @property {string} command for bash, in the root of the clone.
 * @property {import('./pool.js').Load} load
 * @property {string[]} [inputs] files and folders. A check that has passed with the same inputs is not repeated.
 * @property {string} [shortCommand] runs in its place then.
 */

const PACKAGING = ['deploy', 'bin', ':!bin/test*', 'native-bindings', 'package.json', 'package-lock.json'];
const FORMATION = 'src/runtime/formation';
const TLS_TESTS = '--test --test-concurrency=1 --test-reporter=dot dist/test/transport/{tls/*,native-stream-edges}.test.js';
/** The tests of robust-ctl that use a broker. */
const CTL_TESTS = [
  'clients/robust-ctl',
  ...['all-protocols', 'amqp', 'storage', 'tier', 'users'].map((name) => `launcher/ctl-${name}`),
  'ctl/import/into-broker',
  'operators/connectors/commands',
  'backup/commands',
];
const SIMULATOR = 'dist/test/simulation';
/** Much of a simulation's code runs too rarely to repay an early optimization. Later versions of V8 do not have this flag. */
const LATE_OPTIMIZATION = process.versions.node.startsWith('20.') ? '--interrupt-budget=400000' : '';
const SIMULATOR_FLAGS = '--single-threaded-gc --min-semi-space-size=32 --max-semi-space-size=32';

/** @returns {Promise<Check[]>} */
async function listChecks() {
  return [
    ...protocolChecks(),
    { name: 'robust-ctl over HTTPS', command: `CTL_REMOTE=1 node bin/test.js ${CTL_TESTS.join(' ')}`, load: 'heavy' },
    ...compatibilityChecks(),
    ...packageChecks(),
    gitInstallation(),
    ...simulations(),
    ...(await plantedBugs()),
    ...releaseChecks(),
  ];
}

/** @returns {Check[]} */
function protocolChecks() {
  return [
    { name: 'MQTT conformance on one shard', command: 'CONFORMANCE_SHARDS=1 node bin/test.js mqtt/conformance', load: 'heavy' },
    { name: 'MQTT conformance on node:net', command: 'CONFORMANCE_TRANSPORT=node node bin/test.js mqtt/conformance', load: 'heavy' },
    { name: 'TLS on Node.js 22', command: `"$NODEJS_22" ${TLS_TESTS}`, load: 'heavy' },
    { name: 'TLS on Node.js 24', command: `"$NODEJS_24" ${TLS_TESTS}`, load: 'heavy' },
    // The vectors and Debian's clients have short, fixed deadlines.
    { name: 'MQTT clients and vectors', command: '.ci/mqtt-clients', load: 'alone' },
    ...['kafka-vectors', 'amqp-vectors', 'raft-vectors'].map((name) =>
      sharedCheck(name, name, `node bin/${name}.js "$SHARED_DIR/${name}"`),
    ),
  ];
}

/** @returns {Check[]} */
function compatibilityChecks() {
  // These scripts use fixed ports, so each gets a network of its own. They start Node often, and need no extra certificates.
  const python = `env -u NODE_EXTRA_CA_CERTS unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$CLIENTS_PYTHON" -B`;
  const stored = '"$SHARED_DIR"/stored-data';
  const released = '"$SHARED_DIR"/interface';
  const upgrade = process.env.CLUSTER_OLD_BUILD
    ? `${python} ${stored}/rolling-upgrade.py "$CLUSTER_OLD_BUILD" .`
    : `echo 'skipped: the released commit is not in this clone'`;
  return [
    sharedCheck('released interface', 'interface', `${python} ${released}/interface.py check . ${released}/released.json`),
    sharedCheck('stored data', 'stored-data', `for file in ${stored}/*.tar.xz; do ${python} ${stored}/old-data.py check . "$file"; done`),
    sharedCheck('rolling upgrade', 'stored-data', upgrade),
  ];
}

/** @param {string} name @param {string} folder below SHARED_DIR that it needs. @param {string} command @returns {Check} */
function sharedCheck(name, folder, command) {
  const shared = process.env.SHARED_DIR;
  const isThere = shared !== undefined && fs.existsSync(path.join(shared, folder));
  const skip = `echo 'skipped: ${folder} is not beside this clone (SHARED_DIR says where it is)'`;
  return { name, command: isThere ? command : skip, load: 'heavy' };
}

/** @returns {Check[]} */
function packageChecks() {
  return [
    { name: 'npm package', command: '.ci/installed', short: 'SHORT=1', inputs: ['.ci/platforms'] },
    { name: 'container image', command: '.ci/image', short: 'SHORT=1', inputs: [FORMATION] },
    { name: 'Debian package', command: '.ci/debian', short: 'SHORT=1', inputs: [] },
    { name: 'Helm chart and operator', command: '.ci/kubernetes', short: 'SCENARIO=validation,lease,options', inputs: [FORMATION] },
  ].map(({ name, command, short, inputs }) => ({
    name,
    command,
    load: 'heavy',
    inputs: [command, ...PACKAGING, ...inputs],
    shortCommand: `${short} ${command}`,
  }));
}

/** npm builds everything in a clone of its own for this. @returns {Check} */
function gitInstallation() {
  const inputs = ['.ci/installed', '.ci/library', 'src/library', ...PACKAGING];
  return { name: 'installation from git', command: '.ci/installed "git+file://$PWD#$(git rev-parse HEAD)"', load: 'heavy', inputs };
}

/** @returns {Check[]} */
function simulations() {
  const features = [
    ['--tiers behind,direct', 'SIMULATED_TIER_SEEDS'],
    ['--queues', 'SIMULATED_QUEUE_SEEDS'],
    ...['--topology', '--crossing', '--rocketmq', '--connectors'].map((flag) => [flag, 'SIMULATED_PROTOCOL_SEEDS']),
  ];
  const brokers = [
    ['', 'SIMULATED_BROKERS'],
    ['--nodes 3', 'SIMULATED_NODE_SEEDS'],
    ['--damage', 'SIMULATED_DAMAGE_SEEDS'],
    ['--damage --splits', 'SIMULATED_DAMAGE_SEEDS'],
    ['--nodes 3 --splits', 'SIMULATED_QUEUE_SEEDS'],
    ['--shares --nodes 3', 'SIMULATED_PROTOCOL_SEEDS'],
    ...features,
    ...features.map(([flags, seeds]) => [`${flags} --nodes 3`, seeds]),
  ];
  return [
    simulation('simulated metadata', 'run.js --seeds "$SIMULATED_CLUSTERS" --minutes 7'),
    ...brokers.map(([flags, seeds]) => simulation(`simulated brokers ${flags}`.trim(), `broker/run.js ${flags} --seeds "$${seeds}"`)),
  ];
}

/** @param {string} name @param {string} program with its arguments. @returns {Check} */
function simulation(name, program) {
  const command = `env -u NODE_EXTRA_CA_CERTS node ${SIMULATOR_FLAGS} ${LATE_OPTIMIZATION} ${SIMULATOR}/${program}`;
  return { name, command, load: 'spare' };
}

/** These check the simulators, so their inputs are the simulators and the files with the bugs. @returns {Promise<Check[]>} */
async function plantedBugs() {
  const load = (/** @type {string} */ file) => import(pathToFileURL(path.join(DIST, 'test/simulation', file)).href);
  const { MUTANTS } = await load('mutants.js');
  const { HUNTS } = await load('broker/hunts.js');
  /** @param {string} name @param {string} program @param {{ file: string }[]} mutants */
  const hunt = (name, program, mutants) => ({
    ...simulation(`planted bugs: ${name}`, program),
    inputs: ['test/simulation', ...mutants.map(({ file }) => file.replace(/\.js$/, '.ts'))],
  });
  return [
    hunt('metadata', process.env.CI_RELEASE ? 'find-mutants.js' : 'find-mutants.js --known', MUTANTS),
    ...Object.keys(HUNTS).map((name) => hunt(name, `broker/hunt.js --${name}`, HUNTS[name].mutants)),
  ];
}

/** @returns {Check[]} */
function releaseChecks() {
  if (!process.env.CI_RELEASE) return [];
  return [
    { name: 'clients in other languages', command: 'npm run interop', load: 'alone' },
    { name: 'sanitizers', command: 'npm run test:sanitize', load: 'alone' },
  ];
}

module.exports = { listChecks };
