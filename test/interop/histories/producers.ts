import { CODEC } from '../../../src/journal/batch/layout.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { DESCRIBE_PRODUCERS, INIT_PRODUCER_ID } from '../../../src/protocols/kafka/messages/transactions.js';
import { NO_ID, produceOf } from '../../protocols/kafka/requests.js';
import { PlannedBatch } from './aliases.js';
import { type BatchPlan, FAULTS, type PlannedRecord, RECORDS_MAX } from './batches.js';
import type { History } from './history.js';
import type { Partition, Topics } from './topics.js';

const HOUR_MS = 3_600_000;
/** Records are two hours old, so that their timestamps are told from those of a broker's clock. */
export const FIRST_TIMESTAMP: number = (Math.floor(Date.now() / HOUR_MS) - 2) * HOUR_MS;
const CODECS = [CODEC.gzip, CODEC.snappy, CODEC.lz4, CODEC.zstd];

/** A producer that numbers its batches. */
export interface Producer {
  readonly transactionalId: string | null;
  readonly producerId: number;
  readonly epoch: number;
  /** The batches that were accepted, by partition. */
  readonly sent: Map<string, BatchPlan[]>;
  /** The partitions that have a batch of its open transaction. */
  readonly written: Set<string>;
  /** Its epoch is not one that the coordinator gave out. Only transactional batches are checked for that. */
  readonly isMadeUp?: true;
}

export function keyOf({ topic, index }: Partition): string {
  return `${topic.topicId} ${index}`;
}

/** The steps that write records. */
export class Producers {
  readonly #history: History;
  readonly #topics: Topics;
  readonly #idempotent: Producer[] = [];
  /** About where each partition ends: markers of transactions are not counted. */
  readonly #ends = new Map<string, number>();
  #records = 0;

  constructor(history: History, topics: Topics) {
    this.#history = history;
    this.#topics = topics;
  }

  endOf(partition: Partition): number {
    return this.#ends.get(keyOf(partition)) ?? 0;
  }

  async plain(): Promise<void> {
    const { dice } = this.#history;
    const topicData = this.#topics.partitions().map(({ topic, indexes }) => ({
      name: topic.name,
      topicId: NO_ID,
      partitionData: indexes.map((index) => ({ index, records: new PlannedBatch(this.#plan()) })),
    }));
    const acks = dice.mostly(dice.pick([-1, 1]), 2);
    const answer = await this.#history.ask(PRODUCE, dice.version(PRODUCE), { acks, timeoutMs: 30_000, topicData });
    for (const { name, partitionResponses } of answer?.responses ?? []) {
      const topic = this.#topics.live.find((each) => each.name === name);
      for (const { index, baseOffset } of partitionResponses)
        if (topic !== undefined && baseOffset >= 0) this.#ends.set(keyOf({ topic, index }), baseOffset + 1);
    }
  }

  async faulty(): Promise<void> {
    const { dice } = this.#history;
    const [topic] = this.#topics.live;
    if (topic === undefined) return;
    // When Apache Kafka compresses a batch anew that claims the broker's time, it gives all records one timestamp.
    const faults = FAULTS.filter((fault) => fault !== 'append time' || !this.#topics.recompressed.has(topic.name));
    const records = dice.mostly(new PlannedBatch({ ...this.#plan(), fault: dice.pick(faults) }), new Uint8Array(0), new Uint8Array(5));
    await this.#history.ask(PRODUCE, dice.version(PRODUCE), produceOf(topic.name, 0, records));
  }

  /** The acknowledged batch that follows on the same connection shows what became of the first. */
  async unacknowledged(): Promise<void> {
    const [topic] = this.#topics.live;
    if (topic === undefined) return;
    const plan = this.#plan();
    const version = this.#history.dice.version(PRODUCE);
    const request = produceOf(topic.name, 0, new PlannedBatch(plan), 0);
    this.#history.log.push(`Produce v${version} ${this.#history.show(request)}`);
    await this.#history.onBoth((side) => side.tell(PRODUCE, version, request));
    await this.#send({ topic, index: 0 }, plan, null);
  }

  async idempotent(): Promise<void> {
    const { dice } = this.#history;
    if (this.#idempotent.length === 0 || dice.chance(10)) {
      const answer = await this.#history.ask(INIT_PRODUCER_ID, dice.version(INIT_PRODUCER_ID), { transactionTimeoutMs: -1 });
      if (answer?.errorCode !== 0) return;
      this.#idempotent.push({
        transactionalId: null,
        producerId: answer.producerId,
        epoch: answer.producerEpoch,
        sent: new Map(),
        written: new Set(),
      });
    }
    const producer = dice.pick(this.#idempotent);
    // A producer raises its own epoch after an error (KIP-360). The one with the earlier epoch goes on trying.
    if (dice.chance(10)) this.#idempotent.push({ ...producer, epoch: producer.epoch + 1, sent: new Map() });
    const partition = this.#topics.partition();
    for (let left = dice.pick([1, 1, 2, 7]); left > 0; left -= 1) await this.numbered(producer, partition);
  }

  /** Sends the producer's next batch, an earlier one again, or one with a wrong number. */
  async numbered(producer: Producer, partition: Partition): Promise<void> {
    const { dice } = this.#history;
    const sent = producer.sent.get(keyOf(partition)) ?? [];
    producer.sent.set(keyOf(partition), sent);
    // Apache Kafka refuses the right first batch of a transaction for good once it has seen one with a lower number.
    const mayErr = producer.transactionalId === null || producer.written.has(keyOf(partition));
    if (mayErr && sent.length > 0 && dice.chance(15)) {
      await this.#send(partition, dice.pick(sent), producer.transactionalId);
      return;
    }
    const last = sent.at(-1);
    const next = last === undefined ? 0 : last.sequence + last.records.length;
    const plan = {
      ...this.#plan(),
      producerId: producer.producerId,
      epoch: producer.epoch,
      sequence: mayErr ? dice.mostly(next, next + 3, 0, -1) : next,
      isTransactional: producer.transactionalId !== null && (producer.isMadeUp === true || dice.chance(96)),
    };
    if (!(await this.#send(partition, plan, dice.chance(98) ? producer.transactionalId : null))) return;
    if (plan.sequence >= next) sent.push(plan); // Otherwise it was taken for a repeated batch.
    if (plan.isTransactional) producer.written.add(keyOf(partition));
  }

  async describe(): Promise<void> {
    const topics = this.#topics.partitions().map(({ topic, indexes }) => ({ name: topic.name, partitionIndexes: indexes }));
    await this.#history.ask(DESCRIBE_PRODUCERS, 0, { topics });
  }

  async #send(partition: Partition, plan: BatchPlan, transactionalId: string | null): Promise<boolean> {
    const request = { ...produceOf(partition.topic.name, partition.index, new PlannedBatch(plan)), transactionalId };
    const answer = await this.#history.ask(PRODUCE, this.#history.dice.version(PRODUCE, 3, 11), request); // Version 12 would add the partitions to a transaction.
    const result = answer?.responses[0].partitionResponses[0];
    if (result?.errorCode !== 0) return false;
    this.#ends.set(keyOf(partition), Math.max(this.endOf(partition), result.baseOffset + plan.records.length));
    return true;
  }

  #plan(): BatchPlan {
    const { dice } = this.#history;
    const records = Array.from({ length: dice.between(1, RECORDS_MAX) }, () => this.#record());
    const codec = dice.chance(35) ? dice.pick(CODECS) : CODEC.none;
    return { records, codec, producerId: -1, epoch: -1, sequence: -1, isTransactional: false, fault: null };
  }

  /** No key comes twice, so that compaction in the background changes nothing. */
  #record(): PlannedRecord {
    const { dice } = this.#history;
    this.#records += 1;
    // Random letters do not compress, so a long value is above the size limit of a topic with every compressor.
    const long = (): string => Array.from({ length: 2000 }, () => String.fromCharCode(dice.between(48, 122))).join('');
    return {
      key: dice.mostly(`k${this.#records}`, null),
      value: dice.chance(3) ? long() : dice.mostly(`v${this.#records}`, ''),
      timestamp: FIRST_TIMESTAMP + (dice.chance(1) ? 6 * HOUR_MS : dice.between(0, 20) * 1000),
      header: dice.chance(20) ? 'h' : null,
    };
  }
}
