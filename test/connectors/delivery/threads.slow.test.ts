import assert from 'node:assert/strict';
import { test } from 'node:test';
import mqtt from 'mqtt';
import { SINKS } from '../../../src/admin/questions/connectors.js';
import { Operator } from '../../auth/operator.js';
import { sharedBroker } from '../../clients/shared-broker.js';
import { eventually } from '../../resilience/deadline.js';
import { numbers, Receiver } from './sink-node.js';

test('sinks: a sink goes on after the death of its thread, and of each shard', async (context) => {
  const node = await sharedBroker('node.id=dying-threads');
  const receiver = await Receiver.start(context);
  await new Operator(node).ask(SINKS.create, { name: 'hook', url: receiver.url, filters: ['a/#'] });
  const shards = numbers(0, node.shardCount);
  const deaths = [() => node.connectors.failThreads(), ...shards.map((shard) => () => node.terminateShard(shard))];
  for (const [round, die] of deaths.entries()) {
    receiver.statusOf = () => 503;
    const client = await mqtt.connectAsync(node.listeners[0].url, { reconnectPeriod: 0 });
    await Promise.all(numbers(round * 20, round * 20 + 20).map((n) => client.publishAsync(`a/${n}`, JSON.stringify({ n }), { qos: 1 })));
    await client.endAsync();
    die();
    if (round > 0) await eventually('the shard has died', () => !node.isServing(round - 1));
    receiver.statusOf = () => 200;
    await eventually(
      'all have arrived',
      () => receiver.taken.length >= round * 20 + 20 && shards.every((shard) => node.isServing(shard)),
      60_000,
    );
  }
  assert.deepEqual(receiver.taken, numbers(0, deaths.length * 20));
  await new Operator(node).ask(SINKS.delete, { name: 'hook' });
});
