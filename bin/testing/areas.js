// @ts-check
'use strict';

/*
  Says which slow jobs a changed file concerns. Imports cannot say it, because nearly every slow test starts a whole broker, which imports
  everything. So a folder concerns the tests that mirror it, and the jobs that the table adds. test/tidy.test.ts checks that both cover all.
*/

const PACKAGES = ['npm package', 'container image', 'Debian package', 'Helm chart and operator'];
const STORED_DATA = ['test/durability/', 'test/cluster/damage/', 'test/cluster/old-data', 'stored data'];
const CLUSTER = ['test/cluster/', 'test/simulation/', 'rolling upgrade'];

/** The beginnings of the names of further jobs, by the beginning of a path. @type {Readonly<Record<string, readonly string[]>>} */
const AREAS = {
  '.ci/': PACKAGES,
  'README.md': ['test/docs/'],
  'bin/': [...PACKAGES, 'test/launcher/server-process', 'test/library/'],
  'config/': ['test/docs/'],
  'deploy/': PACKAGES,
  'deploy/debian/': ['Debian package'],
  'deploy/helm/': ['Helm chart and operator'],
  'deploy/operator/': ['Helm chart and operator'],
  'native-bindings/': ['test/transport/', 'test/storage/', 'test/resilience/'],
  package: PACKAGES,
  'src/admin/': ['test/dashboard/', 'test/runtime/operations/operators/', 'robust-ctl over HTTPS'],
  'src/base/': ['test/resilience/'],
  'src/broker/': ['test/clients/', 'test/resilience/', 'test/durability/', 'test/simulation/', 'MQTT conformance'],
  'src/broker/queues/': ['test/protocols/amqp/', 'test/protocols/rocketmq/', 'test/durability/shares/'],
  'src/clients/': ['test/bench/', 'test/connectors/kafka/'],
  'src/connectors/': ['test/runtime/operations/operators/connectors/', 'test/rules/', 'test/cluster/sources'],
  'src/ctl.ts': ['test/launcher/'],
  'src/early.ts': ['test/launcher/'],
  'src/journal/': STORED_DATA,
  'src/journal/replication/': CLUSTER,
  'src/journal/split/': CLUSTER,
  'src/launcher/': ['test/docs/', 'robust-ctl over HTTPS'],
  'src/main.ts': ['test/launcher/'],
  'src/metadata/': [...CLUSTER, 'test/durability/formats', 'stored data'],
  'src/native/': ['test/transport/'],
  'src/protocols/amqp/': ['test/durability/amqp/', 'test/admin/amqp/', 'test/cluster/amqp-'],
  'src/protocols/kafka/': ['test/durability/shares/', 'test/cluster/kafka-'],
  'src/protocols/mqtt/': ['test/clients/', 'test/resilience/', 'MQTT conformance'],
  'src/protocols/rocketmq/': ['test/durability/rocketmq/', 'test/cluster/rocketmq-'],
  'src/raft/': CLUSTER,
  'src/ring/': ['test/resilience/'],
  'src/runtime/': CLUSTER,
  'src/runtime/operations/backup/': ['test/durability/backup/'],
  'src/runtime/cluster/formation/': ['container image', 'Helm chart and operator'],
  'src/runtime/operations/restore/': ['test/durability/backup/', 'test/durability/restore', 'test/cluster/restore'],
  'src/settings/': ['test/resilience/live/', 'test/docs/'],
  'src/storage/': STORED_DATA,
  'src/telemetry/': ['test/runtime/operations/watch/', 'test/docs/monitoring'],
  'src/transport/': ['test/runtime/core/tls/', 'test/resilience/', 'MQTT conformance on node:net'],
  'src/wire/': ['test/protocols/'],
  'test/harness/': ['test/durability/', 'test/cluster/'],
  'workers/': ['test/runtime/', 'test/resilience/'],
};

/**
 * Returns the folders of tests that mirror a file's folder and those above it, nearest first. Protocols do not concern each other.
 * @param {string} file
 */
function mirrorsOf(file) {
  const folders = file.replace(/^(src|test)\//, '').split('/');
  const paths = folders.slice(1).map((_, at) => `test/${folders.slice(0, at + 1).join('/')}/`);
  return paths.filter((path, at) => path !== 'test/protocols/' || at === paths.length - 1).reverse();
}

/**
 * @param {string} file a path from the root.
 * @param {readonly string[]} names of slow test files and checks.
 * @returns {{ near: string[], far: string[] }} `near` has the nearest mirror that has jobs, or else the most specific row of the table.
 */
function jobsOfFile(file, names) {
  if (file.endsWith('.md') && !/^(docs\/|examples\/|README\.md$)/.test(file)) return { near: [], far: [] };
  const rows = Object.keys(AREAS).filter((area) => file.startsWith(area));
  const groups = [...mirrorsOf(file).map((mirror) => [mirror]), ...rows.sort((a, b) => b.length - a.length).map((area) => AREAS[area])];
  const found = groups.map((starts) => names.filter((name) => starts.some((start) => name.startsWith(start))));
  const [near = [], ...far] = found.filter((jobs) => jobs.length > 0);
  return { near, far: far.flat() };
}

module.exports = { AREAS, jobsOfFile };
