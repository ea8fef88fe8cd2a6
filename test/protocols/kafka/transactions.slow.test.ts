import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import mqtt from 'mqtt';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  DESCRIBE_PRODUCERS,
  DESCRIBE_TRANSACTIONS,
  END_TXN,
  INIT_PRODUCER_ID,
  LIST_TRANSACTIONS,
  TXN_OFFSET_COMMIT,
} from '../../../src/protocols/kafka/messages/transactions.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { COMMITTED, readPartition } from './read-partition.js';
import { batchOf, NO_ID, produceOf, transactional } from './requests.js';

/* One broker for all; each test has a topic of its own, whose partitions are spread over the shards. */

// Default off: a transaction must span several shards.
const broker = new BrokerProcess({ settings: [NO_PARTITION_BLOCKS, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
let client: KafkaClient;

async function start(): Promise<void> {
  await broker.start();
  client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
}

async function crash(): Promise<void> {
  await broker.kill();
  await start();
}

before(start);
after(() => broker.dispose());

async function createTopic(name: string): Promise<void> {
  const topic = { name, numPartitions: 4, replicationFactor: 1, assignments: [], configs: [] };
  const { topics } = await client.ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false });
  assert.equal(topics[0].errorCode, 0);
}

/** A producer with a transactional id, as clients have it. */
class Producer {
  readonly id: string;
  producerId = -1;
  epoch = -1;
  readonly #sequences = new Map<string, number>();
  readonly #produceVersion: number;

  constructor(id: string, produceVersion = 9) {
    this.#produceVersion = produceVersion;
    this.id = id;
  }

  async init(transactionTimeoutMs = 60_000): Promise<number> {
    const { errorCode, producerId, producerEpoch } = await client.ask(INIT_PRODUCER_ID, 4, {
      transactionalId: this.id,
      transactionTimeoutMs,
    });
    this.producerId = producerId;
    this.epoch = producerEpoch;
    this.#sequences.clear();
    return errorCode;
  }

  async add(topic: string, ...partitions: readonly number[]): Promise<number[]> {
    const { resultsByTopicV3AndBelow: results } = await client.ask(ADD_PARTITIONS_TO_TXN, 3, {
      ...{ transactions: [], v3AndBelowTransactionalId: this.id, v3AndBelowProducerId: this.producerId },
      ...{ v3AndBelowProducerEpoch: this.epoch, v3AndBelowTopics: [{ name: topic, partitions }] },
    });
    return results.flatMap(({ resultsByPartition }) => resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode));
  }

  async send(topic: string, partition: number, ...values: readonly string[]): Promise<number> {
    const place = `${topic} ${partition}`;
    const sequence = this.#sequences.get(place) ?? 0;
    const records = transactional(batchOf(...values), this.producerId, this.epoch, sequence);
    const request = { ...produceOf(topic, partition, records), transactionalId: this.id };
    const { errorCode } = (await client.ask(PRODUCE, this.#produceVersion, request)).responses[0].partitionResponses[0];
    if (errorCode === 0) this.#sequences.set(place, sequence + values.length);
    return errorCode;
  }

  /** Ends the transaction as KIP-890 does. @returns a producer with the new epoch. */
  async endWithNewEpoch(committed: boolean): Promise<Producer> {
    const { id: transactionalId, producerId, epoch: producerEpoch } = this;
    const answer = await client.ask(END_TXN, 5, { transactionalId, producerId, producerEpoch, committed });
    assert.equal(answer.errorCode, 0);
    return Object.assign(new Producer(this.id, 12), { producerId: answer.producerId, epoch: answer.producerEpoch });
  }

  async end(committed: boolean): Promise<number> {
    const { id: transactionalId, producerId, epoch: producerEpoch } = this;
    return (await client.ask(END_TXN, 3, { transactionalId, producerId, producerEpoch, committed })).errorCode;
  }
}

async function committedOf(topic: string, partition: number): Promise<{ values: readonly string[]; stableEnd: number; end: number }> {
  const { values, stableEnd, end } = await readPartition(client, topic, partition);
  return { values, stableEnd, end };
}

test('transactions: records in several partitions are seen together or never, and what came later waits for them', async () => {
  await createTopic('together');
  const producer = new Producer('together');
  assert.equal(await producer.init(), 0);
  assert.equal(await producer.send('together', 0, 'too early'), 48, 'the partition was not added');
  assert.deepEqual(await producer.add('together', 0, 1, 2, 3), [0, 0, 0, 0]);
  for (const partition of [0, 1, 2, 3]) assert.equal(await producer.send('together', partition, `a${partition}`, `b${partition}`), 0);
  await client.ask(PRODUCE, 9, produceOf('together', 1, batchOf('later')));
  assert.deepEqual(await committedOf('together', 1), { values: [], stableEnd: 0, end: 3 });
  const latest = {
    topics: [{ name: 'together', partitions: [{ partitionIndex: 1, timestamp: -1 }] }],
    replicaId: -1,
    isolationLevel: COMMITTED,
    timeoutMs: 0,
  };
  assert.equal((await client.ask(LIST_OFFSETS, 5, latest)).topics[0].partitions[0].offset, 0);
  assert.equal(await producer.end(true), 0);
  assert.deepEqual(await committedOf('together', 1), { values: ['a1', 'b1', 'later'], stableEnd: 4, end: 4 });
  assert.deepEqual(await committedOf('together', 3), { values: ['a3', 'b3'], stableEnd: 3, end: 3 });

  assert.deepEqual(await producer.add('together', 1, 2), [0, 0]);
  assert.equal(await producer.send('together', 1, 'never'), 0);
  assert.equal(await producer.end(false), 0);
  assert.deepEqual([await producer.end(false), await producer.end(true)], [0, 48]);
  await client.ask(PRODUCE, 9, produceOf('together', 1, batchOf('last')));
  assert.deepEqual(await committedOf('together', 1), { values: ['a1', 'b1', 'later', 'last'], stableEnd: 7, end: 7 });
});

test('transactions: one of several topics is unknown, so none is added', async () => {
  await createTopic('known');
  const producer = new Producer('unknown');
  await producer.init();
  const { resultsByTopicV3AndBelow: results } = await client.ask(ADD_PARTITIONS_TO_TXN, 3, {
    ...{ transactions: [], v3AndBelowTransactionalId: 'unknown', v3AndBelowProducerId: producer.producerId, v3AndBelowProducerEpoch: 0 },
    v3AndBelowTopics: ['known', 'nobody'].map((name) => ({ name, partitions: [0] })),
  });
  assert.deepEqual(
    results.map(({ resultsByPartition }) => resultsByPartition[0].partitionErrorCode),
    [55, 3],
  );
  assert.equal(await producer.end(true), 48, 'none has begun');
});

test('transactions: who takes an id over ends what the producer before left open, and that one is heard no more', async () => {
  await createTopic('fenced');
  const first = new Producer('fenced');
  await first.init();
  await first.add('fenced', 0);
  assert.equal(await first.send('fenced', 0, 'left open'), 0);
  const second = new Producer('fenced');
  assert.equal(await second.init(), 0);
  assert.equal(second.producerId, first.producerId);
  assert.ok(second.epoch > first.epoch);
  assert.equal(await first.send('fenced', 0, 'late'), 47);
  assert.equal(await first.end(true), 90);
  await second.add('fenced', 0);
  assert.equal(await second.send('fenced', 0, 'mine'), 0);
  assert.equal(await second.end(true), 0);
  assert.deepEqual((await committedOf('fenced', 0)).values, ['mine']);
});

test('transactions: one that takes longer than it said is aborted, and its producer can begin anew', async () => {
  await createTopic('slow');
  const producer = new Producer('slow');
  assert.equal(await producer.init(900_001), 50);
  assert.equal(await producer.init(200), 0);
  await producer.add('slow', 2);
  assert.equal(await producer.send('slow', 2, 'too slow'), 0);
  await eventually('it is over', async () => (await committedOf('slow', 2)).stableEnd === 2);
  assert.equal(await producer.send('slow', 2, 'late'), 47);
  const { producerId, epoch: producerEpoch } = producer;
  const again = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId: 'slow', transactionTimeoutMs: 60_000, producerId, producerEpoch });
  assert.deepEqual([again.errorCode, again.producerId, again.producerEpoch], [0, producerId, producerEpoch + 1]);
});

test('transactions: over kill -9 an open one goes on, and offsets of groups come with it or not at all', async () => {
  await createTopic('chain');
  const producer = new Producer('chain');
  const offsetOf = async (requireStable = false): Promise<readonly [number, number]> => {
    const topics = [{ name: 'chain', partitionIndexes: [0] }];
    const answer = await client.ask(OFFSET_FETCH, 7, { groupId: 'links', topics, groups: [], requireStable });
    const [{ committedOffset, errorCode }] = answer.topics[0].partitions;
    return [committedOffset, errorCode];
  };
  const commitOffset = async (committedOffset: number): Promise<number> => {
    const { producerId, epoch: producerEpoch } = producer;
    const id = { transactionalId: 'chain', producerId, producerEpoch, groupId: 'links' };
    // After a start the one before may have to be ended once more: clients ask again.
    await eventually('the group is added', async () => (await client.ask(ADD_OFFSETS_TO_TXN, 3, id)).errorCode === 0);
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: null }];
    return (await client.ask(TXN_OFFSET_COMMIT, 3, { ...id, topics: [{ name: 'chain', topicId: NO_ID, partitions }] })).topics[0]
      .partitions[0].errorCode;
  };
  await producer.init();
  await producer.add('chain', 1, 3);
  assert.equal(await producer.send('chain', 1, 'one'), 0);
  assert.equal(await commitOffset(7), 0);
  assert.deepEqual(
    [await offsetOf(), await offsetOf(true)],
    [
      [-1, 0],
      [-1, 88],
    ],
  );
  await crash();
  assert.deepEqual((await committedOf('chain', 1)).values, []);
  assert.equal(await producer.send('chain', 3, 'two'), 0);
  assert.equal(await producer.end(true), 0);
  assert.deepEqual(
    [await committedOf('chain', 1), await committedOf('chain', 3)].flatMap(({ values }) => values),
    ['one', 'two'],
  );
  assert.deepEqual(await offsetOf(true), [7, 0]);
  await producer.add('chain', 1);
  assert.equal(await producer.send('chain', 1, 'never'), 0);
  assert.equal(await commitOffset(8), 0);
  assert.equal(await producer.end(false), 0);
  await crash();
  assert.deepEqual([(await committedOf('chain', 1)).values, await offsetOf(true)], [['one'], [7, 0]]);

  assert.equal(await commitOffset(8), 0);
  const later = [
    {
      name: 'chain',
      topicId: NO_ID,
      partitions: [{ partitionIndex: 0, committedOffset: 9, committedLeaderEpoch: -1, committedMetadata: '' }],
    },
  ];
  await client.ask(OFFSET_COMMIT, 8, {
    groupId: 'links',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    topics: later,
  });
  assert.equal(await producer.end(true), 0);
  assert.deepEqual(await offsetOf(true), [9, 0], 'what was committed later stays');
});

test('transactions: offsets that come before the group was added, or when it is over, are refused, and not left to the next one', async () => {
  await createTopic('late');
  const producer = new Producer('late');
  await producer.init();
  const id = { transactionalId: 'late', producerId: producer.producerId, producerEpoch: producer.epoch, groupId: 'late' };
  const commit = async (version: number, partitionIndex: number, committedOffset: number): Promise<number> => {
    const partitions = [{ partitionIndex, committedOffset, committedMetadata: null }];
    const { topics } = await client.ask(TXN_OFFSET_COMMIT, version, { ...id, topics: [{ name: 'late', topicId: NO_ID, partitions }] });
    return topics[0].partitions[0].errorCode;
  };
  assert.deepEqual([await commit(3, 0, 5), await commit(4, 0, 5)], [48, 120]);
  await client.ask(ADD_OFFSETS_TO_TXN, 3, id);
  assert.deepEqual([await commit(3, 0, 6), await producer.end(false), await commit(3, 0, 7)], [0, 0, 48]);
  await client.ask(ADD_OFFSETS_TO_TXN, 3, id);
  assert.deepEqual([await commit(3, 1, 1), await producer.end(true)], [0, 0]);
  const topics = [{ name: 'late', partitionIndexes: [0, 1] }];
  const { topics: found } = await client.ask(OFFSET_FETCH, 7, { groupId: 'late', topics, groups: [], requireStable: true });
  assert.deepEqual(
    found[0].partitions.map(({ committedOffset, errorCode }) => [committedOffset, errorCode]),
    [
      [-1, 0],
      [1, 0],
    ],
  );
});

test('transactions: MQTT clients get the records when they are committed, and aborted ones never, also if they were away', async () => {
  await createTopic('devices');
  const url = `mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`;
  const received: string[] = [];
  const live = await mqtt.connectAsync(url, { clientId: 'live', protocolVersion: 5 });
  live.on('message', (topic, payload) => received.push(`${topic} ${payload}`));
  await live.subscribeAsync('devices', { qos: 1 });
  const session = { clientId: 'away', clean: false, protocolVersion: 5, properties: { sessionExpiryInterval: 3600 } } as const;
  const away = await mqtt.connectAsync(url, session);
  await away.subscribeAsync('devices', { qos: 1 });
  await away.endAsync();
  const producer = new Producer('devices');
  await producer.init();
  const partitions = [0, 1, 2, 3];
  for (const [value, isCommitted] of [
    ['no', false],
    ['yes', true],
    ['never', false],
  ] as const) {
    await producer.add('devices', ...partitions);
    for (const partition of partitions) assert.equal(await producer.send('devices', partition, `${value}${partition}`), 0);
    assert.equal(received.filter((message) => message.includes(value)).length, 0, 'nobody sees what may be aborted');
    assert.equal(await producer.end(isCommitted), 0);
  }
  const expected = partitions.map((partition) => `devices yes${partition}`);
  await eventually('all are there', () => received.length >= expected.length);
  const later: string[] = [];
  const back = mqtt.connect(url, session);
  back.on('message', (topic, payload) => later.push(`${topic} ${payload}`));
  await eventually('all are there', () => later.length >= expected.length);
  assert.deepEqual([received.sort(), later.sort()], [expected, expected]);
  await Promise.all([live.endAsync(), back.endAsync()]);
});

test('transactions: operators see who has an id and what it is at', async () => {
  await createTopic('shown');
  const producer = new Producer('shown');
  await producer.init();
  await producer.add('shown', 2);
  const { transactionStates } = await client.ask(DESCRIBE_TRANSACTIONS, 0, { transactionalIds: ['shown', 'nobody'] });
  assert.deepEqual(
    transactionStates.map(({ errorCode, transactionState, topics }) => [errorCode, transactionState, topics]),
    [
      [0, 'Ongoing', [{ topic: 'shown', partitions: [2] }]],
      [105, '', []],
    ],
  );
  const filters = { stateFilters: ['Ongoing', 'Odd'], producerIdFilters: [], durationFilter: -1, transactionalIdPattern: 'sho.*' };
  const listed = await client.ask(LIST_TRANSACTIONS, 2, filters);
  assert.deepEqual(
    [listed.unknownStateFilters, listed.transactionStates.map(({ transactionalId }) => transactionalId)],
    [['Odd'], ['shown']],
  );
  assert.equal((await client.ask(LIST_TRANSACTIONS, 2, { ...filters, transactionalIdPattern: '(' })).errorCode, 128);
  assert.equal(await producer.send('shown', 2, 'a', 'b'), 0);
  const { topics } = await client.ask(DESCRIBE_PRODUCERS, 0, { topics: [{ name: 'shown', partitionIndexes: [2, 3] }] });
  const active = topics.flatMap(({ partitions }) => partitions).map(({ activeProducers }) => activeProducers);
  assert.deepEqual(
    active.map((some) =>
      some.map(({ producerId, lastSequence, currentTxnStartOffset }) => [producerId, lastSequence, currentTxnStartOffset]),
    ),
    [[[producer.producerId, 1, 0]], []],
  );
  assert.equal(await producer.end(false), 0);
});

test('transactions: with KIP-890 batches and offsets join the transaction by themselves, and a late batch joins no later one', async () => {
  await createTopic('implicit');
  const first = new Producer('implicit', 12);
  await first.init();
  assert.deepEqual(
    [await first.send('implicit', 0, 'a'), await first.send('implicit', 1, 'b'), await first.send('implicit', 9, 'c')],
    [0, 0, 3],
  );
  const partitions = [{ partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: '' }];
  const id = { transactionalId: first.id, producerId: first.producerId, producerEpoch: first.epoch, groupId: 'implicit-readers' };
  const staged = await client.ask(TXN_OFFSET_COMMIT, 5, { ...id, topics: [{ name: 'implicit', topicId: NO_ID, partitions }] });
  assert.equal(staged.topics[0].partitions[0].errorCode, 0);
  const second = await first.endWithNewEpoch(true);
  assert.equal(second.epoch, first.epoch + 1);
  assert.deepEqual([await first.send('implicit', 0, 'late'), await first.send('implicit', 2, 'late')], [47, 47]);
  assert.equal(await second.send('implicit', 0, 'never'), 0);
  const third = await second.endWithNewEpoch(false);
  assert.equal(await third.send('implicit', 0, 'd'), 0);
  await third.endWithNewEpoch(true);
  assert.deepEqual(await committedOf('implicit', 0), { values: ['a', 'd'], stableEnd: 6, end: 6 });
  const topics = [{ name: 'implicit', partitionIndexes: [0] }];
  const fetched = await client.ask(OFFSET_FETCH, 7, { groupId: id.groupId, topics, groups: [], requireStable: true });
  assert.equal(fetched.topics[0].partitions[0].committedOffset, 5);
});
