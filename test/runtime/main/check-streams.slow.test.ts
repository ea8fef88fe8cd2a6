import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { readStoredCatalogue } from '../../../src/metadata/store/stored-catalogue.js';
import { warningsOfStreams } from '../../../src/runtime/main/check-streams.js';
import { loadSettings } from '../../../src/settings/parse.js';
import { RawClient } from '../../clients/raw-client.js';
import { mountSmall } from '../../durability/mounts.js';
import { runServer } from '../../durability/restore-runs.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { withoutMounts } from '../../harness/requirements.js';

const MIB = 2 ** 20;
const skip: string | false = withoutMounts();

function warningsOf({ dataPath }: BrokerProcess, ...assignments: string[]): string[] {
  const { settings } = loadSettings({ configPath: null, environment: {}, assignments: [`data_path=${dataPath}`, ...assignments] });
  return warningsOfStreams(settings).map(([, what]) => what);
}

function storedStream({ dataPath }: BrokerProcess, name: string): readonly [partitions: number, bytes: number] {
  const stream = readStoredCatalogue(join(dataPath, 'metadata')).get('stream', { tenant: 'default', name }) ?? assert.fail(name);
  return [stream.partitions, stream.settings.retention.bytes];
}

test('built-in streams: they fit the shards of the first start, stay so, and check says what other shards need', async (context) => {
  const broker = await BrokerProcess.start(context);
  assert.deepEqual([storedStream(broker, 'mqtt')[0], storedStream(broker, 'mqtt.retained')], [18, [18, 0]]);
  assert.deepEqual(warningsOf(broker, 'runtime.shards=3'), []);
  await broker.stop();
  const [tooFew, ...others] = warningsOf(broker, 'runtime.shards=63');
  assert.match(tooFew, /mqtt has 18 partitions, so only 18 of 63 shards write it; `robust-ctl stream change mqtt --partitions 63`/);
  assert.doesNotMatch(others.join(), /mqtt\.retained/, 'its partitions cannot be changed');
  assert.match(warningsOf(broker, 'runtime.shards=15')[0], /the 15 shards have between 1 and 2 each; .* --partitions 30`/);
  broker.set('runtime.shards=4');
  broker.set('streams=[{"name":"mqtt","retention_bytes":"1MiB"}]'); // Its default of 16 partitions is only a minimum.
  await broker.start();
  assert.deepEqual(storedStream(broker, 'mqtt'), [18, MIB]);
});

test('built-in streams: a small disk takes more messages than it can hold, and check reports a limit above it', {
  skip,
}, async (context) => {
  const settings = ['runtime.shards=3', 'journal.segment_bytes=4MiB', 'journal.free_space_min=8MiB'];
  const broker = new BrokerProcess({ dataPath: join(mountSmall(context, 128), 'data'), settings });
  context.after(() => broker.dispose());
  await broker.start();
  assert.deepEqual(storedStream(broker, 'mqtt'), [18, 2 * MIB]);
  assert.deepEqual(warningsOf(broker, ...settings), []);
  assert.match(warningsOf(broker, 'runtime.shards=3').join(), /take 448 MiB, but the disk has 1\d\d MiB.* lower journal.segment_bytes/);
  const client = await RawClient.connect(context, broker.url);
  const payload = Buffer.alloc(64 * 1024);
  for (let number = 1; number <= 2560; number += 1) {
    assert.ok((await client.publish({ topic: `t/${number}`, payload }, number)) < 0x80, `message ${number} is accepted`);
    // Retention needs a few seconds to free a segment, so the rate must leave it that time.
    if (number % 16 === 0) await setTimeout(80);
  }
  await broker.stop();
  broker.set('streams=[{"name":"mqtt"}]');
  await broker.start();
  assert.match(warningsOf(broker, ...settings).join(), /mqtt may keep 18432 MiB, .* --retention-bytes [23]MiB` makes it fit/);
  await broker.kill();
});

test('stream routing: check and the start warn of a hidden filter, and of topics that the settings move to weaker storage', async (context) => {
  const readings = '{"name":"readings","filters":["plant/#"],"retention_time":"1h"}';
  const withPriority = (priority: number): string =>
    `streams=[{"name":"safety","filters":["plant/+/alarm"],"priority":${priority}},${readings}]`;
  const broker = await BrokerProcess.start(context, withPriority(1));
  const logged = (): string[] => broker.log.filter(({ event }) => event === 'stream.routing-doubtful').map(({ msg }) => msg);
  assert.deepEqual(warningsOf(broker, 'runtime.shards=3', withPriority(1)), []);
  await broker.stop();
  assert.deepEqual(logged(), []);
  const tie = await runServer([`data_path=${broker.dataPath}`, withPriority(0)], 'check');
  assert.deepEqual([tie.code, /streams\.0\.filters: the filter .* overlaps/.test(tie.out + tie.err)], [1, true]);
  const [hidden, moved, ...others] = warningsOf(broker, 'runtime.shards=3', withPriority(-1));
  assert.match(hidden, /of stream "safety" is hidden by "plant\/#" of stream "readings"/);
  assert.match(moved, /move from stream "safety" to stream "readings", which keeps records for 1h instead of 7d/);
  assert.deepEqual(others, []);
  broker.set(withPriority(-1));
  await broker.start();
  await broker.stop();
  assert.match(logged().join('\n'), /^.*safety.* is hidden by .*readings.*\n.*move from stream .*safety.*readings.*$/);
});
