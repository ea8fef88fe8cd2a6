import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { read, run, said } from '../../clients/run-ctl.js';
import { HAS_KCAT } from '../../cluster/faults/kcat-load.js';
import { runRestore, untilCheckpointed } from '../../durability/restore-runs.js';
import { TEST_DISK } from '../../durability/run-options.js';
import { createHistory, fetchAll, numbersBelow, publish } from '../../durability/tiered-broker.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { ROOT } from '../../source-files.js';
import { freshHdfsFolder, NO_HDFS, NO_S3, startS3 } from './servers.js';

/* The settings in docs/storage.md, with only the addresses changed, take records to a real store and bring them back to an erased broker. */

const NO_KCAT = !HAS_KCAT && 'kcat is not installed';
const COUNT = 50;

/** The example below a heading of the manual. @param values replace those of its keys. */
function exampleOf(heading: string, values: Readonly<Record<string, string>>): string {
  const manual = readFileSync(join(ROOT, 'docs', 'storage.md'), 'utf8');
  let example = new RegExp(`^### ${heading}\n\n\`\`\`toml\n([^\`]+)`, 'm').exec(manual)?.[1] ?? assert.fail(`no example for ${heading}`);
  for (const [key, value] of Object.entries(values)) {
    const line = new RegExp(`^${key} = "[^"]*"`, 'm');
    assert.match(example, line);
    example = example.replace(line, `${key} = "${value}"`);
  }
  return example;
}

/** @param afterUpload runs while the first broker has the store. */
async function tryExample(context: TestContext, example: string, afterUpload = async (_broker: BrokerProcess) => {}): Promise<void> {
  const top = mkdtempSync(join(TEST_DISK, 'robustmq-manual-'));
  const [dataPath, configPath] = [join(top, 'data'), join(top, 'server.toml')];
  writeFileSync(configPath, example);
  const settings = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'storage.remote.checkpoint_interval=1s'];
  const broker = new BrokerProcess({ dataPath, configPath, settings });
  context.after(() => broker.dispose().then(() => rmSync(top, { recursive: true, force: true })));
  await broker.start();
  await createHistory(broker);
  await publish(broker, 0, COUNT);
  await said(broker, 'storage', 'upload');
  assert.match(await said(broker, 'storage', 'verify'), /^OK/);
  await afterUpload(broker);
  await untilCheckpointed(() => read(broker, 'storage', 'status'));
  await broker.kill();
  rmSync(dataPath, { recursive: true });
  const { code, err } = await runRestore([`data_path=${dataPath}`, 'runtime.shards=3'], configPath);
  assert.equal(code, 0, err);
  await broker.start();
  assert.deepEqual(await fetchAll(broker), numbersBelow(COUNT));
}

test('manual: the example for S3 works', { skip: NO_S3 || NO_KCAT }, async (context) => {
  const s3 = await startS3();
  context.after(() => s3.stop());
  const keys = `access_key_id = "${s3.accessKeyId}"\nsecret_access_key = "${s3.secretAccessKey}"\n`;
  await tryExample(context, exampleOf('S3', { url: s3.url, region: s3.region, endpoint: s3.endpoint }) + keys);
});

test('manual: the example for HDFS works, and direct streams are refused there', { skip: NO_HDFS || NO_KCAT }, async (context) => {
  const { url, user } = await freshHdfsFolder();
  await tryExample(context, exampleOf('HDFS', { url, user }), async (broker) => {
    await said(broker, 'storage', 'probe');
    assert.match((await run(broker, 'stream', 'create', 'quick', '--tier', 'direct')).err, /does not work with HDFS/);
  });
});
