import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SeededRandom } from '../../../src/base/random.js';
import { OFFSET_COMMIT, OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  END_TXN,
  INIT_PRODUCER_ID,
  TXN_OFFSET_COMMIT,
} from '../../../src/protocols/kafka/messages/transactions.js';
import { countOf, seededRandom } from '../../durability/run-options.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { readPartition } from './read-partition.js';
import { batchOf, NO_ID, numbered, produceOf, transactional } from './requests.js';

/*
  Idempotent producers, chains of transactions behind them and a consumer group against a broker that is killed again and again: each record is there once
  and in order, and groups never go back. `KAFKA_KILLS=50 npm test -- kafka/kill-loop --test-timeout=900000`
*/

const KILLS = countOf('KAFKA_KILLS', 1);
const LONG_BYTES = 100_000;
const PRODUCERS = 6;
const UNANSWERED_MAX = 4;
const TOPIC = 'mqtt';
const GROUP = 'followers';
/** From which partition to which. */
const CHAINS = [
  [0, 10],
  [1, 11],
] as const;
/** Answers after which the same is sent again: the topic is not known yet, the shard is not there, the disk failed. */
const RETRIABLE = [3, 6, 56];
const RETRY_MS = 20;
const LOAD_MS_MAX = 120_000;

/** Goes on with the broker that is there. */
abstract class Persistent {
  isOn = true;
  readonly #broker: BrokerProcess;
  #client: KafkaClient | null = null;

  constructor(broker: BrokerProcess) {
    this.#broker = broker;
  }

  /** Until it is told to end, and what it began is done. */
  async run(): Promise<void> {
    while (this.isOn || this.isBusy) {
      try {
        this.#client ??= await KafkaClient.connect(this.#broker.portOf('kafka.tcp'));
        await this.step(this.#client);
      } catch (error) {
        if (error instanceof assert.AssertionError) throw error;
        this.#client?.close();
        this.#client = null;
        await pass(RETRY_MS);
      }
    }
    this.#client?.close();
  }

  protected abstract readonly isBusy: boolean;
  protected abstract step(client: KafkaClient): Promise<void>;
}

/** Partitions that nobody copies have long records, too: their commits are written another way. */
function textOf(partition: number, record: number): string {
  const isLong = record % 4 === 0 && !CHAINS.some(([source]) => source === partition);
  return isLong ? String(record).padEnd(LONG_BYTES) : String(record);
}

/** Writes 0, 1, 2 ... to a partition, several batches at a time. */
class Producer extends Persistent {
  acknowledged = 0;
  readonly partition: number;
  #producerId = -1;
  #sent = 0;

  constructor(broker: BrokerProcess, partition: number) {
    super(broker);
    this.partition = partition;
  }

  protected get isBusy(): boolean {
    return this.acknowledged < this.#sent;
  }

  protected async step(client: KafkaClient): Promise<void> {
    if (this.#producerId < 0) {
      const asked = { transactionalId: null, transactionTimeoutMs: 0, enable2Pc: false, keepPreparedTxn: false };
      this.#producerId = (await client.ask(INIT_PRODUCER_ID, 4, asked)).producerId;
    }
    if (this.isOn) this.#sent = this.acknowledged + UNANSWERED_MAX;
    const first = this.acknowledged;
    const answers = Array.from({ length: this.#sent - first }, (_, at) => {
      const records = numbered(batchOf(textOf(this.partition, first + at)), this.#producerId, 0, first + at);
      return client.ask(PRODUCE, 9, produceOf(TOPIC, this.partition, records));
    });
    for (const answer of answers) answer.catch(() => {}); // The first that fails is enough.
    for (const answer of answers) {
      const { errorCode } = (await answer).responses[0].partitionResponses[0];
      if (RETRIABLE.includes(errorCode)) throw new Error(`answered with ${errorCode}`);
      assert.equal(errorCode, 0, `producer of partition ${this.partition}, record ${this.acknowledged}`);
      this.acknowledged += 1;
    }
  }
}

/** Commits 1, 2, 3 ... and looks whether that is still so when the broker is back. */
class Follower extends Persistent {
  committed = 0;
  protected readonly isBusy = false;

  protected async step(client: KafkaClient): Promise<void> {
    const topics = [{ name: TOPIC, topicId: NO_ID, partitionIndexes: [0] }];
    const found = await client.ask(OFFSET_FETCH, 7, { groupId: GROUP, topics, requireStable: false, groups: [] });
    const { committedOffset } = found.topics[0].partitions[0];
    assert.ok(
      committedOffset >= this.committed || (this.committed === 0 && committedOffset === -1),
      `${committedOffset} after ${this.committed}`,
    );
    const place = { partitionIndex: 0, committedOffset: Math.max(committedOffset, 0) + 1, committedLeaderEpoch: -1, committedMetadata: '' };
    const answer = await client.ask(OFFSET_COMMIT, 8, {
      ...{ groupId: GROUP, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
      topics: [{ name: TOPIC, topicId: NO_ID, partitions: [place] }],
    });
    if (answer.topics[0].partitions[0].errorCode === 0) this.committed = place.committedOffset;
  }
}

/** Copies a partition to another, in transactions that also say how far it is. Now and then it changes its mind. */
class Chain extends Persistent {
  /** It found nothing new. */
  isAtEnd = false;
  readonly source: number;
  readonly target: number;
  protected readonly isBusy = false;
  readonly #random: SeededRandom;
  #producer: { readonly producerId: number; readonly producerEpoch: number } | null = null;
  #sequence = 0;
  /** Up to there all of the source is copied for good. */
  #copied = 0;

  constructor(broker: BrokerProcess, source: number, target: number, random: SeededRandom) {
    super(broker);
    this.source = source;
    this.target = target;
    this.#random = random;
  }

  protected async step(client: KafkaClient): Promise<void> {
    try {
      await this.#copy(client);
    } catch (error) {
      this.#producer = null; // What became of the transaction nobody knows: the next producer of the id ends it.
      throw error;
    }
  }

  async #copy(client: KafkaClient): Promise<void> {
    const transactionalId = `chain ${this.source}`;
    const groupId = transactionalId;
    if (this.#producer === null) {
      const { errorCode, ...given } = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 });
      good(errorCode);
      this.#producer = given;
      this.#sequence = 0;
    }
    const { producerId, producerEpoch } = this.#producer;
    const wanted = [{ name: TOPIC, topicId: NO_ID, partitionIndexes: [this.source] }];
    const known = (await client.ask(OFFSET_FETCH, 7, { groupId, topics: wanted, requireStable: true, groups: [] })).topics[0].partitions[0];
    good(known.errorCode);
    assert.ok(known.committedOffset >= this.#copied || known.committedOffset === -1, 'a group does not go back');
    const from = Math.max(0, known.committedOffset);
    this.#copied = from;
    const { values, next } = await readPartition(client, TOPIC, this.source, from);
    this.isAtEnd = values.length === 0;
    if (this.isAtEnd) {
      await pass(RETRY_MS);
      return;
    }
    const id = { transactionalId, producerId, producerEpoch };
    const added = await client.ask(ADD_PARTITIONS_TO_TXN, 3, {
      ...{ transactions: [], v3AndBelowTransactionalId: transactionalId, v3AndBelowProducerId: producerId },
      ...{ v3AndBelowProducerEpoch: producerEpoch, v3AndBelowTopics: [{ name: TOPIC, partitions: [this.target] }] },
    });
    good(added.resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode);
    const records = transactional(batchOf(...values), producerId, producerEpoch, this.#sequence);
    const stored = await client.ask(PRODUCE, 9, { ...produceOf(TOPIC, this.target, records), transactionalId });
    good(stored.responses[0].partitionResponses[0].errorCode);
    this.#sequence += values.length;
    good((await client.ask(ADD_OFFSETS_TO_TXN, 3, { ...id, groupId })).errorCode);
    const partitions = [{ partitionIndex: this.source, committedOffset: next, committedMetadata: null }];
    const staged = await client.ask(TXN_OFFSET_COMMIT, 3, { ...id, groupId, topics: [{ name: TOPIC, topicId: NO_ID, partitions }] });
    good(staged.topics[0].partitions[0].errorCode);
    const committed = this.#random.below(5) > 0;
    good((await client.ask(END_TXN, 3, { ...id, committed })).errorCode);
    if (committed) this.#copied = next;
  }
}

/** Whatever is answered else, the transaction begins anew. */
function good(errorCode: number): void {
  if (errorCode !== 0) throw new Error(`answered with ${errorCode}`);
}

for (const shards of [1, 4])
  test(`kafka kill loop: after each of ${KILLS} kill -9 every record is there once, and groups never go back (shards: ${shards})`, async (context) => {
    const broker = new BrokerProcess({ settings: [`runtime.shards=${shards}`, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
    context.after(() => broker.dispose());
    const random = seededRandom();
    context.diagnostic(`seed ${random.seed}`);
    await broker.start();
    const producers = Array.from({ length: PRODUCERS }, (_, partition) => new Producer(broker, partition));
    const follower = new Follower(broker);
    const chains = CHAINS.map(([source, target]) => new Chain(broker, source, target, random));
    const running = Promise.all([...producers, follower].map((one) => one.run()));
    const copying = Promise.all(chains.map((one) => one.run()));
    copying.catch(() => {}); // Both are awaited below.
    running.catch(() => {});
    for (let kill = 0; kill < KILLS; kill += 1) {
      await pass(100 + random.below(700));
      await broker.kill();
      await broker.start();
    }
    // The last life goes on until there is something to judge, however busy the machine is.
    const isWorthIt = (): boolean => producers.every(({ acknowledged }) => acknowledged > KILLS) && follower.committed > KILLS;
    await Promise.race([eventually('there is a load', isWorthIt, LOAD_MS_MAX), running]);
    for (const one of [...producers, follower]) one.isOn = false;
    await running;
    for (const chain of chains) chain.isAtEnd = false;
    await Promise.race([eventually('all is copied', () => chains.every(({ isAtEnd }) => isAtEnd), LOAD_MS_MAX), copying]);
    for (const chain of chains) chain.isOn = false;
    await copying;
    const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
    let total = 0;
    for (const { partition, acknowledged } of producers) {
      const expected = Array.from({ length: acknowledged }, (_, record) => textOf(partition, record));
      assert.deepEqual((await readPartition(client, TOPIC, partition)).values, expected);
      const copy = chains.find(({ source }) => source === partition);
      if (copy !== undefined) assert.deepEqual((await readPartition(client, TOPIC, copy.target)).values, expected, 'each was copied once');
      total += acknowledged;
    }
    client.close();
    context.diagnostic(`${total} records, ${follower.committed} commits`);
  });
