// @ts-check
'use strict';

/* The parts of `.ci/run --long PART`. They have the checks and the sizes for which the gate and the full run have no time. */

const { check, furtherCtlOverHttps, simulation, simulations, wholePackageChecks } = require('./ci-checks.js');
const { jobOfTest } = require('./plan.js');

/** @typedef {import('./pool.js').Job} Job */

/** The keys of HUNTS in test/simulation/broker/hunts.ts. A plan is made before the build, and cannot import them. */
const HUNTS = [
  'broker',
  'cluster',
  'damage',
  'splits',
  'tiering',
  'queues',
  'topology',
  'connectors',
  'crossing',
  'shares',
  'rocketmq',
  'history',
  'room',
  'ledger',
];
const SEEDS_FACTOR = 4;

/** @param {Record<string, Record<string, string | number>>} sizes the variables of each test, by its path below `test`. @returns {Job[]} */
function testsWith(sizes) {
  return Object.entries(sizes).map(([test, variables]) => ({
    ...jobOfTest(`test/${test}.test.ts`),
    environment: Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, String(value)])),
  }));
}

/**
 * A part that repeats plays its jobs again with new seeds, until its time ends.
 * @type {Record<string, { jobs: () => Job[], repeats?: true, limitMs?: number, showsOutput?: true }>}
 */
const LONG_PARTS = {
  packages: { jobs: wholePackageChecks },
  planted: {
    showsOutput: true,
    jobs: () => [
      simulation('planted bugs: metadata', 'find-mutants.js'),
      ...HUNTS.map((name) => simulation(`planted bugs: ${name}`, `broker/hunt.js --${name}`)),
    ],
  },
  sanitizers: { jobs: () => [check('sanitizers', 'npm run test:sanitize', 'alone')] },
  interop: { jobs: () => [check('clients in other languages', 'npm run interop', 'alone')] },
  rehearsal: {
    showsOutput: true,
    limitMs: 45 * 60_000,
    jobs: () => [check('rehearsal', '.ci/rehearsal "${CLUSTER_OLD_BUILD:-}" "$CLIENTS_PYTHON" "$ROCKETMQ_JARS"', 'alone')],
  },
  churn: {
    showsOutput: true,
    limitMs: 70 * 60_000,
    jobs: () => [check('an hour of churn', 'node dist/test/churn/run.js "$CLIENTS_PYTHON"', 'alone')],
  },
  seeds: {
    repeats: true,
    jobs: () => [
      ...simulations(SEEDS_FACTOR),
      ...testsWith({
        'broker/topics/cursors/lives.slow': { LIVES: 60 },
        'broker/topics/shared/shared-queues': { SHARED_SEEDS: 200 },
        'connectors/delivery/upsert-model.slow': { UPSERT_HISTORIES: 10 },
        'dashboard/strange-texts.slow': { STRANGE_TEXTS: 2000 },
        'durability/faults/corruption': { FLIPS: 60 },
        'durability/faults/flush': { JOURNAL_LIVES: 24 },
        'journal/batch/fuzz.slow': { FUZZ_SECONDS: 10 },
        'journal/direct/direct': { TIERING_SEEDS: 50 },
        'journal/log/compacted-transactions': { COMPACTION_HISTORIES: 100 },
        'journal/log/lives': { FUZZ_SECONDS: 20 },
        'journal/state/model': { FUZZ_SECONDS: 10 },
        'journal/tiering/tiering': { TIERING_SEEDS: 50 },
        'metadata/catalogue/command-codec': { CODEC_ROUNDS: 20_000 },
        'protocols/amqp/classic/fuzz.slow': { AMQP_FUZZ_FRAMES: 10_000 },
        'protocols/amqp/standard/fuzz.slow': { AMQP_FUZZ_FRAMES: 10_000 },
        'protocols/kafka/codec': { CODEC_ROUNDS: 20_000 },
        'protocols/kafka/fuzz.slow': { KAFKA_FUZZ_REQUESTS: 50_000 },
        'protocols/mqtt/fuzz-decoder.slow': { FUZZ_INPUTS: 1_000_000 },
        'protocols/rocketmq/fuzz.slow': { ROCKETMQ_FUZZ_FRAMES: 30_000 },
        'raft/history': { FUZZ_SECONDS: 20 },
        'resilience/fuzz-network.slow': { FUZZ_SECONDS: 10 },
        'resilience/fuzz-sequences.slow': { FUZZ_SEQUENCES: 2000 },
        'rules/fuzz.slow': { FUZZED_RULES: 20_000 },
        'rules/real-sinks.slow': { RANDOM_RULES: 40 },
        'schemas/formats/fuzz.slow': { SCHEMA_FUZZ_RUNS: 600 },
        'storage/lmdb/earlier-commits.slow': { LIVES: 60 },
        'storage/wal/write-ahead-log.slow': { LIVES: 60 },
        'transport/fuzz-cutter.slow': { FUZZ_SECONDS: 5 },
      }),
    ],
  },
  crashes: {
    repeats: true,
    jobs: () =>
      testsWith({
        'broker/queues/kills.slow': { QUEUE_KILLS: 5 },
        'connectors/delivery/republish.slow': { REPUBLISH_MESSAGES: 30_000, REPUBLISH_KILLS: 6 },
        'connectors/suite/all-sinks.slow': { SINK_MESSAGES: 200_000, SINK_BROKER_KILLS: 20, SINK_TARGET_KILLS: 5 },
        'durability/amqp/crashes.slow': { AMQP_KILLS: 10 },
        'durability/backup/under-load.slow': { BACKUPS: 3 },
        'durability/kill-loop.slow': { KILL_CYCLES: 20 },
        'durability/mixed-crashes.slow': { MIXED_KILLS: 10 },
        'durability/power-cut.slow': { POWER_CUTS: 4 },
        'durability/rocketmq/crashes.slow': { ROCKETMQ_KILLS: 10 },
        'durability/shares/kills.slow': { SHARE_KILLS: 6 },
        'protocols/kafka/crossing-faults.slow': { KAFKA_KILLS: 25 },
        'protocols/kafka/kill-loop.slow': { KAFKA_KILLS: 25 },
        'protocols/kafka/soak.slow': { KAFKA_SOAK_SECONDS: 300 },
      }),
  },
  cluster: {
    repeats: true,
    jobs: () =>
      testsWith({
        'cluster/amqp-leaders.slow': { AMQP_LEADER_KILLS: 3 },
        'cluster/faults/crashes.slow': { CLUSTER_LEADER_KILLS: 2, CLUSTER_STOP_SECONDS: 20 },
        'cluster/faults/direct.slow': { CLUSTER_DIRECT_KILLS: 2, CLUSTER_DIRECT_TOTAL_KILLS: 1 },
        'cluster/faults/growth.slow': { TEST_MATRIX: 'all' },
        'cluster/faults/jobs/restart.slow': { ROLLING_RESTARTS: 3 },
        'cluster/faults/partitions.slow': { CLUSTER_CUTS: 2, CLUSTER_ONE_WAY_CUTS: 3 },
        'cluster/faults/session-races.slow': { CLUSTER_RACES: 80 },
        'cluster/faults/tiering-kills.slow': { TIERING_KILL_ROUNDS: 2 },
        'cluster/outage.slow': { CLUSTER_KILLS: 3, CLUSTER_PAUSE_MS: 30_000 },
        'cluster/rocketmq-leaders.slow': { ROCKETMQ_LEADER_KILLS: 3 },
      }),
  },
  matrices: {
    jobs: () => [
      furtherCtlOverHttps(),
      ...testsWith({
        'admin/fuzz.slow': { API_FUZZ_ROUNDS: 1 },
        'auth/acl-matrix.slow': { ACL_MATRIX: 'all' },
        'auth/operations.slow': { TEST_MATRIX: 'all', OPERATIONS_ALL: 1 },
        'clients/long-texts.slow': { LONG_TEXTS: 'all' },
        'cluster/damage/damage.slow': { DAMAGE_MATRIX: 'all' },
        'cluster/full-disks.slow': { TEST_MATRIX: 'all' },
        'cluster/old-data.slow': { CLUSTER_FAULTS: 'full' },
        'dashboard/every-page.slow': { TEST_MATRIX: 'all' },
        'durability/direct.slow': { TIERING_FAULTS: 'all' },
        'durability/faults/missing-segment.slow': { TEST_MATRIX: 'all' },
        'durability/mixed-crashes.slow': { MIXED_PROOF: 1 },
        'durability/tiering-faults.slow': { TIERING_FAULTS: 'all' },
        'launcher/ctl/import/real-mosquitto.slow': { TEST_MATRIX: 'all' },
        'resilience/live/live-settings.slow': { LIVE_SETTINGS: 'all' },
      }),
    ],
  },
};

module.exports = { HUNTS, LONG_PARTS };
