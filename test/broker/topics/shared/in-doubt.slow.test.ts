import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawClient } from '../../../clients/raw-client.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { eventually } from '../../../resilience/deadline.js';

const SETTINGS = ['runtime.shards=3', 'http.enabled=true', 'http.port=0', 'mqtt.shared_groups=[{"group":"workers","durable":true}]'];
const FILTER = '$share/workers/jobs/#';
const JOBS = Array.from({ length: 30 }, (_, job) => String(job));
const LATER_JOBS = JOBS.map((job) => `later-${job}`);

async function countInDoubt(broker: BrokerProcess): Promise<number> {
  const page = await (await fetch(`${broker.urlOf('http')}/metrics`)).text();
  return Number(/^robustmq_messages_dropped_total\{protocol="mqtt",reason="in-doubt"\} (\d+)$/m.exec(page)?.[1]);
}

async function publishJobs(publisher: RawClient, jobs: readonly string[]): Promise<void> {
  publisher.onPacket = (packet) => {
    if (packet.cmd === 'pubrec') publisher.say({ cmd: 'pubrel', messageId: packet.messageId ?? 0 });
  };
  for (const [at, payload] of jobs.entries())
    publisher.say({ cmd: 'publish', topic: `jobs/${payload}`, payload, qos: 2, messageId: at + 1, dup: false, retain: false });
  await publisher.until(() => publisher.count('pubcomp') === jobs.length, 'all jobs are acknowledged');
}

test('shared queues: after a kill, the unacknowledged QoS 2 jobs of a clean member are counted once and go to nobody else', async (context) => {
  const broker = await BrokerProcess.start(context, ...SETTINGS);
  const silent = await RawClient.connect(context, broker.url);
  await silent.subscribe(FILTER, 2);
  await publishJobs(await RawClient.connect(context, broker.url), JOBS);
  await silent.until(() => silent.count('publish') === JOBS.length, 'the member has all jobs');
  assert.equal(await countInDoubt(broker), 0);

  await broker.kill();
  await broker.start();
  await eventually('the jobs are counted', async () => (await countInDoubt(broker)) === JOBS.length);
  await broker.stop();
  await broker.start();

  const next = await RawClient.connect(context, broker.url);
  await next.subscribe(FILTER, 2);
  await publishJobs(await RawClient.connect(context, broker.url), LATER_JOBS);
  await next.until(() => next.count('publish') >= LATER_JOBS.length, 'the next member has the new jobs');
  assert.deepEqual(next.publishes.map(({ payload }) => String(payload)).sort(), LATER_JOBS.toSorted());
  assert.equal(await countInDoubt(broker), 0);
});
