import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

const MEMBERS = z.object({ members: z.array(z.object({ id: z.int(), name: z.string() })) });

async function untilMembers(node: ClusterNode, expected: string): Promise<void> {
  const listed = async (): Promise<string> => {
    const { members } = MEMBERS.parse(await node.ask({ verb: 'ask', question: 'cluster-show', ask: {} }));
    return members.map(({ id, name }) => `${id}=${name}`).join(' ');
  };
  await eventually(`the members are ${expected}`, async () => (await listed()) === expected, DEADLINE_MS);
}

/** Subscribes after each connect, because the node's shards restart when it joins again. */
async function untilServes(node: ClusterNode): Promise<void> {
  const received: string[] = [];
  const client = await node.connect({ resubscribe: false }, (payload) => received.push(payload));
  client.subscribe('kept').on('connect', () => client.subscribe('kept'));
  await eventually(`${node.name} delivers the retained message`, () => received.includes('hello'), DEADLINE_MS);
  client.end(true);
}

test('stateless brokers: they leave nothing behind, and return by themselves unless removed', { timeout: 600_000 }, async (context) => {
  const core = await ClusterNode.startAlone(context, 'core', 'cluster.broker_lease=4s');
  await (await core.connect()).publishAsync('kept', 'hello', { qos: 1, retain: true });
  const startBroker = (name: string): Promise<ClusterNode> =>
    ClusterNode.startAlone(context, name, 'roles=broker', `metadata.join=${core.grpcAddress}`);
  const first = await startBroker('first');
  await untilServes(first);

  // A broker that was cut off gets its id back while that is free.
  first.setPaused(true);
  await untilMembers(core, '1=core');
  first.setPaused(false);
  await untilMembers(core, '1=core 2=first');
  await untilServes(first);

  first.setPaused(true);
  await untilMembers(core, '1=core');
  const second = await startBroker('second');
  await untilServes(second);
  first.setPaused(false);
  await untilMembers(core, '1=core 2=second 3=first');
  await untilServes(first);

  await second.kill();
  assert.equal(await first.stop(), 0);
  await untilMembers(core, '1=core');
  await first.start();
  await untilMembers(core, '1=core 3=first');
  await untilServes(first);

  await core.ask({ verb: 'ask', question: 'cluster-leave', ask: { node: 'first', discardsMessages: false } });
  await eventually('the removed broker ends', () => /RMQ-1028.*was removed/.test(first.output), DEADLINE_MS);
});
