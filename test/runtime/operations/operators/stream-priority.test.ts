import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StreamVersions } from '../../../../src/broker/topics/filters/stream-versions.js';
import { StreamResolver } from '../../../../src/broker/topics/streams/stream-resolver.js';
import { clusterHashOf, topicIdOf } from '../../../../src/broker/topics/streams/topic-id.js';
import { levelOf } from '../../../../src/metadata/feature-level.js';
import { StreamChangeQueue } from '../../../../src/runtime/main/stream-change-queue.js';
import { StreamCatalogue } from '../../../../src/runtime/operations/operators/stream-catalogue.js';
import { STREAM_SCHEMA } from '../../../../src/settings/journal-schema.js';
import { FormingCluster } from '../../cluster/formation/forming-cluster.js';
import { OneCatalogue } from '../../one-catalogue.js';

const SAFETY = STREAM_SCHEMA.parse({ name: 'safety', filters: ['plant/+/alarm'] });
const READINGS = STREAM_SCHEMA.parse({ name: 'readings', filters: ['plant/#'] });
const PLACEMENT = { groupOf: (stream: number): number => stream };

/** Resolves a topic both by its name and by its bytes. */
function homeOf({ all }: StreamCatalogue, topic: string): string | undefined {
  const resolver = new StreamResolver(PLACEMENT, all);
  const stream = resolver.streamOf('default', topic);
  assert.equal(resolver.resolve(topic)?.stream, stream?.id);
  return stream?.name;
}

/** Streams that overlap without a priority, as earlier versions have stored them. */
async function storedOverlap(): Promise<StreamCatalogue> {
  const { streams } = new OneCatalogue();
  await streams.takeSettings([SAFETY, READINGS], true);
  return streams;
}

test('stream priority: a new overlap without one is refused, however it comes about', async () => {
  const { streams } = new OneCatalogue();
  await assert.rejects(
    streams.takeSettings([SAFETY, READINGS]),
    /"readings": the filter "plant\/#" overlaps "plant\/\+\/alarm" of stream "safety"/,
  );
  await streams.create(READINGS);
  for (const name of ['alarms', 'safety']) await assert.rejects(streams.create({ ...SAFETY, name }), /give a higher priority/);
  await assert.rejects(streams.takeSettings([SAFETY]), /overlaps/);
  await streams.create({ ...SAFETY, filters: ['alarms/#', 'alarms/fire'] });
  await assert.rejects(streams.alter('safety', { filters: ['+/1'] }), /overlaps/);
  await streams.alter('safety', { filters: ['+/1'], priority: 1 });
  await assert.rejects(streams.alter('readings', { priority: 1 }), /overlaps/);
  await assert.rejects(streams.alter('safety', { priority: 0 }), /overlaps/);
  assert.deepEqual(streams.streams.map(({ name }) => name).sort(), ['mqtt', 'mqtt.retained', 'readings', 'safety']);
});

test('stream priority: a stored overlap goes by name, and may stay or shrink but not grow', async () => {
  const streams = await storedOverlap();
  await streams.takeSettings([SAFETY, { ...READINGS, retention_records: 20 }]);
  assert.equal(homeOf(streams, 'plant/1/alarm'), 'readings');
  await assert.rejects(streams.takeSettings([{ ...SAFETY, filters: ['plant/+/+'] }, READINGS]), /overlaps/);
  await streams.takeSettings([{ ...SAFETY, filters: ['plant/1/alarm', 'other/#'] }, READINGS]);
  await streams.takeSettings([
    { ...SAFETY, filters: READINGS.filters },
    { ...READINGS, filters: ['other/#'] },
  ]);
  assert.equal(homeOf(streams, 'plant/1/alarm'), 'safety');
});

test('stream priority: the highest wins, and other changes keep it', async () => {
  const { streams } = new OneCatalogue();
  await streams.create({ ...SAFETY, priority: -2 });
  await streams.create(READINGS);
  assert.equal(homeOf(streams, 'plant/1/alarm'), 'readings');
  await streams.alter('safety', { priority: 1 });
  await streams.alter('safety', { partitions: 20 });
  assert.deepEqual([homeOf(streams, 'plant/1/alarm'), homeOf(streams, 'plant/1/heat')], ['safety', 'readings']);
  await streams.alter('readings', { priority: -1 });
  assert.deepEqual((await streams.alter('safety', { priority: 0 })).topicConfigs, []);
  assert.equal(homeOf(streams, 'plant/1/alarm'), 'safety');
});

test('stream priority: it stays when a Kafka client replaces all configs of the topic', async () => {
  const catalogue = new OneCatalogue();
  const { id } = await catalogue.streams.create({ ...SAFETY, priority: 7 });
  const queue = new StreamChangeQueue(catalogue.streams, async (commands) => catalogue.apply(commands), { onChanged: () => {} });
  const change = { kind: 'configure', name: 'safety', topicId: topicIdOf(clusterHashOf('c'), id), configs: [], replacesAll: true } as const;
  assert.deepEqual(await new Promise((done) => queue.add({ tenant: 'default', by: 'test', changes: [change] }, done)), [null]);
  assert.equal(catalogue.streams.find('safety')?.priority, 7);
});

test('stream priority: a reload that changes only the priority takes effect', async () => {
  const streams = await storedOverlap();
  await streams.takeSettings([{ ...SAFETY, priority: 1 }, READINGS]);
  assert.equal(homeOf(streams, 'plant/1/alarm'), 'safety');
});

test('stream priority: a change holds the topics that it moves, also on a shard that adopts the active version', async () => {
  const streams = await storedOverlap();
  const resolver = new StreamResolver(PLACEMENT, streams.all);
  const versions = new StreamVersions(resolver, 1, { onDisk: [], all: [] });
  versions.activate(1);
  await streams.takeSettings([{ ...SAFETY, priority: 1 }, READINGS]);
  resolver.update(streams.all);
  versions.add(2);
  const isMoving = (topic: string): boolean => versions.isMoving(topic, resolver.resolve(topic) ?? assert.fail());
  assert.deepEqual([isMoving('plant/1/alarm'), isMoving('plant/1/heat')], [true, false]);
  assert.equal(versions.hasNewGroups('plant/1/alarm'), true);
  const adopter = new StreamVersions(resolver, 2, { onDisk: [], all: [] });
  adopter.adopt(versions.describeActive() ?? assert.fail());
  const isMovingThere = (topic: string): boolean => adopter.isMoving(topic, resolver.resolve(topic) ?? assert.fail());
  assert.deepEqual([isMovingThere('plant/1/alarm'), isMovingThere('plant/1/heat')], [true, false]);
});

test('stream priority: the settings may set it before the level is recorded', async (context) => {
  const cluster = new FormingCluster(context, 3);
  for (const id of [1, 2]) cluster.add({ id });
  const streams = new StreamCatalogue(cluster.copy, async (commands) => cluster.apply(...commands));
  await streams.takeSettings([{ ...SAFETY, priority: 1 }]);
  assert.deepEqual([levelOf(cluster.reader), streams.find('safety')?.priority], [0, 1]);
});
