import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { DELETE_RECORDS } from '../../../src/protocols/kafka/messages/records.js';
import { startNode } from '../../../src/runtime/main/node.js';
import { type SpawnShard, spawnShard } from '../../../src/runtime/serving/shard/spawn.js';
import { pass } from '../../resilience/deadline.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { settingsFor, TRANSPORTS } from '../../runtime/running-node.js';
import { KafkaClient } from './kafka-client.js';
import { createTopics, newTopic } from './topic-requests.js';

const SHARDS = 3;
const PARTITIONS = 16;
const LATE_MS = 200;

/** The shards that `isLate` names get each change of the catalogue late. All their orders stay in sequence. */
function withLateCatalogue(isLate: (shard: number) => boolean): SpawnShard {
  return (handOver, events) => {
    const thread = spawnShard(handOver, events);
    let posted = Promise.resolve();
    return {
      ...thread,
      post(order, ports) {
        if (order.kind === 'catalogue-change' && isLate(handOver.shard)) posted = posted.then(() => pass(LATE_MS));
        posted = posted.then(() => thread.post(order, ports));
      },
    };
  };
}

test('kafka topics: every shard knows a topic when CreateTopics is answered, even a shard that is behind', async (context) => {
  let lateShard = -1;
  const settings = settingsFor(TRANSPORTS[0], SHARDS);
  const kafka = { ...settings.kafka, tcp: { ...settings.kafka.tcp, enabled: true, port: 0 } };
  const node = await startNode({ ...settings, kafka }, SILENT_LOGGER, { spawn: withLateCatalogue((shard) => shard === lateShard) });
  context.after(() => node.stop());
  const client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
  const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({ partitionIndex, offset: -1 }));
  for (lateShard = 0; lateShard < SHARDS; lateShard += 1) {
    const name = `late-${lateShard}`;
    await createTopics(client, [newTopic(name, PARTITIONS)]);
    const { topics } = await client.ask(DELETE_RECORDS, 2, { topics: [{ name, partitions }], timeoutMs: 30_000 });
    const errorCodes = topics[0].partitions.map(({ errorCode }) => errorCode);
    assert.deepEqual(errorCodes, new Array(PARTITIONS).fill(ERROR.none));
  }
  client.close();
});
