import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AmqpLoad } from '../durability/amqp/load.js';
import { countOf, seededRandom } from '../durability/run-options.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { leadersSeenBy } from './lane-leaders.js';

const KILLS = countOf('AMQP_LEADER_KILLS', 1);
// Two shards: they make two lanes, so that fanout and dead letters cross from one leader to another.
const SETTINGS = ['runtime.shards=2', 'kafka.tcp.enabled=false', 'amqp.management.enabled=false'];

test(`cluster: after each of ${KILLS} kills of a leader no confirmed AMQP message is lost, no settled one returns, and the order holds`, {
  timeout: (3 + KILLS) * DEADLINE_MS,
}, async (context) => {
  const random = seededRandom();
  const names = ['n1', 'n2', 'n3'];
  const nodes = await Promise.all(names.map((name) => ClusterNode.startAlone(context, name, ...SETTINGS)));
  const ports = new Map<ClusterNode, number>();
  const load = new AmqpLoad(() => [...ports.values()], random, true);
  const notePort = async (node: ClusterNode): Promise<void> => {
    const { listeners } = await node.status();
    ports.set(node, listeners.find(({ name }) => name === 'amqp.tcp')?.port ?? assert.fail('it has an AMQP listener'));
  };
  context.diagnostic(`TEST_SEED=${random.seed}`);
  context.after(() => load.close());
  for (const node of nodes.slice(1)) await node.join(nodes[0]);
  for (const node of nodes) await notePort(node);
  await load.start();
  for (let kill = 0; kill < KILLS; kill += 1) {
    const leaders = await leadersSeenBy(nodes[0]);
    const victim = nodes[names.indexOf(leaders[random.below(leaders.length)])];
    await load.changeTopology();
    await load.progress();
    for (const { output } of nodes) assert.doesNotMatch(output, /"event":"shard\.died/);
    ports.delete(victim);
    await victim.kill();
    await load.progress();
    await victim.start();
    await notePort(victim);
    if (kill % 5 === 4) process.stdout.write(`${kill + 1} of ${KILLS} leaders killed\n`);
  }
  await load.changeTopology();
  await load.progress();
  context.diagnostic(`${KILLS} leaders killed: ${await load.finish()}`);
});
