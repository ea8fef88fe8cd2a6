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
const SLOW = [
  'test/admin/amqp/management-guards.test.ts',
  'test/admin/amqp/management.test.ts',
  'test/admin/fuzz.test.ts',
  'test/auth/acl-matrix.test.ts',
  'test/auth/entries.test.ts',
  'test/auth/operations.test.ts',
  'test/schemas/formats/fuzz.test.ts',
  'test/schemas/whole-broker.test.ts',
  'test/bench/amqp.test.ts',
  'test/bench/kafka.test.ts',
  'test/bench/rocketmq.test.ts',
  'test/bench/growth.test.ts',
  'test/bench/macro.test.ts',
  'test/broker/cursors/lives.test.ts',
  'test/broker/cursors/other-streams.test.ts',
  'test/broker/intake/kills.test.ts',
  'test/broker/intake/mqtt-schemas.test.ts',
  'test/broker/intake/origins.test.ts',
  'test/broker/intake/record-schemas.test.ts',
  'test/broker/pushes/live-pushes.test.ts',
  'test/runtime/operators/connectors/commands.test.ts',
  'test/runtime/operators/connectors/from-settings.test.ts',
  'test/runtime/operators/connectors/secrets.test.ts',
  'test/runtime/operators/connectors/tenants.test.ts',
  'test/broker/queues/kills.test.ts',
  'test/protocols/amqp/topology/store.test.ts',
  'test/protocols/amqp/crossing/kills.test.ts',
  'test/protocols/amqp/crossing/delays.test.ts',
  'test/protocols/amqp/crossing/rights.test.ts',
  'test/protocols/amqp/crossing/streams.test.ts',
  'test/protocols/amqp/crossing/topics.test.ts',
  'test/durability/backup/commands.test.ts',
  'test/durability/backup/under-load.test.ts',
  'test/rules/fuzz.test.ts',
  'test/rules/real-sinks.test.ts',
  'test/connectors/delivery/republish.test.ts',
  'test/connectors/delivery/sinks.test.ts',
  'test/connectors/delivery/threads.test.ts',
  'test/clients/bridge.test.ts',
  'test/clients/events.test.ts',
  'test/clients/long-texts.test.ts',
  'test/clients/message-order.test.ts',
  'test/connectors/cassandra/real-cassandra.test.ts',
  'test/connectors/mongodb/real-mongodb.test.ts',
  'test/connectors/mysql/real-mysql.test.ts',
  'test/connectors/postgresql/real-postgresql.test.ts',
  'test/connectors/redis/real-redis.test.ts',
  'test/connectors/suite/all-sinks.test.ts',
  'test/cluster/amqp-leaders.test.ts',
  'test/cluster/amqp-operators.test.ts',
  'test/cluster/bootstrap.test.ts',
  'test/cluster/damage/damage.test.ts',
  'test/cluster/damage/single-node.test.ts',
  'test/cluster/demo.test.ts',
  'test/cluster/discovery.test.ts',
  'test/cluster/encryption.test.ts',
  'test/cluster/faults/crashes.test.ts',
  'test/cluster/faults/direct.test.ts',
  'test/cluster/faults/membership.test.ts',
  'test/cluster/faults/partitions.test.ts',
  'test/cluster/faults/session-races.test.ts',
  'test/cluster/faults/tiering-kills.test.ts',
  'test/cluster/forming.test.ts',
  'test/cluster/intake.test.ts',
  'test/cluster/kafka-leaving.test.ts',
  'test/cluster/operators.test.ts',
  'test/cluster/old-data.test.ts',
  'test/cluster/outage.test.ts',
  'test/cluster/restore.test.ts',
  'test/cluster/rocketmq-leaders.test.ts',
  'test/cluster/sources.test.ts',
  'test/connectors/kafka/kafka.test.ts',
  'test/connectors/kafka/leaders.test.ts',
  'test/connectors/messaging/sources.test.ts',
  'test/connectors/rabbitmq/rabbitmq.test.ts',
  'test/dashboard/behind-a-proxy.test.ts',
  'test/dashboard/by-keyboard.test.ts',
  'test/dashboard/clients.test.ts',
  'test/dashboard/cluster.test.ts',
  'test/dashboard/connectors.test.ts',
  'test/dashboard/every-page.test.ts',
  'test/dashboard/in-browser.test.ts',
  'test/dashboard/overview.test.ts',
  'test/dashboard/queues.test.ts',
  'test/dashboard/same-numbers.test.ts',
  'test/dashboard/strange-texts.test.ts',
  'test/dashboard/streams.test.ts',
  'test/runtime/operators/connectors/watching.test.ts',
  'test/docs/commands.test.ts',
  'test/docs/monitoring.test.ts',
  'test/durability/abandoned-connect.test.ts',
  'test/durability/amqp/crashes.test.ts',
  'test/durability/between-groups.test.ts',
  'test/durability/direct.test.ts',
  'test/durability/faults/losses.test.ts',
  'test/durability/formats.test.ts',
  'test/durability/full-disk.test.ts',
  'test/durability/full-lane.test.ts',
  'test/durability/kill-loop.test.ts',
  'test/durability/lane-groups.test.ts',
  'test/durability/mixed-crashes.test.ts',
  'test/durability/power-cut.test.ts',
  'test/durability/restore.test.ts',
  'test/durability/rocketmq/crashes.test.ts',
  'test/durability/tiering-faults.test.ts',
  'test/durability/tiering.test.ts',
  'test/durability/wills.test.ts',
  'test/launcher/ctl-storage.test.ts',
  'test/launcher/ctl-tier.test.ts',
  'test/launcher/ctl-all-protocols.test.ts',
  'test/launcher/ctl-amqp.test.ts',
  'test/launcher/ctl-users.test.ts',
  'test/launcher/ctl/import/into-broker.test.ts',
  'test/launcher/ctl/import/real-mosquitto.test.ts',
  'test/protocols/amqp/access/login.test.ts',
  'test/protocols/amqp/access/management.test.ts',
  'test/protocols/amqp/access/permissions.test.ts',
  'test/protocols/amqp/histories.test.ts',
  'test/protocols/amqp/standard/connection.test.ts',
  'test/protocols/amqp/standard/conversion.test.ts',
  'test/protocols/amqp/standard/filters.test.ts',
  'test/protocols/amqp/standard/fuzz.test.ts',
  'test/protocols/amqp/standard/links.test.ts',
  'test/protocols/amqp/standard/management.test.ts',
  'test/protocols/amqp/standard/messaging.test.ts',
  'test/protocols/amqp/classic/connection.test.ts',
  'test/protocols/amqp/classic/consuming.test.ts',
  'test/protocols/amqp/classic/fuzz.test.ts',
  'test/protocols/amqp/classic/publishing.test.ts',
  'test/protocols/kafka/crossing-faults.test.ts',
  'test/protocols/kafka/crossing-records.test.ts',
  'test/protocols/kafka/fuzz.test.ts',
  'test/protocols/kafka/kill-loop.test.ts',
  'test/protocols/kafka/request-limits.test.ts',
  'test/protocols/kafka/soak.test.ts',
  'test/protocols/kafka/topics-after-restart.test.ts',
  'test/protocols/rocketmq/access.test.ts',
  'test/protocols/rocketmq/comparison.test.ts',
  'test/protocols/rocketmq/fuzz.test.ts',
  'test/protocols/rocketmq/grpc.test.ts',
  'test/protocols/rocketmq/remoting.test.ts',
  'test/resilience/descriptors.test.ts',
  'test/resilience/fuzz-network.test.ts',
  'test/resilience/fuzz-sequences.test.ts',
  'test/resilience/live/live-settings.test.ts',
  'test/resilience/many-retained.test.ts',
  'test/resilience/memory-budget.test.ts',
  'test/resilience/shared-shard-death.test.ts',
  'test/resilience/slow-receiver.test.ts',
  'test/resilience/storm.test.ts',
  'test/resilience/successor.test.ts',
  'test/resilience/take-over-race.test.ts',
  'test/runtime/listeners/http-port.test.ts',
  'test/runtime/process-end.test.ts',
  'test/storage/objects/manual.test.ts',
  'test/launcher/server-process.test.ts',
  'test/runtime/replacement.test.ts',
  'test/runtime/storage/storage-node.test.ts',
  'test/runtime/tls/tls-keys.test.ts',
  'test/runtime/tls/tls-node.test.ts',
  'test/runtime/watch/listener-samples.test.ts',
  'test/simulation/broker/cluster/cluster.test.ts',
  'test/simulation/broker/damage/damage.test.ts',
  'test/simulation/broker/seeds.test.ts',
  'test/simulation/broker/store/tiers.test.ts',
  'test/storage/objects/engines.test.ts',
  'test/storage/objects/faulty-proxy.test.ts',
];
/** These run up to five brokers under load for minutes, or add network interfaces. They come last, one at a time, with nothing beside them. */
const ALONE = SLOW.filter((test) => test.startsWith('test/cluster/faults/') || test === 'test/cluster/outage.test.ts');
/** Each of these takes minutes, which would bring a shared process near its time limit. They have their own processes and start first. */
const UNSHARED = ['test/connectors/suite/all-sinks.test.ts', 'test/dashboard/every-page.test.ts'];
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
  const leftOut = SLOW.filter((test) => reached.includes(test) && !named.includes(test));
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
  const tests = chosen.filter((test) => !ALONE.includes(test) && !UNSHARED.includes(test));
  const unshared = chosen.filter((test) => UNSHARED.includes(test)).map((test) => [test]);
  const alone = chosen.filter((test) => ALONE.includes(test)).map((test) => [test]);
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
  return test.slice('test/'.length, -'.test.ts'.length);
}

module.exports = { chooseTests, planJobs };
