import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { LIST_TRANSACTIONS } from '../../src/protocols/kafka/messages/transactions.js';
import type { BrokerProcess } from '../harness/broker-process.js';
import { ctlAt } from '../harness/cluster-node.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { RETAINED_ALIVE } from './mqtt-churn.js';

/** The longest chain is a consumer that was killed: its session times out, and then its group's offsets expire. */
const EXPIRY_MS_MAX = 300_000;
const POLL_MS = 10_000;
const NOTHING = { sessions: 0, subscriptions: 0, surplusRetained: 0, groups: 0, queues: 0, transactionalIds: 0 };

/**
 * Waits until all that the clients have left behind has expired. A leak of small rows would hide in the noise of the memory samples.
 * Producer ids are not counted, because the broker deletes expired ones only when new ones have doubled their number.
 */
export async function expectNoLeftovers(broker: BrokerProcess): Promise<void> {
  const endMs = performance.now() + EXPIRY_MS_MAX;
  let left = await countLeftovers(broker);
  console.log(`when the clients have ended: ${JSON.stringify(left)}`);
  assert.ok(left.transactionalIds > 0, 'the broker must list the transactional ids that have not expired yet');
  while (!isDeepStrictEqual(left, NOTHING) && performance.now() < endMs) {
    await sleep(POLL_MS);
    left = await countLeftovers(broker);
  }
  assert.deepEqual(left, NOTHING);
  console.log('all of that has expired');
}

async function countLeftovers(broker: BrokerProcess): Promise<typeof NOTHING> {
  const itemsOf = async (...words: string[]) => JSON.parse(await ctlAt(broker.dataPath, ...words, '-o', 'json')).items;
  const { sessions, subscriptions, retained } = (await itemsOf('tenant', 'usage', 'default'))[0].usage;
  return {
    sessions,
    subscriptions,
    // The last devices have no successors that clear their retained messages.
    surplusRetained: Math.max(0, retained - RETAINED_ALIVE),
    groups: (await itemsOf('group', 'list')).length,
    queues: (await itemsOf('amqp', 'queue', 'list')).length,
    transactionalIds: await countTransactionalIds(broker.portOf('kafka.tcp')),
  };
}

/** `robust-ctl` lists only open transactions, so this asks through the Kafka protocol. */
async function countTransactionalIds(port: number): Promise<number> {
  const client = await KafkaClient.connect(port);
  try {
    const { errorCode, transactionStates } = await client.ask(LIST_TRANSACTIONS, 0, { stateFilters: [], producerIdFilters: [] });
    assert.equal(errorCode, 0);
    return transactionStates.length;
  } finally {
    client.close();
  }
}
