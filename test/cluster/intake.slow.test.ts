import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'amqplib';
import { bad, good, registerReading } from '../broker/topics/intake/stage.js';
import { said } from '../clients/run-ctl.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { boundQueue, Received } from '../protocols/amqp/crossing/clients.js';
import { eventually } from '../resilience/deadline.js';
import { leadersSeenBy } from './lane-leaders.js';

// Two shards: they make two lanes, so that diverted messages cross from one leader to another.
const SETTINGS = ['runtime.shards=2', 'kafka.tcp.enabled=false', 'amqp.management.enabled=false'];
const MESSAGES = 400;
const WINDOW = 20;

test('cluster: QoS 2 messages are stored or diverted once, with their origins, while a leader dies', {
  timeout: 5 * DEADLINE_MS,
}, async (context) => {
  const names = ['n1', 'n2', 'n3'];
  const nodes = await Promise.all(names.map((name) => ClusterNode.startAlone(context, name, ...SETTINGS)));
  for (const node of nodes.slice(1)) await node.join(nodes[0]);
  const victim = nodes[names.indexOf((await leadersSeenBy(nodes[0]))[0])];
  const [front, other] = nodes.filter((node) => node !== victim);
  await registerReading(front);
  await said(front, 'stream', 'create', 'events', '--filters', '$events/client/connected', '--partitions', '1');
  await said(front, 'stream', 'create', 'plant', '--filters', 'plant/#', '--store-origin');
  await said(front, 'schema', 'bind', 'plant', 'reading', '--action', 'divert');
  const linesOf = async (stream: string): Promise<string[]> =>
    (await said(other, 'stream', 'tail', stream, '--from', '1h', '--count', '10000', '-o', 'json')).split('\n').filter(Boolean);
  const client = await front.connect({ clientId: 'device', protocolVersion: 4, clean: false, reconnectPeriod: 200 });
  client.on('error', () => {});
  context.after(() => client.endAsync(true));
  await eventually('the event is stored', async () => (await linesOf('events')).some((line) => line.includes('device')), DEADLINE_MS);

  const payloads = Array.from({ length: MESSAGES }, (_, n) => (n % 2 === 0 ? good(n) : bad(n)));
  for (let from = 0; from < MESSAGES; from += WINDOW) {
    const sent = payloads.slice(from, from + WINDOW).map((payload, at) => client.publishAsync(`plant/${at}`, payload, { qos: 2 }));
    if (from === MESSAGES / 2) await victim.kill();
    await Promise.all(sent);
  }
  for (const [rest, stream] of ['plant', 'invalid.plant'].entries()) {
    await eventually(`${stream} is complete`, async () => (await linesOf(stream)).length >= MESSAGES / 2, DEADLINE_MS);
    const lines = await linesOf(stream);
    assert.deepEqual(lines.map((line) => JSON.parse(line).value).sort(), payloads.filter((_, n) => n % 2 === rest).sort());
    for (const line of lines) assert.match(line, /mq:origin.*device/);
  }
  for (const { output } of nodes) assert.doesNotMatch(output, /"event":"shard\.died/);
});

test('cluster: a sink gets the QoS 0 messages of every node, and a bound queue its output', {
  timeout: 5 * DEADLINE_MS,
}, async (context) => {
  const nodes = await Promise.all(['n1', 'n2', 'n3'].map((name) => ClusterNode.startAlone(context, name, ...SETTINGS)));
  for (const node of nodes.slice(1)) await node.join(nodes[0]);
  await leadersSeenBy(nodes[0]);
  const amqp = await connect((await nodes[1].status()).listeners.find(({ name }) => name === 'amqp.tcp')?.url ?? assert.fail('no AMQP'));
  amqp.on('error', () => {});
  const channel = await amqp.createChannel();
  const received = await Received.from(channel, await boundQueue(channel, 'alarms', 'alarms.#'));
  await said(nodes[0], 'sink', 'create', 'hot', '--to', 'topic:alarms/hot', '--filter', 'ovens/#');
  const sent: string[] = [];
  for (const [at, node] of nodes.entries()) {
    await eventually('the node knows the sink', async () => (await said(node, 'sink', 'list')).includes('hot'), DEADLINE_MS);
    const client = await node.connect({ protocolVersion: 4 });
    for (let n = 0; n < WINDOW; n += 1) {
      sent.push(`${at}-${n}`);
      await client.publishAsync(`ovens/${n}`, `${at}-${n}`, { qos: 0 });
    }
  }
  assert.deepEqual((await received.until(sent.length)).sort(), sent.sort());
  await amqp.close();
});
