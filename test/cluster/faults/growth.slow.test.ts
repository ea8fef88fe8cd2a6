import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { AmqpLoad } from '../../durability/amqp/load.js';
import { LOAD_SETTINGS } from '../../durability/rocketmq/load.js';
import { realLoad } from '../../durability/rocketmq/real-load.js';
import { seededRandom } from '../../durability/run-options.js';
import { Cluster } from '../../harness/cluster.js';
import { type ClusterNode, DEADLINE_MS } from '../../harness/cluster-node.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { isSampled } from '../../seed.js';
import { ROOT } from '../../source-files.js';
import { Load } from './load.js';

/** A built checkout of a release from before lanes could split, which makes the first directory. Without it, this build does. */
const OLD_BUILD = resolve(process.env.CLUSTER_OLDER_BUILD ?? ROOT);
// One shard: the first directory must have one lane, and five nodes share one machine.
const SETTINGS = ['runtime.shards=1', 'amqp.management.enabled=false', ...LOAD_SETTINGS];
const READER = { clientId: 'early-reader', clean: false, properties: { sessionExpiryInterval: 3600 } };
const EARLY_MESSAGES = Array.from({ length: 40 }, (_, at) => String(at));

const hasLogged = (event: string) => (node: ClusterNode) => node.log.some((line) => line.event === event);
/** A joining node has no journal from the moment it gives up its own until the cluster assigns it lanes. */
const hasFolder = (pattern: RegExp) => (node: ClusterNode) => {
  const journal = join(node.dataPath, 'journal');
  return existsSync(journal) && readdirSync(journal).some((name) => pattern.test(name));
};

/** Each is true once a node has reached that step of the split from four lanes to eight. */
const SPLIT_STEPS = {
  'a leader proposes the split': hasLogged('lane.splitting'),
  'a copy makes a new lane': hasFolder(/^(staging|staged|lane)-[4-7]$/),
  'a new lane is complete': hasFolder(/^(staged|lane)-[4-7]$/),
  'a new lane is adopted': hasFolder(/^lane-[4-7]$/),
  'a leader ends the split': hasLogged('lane.split'),
};

async function killAtSteps(nodes: readonly ClusterNode[]): Promise<void> {
  let starts: Promise<unknown> = Promise.resolve();
  for (const [step, isReached] of Object.entries(SPLIT_STEPS).filter((_, at) => isSampled(at))) {
    const untilMs = performance.now() + DEADLINE_MS;
    while (!nodes.some(isReached)) {
      assert.ok(performance.now() < untilMs, step);
      await pass(2);
    }
    await Promise.all([starts, ...nodes.map((node) => node.kill())]);
    // The next step may come before the nodes are ready.
    starts = Promise.allSettled(nodes.map((node) => node.start()));
  }
  await starts;
}

async function startFromOneShard(cluster: Cluster): Promise<void> {
  const first = await cluster.add(async (node) => {
    node.build = OLD_BUILD;
    node.settings.push(...SETTINGS);
  });
  const reader = await first.connect(READER);
  await reader.subscribeAsync('$early/+', { qos: 1 });
  await reader.endAsync();
  const writer = await first.connect();
  for (const message of EARLY_MESSAGES) await writer.publishAsync(`$early/${message}`, message, { qos: 1 });
  await writer.endAsync();
  await first.stop();
  first.build = ROOT;
  first.set('runtime.shards=4');
  await first.start();
}

async function expectEarlyMessages(node: ClusterNode): Promise<void> {
  const received: string[] = [];
  await node.connect(READER, (payload) => received.push(payload));
  await eventually('the first session gets its messages', () => received.length >= EARLY_MESSAGES.length, DEADLINE_MS);
  assert.deepEqual(received, EARLY_MESSAGES);
}

test('cluster faults: under four protocols one shard grows to four and to five nodes, with kills in the split, and shrinks to three', (context) =>
  Cluster.use('loopback', async (cluster) => {
    const random = seededRandom();
    context.diagnostic(`TEST_SEED=${random.seed}`);
    const portsOf = (listener: string) => () =>
      cluster.members.filter(({ state }) => state === 'running').map((node) => node.portOf(listener));
    const amqp = new AmqpLoad(portsOf('amqp.tcp'), random, true);
    const rocketMq = realLoad(portsOf('rocketmq.broker'), random);
    context.after(() => Promise.all([rocketMq.close(), amqp.close()]));
    const add = (...flags: string[]) => cluster.add(async (node) => void node.settings.push(...SETTINGS), ...flags);
    await startFromOneShard(cluster);
    await Promise.all([amqp.start(), rocketMq.start()]);

    await Load.run(context, cluster, random.below(2 ** 30), async (load) => {
      const change = async (run: () => Promise<void>): Promise<void> => {
        await load.disturb(run);
        await Promise.all([amqp.progress(), rocketMq.progress()]);
        await eventually('every node leads', async () => (await cluster.leaders()).length === cluster.members.length, DEADLINE_MS);
      };
      await change(async () => {
        await add();
        assert.equal((await cluster.members[1].lanes()).lanes.length, 4);
        await add('--no-wait');
        await killAtSteps(cluster.members);
      });
      assert.equal((await cluster.members[0].lanes()).lanes.length, 8);
      await change(async () => {
        await add();
        await add();
      });
      await change(async () => {
        for (const node of cluster.members.slice(0, 2)) await cluster.remove(node);
      });
      context.diagnostic(`AMQP: ${await amqp.finish()}`);
      assert.deepEqual((await rocketMq.finish()).slice(0, 20), []);
    });
    await expectEarlyMessages(cluster.members[2]);
  }));
