import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaveInFlight } from '../durability/resumed-deliveries.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';
import { leadersSeenBy } from './lane-leaders.js';

// One shard: the node that stops then leads the only lane, and must hand it over while it saves its sessions.
const SETTINGS = ['runtime.shards=1', 'kafka.tcp.enabled=false', 'amqp.management.enabled=false'];

test('cluster: another node resumes the deliveries of a node that was stopped or killed', { timeout: 5 * DEADLINE_MS }, async (context) => {
  const names = ['n1', 'n2', 'n3'];
  const nodes = await Promise.all(names.map((name) => ClusterNode.startAlone(context, name, ...SETTINGS)));
  for (const node of nodes.slice(1)) await node.join(nodes[0]);
  const first = nodes[names.indexOf((await leadersSeenBy(nodes[0]))[0])];
  const [second, third] = nodes.filter((node) => node !== first);
  for (const node of nodes) await eventually('the node takes clients', () => node.isReady(), DEADLINE_MS);
  const checks = await Promise.all([
    leaveInFlight(context, first.mqttUrl, { name: 'exact', qos: 2, goesOffline: false }),
    leaveInFlight(context, first.mqttUrl, { name: 'online', qos: 1, goesOffline: false }),
    leaveInFlight(context, first.mqttUrl, { name: 'offline', qos: 1, goesOffline: true }),
  ]);
  assert.equal(await first.stop(), 0);
  await first.start();
  await leadersSeenBy(second);
  await eventually('the node takes clients', () => second.isReady(), DEADLINE_MS);
  await Promise.all(checks.map((check) => check(second.mqttUrl)));
  await second.kill();
  await second.start();
  await leadersSeenBy(third);
  await eventually('the node takes clients', () => third.isReady(), DEADLINE_MS);
  await checks[0](third.mqttUrl);
});
