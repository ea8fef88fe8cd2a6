import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { AMQP_QUEUE_DECLARE } from '../../src/admin/questions/amqp-queues.js';
import { TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import { STREAM_CREATE, STREAM_SHOW } from '../../src/admin/questions/streams.js';
import { diskOf } from '../../src/runtime/core/data-directory/free-space.js';
import type { RunningNode } from '../../src/runtime/main/node.js';
import { ClusterSamples } from '../../src/runtime/operations/watch/cluster-samples.js';
import { connectorSamples } from '../../src/runtime/operations/watch/connector-samples.js';
import { storeSamples, tieringSamples } from '../../src/runtime/operations/watch/store-samples.js';
import { firstStatus } from '../../src/runtime/serving/storage/status.js';
import { WITH_AMQP } from '../protocols/amqp/connections.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { eventually } from '../resilience/deadline.js';
import { FakeClusterViews } from '../runtime/fake-cluster-view.js';
import { listenerOf } from '../runtime/listener-rig.js';
import { askOf, beginTransaction, commitOffsets, produceAged } from '../runtime/operations/operators/answers/consumer-rig.js';
import { busyShareGroup } from '../runtime/operations/operators/answers/share-rig.js';
import { connectorReport } from '../runtime/operations/watch/connector-report.js';
import { tieredSummary } from '../runtime/serving/storage/tiered-summary.js';
import { sharedNode } from '../runtime/shared-node.js';
import { ROOT } from './pages.js';

/* The example files in config/monitoring and the table of metrics in the manual, against what a broker serves. */

interface Sample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Labels that Prometheus adds. */
const TARGET_LABELS: readonly string[] = ['instance', 'job'];

let node: RunningNode;
let client: KafkaClient;
let samples: Sample[] = [];

before(async () => {
  const listeners = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'http.enabled=true', 'mqtt.tls.enabled=true', ...WITH_AMQP];
  node = await sharedNode('node.id=monitoring', 'alarms.hold=0s', 'alarms.disk_free_low=1024TiB', ...listeners);
  client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
  await askOf(node, TENANTS.put, { name: 'plant', quotas: { connections: 10, streams: 4 } });
  await askOf(node, STREAM_CREATE, { name: 'readings', tenant: 'plant', partitions: 1 });
  await askOf(node, STREAM_CREATE, { name: 'payments', partitions: 4 });
  for (const partition of [0, 1, 2, 3]) await produceAged(client, 'payments', partition, 3);
  await commitOffsets(client, 'ledger', 'payments', [1]);
  await beginTransaction(client, 'payment-service', 'payments', [1, 2]);
  await askOf(node, AMQP_QUEUE_DECLARE, { name: 'jobs' });
  // A scrape does not wait long for the shards, so a first one on a busy machine may lack their samples.
  const awaited = ['robustmq_kafka_group_lag', 'robustmq_stream_bytes', 'robustmq_tenant_usage', 'robustmq_kafka_open_transactions'];
  awaited.push('robustmq_amqp_queue_consumers', 'robustmq_consumer_lag_messages');
  awaited.push('robustmq_raft_has_leader'); // It comes with the first report of the metadata thread.
  await eventually('the shards have answered and the alarm is raised', async () => {
    samples = await scrape();
    return awaited.every((name) => samplesOf(name).length > 0) && valueFor('robustmq_alarms_active', { alarm: 'disk-low' }) === 1;
  });
  // Only a member of a cluster, or a node with a remote store or connectors, serves these.
  const ofMember = new ClusterSamples(new FakeClusterViews().viewOf(1)).samples();
  const ofStore = storeSamples(firstStatus('s3://bucket'));
  const ofTiering = tieringSamples([tieredSummary({})], () => ({ tenant: 'default', name: 'payments' }));
  for (const { name, samples: series } of [...ofMember, ...ofStore, ...ofTiering, ...connectorSamples([connectorReport()])])
    samples.push(...series.map(([labels, value]) => ({ name, labels: { ...labels }, value })));
});
after(() => client.close());

async function scrape(): Promise<Sample[]> {
  const text = await (await fetch(`http://${node.httpAddress}/metrics`)).text();
  return [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name, labels = '', value]) => ({
    name,
    labels: Object.fromEntries([...labels.matchAll(/(\w+)="([^"]*)"/g)].map(([, label, text]) => [label, text])),
    value: Number(value.replace('Inf', 'Infinity')),
  }));
}

function samplesOf(name: string): Sample[] {
  return samples.filter((sample) => sample.name === name);
}

function valueFor(name: string, labels: Readonly<Record<string, string>> = {}): number | undefined {
  return samplesOf(name).find((sample) => Object.entries(labels).every(([label, text]) => sample.labels[label] === text))?.value;
}

function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** Returns the metrics, labels and label values of a query that the broker does not serve. @param text may refer to labels of the result. */
function unknownIn(query: string, text: string): string[] {
  const unknown: string[] = [];
  const labels = new Set(TARGET_LABELS);
  for (const [, name, matchers = ''] of query.matchAll(/\b((?:robustmq|process)_\w+)(?:\{([^}]*)\})?/g)) {
    const served = samplesOf(name);
    if (served.length === 0) unknown.push(name);
    for (const sample of served) for (const label of Object.keys(sample.labels)) labels.add(label);
    for (const [, label, values] of matchers.matchAll(/(\w+)[=!~]+"([^"]*)"/g)) {
      if (TARGET_LABELS.includes(label)) continue;
      for (const value of values.split('|'))
        if (valueFor(name, { [label]: value }) === undefined) unknown.push(`${name} ${label}=${value}`);
    }
  }
  const grouped = [...query.matchAll(/by \(([^)]*)\)/g)].flatMap(([, list]) => list.split(', '));
  const shown = [...text.matchAll(/\{\{(?: \$labels\.)?(\w+)/g)].map(([, label]) => label);
  return [...unknown, ...[...grouped, ...shown].filter((label) => !labels.has(label)).map((label) => `${query}: label ${label}`)];
}

test('monitoring examples: a broker serves every metric, label and label value of the alert rules', () => {
  const rules = read('config/monitoring/alerts.yml').split('- alert: ').slice(1);
  assert.ok(rules.length >= 10);
  assert.deepEqual(
    rules.flatMap((rule) => unknownIn(/expr: (.*)/.exec(rule)?.[1] ?? assert.fail(rule), rule)),
    [],
  );
  assert.equal(unknownIn('sum by (colour) (robustmq_none + robustmq_shard_up{shard="9"})', '{{size}}').length, 4, 'the check can fail');
});

test('monitoring examples: a broker serves every metric, label and label value of the Grafana dashboard', () => {
  const panels: { targets?: { expr: string; legendFormat?: string }[] }[] = JSON.parse(read('config/monitoring/grafana.json')).panels;
  const targets = panels.flatMap((panel) => panel.targets ?? []);
  assert.ok(targets.length >= 20);
  assert.deepEqual(
    targets.flatMap(({ expr, legendFormat = '' }) => unknownIn(expr, legendFormat)),
    [],
  );
});

test('monitoring examples: a broker serves every metric in the table of the manual', async (context) => {
  await busyShareGroup(context, node, 'mail');
  await eventually('the share group has samples', async () => {
    const acquired = (await scrape()).filter(({ name }) => name === 'robustmq_kafka_group_acquired');
    samples.push(...acquired);
    return acquired.length > 0;
  });
  const [, table] = read('docs/monitoring.md').split(/^## (?:Metrics|Health checks)$/m);
  const names = [...table.matchAll(/^\| (`.*?`) \|/gm)].flatMap(([, cell]) => cell.replaceAll('`', '').split(', '));
  assert.ok(names.length >= 20);
  assert.deepEqual(
    names.filter((name) => samplesOf(`robustmq_${name}`).length + samplesOf(`robustmq_${name}_count`).length === 0),
    [],
  );
});

test('metrics: streams, tenants, transactions, alarms and the disk have their true values', async () => {
  const payments = { tenant: 'default', stream: 'payments' };
  assert.equal(valueFor('robustmq_stream_records', payments), 16);
  assert.equal(valueFor('robustmq_stream_bytes', payments), (await askOf(node, STREAM_SHOW, { name: 'payments' })).bytes);
  assert.equal(valueFor('robustmq_stream_records', { tenant: 'plant', stream: 'readings' }), 0);

  assert.equal(valueFor('robustmq_tenant_usage', { tenant: 'plant', resource: 'streams' }), 2, 'with its stream mqtt');
  assert.equal(valueFor('robustmq_tenant_quota', { tenant: 'plant', resource: 'streams' }), 4);
  assert.equal(valueFor('robustmq_tenant_usage', { tenant: 'default', resource: 'connections' }), 1);
  assert.equal(valueFor('robustmq_tenant_quota', { tenant: 'default' }), undefined, 'no quota gives no series to divide by');

  assert.equal(valueFor('robustmq_kafka_open_transactions', { tenant: 'default' }), 1);
  assert.equal(valueFor('robustmq_kafka_open_transactions', { tenant: 'plant' }), 0);
  const age = valueFor('robustmq_kafka_oldest_transaction_seconds', { tenant: 'default' }) ?? 0;
  assert.ok(age > 0 && age < 600, String(age));

  assert.equal(valueFor('robustmq_alarms_active', { alarm: 'disk-full' }), 0);
  const [free = 0, used = 0, total] = ['free', 'used', 'total'].map((part) => valueFor(`robustmq_disk_${part}_bytes`));
  assert.deepEqual([free + used, total], [total, diskOf(tmpdir())?.totalBytes]);
});
