import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOAD_SETTINGS } from '../durability/rocketmq/load.js';
import { realLoad } from '../durability/rocketmq/real-load.js';
import { countOf, seededRandom } from '../durability/run-options.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { leadersSeenBy } from './lane-leaders.js';

const KILLS = countOf('ROCKETMQ_LEADER_KILLS', 1);
// Two shards: with two lanes, a queue and the home of its consumer group can have different leaders.
const SETTINGS = ['runtime.shards=2', 'amqp.management.enabled=false', ...LOAD_SETTINGS];

test(`cluster: after ${KILLS} kills of a leader RocketMQ has lost nothing, repeats no acknowledged pop, and keeps its order`, {
  timeout: (3 + KILLS) * DEADLINE_MS,
}, async (context) => {
  const random = seededRandom();
  const names = ['n1', 'n2', 'n3'];
  const ports = new Map<ClusterNode, number>();
  const load = realLoad(() => [...ports.values()], random);
  context.after(() => {
    ports.clear();
    load.close();
  });
  const nodes = await Promise.all(names.map((name) => ClusterNode.startAlone(context, name, ...SETTINGS)));
  const notePort = async (node: ClusterNode): Promise<void> => {
    const { listeners } = await node.status();
    ports.set(node, listeners.find(({ name }) => name === 'rocketmq.broker')?.port ?? assert.fail('it has a RocketMQ listener'));
  };
  context.diagnostic(`TEST_SEED=${random.seed}`);
  for (const node of nodes.slice(1)) await node.join(nodes[0]);
  for (const node of nodes) await notePort(node);
  await load.start();
  for (let kill = 0; kill < KILLS; kill += 1) {
    const leaders = await leadersSeenBy(nodes[0]);
    const victim = nodes[names.indexOf(leaders[random.below(leaders.length)])];
    await load.progress();
    for (const { output } of nodes) assert.doesNotMatch(output, /"event":"shard\.died/);
    ports.delete(victim);
    await victim.kill();
    await load.progress();
    await victim.start();
    await notePort(victim);
    if (kill % 5 === 4) process.stdout.write(`${kill + 1} of ${KILLS} leaders killed\n`);
  }
  assert.deepEqual((await load.finish()).slice(0, 20), []);
  context.diagnostic(`${KILLS} leaders killed: ${JSON.stringify(load.done)}`);
});
